//! `cargo xtask package`: the binary with its service as a Debian package.

mod check;

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::Context;

use crate::{
    prerequisites,
    run::{cargo, command, read, run},
    workspace::Workspace,
};

pub(crate) use check::{check, check_chart, check_containers, check_installation, check_service};

/// Files of the package beside the binary: where they come from, where they go, their mode.
const FILES: [(&str, &str, u32); 5] = [
    ("ops/deploy/debian/postinst", "DEBIAN/postinst", 0o755),
    ("ops/deploy/debian/prerm", "DEBIAN/prerm", 0o755),
    (
        "ops/deploy/debian/ringtail.toml",
        "etc/ringtail.toml",
        0o644,
    ),
    ("LICENSE", "usr/share/doc/ringtail/copyright", 0o644),
    (
        "node/gateway/data/README.md",
        "usr/share/doc/ringtail/data.md",
        0o644,
    ),
];
const BINARY: &str = "usr/bin/ringtail";
const UNIT: &str = "usr/lib/systemd/system/ringtail.service";

/// Builds the binary for distribution and the package of it; says where that is.
pub(crate) fn package(workspace: &Workspace) -> anyhow::Result<PathBuf> {
    prerequisites::for_packages()?;
    run(&mut cargo(
        &workspace.root,
        &[
            "build",
            "--locked",
            "--profile",
            "dist",
            "--package",
            "ringtail",
        ],
    ))?;
    let folder = workspace.target.join("package");
    build(workspace, &workspace.binary("dist"), &folder, "xz")
}

fn build(
    workspace: &Workspace,
    binary: &Path,
    folder: &Path,
    compression: &str,
) -> anyhow::Result<PathBuf> {
    let tree = folder.join("tree");
    emptied(&tree)?;
    for (from, to, mode) in FILES {
        lay(&workspace.root.join(from), &tree.join(to), mode)?;
    }
    lay(binary, &tree.join(BINARY), 0o755)?;
    let unit = fs::read_to_string(workspace.root.join("ops/deploy/systemd/ringtail.service"))?;
    // A package has no place in /usr/local.
    let packaged = unit.replace("/usr/local/bin/", "/usr/bin/");
    write(&tree.join(UNIT), &packaged)?;
    // What an operator wrote into it survives an upgrade.
    write(&tree.join("DEBIAN/conffiles"), "/etc/ringtail.toml\n")?;

    // All members have one version.
    let version = env!("CARGO_PKG_VERSION");
    let architecture = read(Command::new("dpkg").arg("--print-architecture"))?;
    let architecture = architecture.trim();
    let libraries = libraries(folder, &tree.join(BINARY))?;
    let control = format!(
        "Package: ringtail\n\
         Version: {version}\n\
         Architecture: {architecture}\n\
         Maintainer: The developers of Ringtail\n\
         Section: web\n\
         Priority: optional\n\
         Depends: {libraries}, passwd\n\
         Recommends: ca-certificates\n\
         Description: web and product analytics in one binary\n \
         Nodes take beacons of web sites, count them as they come, and answer\n \
         reports. Several of them form a ring that survives the loss of one.\n"
    );
    write(&tree.join("DEBIAN/control"), &control)?;
    let package = folder.join(format!("ringtail_{version}_{architecture}.deb"));
    run(Command::new("dpkg-deb")
        .args(["--root-owner-group", &format!("-Z{compression}"), "--build"])
        .arg(&tree)
        .arg(&package))?;
    fs::remove_dir_all(&tree)?;
    Ok(package)
}

/// The packages with the system's libraries that the binary needs, each from the version on that has all its symbols.
fn libraries(folder: &Path, binary: &Path) -> anyhow::Result<String> {
    // The tool wants to be called in the sources of a Debian package.
    write(
        &folder.join("debian/control"),
        "Source: ringtail\n\nPackage: ringtail\nArchitecture: any\n",
    )?;
    let found = read(command(folder, "dpkg-shlibdeps", &["-O"]).arg(binary))?;
    let found = found.trim().strip_prefix("shlibs:Depends=");
    Ok(found.context("dpkg-shlibdeps names no library")?.to_owned())
}

/// Creates an empty folder, replacing an existing one.
pub(crate) fn emptied(folder: &Path) -> anyhow::Result<()> {
    if folder.exists() {
        fs::remove_dir_all(folder).with_context(|| folder.display().to_string())?;
    }
    fs::create_dir_all(folder).with_context(|| folder.display().to_string())
}

fn lay(from: &Path, to: &Path, mode: u32) -> anyhow::Result<()> {
    fs::create_dir_all(to.parent().context("a file is in a folder")?)?;
    fs::copy(from, to).with_context(|| from.display().to_string())?;
    Ok(fs::set_permissions(to, fs::Permissions::from_mode(mode))?)
}

fn write(file: &Path, content: &str) -> anyhow::Result<()> {
    fs::create_dir_all(file.parent().context("a file is in a folder")?)?;
    fs::write(file, content).with_context(|| file.display().to_string())
}
