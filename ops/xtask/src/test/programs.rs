//! The test programs that cargo has built, and the tests that each of them lists.

use std::{
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use anyhow::{Context, bail, ensure};
use serde_json::Value;

use crate::{
    run::{cargo, read},
    workspace::{Workspace, folder_of, text},
};

/// One test program and what is in it.
pub(super) struct Program {
    /// The package's name.
    pub(super) package: String,
    /// Made of the crate's `tests/`, not of its sources.
    pub(super) is_integration: bool,
    /// Arguments of `cargo test` that choose this program.
    pub(super) target: String,
    pub(super) path: PathBuf,
    /// The package's folder, where its tests run.
    pub(super) folder: PathBuf,
    pub(super) tests: Vec<String>,
    /// Its tests share a server, so that it runs as one.
    pub(super) is_shared: bool,
}

/// Builds with these options of `cargo test` and asks each program what is in it.
pub(super) fn programs(workspace: &Workspace, options: &[&str]) -> anyhow::Result<Vec<Program>> {
    let mut build = cargo(&workspace.root, &["test", "--no-run", "--workspace"]);
    build.args(options);
    build.args(["--message-format", "json-render-diagnostics"]);
    build.stderr(Stdio::inherit());
    let messages = read(&mut build)?;
    let mut programs = Vec::new();
    for message in messages.lines() {
        let message: Value = serde_json::from_str(message)?;
        let is_test = message.pointer("/profile/test") == Some(&Value::Bool(true));
        let (Some(path), true) = (message.get("executable").and_then(Value::as_str), is_test)
        else {
            continue;
        };
        let id = message.get("package_id");
        let package = workspace
            .packages()?
            .iter()
            .find(|package| package.get("id") == id)
            .with_context(|| format!("{path} belongs to no member"))?;
        programs.push(program(package, &message, path)?);
    }
    Ok(programs)
}

fn program(package: &Value, message: &Value, path: &str) -> anyhow::Result<Program> {
    let (package, folder) = (text(package, "name")?, folder_of(package)?);
    let built = message.get("target").context("a program has a target")?;
    let name = text(built, "name")?;
    let target = match built.pointer("/kind/0").and_then(Value::as_str) {
        Some("test") => format!("--test {name}"),
        Some("bin") => format!("--bin {name}"),
        _ => "--lib".to_owned(),
    };
    let listed = list(folder, Path::new(path)).with_context(|| format!("{package} {target}"))?;
    let is_integration = target.starts_with("--test");
    ensure!(
        !is_integration || !listed.tests.is_empty(),
        "{package} {target} lists no tests"
    );
    Ok(Program {
        package: package.to_owned(),
        is_integration,
        target,
        path: path.into(),
        folder: folder.to_owned(),
        tests: listed.tests,
        is_shared: listed.is_shared,
    })
}

/// Names of tests, and whether they need one another.
#[derive(Debug, Default, PartialEq, Eq)]
struct Listed {
    tests: Vec<String>,
    is_shared: bool,
}

fn list(folder: &Path, program: &Path) -> anyhow::Result<Listed> {
    let ask = |more: &[&str]| {
        read(
            Command::new(program)
                .current_dir(folder)
                // In one word: programs of trials take a word without a dash for a filter.
                .args(["--list", "--format=terse"])
                .args(more),
        )
    };
    let mut all = names(&ask(&[])?)?;
    if !all.is_shared {
        let ignored = names(&ask(&["--ignored"])?)?;
        all.tests.retain(|test| !ignored.tests.contains(test));
    }
    Ok(all)
}

/// `NAME: test` is one that runs alone, `NAME: trial` one that shares a server with those around it.
fn names(listing: &str) -> anyhow::Result<Listed> {
    let mut listed = Listed::default();
    for line in listing.lines() {
        match line.rsplit_once(": ") {
            Some((name, "test")) => listed.tests.push(name.to_owned()),
            Some((name, "trial")) => {
                listed.tests.push(name.to_owned());
                listed.is_shared = true;
            }
            _ => bail!("a line that names no test: {line}"),
        }
    }
    Ok(listed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tests_are_told_from_trials() {
        let listed = names("module::claim: test\nother: test\n").unwrap();
        assert_eq!(listed.tests, ["module::claim", "other"]);
        assert!(!listed.is_shared);
        assert!(names("with_a_server: trial\n").unwrap().is_shared);
        assert_eq!(names("").unwrap(), Listed::default());
        names("thread 'main' panicked").unwrap_err();
    }
}
