//! Builds the web files, and the binary that embeds them.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context, bail};

use crate::{
    prerequisites,
    run::{cargo, command, run},
    workspace::{FRONT_ENDS, HASHES, Workspace},
};

/// Builds the web files.
pub(crate) fn web_files(workspace: &Workspace) -> anyhow::Result<()> {
    prerequisites::for_web_files()?;
    for front_end in FRONT_ENDS {
        let folder = workspace.root.join(front_end);
        npm_packages(&folder)?;
        run(&mut command(&folder, "npm", &["run", "build"]))?;
    }
    Ok(())
}

/// Installs a front end's npm packages where the lock file asks for others than are there.
pub(crate) fn npm_packages(folder: &Path) -> anyhow::Result<()> {
    if is_installed(folder) {
        return Ok(());
    }
    run(&mut command(folder, "npm", &["ci"]))
}

/// Builds the web files anew and compares: the ones that are kept must be what anyone gets from their sources.
pub(crate) fn front_ends(workspace: &Workspace) -> anyhow::Result<()> {
    let hashes = || -> anyhow::Result<Vec<String>> {
        let lists = FRONT_ENDS.map(|front_end| workspace.root.join(front_end).join(HASHES));
        let read = |list: &PathBuf| fs::read_to_string(list).context(list.display().to_string());
        lists.iter().map(read).collect()
    };
    let kept = hashes()?;
    web_files(workspace)?;
    if hashes()? != kept {
        bail!("the web files were not what their sources give; they are now, look at `git diff`");
    }
    Ok(())
}

/// npm notes what it installed; a lock file changed since then asks for a new installation.
fn is_installed(folder: &Path) -> bool {
    let changed = |path: &Path| fs::metadata(path).and_then(|metadata| metadata.modified());
    let installed = changed(&folder.join("node_modules/.package-lock.json"));
    let asked = changed(&folder.join("package-lock.json"));
    matches!((installed, asked), (Ok(installed), Ok(asked)) if installed >= asked)
}

/// Builds the binary and says where it is.
pub(crate) fn binary(workspace: &Workspace, is_release: bool) -> anyhow::Result<PathBuf> {
    let (flags, folder): (&[&str], _) = match is_release {
        true => (&["--release"], "release"),
        false => (&[], "debug"),
    };
    run(build_command(workspace).args(flags))?;
    Ok(workspace.binary(folder))
}

/// The same without what a first look does not need: it is there sooner.
pub(crate) fn small_binary(workspace: &Workspace) -> anyhow::Result<PathBuf> {
    let mut build = build_command(workspace);
    // What would speed up a second build only takes time.
    build.env("CARGO_INCREMENTAL", "0");
    run(build.arg("--no-default-features"))?;
    Ok(workspace.binary("debug"))
}

fn build_command(workspace: &Workspace) -> Command {
    cargo(&workspace.root, &["build", "--package", "ringtail"])
}
