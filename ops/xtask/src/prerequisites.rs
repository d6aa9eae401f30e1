//! The system prerequisites of the tests. They are installed if permitted and reported otherwise.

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
    workspace::Workspace,
};

/// The path of the browser in Debian's package. The headless shell needs much less CPU time than the full browser.
pub(crate) const CHROMIUM: &str = "/usr/bin/chromium-headless-shell";

/// The programs that the tests run, with the Debian package that provides each.
const PROGRAMS: [(&str, &str); 3] = [("node", "nodejs"), ("npm", "npm"), ("python3", "python3")];

/// Provides the SQL clients of the end-to-end tests.
pub(crate) fn for_sql_clients() -> anyhow::Result<()> {
    require_programs(&PROGRAMS[2..])?;
    // SQL clients. The Java client is a source file and needs a compiler.
    ensure_installed("/usr/bin/psql", "postgresql-client")?;
    require_programs(&[("javac", "openjdk-17-jdk-headless")])
}

/// Provides the PostgreSQL server of the differential test, and the library that sets the clock of its node.
pub(crate) fn for_differential_test() -> anyhow::Result<()> {
    // The path contains the version, which depends on the Debian release.
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten();
    let mut servers = versions.flatten().map(|it| it.path().join("bin/postgres"));
    if !servers.any(|server| server.exists()) {
        install("the PostgreSQL server", "postgresql")?;
    }
    for_shifted_clocks()
}

/// Provides the library that shifts the clock of a node.
pub(crate) fn for_shifted_clocks() -> anyhow::Result<()> {
    ensure_installed("/usr/bin/faketime", "faketime")
}

/// Provides the DNS server of the tests that prove a domain.
pub(crate) fn for_domain_proofs() -> anyhow::Result<()> {
    ensure_installed("/usr/sbin/dnsmasq", "dnsmasq-base")
}

/// The programs that run and download Cassandra.
const CASSANDRA: [(&str, &str); 2] = [("java", "openjdk-17-jre-headless"), ("mvn", "maven")];

/// Ensures the prerequisites of `cargo xtask cassandra` and of the Cassandra store's tests.
pub(crate) fn for_cassandra() -> anyhow::Result<()> {
    require_programs(&CASSANDRA)
}

/// Ensures the prerequisites for building the web files.
pub(crate) fn for_web_files() -> anyhow::Result<()> {
    require_programs(&PROGRAMS[..2])
}

/// Installs the web linter from npm and returns its path.
pub(crate) fn biome(workspace: &Workspace) -> anyhow::Result<PathBuf> {
    for_web_files()?;
    let front_end = workspace.root.join("node/interface/dashboard");
    install_npm_packages(&front_end)?;
    Ok(front_end.join("node_modules/.bin/biome"))
}

/// Ensures that the shell linter is installed and returns its path.
pub(crate) fn shellcheck() -> anyhow::Result<&'static str> {
    ensure_installed("/usr/bin/shellcheck", "shellcheck")?;
    Ok("/usr/bin/shellcheck")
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
    require_programs(&PROGRAMS[2..])?;
    let environment = tools.join(package);
    let programs = environment.join("bin");
    let completion_marker = environment.join("is-whole");
    if !completion_marker.exists() {
        run(Command::new("python3")
            .args(["-m", "venv", "--clear"])
            .arg(&environment))
        .context("on Debian: apt-get install python3-venv")?;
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

fn require_programs(programs: &[(&str, &str)]) -> anyhow::Result<()> {
    for (program, package) in programs {
        let version = read(Command::new(program).arg("--version")).with_context(|| {
            format!("{program} is missing; on Debian: apt-get install {package}")
        })?;
        // Java and Maven print several lines besides their version.
        eprintln!("{program} {}", version.lines().next().unwrap_or_default());
    }
    Ok(())
}

/// Provides Node.js, Chromium and a DNS server.
pub(crate) fn for_browser_tests() -> anyhow::Result<()> {
    for_web_files()?;
    for_domain_proofs()?;
    ensure_installed(CHROMIUM, "chromium-headless-shell")
}

/// Provides nginx, the baseline of the beacon benchmarks.
pub(crate) fn for_nginx() -> anyhow::Result<()> {
    ensure_installed("/usr/sbin/nginx", "nginx-light")
}

/// Provides HAProxy.
pub(crate) fn for_haproxy() -> anyhow::Result<()> {
    ensure_installed("/usr/sbin/haproxy", "haproxy")
}

/// Provides the programs of the Keepalived test, or skips the test.
pub(crate) fn for_keepalived() -> anyhow::Result<()> {
    for_namespaces()?;
    for_haproxy()?;
    ensure_installed("/usr/sbin/keepalived", "keepalived")
}

/// Provides `promtool`.
pub(crate) fn for_prometheus() -> anyhow::Result<()> {
    ensure_installed("/usr/bin/promtool", "prometheus")
}

/// Checks for the programs that install the query engines. Skips the test without micromamba, which Debian does not package.
pub(crate) fn for_engines() -> anyhow::Result<()> {
    if read(Command::new("micromamba").arg("--version")).is_err() {
        bail!(Skipped(
            "micromamba is missing; it installs Trino and SeaweedFS"
        ));
    }
    for_cassandra()
}

/// Checks for the compiler of a gRPC example. Skips the test without Go, because Debian's version is too old.
pub(crate) fn for_example(language: &str) -> anyhow::Result<()> {
    require_programs(&PROGRAMS[2..])?;
    match language {
        "java" => require_programs(&[("javac", "openjdk-17-jdk-headless"), ("mvn", "maven")]),
        "go" if read(Command::new("go").arg("version")).is_err() => bail!(Skipped("Go is missing")),
        _ => Ok(()),
    }
}

/// The Python SDK for the Measurement Protocol of Google Analytics.
const GA4MP: &str = "ga4mp==2.0.4";

/// Installs the SDKs of other analytics products, and returns the path of a Python that has `ga4mp`. Skips the test if
/// this user cannot create a network namespace for them.
pub(crate) fn for_vendor_sdks(workspace: &Workspace) -> anyhow::Result<PathBuf> {
    for_user_namespaces()?;
    require_programs(&PROGRAMS[..2])?;
    install_npm_packages(&workspace.root.join("chaos-tests/sdks"))?;
    Ok(python_with(GA4MP, &workspace.tools())?.join("python"))
}

/// Provides `ip`. Skips the test if this user cannot create mount and network namespaces.
pub(crate) fn for_namespaces() -> anyhow::Result<()> {
    namespaces(
        &["--mount", "--net"],
        "cannot create namespaces, which needs root",
    )
}

/// Provides `ip`. Skips the test if this user cannot create a network namespace within a user namespace.
pub(crate) fn for_user_namespaces() -> anyhow::Result<()> {
    namespaces(
        &["--map-root-user", "--net"],
        "cannot create a user namespace",
    )
}

fn namespaces(options: &[&str], skip_reason: &'static str) -> anyhow::Result<()> {
    if read(Command::new("unshare").args(options).arg("true")).is_err() {
        bail!(Skipped(skip_reason));
    }
    ensure_installed("/usr/sbin/ip", "iproute2")
}

/// The programs with which the chaos tests give nodes separate namespaces, separate disks and skewed clocks.
const CHAOS: [(&str, &str); 4] = [
    ("/usr/bin/unshare", "util-linux"),
    ("/usr/sbin/ip", "iproute2"),
    ("/usr/sbin/mkfs.ext4", "e2fsprogs"),
    ("/usr/bin/faketime", "faketime"),
];

/// Ensures the optional prerequisites of `cargo xtask chaos`. If some are missing, its report lists the skipped faults.
pub(crate) fn for_chaos() {
    for (program, package) in CHAOS {
        if let Err(error) = ensure_installed(program, package) {
            eprintln!("{error:#}");
        }
    }
}

/// Ensures the prerequisites of `cargo xtask package`.
pub(crate) fn for_packages() -> anyhow::Result<()> {
    ensure_installed("/usr/bin/dpkg-shlibdeps", "dpkg-dev")
}

/// Provides `systemd-analyze`.
pub(crate) fn for_service_check() -> anyhow::Result<()> {
    ensure_installed("/usr/bin/systemd-analyze", "systemd")
}

/// The Go module of Helm.
const HELM: &str = "helm.sh/helm/v4/cmd/helm@v4.3.2";

/// Returns the path of Helm if it is installed.
pub(crate) fn find_helm(tools: &Path) -> Option<PathBuf> {
    [tools.join("helm"), PathBuf::from("helm")]
        .into_iter()
        .find(|helm| read(Command::new(helm).arg("version")).is_ok())
}

/// Returns the path of Helm. If it is missing, builds it into `tools` with Go, which takes minutes.
pub(crate) fn helm(tools: &Path) -> anyhow::Result<PathBuf> {
    if find_helm(tools).is_none() {
        if read(Command::new("go").arg("version")).is_err() {
            bail!(Skipped(
                "helm is missing, and so is Go, which would build it"
            ));
        }
        go_install(HELM, tools).context("cannot build helm")?;
    }
    find_helm(tools).context("helm was built but does not start")
}

fn go_install(module: &str, tools: &Path) -> anyhow::Result<()> {
    run(Command::new("go")
        .args(["install", module])
        .env("GOBIN", tools))
}

/// The Go module of a NATS server version that can sync each message. Debian 12's version (2.9) cannot.
const NATS_SERVER: &str = "github.com/nats-io/nats-server/v2@v2.12.4";

/// Returns the server for the NATS benchmarks: `RINGTAIL_NATS_SERVER` if set, otherwise one built into `tools` with Go,
/// otherwise Debian's.
pub(crate) fn nats_server(tools: &Path) -> anyhow::Result<PathBuf> {
    if let Some(path) = std::env::var_os("RINGTAIL_NATS_SERVER") {
        return Ok(PathBuf::from(path));
    }
    let built = tools.join("nats-server");
    let has_go = || read(Command::new("go").arg("version")).is_ok();
    if !built.exists() && has_go() {
        go_install(NATS_SERVER, tools)?;
    }
    if built.exists() {
        return Ok(built);
    }
    eprintln!("go is missing; measuring Debian's nats-server, which cannot sync each message");
    ensure_installed("/usr/sbin/nats-server", "nats-server")?;
    Ok(PathBuf::from("/usr/sbin/nats-server"))
}

/// The Maven plugin that downloads the jars of a project.
const COPY_DEPENDENCIES: &str =
    "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies";

/// Downloads Kafka for the `peers` benchmark and returns the folder with its jars.
pub(crate) fn kafka_jars(workspace: &Workspace) -> anyhow::Result<PathBuf> {
    // The benchmark's producer is a source file and needs a compiler.
    require_programs(&[("javac", "openjdk-17-jdk-headless"), ("mvn", "maven")])?;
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

/// Installs a Debian package if its program is missing.
fn ensure_installed(program: &str, package: &str) -> anyhow::Result<()> {
    if !Path::new(program).exists() {
        install(program, package)?;
    }
    eprintln!("{program}");
    Ok(())
}

/// Installs the Debian package of a missing program. Fails with instructions if that is not permitted.
fn install(program: &str, package: &str) -> anyhow::Result<()> {
    if !rustix::process::geteuid().is_root() || !Path::new("/usr/bin/apt-get").exists() {
        bail!("{program} is missing; on Debian: sudo apt-get install {package}");
    }
    run(Command::new("apt-get").args(["update", "--quiet"]))?;
    run(Command::new("apt-get")
        .args(["install", "--yes", "--quiet", "--no-install-recommends"])
        .arg(package)
        .env("DEBIAN_FRONTEND", "noninteractive"))
}
