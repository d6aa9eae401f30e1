//! Checks that the features package enables every dependency feature of the workspace. Otherwise a build of some crates
//! would compile their dependencies again.

use std::{collections::BTreeSet, path::Path};

use crate::{
    compile::FEATURES,
    run::{cargo, read},
};

/// Returns a message for each dependency that the package builds with other features than the workspace does.
pub(crate) fn violations(root: &Path) -> anyhow::Result<Vec<String>> {
    let tree = |selection: &[&str]| {
        let mut tree = cargo(root, &["tree", "--prefix", "none", "--format", "{p} [{f}]"]);
        read(tree.args(selection))
    };
    Ok(differences(
        &tree(&["--workspace"])?,
        &tree(&["--package", FEATURES])?,
    ))
}

/// A dependency that the package does not build at all is no difference, because only one crate uses it.
fn differences(workspace: &str, package: &str) -> Vec<String> {
    let lines = |tree: &str| -> BTreeSet<String> {
        tree.lines()
            .map(|line| line.trim_end_matches(" (*)").to_owned())
            .collect()
    };
    let (workspace, package) = (lines(workspace), lines(package));
    let message = |line| {
        format!(
            "{FEATURES} builds {line}, but the workspace enables more features; add the dependency that does to its manifest"
        )
    };
    package.difference(&workspace).map(message).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_dependency_with_fewer_features_is_reported() {
        let workspace = "tokio v1 [net,test-util]\nrand v1 [std] (*)\nproptest v1 []";
        let found = differences(workspace, "tokio v1 [net]\nrand v1 [std]");
        assert_eq!(found.len(), 1);
        assert!(found[0].contains("tokio v1 [net]"));
    }
}
