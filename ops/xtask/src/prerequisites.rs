//! Finds the tools that a step needs, and downloads those that live in the target directory.
//!
//! Nothing here changes the system. A missing tool is a [`Skipped`] error, and `cargo xtask setup` installs it.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context, bail};

use crate::{
    build::install_npm_packages,
    package::recreate_dir,
    run::{read, run},
    steps::Skipped,
    tools::{IP, JAVAC, MAVEN, NODE, NPM, PYTHON, Tool},
    workspace::Workspace,
};

/// Fails with [`Skipped`] unless all these tools are installed.
pub(crate) fn require(tools: &[Tool]) -> anyhow::Result<()> {
    let missing = tools.iter().filter(|tool| tool.find().is_none());
    let names: Vec<&str> = missing.map(|tool| tool.name).collect();
    if !names.is_empty() {
        bail!(Skipped::needs(&names.join(" and ")));
    }
    Ok(())
}

/// Returns true if this program is on `PATH` and succeeds with this argument.
pub(crate) fn runs(program: impl AsRef<Path>, argument: &str) -> bool {
    read(Command::new(program.as_ref()).arg(argument)).is_ok()
}

/// Installs the web linter from npm and returns its path.
pub(crate) fn biome(workspace: &Workspace) -> anyhow::Result<PathBuf> {
    let front_end = workspace.root.join("node/interface/dashboard");
    install_npm_packages(&front_end)?;
    Ok(front_end.join("node_modules/.bin/biome"))
}

/// The Python linter, pinned because other versions may report different findings.
const RUFF: &str = "ruff==0.17.8";

/// Installs Ruff and returns its path.
pub(crate) fn ruff(tools: &Path) -> anyhow::Result<PathBuf> {
    Ok(python_with(RUFF, tools)?.join("ruff"))
}

/// The package with the Kubernetes schemas. It also provides a YAML parser.
pub(crate) const KUBERNETES_SCHEMAS: &str = "kubernetes-validate==1.37.0";

/// Creates a virtual environment with this PyPI package and returns its `bin` directory, which includes Python.
pub(crate) fn python_with(package: &str, tools: &Path) -> anyhow::Result<PathBuf> {
    require(&[PYTHON])?;
    let environment = tools.join(package);
    let programs = environment.join("bin");
    let completion_marker = environment.join("is-whole");
    if !completion_marker.exists() {
        run(Command::new("python3")
            .args(["-m", "venv", "--clear"])
            .arg(&environment))?;
        let install = [
            "-m",
            "pip",
            "install",
            "--quiet",
            "--disable-pip-version-check",
            package,
        ];
        run(Command::new(programs.join("python")).args(install))?;
        fs::write(&completion_marker, "")?;
    }
    Ok(programs)
}

/// Checks for the programs that install and run the query engines. Debian does not package micromamba.
pub(crate) fn for_engines() -> anyhow::Result<()> {
    if !runs("micromamba", "--version") {
        bail!(Skipped::needs("micromamba"));
    }
    require(&[PYTHON, JAVAC, MAVEN])
}

/// Checks for the compiler of a gRPC example. Debian's version of Go is too old.
pub(crate) fn for_example(language: &str) -> anyhow::Result<()> {
    require(&[PYTHON])?;
    match language {
        "java" => require(&[JAVAC, MAVEN]),
        "go" if !runs("go", "version") => bail!(Skipped::needs("Go")),
        _ => Ok(()),
    }
}

/// The Python SDK for the Measurement Protocol of Google Analytics.
const GA4MP: &str = "ga4mp==2.0.4";

/// Installs the SDKs of other analytics products, and returns the path of a Python that has `ga4mp`. Skips the test if
/// this user cannot create a network namespace for them.
pub(crate) fn for_vendor_sdks(workspace: &Workspace) -> anyhow::Result<PathBuf> {
    for_user_namespaces()?;
    require(&[NODE, NPM])?;
    install_npm_packages(&workspace.root.join("chaos-tests/sdks"))?;
    Ok(python_with(GA4MP, &workspace.tools())?.join("python"))
}

/// Checks for `ip`, and that this user can create mount and network namespaces.
pub(crate) fn for_namespaces() -> anyhow::Result<()> {
    namespaces(&["--mount", "--net"], "root, to create namespaces")
}

/// Checks for `ip`, and that this user can create a network namespace within a user namespace.
pub(crate) fn for_user_namespaces() -> anyhow::Result<()> {
    namespaces(&["--map-root-user", "--net"], "user namespaces")
}

fn namespaces(options: &[&str], needs: &str) -> anyhow::Result<()> {
    if read(Command::new("unshare").args(options).arg("true")).is_err() {
        bail!(Skipped::needs(needs));
    }
    require(&[IP])
}

/// Returns the path of Helm.
pub(crate) fn helm(tools: &Path) -> anyhow::Result<PathBuf> {
    let mut paths = [tools.join("helm/bin/helm"), PathBuf::from("helm")].into_iter();
    let helm = paths.find(|helm| runs(helm, "version"));
    Ok(helm.ok_or_else(|| Skipped::needs("Helm"))?)
}

/// Builds a Go module into a folder.
pub(crate) fn go_install(module: &str, folder: &Path) -> anyhow::Result<()> {
    run(Command::new("go")
        .args(["install", module])
        .env("GOBIN", folder))
}

/// The Go module of a NATS server version that can sync each message. Debian 12's version (2.9) cannot.
const NATS_SERVER: &str = "github.com/nats-io/nats-server/v2@v2.12.4";

/// Returns the server for the NATS benchmarks: `RINGTAIL_NATS_SERVER` if set, otherwise one built into `tools` with Go.
pub(crate) fn nats_server(tools: &Path) -> anyhow::Result<PathBuf> {
    if let Some(path) = std::env::var_os("RINGTAIL_NATS_SERVER") {
        return Ok(PathBuf::from(path));
    }
    let built = tools.join("nats-server");
    if !built.exists() {
        go_install(NATS_SERVER, tools)
            .context("cannot build the NATS server; install Go or set RINGTAIL_NATS_SERVER")?;
    }
    Ok(built)
}

/// The Maven plugin that downloads the jars of a project.
const COPY_DEPENDENCIES: &str =
    "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies";

/// Downloads Kafka for the `peers` benchmark and returns the folder with its jars.
pub(crate) fn kafka_jars(workspace: &Workspace) -> anyhow::Result<PathBuf> {
    // The benchmark's producer is a source file and needs a compiler.
    require(&[JAVAC, MAVEN])?;
    let project = fs::read(workspace.root.join("chaos-tests/bench/src/peers/pom.xml"))?;
    let folder = workspace.tools().join("kafka");
    let completion_marker = folder.join("installed.xml");
    if fs::read(&completion_marker).ok().as_ref() != Some(&project) {
        recreate_dir(&folder)?;
        fs::write(folder.join("pom.xml"), &project)?;
        run(Command::new("mvn")
            .args(["--quiet", "--batch-mode", COPY_DEPENDENCIES])
            .args(["-DincludeScope=runtime", "-DoutputDirectory=jars"])
            .current_dir(&folder)
            // The standard output is reserved for the results.
            .stdout(std::io::stderr()))?;
        fs::write(&completion_marker, &project)?;
    }
    Ok(folder.join("jars"))
}
