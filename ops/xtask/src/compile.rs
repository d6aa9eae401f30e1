//! The one compiler pass that `check`, `verify` and `test` share.
//!
//! Clippy's driver is a complete compiler. When it builds the workspace's crates, the build also lints them, and no second
//! pass over the dependencies is needed. Cargo repeats the warnings of crates that are up to date.

use std::{
    collections::BTreeSet,
    io::{BufRead as _, BufReader},
    process::{Command, Stdio},
};

use anyhow::{Context, bail, ensure};
use serde_json::Value;

use crate::{
    prerequisites::runs,
    run::{cargo, read},
    steps::{Skipped, Steps},
    workspace::Workspace,
};

/// The package that gives a build of some crates the dependency features of the whole workspace.
pub(crate) const FEATURES: &str = "ringtail-features";
const CLIPPY: &str = "clippy-driver";

/// The crates to build, with all their targets.
pub(crate) enum Scope<'a> {
    Workspace,
    Packages(&'a [String]),
}

/// The results of a successful build.
#[derive(Default)]
pub(crate) struct Build {
    /// Cargo's message about each test program.
    pub(crate) test_programs: Vec<Value>,
    /// The distinct warnings. A crate is compiled with and without its tests, so most are reported twice.
    warnings: BTreeSet<String>,
}

/// Builds as one of `steps`, and returns `None` if that fails.
pub(crate) fn step(workspace: &Workspace, scope: &Scope<'_>, steps: &mut Steps) -> Option<Build> {
    let mut built = None;
    steps.run("build", || {
        built = Some(build(workspace, scope)?);
        Ok(())
    });
    built
}

/// Creates a cargo command that compiles the workspace's crates with Clippy, if it is installed.
pub(crate) fn cargo_with_lints(workspace: &Workspace, arguments: &[&str]) -> Command {
    let mut cargo = cargo(&workspace.root, arguments);
    if runs(CLIPPY, "--version") {
        cargo.env("RUSTC_WORKSPACE_WRAPPER", CLIPPY);
    }
    cargo
}

fn build(workspace: &Workspace, scope: &Scope<'_>) -> anyhow::Result<Build> {
    let mut command = cargo_with_lints(workspace, &["build", "--profile", "test", "--all-targets"]);
    command.args(["--keep-going", "--message-format", "json"]);
    match scope {
        Scope::Workspace => _ = command.arg("--workspace"),
        Scope::Packages(names) => {
            command.args(["--package", FEATURES]);
            command.args(names.iter().flat_map(|name| ["--package", name]));
            // The test crates run the binary, which Cargo does not see as a dependency.
            if workspace.has_test_crate(names)? {
                command.args(["--package", "ringtail"]);
            }
        }
    }
    let mut child = command
        .stdout(Stdio::piped())
        .spawn()
        .context("cannot start cargo")?;
    let messages = BufReader::new(child.stdout.take().context("cargo has no output")?);
    let mut build = Build::default();
    for line in messages.lines() {
        if let Some(diagnostic) = build.record(serde_json::from_str(&line?)?) {
            eprint!("{diagnostic}");
        }
    }
    let status = child.wait()?;
    ensure!(status.success(), "cargo ended with {status}");
    Ok(build)
}

impl Build {
    /// Records one of Cargo's messages, and returns its diagnostic if that has not been shown yet.
    fn record(&mut self, message: Value) -> Option<String> {
        let text = |pointer| message.pointer(pointer).and_then(Value::as_str);
        if let Some(rendered) = text("/message/rendered") {
            let is_new = text("/message/level") != Some("warning")
                || self.warnings.insert(rendered.to_owned());
            return is_new.then(|| rendered.to_owned());
        }
        // Benchmarks are built only to be linted.
        let is_test = message.pointer("/profile/test") == Some(&Value::Bool(true))
            && message.pointer("/target/test") == Some(&Value::Bool(true));
        if is_test && text("/executable").is_some() {
            self.test_programs.push(message);
        }
        None
    }

    /// Fails if the build has warnings. Those of another Rust version than the project's are only shown, because each
    /// version adds lints.
    pub(crate) fn check_lints(&self) -> anyhow::Result<()> {
        let version = read(Command::new(CLIPPY).args(["--rustc", "--version"]))
            .map_err(|_| Skipped::needs("Clippy"))?;
        let expected = env!("CARGO_PKG_RUST_VERSION");
        match self.warnings.len() {
            0 => Ok(()),
            count if version.starts_with(&format!("rustc {expected}.")) => {
                bail!("the build has {count} warnings")
            }
            count => bail!(Skipped::needs(&format!(
                "Rust {expected} to judge {count} warnings"
            ))),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_repeated_warning_is_shown_and_counted_once() {
        let diagnostic = |level| json!({"message": {"level": level, "rendered": level}});
        let mut build = Build::default();
        assert_eq!(build.record(diagnostic("warning")).unwrap(), "warning");
        assert_eq!(build.record(diagnostic("warning")), None);
        assert_eq!(build.record(diagnostic("error")).unwrap(), "error");
        assert_eq!(build.warnings.len(), 1);
        build.check_lints().unwrap_err();
    }

    #[test]
    fn binaries_and_benchmarks_are_not_test_programs() {
        let mut build = Build::default();
        for (path, has_harness, is_tested) in [
            ("tests", true, true),
            ("binary", false, true),
            ("benchmark", true, false),
        ] {
            build.record(json!({"executable": path, "profile": {"test": has_harness}, "target": {"test": is_tested}}));
        }
        let paths: Vec<_> = build
            .test_programs
            .iter()
            .map(|it| &it["executable"])
            .collect();
        assert_eq!(paths, ["tests"]);
    }
}
