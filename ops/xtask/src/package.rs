//! `cargo xtask package`: builds a Debian package with the binary and its service.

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
    tools,
    workspace::Workspace,
};

pub(crate) use check::{check, check_chart, check_containers, check_installation, check_service};

/// The source, destination and mode of each packaged file other than the binary.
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
        "node/server/licences/third-party.txt",
        "usr/share/doc/ringtail/third-party.txt",
        0o644,
    ),
];
const BINARY: &str = "usr/bin/ringtail";
const UNIT: &str = "usr/lib/systemd/system/ringtail.service";

/// Builds the distribution binary and its package, and returns the package's path.
pub(crate) fn package(workspace: &Workspace) -> anyhow::Result<PathBuf> {
    prerequisites::require(&[tools::DPKG])?;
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
    recreate_dir(&tree)?;
    for (from, to, mode) in FILES {
        install_file(&workspace.root.join(from), &tree.join(to), mode)?;
    }
    install_file(binary, &tree.join(BINARY), 0o755)?;
    let unit = fs::read_to_string(workspace.root.join("ops/deploy/systemd/ringtail.service"))?;
    // Packages must not install into /usr/local.
    let packaged = unit.replace("/usr/local/bin/", "/usr/bin/");
    write(&tree.join(UNIT), &packaged)?;
    // Mark the configuration as a conffile, so that the operator's changes survive upgrades.
    write(&tree.join("DEBIAN/conffiles"), "/etc/ringtail.toml\n")?;

    // All workspace members have the same version.
    let version = env!("CARGO_PKG_VERSION");
    let architecture = read(Command::new("dpkg").arg("--print-architecture"))?;
    let architecture = architecture.trim();
    let libraries = libraries(folder, &tree.join(BINARY))?;
    let control = format!(
        "Package: ringtail\nVersion: {version}\nArchitecture: {architecture}\nMaintainer: The developers of Ringtail\nSection: web\nPriority: optional\nDepends: {libraries}, passwd\nRecommends: ca-certificates\nDescription: web and product analytics in one binary\n Nodes collect events from web sites, count them in real time and serve\n reports. Several nodes form a ring that survives the loss of one.\n"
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

/// Returns the packages of the shared libraries that the binary needs, each with the minimum version that has all
/// required symbols.
fn libraries(folder: &Path, binary: &Path) -> anyhow::Result<String> {
    // `dpkg-shlibdeps` must run in the source tree of a Debian package.
    write(
        &folder.join("debian/control"),
        "Source: ringtail\n\nPackage: ringtail\nArchitecture: any\n",
    )?;
    let found = read(command(folder, "dpkg-shlibdeps", &["-O"]).arg(binary))?;
    let found = found.trim().strip_prefix("shlibs:Depends=");
    Ok(found
        .context("dpkg-shlibdeps reported no libraries")?
        .to_owned())
}

/// Creates an empty folder, replacing an existing one.
pub(crate) fn recreate_dir(folder: &Path) -> anyhow::Result<()> {
    if folder.exists() {
        fs::remove_dir_all(folder).with_context(|| folder.display().to_string())?;
    }
    fs::create_dir_all(folder).with_context(|| folder.display().to_string())
}

fn install_file(from: &Path, to: &Path, mode: u32) -> anyhow::Result<()> {
    fs::create_dir_all(to.parent().context("the file has no parent directory")?)?;
    fs::copy(from, to).with_context(|| from.display().to_string())?;
    Ok(fs::set_permissions(to, fs::Permissions::from_mode(mode))?)
}

fn write(file: &Path, content: &str) -> anyhow::Result<()> {
    fs::create_dir_all(file.parent().context("the file has no parent directory")?)?;
    fs::write(file, content).with_context(|| file.display().to_string())
}
