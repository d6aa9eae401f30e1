//! Looks at the three ways to install: package, containers, chart. No container engine is needed.

use std::{ffi::OsStr, fs, path::Path, process::Command};

use anyhow::ensure;

use super::{BINARY, build, emptied};
use crate::{
    prerequisites::{self, KUBERNETES_SCHEMAS},
    run::{command, run},
    workspace::Workspace,
};

/// Packs the binary that the tests use, lays the package out in an empty folder, and asks systemd about the service. Then
/// root installs the package in a scratch root, and that binary runs as the containers run it.
pub(crate) fn check(workspace: &Workspace) -> anyhow::Result<()> {
    prerequisites::for_packages()?;
    prerequisites::for_package_check()?;
    let folder = workspace.target.join("package-check");
    let package = build(workspace, &workspace.binary("debug"), &folder, "none")?;
    let root = folder.join("root");
    emptied(&root)?;
    // The service names units of the system.
    fs::create_dir_all(root.join("usr/lib/systemd"))?;
    run(Command::new("cp")
        .args(["--recursive", "/usr/lib/systemd/system"])
        .arg(root.join("usr/lib/systemd")))?;
    run(Command::new("dpkg-deb")
        .arg("--extract")
        .arg(&package)
        .arg(&root))?;
    // It reloads the node by this program.
    fs::create_dir_all(root.join("bin"))?;
    fs::copy("/bin/kill", root.join("bin/kill"))?;
    let verified = Command::new("systemd-analyze")
        .args(["verify", "ringtail.service", "--root"])
        .arg(&root)
        .output()?;
    // Its exit code says nothing about unknown settings.
    let complaints = String::from_utf8_lossy(&verified.stderr);
    ensure!(
        verified.status.success() && complaints.is_empty(),
        "ringtail.service: {complaints}"
    );
    let probe = Command::new("unshare")
        .args(["--mount", "--net", "true"])
        .output();
    match probe.is_ok_and(|probe| probe.status.success()) {
        true => run(Command::new(workspace.root.join("ops/deploy/debian/test")).arg(&package))?,
        false => eprintln!(
            "without the right to make namespaces, which root has, the package is not installed"
        ),
    }
    python(workspace, "ops/deploy/container/test", [root.join(BINARY)])
}

/// Renders the chart and looks at the result; with planted faults, each of which must be found, when asked for.
pub(crate) fn check_chart(
    workspace: &Workspace,
    helm: &Path,
    is_planted: bool,
) -> anyhow::Result<()> {
    let planted = is_planted.then_some(OsStr::new("--planted"));
    let arguments = std::iter::once(helm.as_os_str()).chain(planted);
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
