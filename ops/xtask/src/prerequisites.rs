//! What the tests need from the machine: installed where we may, named where we may not.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context, bail};

use crate::{
    build::npm_packages,
    run::{read, run},
    steps::Skipped,
    workspace::Workspace,
};

/// Where Debian's package puts the browser.
pub(crate) const CHROMIUM: &str = "/usr/bin/chromium";

/// Programs that the tests start, with the Debian package that brings each.
const PROGRAMS: [(&str, &str); 3] = [("node", "nodejs"), ("npm", "npm"), ("python3", "python3")];

/// Provides the SQL clients of the end-to-end tests.
pub(crate) fn for_sql_clients() -> anyhow::Result<()> {
    programs(&PROGRAMS[2..])?;
    // Clients of SQL; the one in Java is a source file.
    installed("/usr/bin/psql", "postgresql-client")?;
    programs(&[("javac", "openjdk-17-jdk-headless")])
}

/// What starts a real Cassandra, and what fetches it.
const CASSANDRA: [(&str, &str); 2] = [("java", "openjdk-17-jre-headless"), ("mvn", "maven")];

/// What `cargo xtask cassandra` and the tests of the store in Cassandra need.
pub(crate) fn for_cassandra() -> anyhow::Result<()> {
    programs(&CASSANDRA)
}

/// What a build of the web files needs.
pub(crate) fn for_web_files() -> anyhow::Result<()> {
    programs(&PROGRAMS[..2])
}

/// The linter of the web files, from npm.
pub(crate) fn biome(workspace: &Workspace) -> anyhow::Result<PathBuf> {
    for_web_files()?;
    let front_end = workspace.root.join("node/dashboard");
    npm_packages(&front_end)?;
    Ok(front_end.join("node_modules/.bin/biome"))
}

/// The linter of shell scripts.
pub(crate) fn shellcheck() -> anyhow::Result<&'static str> {
    installed("/usr/bin/shellcheck", "shellcheck")?;
    Ok("/usr/bin/shellcheck")
}

/// The linter of Python files; another version may have other opinions.
const RUFF: &str = "ruff==0.17.8";

/// Ruff.
pub(crate) fn ruff(tools: &Path) -> anyhow::Result<PathBuf> {
    Ok(python_with(RUFF, tools)?.join("ruff"))
}

/// The schemas of Kubernetes; it brings a reader of YAML, too.
pub(crate) const KUBERNETES_SCHEMAS: &str = "kubernetes-validate==1.37.0";

/// The programs of a virtual environment with this package from PyPI, Python among them.
pub(crate) fn python_with(package: &str, tools: &Path) -> anyhow::Result<PathBuf> {
    programs(&PROGRAMS[2..])?;
    let environment = tools.join(package);
    let programs = environment.join("bin");
    let is_whole = environment.join("is-whole");
    if !is_whole.exists() {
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
        fs::write(&is_whole, "")?;
    }
    Ok(programs)
}

fn programs(programs: &[(&str, &str)]) -> anyhow::Result<()> {
    for (program, package) in programs {
        let version = read(Command::new(program).arg("--version")).with_context(|| {
            format!("{program} is missing; on Debian: apt-get install {package}")
        })?;
        // Java and Maven tell of much more than their version.
        eprintln!("{program} {}", version.lines().next().unwrap_or_default());
    }
    Ok(())
}

/// Provides Node.js and Chromium.
pub(crate) fn for_browser_tests() -> anyhow::Result<()> {
    for_web_files()?;
    installed(CHROMIUM, "chromium")
}

/// Provides HAProxy.
pub(crate) fn for_haproxy() -> anyhow::Result<()> {
    installed("/usr/sbin/haproxy", "haproxy")
}

/// Provides the programs of the Keepalived test, or skips the test.
pub(crate) fn for_keepalived() -> anyhow::Result<()> {
    for_namespaces()?;
    for_haproxy()?;
    installed("/usr/sbin/keepalived", "keepalived")
}

/// Provides `promtool`.
pub(crate) fn for_prometheus() -> anyhow::Result<()> {
    installed("/usr/bin/promtool", "prometheus")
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
    installed("/usr/sbin/ip", "iproute2")
}

/// Programs of the chaos tests: places of their own for the nodes, disks of their own, wrong clocks.
const CHAOS: [(&str, &str); 4] = [
    ("/usr/bin/unshare", "util-linux"),
    ("/usr/sbin/ip", "iproute2"),
    ("/usr/sbin/mkfs.ext4", "e2fsprogs"),
    ("/usr/bin/faketime", "faketime"),
];

/// What `cargo xtask chaos` makes use of. It runs without, too: then its report names the faults that are left out.
pub(crate) fn for_chaos() {
    for (program, package) in CHAOS {
        if let Err(error) = installed(program, package) {
            eprintln!("{error:#}");
        }
    }
}

/// Everything that `cargo xtask package` needs.
pub(crate) fn for_packages() -> anyhow::Result<()> {
    installed("/usr/bin/dpkg-shlibdeps", "dpkg-dev")
}

/// Provides `systemd-analyze`.
pub(crate) fn for_service_check() -> anyhow::Result<()> {
    installed("/usr/bin/systemd-analyze", "systemd")
}

/// The module of Helm.
const HELM: &str = "helm.sh/helm/v4/cmd/helm@v4.3.2";

/// Helm, when it is there.
pub(crate) fn helm_if_there(tools: &Path) -> Option<PathBuf> {
    [tools.join("helm"), PathBuf::from("helm")]
        .into_iter()
        .find(|helm| read(Command::new(helm).arg("version")).is_ok())
}

/// Helm; Go builds it into this folder when it is missing, which takes minutes.
pub(crate) fn helm(tools: &Path) -> anyhow::Result<PathBuf> {
    if helm_if_there(tools).is_none() {
        if read(Command::new("go").arg("version")).is_err() {
            bail!(Skipped(
                "helm is missing, and so is Go, which would build it"
            ));
        }
        go_install(HELM, tools).context("cannot build helm")?;
    }
    helm_if_there(tools).context("helm is built and does not start")
}

fn go_install(module: &str, tools: &Path) -> anyhow::Result<()> {
    run(Command::new("go")
        .args(["install", module])
        .env("GOBIN", tools))
}

/// The module of the NATS server, of a version that can sync each message; Debian 12's (2.9) cannot.
const NATS_SERVER: &str = "github.com/nats-io/nats-server/v2@v2.12.4";

/// The server that the figures of NATS are measured with: the one that `RINGTAIL_NATS_SERVER` names, else one that Go
/// builds into this folder, else Debian's.
pub(crate) fn nats_server(tools: &Path) -> anyhow::Result<PathBuf> {
    if let Some(named) = std::env::var_os("RINGTAIL_NATS_SERVER") {
        return Ok(PathBuf::from(named));
    }
    let built = tools.join("nats-server");
    let has_go = || read(Command::new("go").arg("version")).is_ok();
    if !built.exists() && has_go() {
        go_install(NATS_SERVER, tools)?;
    }
    if built.exists() {
        return Ok(built);
    }
    eprintln!("go is missing, so Debian's nats-server is measured, which cannot sync each message");
    installed("/usr/sbin/nats-server", "nats-server")?;
    Ok(PathBuf::from("/usr/sbin/nats-server"))
}

/// Installs a Debian package when its program is missing, or names it where we may not.
fn installed(program: &str, package: &str) -> anyhow::Result<()> {
    if !Path::new(program).exists() {
        if !rustix::process::geteuid().is_root() || !Path::new("/usr/bin/apt-get").exists() {
            bail!("{program} is missing; on Debian: sudo apt-get install {package}");
        }
        run(Command::new("apt-get").args(["update", "--quiet"]))?;
        run(Command::new("apt-get")
            .args(["install", "--yes", "--quiet", "--no-install-recommends"])
            .arg(package)
            .env("DEBIAN_FRONTEND", "noninteractive"))?;
    }
    eprintln!("{program}");
    Ok(())
}
