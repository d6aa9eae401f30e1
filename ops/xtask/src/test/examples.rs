//! Documentation tests. Rustdoc takes seconds per crate to search for examples, so it only runs on crates that have
//! some.

use std::{fs, path::Path};

use super::{Selection, Suite, case::Case};
use crate::{
    compile::{self, FEATURES},
    run::{command, read},
    workspace::{Workspace, folder_of, text},
};

/// Returns one case for each crate with examples.
pub(super) fn cases(workspace: &Workspace, selection: &Selection) -> anyhow::Result<Vec<Case>> {
    let mut cases = Vec::new();
    for package in workspace.packages()? {
        let name = text(package, "name")?;
        if selection.includes_package(name) && has_examples(folder_of(package)?)? {
            cases.push(case(workspace, name));
        }
    }
    Ok(cases)
}

fn case(workspace: &Workspace, package: &str) -> Case {
    let arguments = ["test", "--doc", "--package", FEATURES, "--package", package];
    Case {
        suite: Suite::Unit,
        package: package.to_owned(),
        name: "documentation tests".to_owned(),
        is_alone: false,
        command: compile::cargo_with_lints(workspace, &arguments),
        rerun_command: format!("cargo {}", arguments.join(" ")),
    }
}

fn has_examples(folder: &Path) -> anyhow::Result<bool> {
    let sources = read(&mut command(folder, "git", &["ls-files", "--", "src/*.rs"]))?;
    for source in sources.lines() {
        // A tracked file may have been deleted.
        if contains_example(&fs::read_to_string(folder.join(source)).unwrap_or_default()) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns true if a doc comment contains a Rust code block.
fn contains_example(source: &str) -> bool {
    let comments = source.lines().filter_map(|line| {
        let line = line.trim_start();
        line.strip_prefix("///")
            .or_else(|| line.strip_prefix("//!"))
    });
    let fences = comments.filter_map(|text| text.trim().strip_prefix("```"));
    // Every second fence closes a block.
    fences.step_by(2).any(is_rust)
}

/// Returns true if rustdoc treats a block with these fence attributes as Rust.
fn is_rust(attributes: &str) -> bool {
    attributes.split(',').all(|attribute| {
        let attribute = attribute.trim();
        [
            "",
            "rust",
            "ignore",
            "no_run",
            "should_panic",
            "compile_fail",
        ]
        .contains(&attribute)
            || attribute.starts_with("edition")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_blocks_in_rust_are_examples() {
        let block = |attributes: &str| {
            format!("/// Text.\n///\n/// ```{attributes}\n/// let a = 1;\n/// ```\n")
        };
        assert!(contains_example(&block("")));
        assert!(contains_example(&block("no_run,edition2024")));
        assert!(!contains_example(&block("text")));
        assert!(contains_example(&format!(
            "{}{}",
            block("toml"),
            block("rust")
        )));
        assert!(!contains_example("let fence = \"```\";"));
    }
}
