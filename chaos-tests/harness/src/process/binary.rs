//! Finds the `ringtail` binary under test.

use std::{
    env,
    path::{Path, PathBuf},
    process::Command,
    sync::OnceLock,
};

use anyhow::{Context, anyhow, ensure};

/// Returns the binary that `RINGTAIL_BIN` names, or else the one in the running program's profile folder.
///
/// Cargo does not rebuild another package's binary for a test. A test without `RINGTAIL_BIN` therefore runs `cargo build` once,
/// so that it never tests an outdated binary.
///
/// # Errors
/// Fails if the binary does not exist or cannot be built.
pub fn binary() -> anyhow::Result<PathBuf> {
    static BINARY: OnceLock<anyhow::Result<PathBuf>> = OnceLock::new();
    let found = BINARY.get_or_init(find).as_ref();
    found.cloned().map_err(|error| anyhow!("{error:#}"))
}

fn find() -> anyhow::Result<PathBuf> {
    let path = match env::var_os("RINGTAIL_BIN") {
        Some(path) => PathBuf::from(path),
        None => {
            let profile = profile_folder()?;
            if env::current_exe()?.starts_with(profile.join("deps")) {
                build(&profile)?;
            }
            profile.join("ringtail")
        }
    };
    ensure!(
        path.exists(),
        "{} is not built; run `cargo build -p ringtail`",
        path.display()
    );
    Ok(path)
}

fn build(profile_folder: &Path) -> anyhow::Result<()> {
    let folder = profile_folder.file_name().unwrap_or_default();
    let profile = if folder == "debug" {
        "test".as_ref()
    } else {
        folder
    };
    let mut cargo = Command::new(env!("CARGO"));
    // With `--examples`, Cargo selects the same features of dependencies as for the tests, and so reuses their build.
    cargo.args(["build", "--workspace", "--bin", "ringtail", "--examples"]);
    cargo.arg("--profile").arg(profile);
    cargo.current_dir(env!("CARGO_MANIFEST_DIR"));
    if let Some(target) = profile_folder.parent() {
        cargo.arg("--target-dir").arg(target);
    }
    // These variables describe the test's package. Build scripts that read them would run again.
    for (name, _) in env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            cargo.env_remove(&name);
        }
    }
    let status = cargo.status().context("cannot start cargo")?;
    ensure!(
        status.success(),
        "cannot build the binary under test: cargo ended with {status}; set RINGTAIL_BIN to test an existing binary"
    );
    Ok(())
}

/// `target/PROFILE`, from `target/PROFILE/deps/test` or `target/PROFILE/binary`.
///
/// # Errors
/// Fails if the path of the running program is unknown.
pub fn profile_folder() -> anyhow::Result<PathBuf> {
    let current_exe = std::env::current_exe()?;
    let folder = current_exe
        .parent()
        .context("the current executable has no parent folder")?;
    let is_test = folder.ends_with("deps");
    let profile = if is_test {
        folder.parent()
    } else {
        Some(folder)
    };
    Ok(profile
        .context("the current executable is not in a cargo profile folder")?
        .to_owned())
}
