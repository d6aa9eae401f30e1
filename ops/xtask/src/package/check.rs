//! Checks the three installation methods: the package, the containers and the chart. No container engine is needed.

use std::{
    ffi::OsStr,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::ensure;

use super::{build, recreate_dir};
use crate::{
    prerequisites::{self, KUBERNETES_SCHEMAS},
    run::{command, run},
    steps::Steps,
    tools,
    workspace::Workspace,
};

/// `cargo xtask package --check`: runs the three checks of the package with the development binary.
pub(crate) fn check(workspace: &Workspace) -> anyhow::Result<()> {
    let mut steps = Steps::new("package");
    steps.run("service file", || check_service(workspace));
    steps.run("installation with dpkg", || check_installation(workspace));
    steps.run("containers", || check_containers(workspace));
    steps.finish()
}

/// Packs the development binary without compression and returns the package's path.
fn development_package(workspace: &Workspace) -> anyhow::Result<PathBuf> {
    prerequisites::require(&[tools::DPKG])?;
    let folder = workspace.target.join("package-check");
    build(workspace, &workspace.binary("debug"), &folder, "none")
}

/// Extracts the package into an empty folder and lets systemd verify its service file.
pub(crate) fn check_service(workspace: &Workspace) -> anyhow::Result<()> {
    prerequisites::require(&[tools::SYSTEMD, tools::DPKG])?;
    let package = development_package(workspace)?;
    let root = package.with_file_name("root");
    recreate_dir(&root)?;
    // The service refers to system units.
    fs::create_dir_all(root.join("usr/lib/systemd"))?;
    run(Command::new("cp")
        .args(["--recursive", "/usr/lib/systemd/system"])
        .arg(root.join("usr/lib/systemd")))?;
    run(Command::new("dpkg-deb")
        .arg("--extract")
        .arg(&package)
        .arg(&root))?;
    for notice in ["copyright", "third-party.txt"] {
        let notice = root.join("usr/share/doc/ringtail").join(notice);
        ensure!(notice.is_file(), "the package lacks {}", notice.display());
    }
    // The service uses this program to reload the node.
    fs::create_dir_all(root.join("bin"))?;
    fs::copy("/bin/kill", root.join("bin/kill"))?;
    let verified = Command::new("systemd-analyze")
        .args(["verify", "ringtail.service", "--root"])
        .arg(&root)
        .output()?;
    // Unknown settings are reported on stderr but do not affect the exit code.
    let warnings = String::from_utf8_lossy(&verified.stderr);
    ensure!(
        verified.status.success() && warnings.is_empty(),
        "ringtail.service: {warnings}"
    );
    // By default, systemd gives up after five quick failures, and the service's user cannot bind port 443.
    let unit = fs::read_to_string(root.join(super::UNIT))?;
    for setting in [
        "StartLimitIntervalSec=0",
        "AmbientCapabilities=CAP_NET_BIND_SERVICE",
    ] {
        let is_set = unit.lines().any(|line| line == setting);
        ensure!(is_set, "ringtail.service lacks {setting}");
    }
    Ok(())
}

/// Installs, upgrades and purges the package in a scratch copy of this machine.
pub(crate) fn check_installation(workspace: &Workspace) -> anyhow::Result<()> {
    prerequisites::for_namespaces()?;
    let package = development_package(workspace)?;
    run(Command::new(workspace.root.join("ops/deploy/debian/test")).arg(package))
}

/// Runs three nodes as the Compose file would.
pub(crate) fn check_containers(workspace: &Workspace) -> anyhow::Result<()> {
    prerequisites::for_user_namespaces()?;
    python(
        workspace,
        "ops/deploy/container/test",
        [workspace.binary("debug")],
    )
}

/// Renders the chart and checks the result. With `inject_faults`, injects faults that the check must detect.
pub(crate) fn check_chart(
    workspace: &Workspace,
    helm: &Path,
    inject_faults: bool,
) -> anyhow::Result<()> {
    let fault_flag = inject_faults.then_some(OsStr::new("--planted"));
    let arguments = std::iter::once(helm.as_os_str()).chain(fault_flag);
    python(workspace, "ops/deploy/helm/check", arguments)
}

fn python(
    workspace: &Workspace,
    script: &str,
    arguments: impl IntoIterator<Item = impl AsRef<OsStr>>,
) -> anyhow::Result<()> {
    let programs = prerequisites::python_with(KUBERNETES_SCHEMAS, &workspace.tools())?;
    run(command(&workspace.root, programs.join("python"), &[script]).args(arguments))
}
