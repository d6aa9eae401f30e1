//! Checks that the top level has exactly the entries in the code map, so that a newcomer can find everything from one
//! page.

use std::collections::BTreeSet;

/// The required top-level entries. No others are allowed.
const TOP_LEVEL: [&str; 16] = [
    ".cargo",
    ".ci",
    ".clippy.toml",
    ".gitattributes",
    ".gitignore",
    ".rustfmt.toml",
    "Cargo.lock",
    "Cargo.toml",
    "LICENSE",
    "README.md",
    "chaos-tests",
    "cluster",
    "node",
    "ops",
    "proto",
    "storage",
];

/// Returns a message for each unexpected or missing entry.
pub(crate) fn violations(files: &[String]) -> Vec<String> {
    let known: BTreeSet<&str> = TOP_LEVEL.into_iter().collect();
    let found: BTreeSet<&str> = files
        .iter()
        .filter_map(|file| file.split('/').next())
        .collect();
    let extra = found
        .difference(&known)
        .map(|name| format!("{name} is not allowed at the top level"));
    let missing = known
        .difference(&found)
        .map(|name| format!("{name} is missing at the top level"));
    extra.chain(missing).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stray_and_a_missing_name_are_found() {
        let entries = TOP_LEVEL.iter().filter(|name| **name != "storage");
        let mut files: Vec<String> = entries.map(|name| format!("{name}/file")).collect();
        files.push("notes.txt".to_owned());
        assert_eq!(
            violations(&files),
            [
                "notes.txt is not allowed at the top level",
                "storage is missing at the top level"
            ]
        );
    }
}
