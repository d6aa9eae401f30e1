//! The test programs that cargo has built, and the tests that each of them lists.
//!
//! A test is slow if it has `#[ignore]`. A manifest assigns its integration test programs to suites:
//!
//! ```toml
//! [package.metadata.test-programs]
//! mirror = { suite = "cassandra", shared = true }
//! rings = { suite = "chaos", alone = true }
//! ```

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context, anyhow, bail, ensure};
use clap::ValueEnum as _;
use serde_json::Value;

use super::selection::{Candidate, Suite};
use crate::{
    compile::Build,
    run::read,
    workspace::{Workspace, folder_of, text},
};

const SETTINGS: &str = "/metadata/test-programs";

/// A test program and its tests.
pub(super) struct Program {
    /// The package's name.
    pub(super) package: String,
    pub(super) path: PathBuf,
    /// The package's directory, in which its tests run.
    pub(super) folder: PathBuf,
    /// The name of each test, and whether the test is slow.
    pub(super) tests: Vec<(String, bool)>,
    pub(super) settings: ProgramSettings,
}

/// A program's entry in its manifest.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ProgramSettings {
    pub(super) suite: Suite,
    /// True if its tests share a server and must run in one process.
    pub(super) is_shared: bool,
    /// No other test runs at the same time as one of this program's tests.
    pub(super) is_alone: bool,
}

impl Program {
    /// Returns each test's name within the program, and its description for the selection.
    pub(super) fn candidates(&self) -> impl Iterator<Item = (&str, Candidate)> {
        self.tests.iter().map(|(name, is_slow)| {
            let candidate = Candidate {
                suite: self.settings.suite,
                name: format!("{} {name}", self.package),
                is_slow: *is_slow,
            };
            (name.as_str(), candidate)
        })
    }
}

/// Lists the tests of the build's test programs.
pub(super) fn of(workspace: &Workspace, build: &Build) -> anyhow::Result<Vec<Program>> {
    for package in workspace.packages()? {
        ensure_settings_match(package)?;
    }
    let mut programs = Vec::new();
    for artifact in &build.test_programs {
        let path = text(artifact, "executable")?;
        let id = artifact.get("package_id");
        let package = workspace
            .packages()?
            .iter()
            .find(|package| package.get("id") == id)
            .with_context(|| format!("{path} belongs to no workspace member"))?;
        programs.push(program(package, artifact, path)?);
    }
    Ok(programs)
}

fn program(package: &Value, message: &Value, path: &str) -> anyhow::Result<Program> {
    let (package_name, folder) = (text(package, "name")?, folder_of(package)?);
    let target = message
        .get("target")
        .context("cargo reported no target for the program")?;
    let name = text(target, "name")?;
    let context = || format!("test program {name} of {package_name}");
    let tests = list(folder, Path::new(path)).with_context(context)?;
    let settings = if is_integration_test(target) {
        ensure!(!tests.is_empty(), "{} lists no tests", context());
        settings(
            package.pointer(&format!("{SETTINGS}/{name}")),
            Suite::Integration,
        )
    } else {
        settings(None, Suite::Unit)
    };
    Ok(Program {
        package: package_name.to_owned(),
        path: path.into(),
        folder: folder.to_owned(),
        tests,
        settings: settings.with_context(context)?,
    })
}

fn is_integration_test(target: &Value) -> bool {
    target.pointer("/kind/0").is_some_and(|kind| kind == "test")
}

fn settings(entry: Option<&Value>, suite: Suite) -> anyhow::Result<ProgramSettings> {
    let mut settings = ProgramSettings {
        suite,
        is_shared: false,
        is_alone: false,
    };
    let Some(entry) = entry else {
        return Ok(settings);
    };
    for (key, value) in entry.as_object().context("its settings must be a table")? {
        match (key.as_str(), value) {
            ("suite", Value::String(name)) => {
                settings.suite = Suite::from_str(name, false).map_err(|error| anyhow!(error))?;
            }
            ("shared", Value::Bool(is_shared)) => settings.is_shared = *is_shared,
            ("alone", Value::Bool(is_alone)) => settings.is_alone = *is_alone,
            _ => bail!("invalid setting {key} = {value}"),
        }
    }
    Ok(settings)
}

/// Fails if the manifest has settings for a test program that does not exist, as it would after a rename.
fn ensure_settings_match(package: &Value) -> anyhow::Result<()> {
    let entries = package.pointer(SETTINGS).and_then(Value::as_object);
    let targets = package.get("targets").and_then(Value::as_array);
    for (name, _) in entries.into_iter().flatten() {
        let mut programs = targets
            .into_iter()
            .flatten()
            .filter(|target| is_integration_test(target));
        ensure!(
            programs.any(|target| target.get("name").is_some_and(|found| found == name)),
            "the manifest of {} has settings for the test program {name}, which does not exist",
            text(package, "name")?
        );
    }
    Ok(())
}

fn list(folder: &Path, program: &Path) -> anyhow::Result<Vec<(String, bool)>> {
    let names_with = |options: &[&str]| {
        let mut command = Command::new(program);
        command
            .current_dir(folder)
            .args(["--list", "--format=terse"]);
        parse_listing(&read(command.args(options))?)
    };
    let ignored = names_with(&["--ignored"])?;
    let tests = names_with(&[])?.into_iter().map(|name| {
        let is_slow = ignored.contains(&name);
        (name, is_slow)
    });
    Ok(tests.collect())
}

/// Parses lines of the form `NAME: test`.
fn parse_listing(listing: &str) -> anyhow::Result<Vec<String>> {
    let name = |line: &str| {
        let name = line.strip_suffix(": test").map(str::to_owned);
        name.with_context(|| format!("unexpected line in the test listing: {line}"))
    };
    listing.lines().map(name).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_listing_holds_only_test_names() {
        assert_eq!(
            parse_listing("module::claim: test\nother: test\n").unwrap(),
            ["module::claim", "other"]
        );
        assert!(parse_listing("").unwrap().is_empty());
        parse_listing("thread 'main' panicked").unwrap_err();
    }

    #[test]
    fn unknown_settings_and_suites_are_errors() {
        let parse = |entry: Value| settings(Some(&entry), Suite::Integration);
        let expected = ProgramSettings {
            suite: Suite::E2e,
            is_shared: false,
            is_alone: true,
        };
        assert_eq!(
            parse(json!({"suite": "e2e", "alone": true})).unwrap(),
            expected
        );
        for entry in [
            json!({"suite": "typo"}),
            json!({"alon": true}),
            json!({"shared": 1}),
            json!("e2e"),
        ] {
            parse(entry).unwrap_err();
        }
    }

    #[test]
    fn settings_for_a_missing_program_are_an_error() {
        let package = |program: &str| {
            json!({
                "name": "store",
                "metadata": {"test-programs": {"rings": {}}},
                "targets": [{"name": program, "kind": ["test"]}],
            })
        };
        ensure_settings_match(&package("rings")).unwrap();
        ensure_settings_match(&package("renamed")).unwrap_err();
    }
}
