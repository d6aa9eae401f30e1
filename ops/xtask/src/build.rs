//! Builds the web files and the binary that embeds them.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context, bail};

use crate::{
    prerequisites,
    run::{cargo, command, run},
    tools,
    workspace::{FRONT_ENDS, HASHES, Workspace},
};

/// Builds the web files.
pub(crate) fn web_files(workspace: &Workspace) -> anyhow::Result<()> {
    for front_end in FRONT_ENDS {
        let folder = workspace.root.join(front_end);
        install_npm_packages(&folder)?;
        run(&mut command(&folder, "npm", &["run", "build"]))?;
    }
    Ok(())
}

/// Installs a front end's npm packages unless they are up to date with the lock file.
pub(crate) fn install_npm_packages(folder: &Path) -> anyhow::Result<()> {
    prerequisites::require(&[tools::NODE, tools::NPM])?;
    if is_installed(folder) {
        return Ok(());
    }
    run(&mut command(folder, "npm", &["ci"]))
}

/// Rebuilds the web files and checks that the committed ones match their sources.
pub(crate) fn check_front_ends(workspace: &Workspace) -> anyhow::Result<()> {
    let hashes = || -> anyhow::Result<Vec<String>> {
        let lists = FRONT_ENDS.map(|front_end| workspace.root.join(front_end).join(HASHES));
        let read = |list: &PathBuf| fs::read_to_string(list).context(list.display().to_string());
        lists.iter().map(read).collect()
    };
    let committed = hashes()?;
    web_files(workspace)?;
    if hashes()? != committed {
        bail!("the web files did not match their sources and have been rebuilt; review `git diff`");
    }
    Ok(())
}

/// Returns true if npm's record of the installation is at least as new as the lock file.
fn is_installed(folder: &Path) -> bool {
    let modified = |path: &Path| fs::metadata(path).and_then(|metadata| metadata.modified());
    let installed = modified(&folder.join("node_modules/.package-lock.json"));
    let lock_file = modified(&folder.join("package-lock.json"));
    matches!((installed, lock_file), (Ok(installed), Ok(lock_file)) if installed >= lock_file)
}

/// Builds the binary and returns its path.
pub(crate) fn binary(workspace: &Workspace, is_release: bool) -> anyhow::Result<PathBuf> {
    let (flags, folder): (&[&str], _) = if is_release {
        (&["--release"], "release")
    } else {
        (&[], "debug")
    };
    run(build_command(workspace).args(flags))?;
    Ok(workspace.binary(folder))
}

/// Builds the binary without optional features, which is faster.
pub(crate) fn small_binary(workspace: &Workspace) -> anyhow::Result<PathBuf> {
    let mut build = build_command(workspace);
    // Incremental compilation would only slow down this one-off build.
    build.env("CARGO_INCREMENTAL", "0");
    run(build.arg("--no-default-features"))?;
    Ok(workspace.binary("debug"))
}

fn build_command(workspace: &Workspace) -> Command {
    cargo(&workspace.root, &["build", "--package", "ringtail"])
}
