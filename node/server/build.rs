//! Records the commit from which the binary is built, and makes unoptimized builds start faster.

use std::{env, path::Path, process::Command};

/// The variable that names the commit where the source has no repository, as in a container build.
const VARIABLE: &str = "SOURCE_COMMIT";

#[allow(clippy::print_stdout)]
fn main() {
    // Relocating an unoptimized binary takes most of the time of a command, and the tests run thousands of commands.
    let is = |name, value| env::var(name).is_ok_and(|it| it == value);
    if is("OPT_LEVEL", "0") && is("CARGO_CFG_TARGET_ENV", "gnu") {
        println!("cargo::rustc-link-arg=-no-pie");
    }
    println!("cargo::rerun-if-env-changed={VARIABLE}");
    let given = env::var(VARIABLE).ok().filter(|commit| !commit.is_empty());
    let commit = given.or_else(|| {
        // The reflog grows whenever HEAD moves, also within a branch.
        for name in ["HEAD", "logs/HEAD"] {
            let path = git(&["rev-parse", "--git-path", name])?;
            if Path::new(&path).exists() {
                println!("cargo::rerun-if-changed={path}");
            }
        }
        git(&["rev-parse", "HEAD"])
    });
    let commit = commit.as_deref().unwrap_or("unknown");
    println!("cargo::rustc-env=BUILD_COMMIT={commit}");
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim().to_owned())
}
