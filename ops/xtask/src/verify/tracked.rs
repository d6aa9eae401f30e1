//! Checks that tracked files contain no names specific to the machine that they were written on.

use std::{fs, path::Path};

use anyhow::Context;

use crate::run::{command, read};

/// The only source allowed in a cargo lock file, regardless of the mirror that was used.
const CARGO_SOURCE: &str = "source = \"registry+https://github.com/rust-lang/crates.io-index\"";

/// Returns the paths of all tracked files and of untracked files that are not ignored, relative to the root.
pub(crate) fn files(root: &Path) -> anyhow::Result<Vec<String>> {
    let arguments = [
        "ls-files",
        "-z",
        "--cached",
        "--others",
        "--exclude-standard",
    ];
    let listed = read(&mut command(root, "git", &arguments))?;
    let names = listed.split('\0').filter(|name| root.join(name).is_file());
    Ok(names.map(str::to_owned).collect())
}

/// Returns the file's text, or `None` if it is binary.
pub(crate) fn text(root: &Path, file: &str) -> anyhow::Result<Option<String>> {
    let bytes = fs::read(root.join(file)).with_context(|| file.to_owned())?;
    Ok(String::from_utf8(bytes).ok())
}

/// A hand-written text file.
pub(crate) struct SourceFile {
    /// The path from the repository's root.
    pub(crate) path: String,
    pub(crate) text: String,
}

#[cfg(test)]
impl SourceFile {
    pub(crate) fn new(path: &str, text: &str) -> Self {
        Self {
            path: path.to_owned(),
            text: text.to_owned(),
        }
    }
}

/// Reads the text files that are not generated.
pub(crate) fn sources(root: &Path, files: &[String]) -> anyhow::Result<Vec<SourceFile>> {
    let mut sources = Vec::new();
    for path in files.iter().filter(|path| !is_generated(path)) {
        sources.extend(text(root, path)?.map(|text| SourceFile {
            path: path.clone(),
            text,
        }));
    }
    Ok(sources)
}

fn is_generated(path: &str) -> bool {
    path.contains("/generated/")
        || path.contains("/dist/")
        || path.starts_with("ops/docs/reference/")
}

/// Returns a message for each registry URL in a lock file. Lock files should only contain names and hashes.
pub(crate) fn lock_file_violations(root: &Path, files: &[String]) -> anyhow::Result<Vec<String>> {
    let mut found = Vec::new();
    for file in files {
        let is_npm = file.ends_with("package-lock.json");
        if !is_npm && !file.ends_with("Cargo.lock") {
            continue;
        }
        for (number, line) in text(root, file)?.unwrap_or_default().lines().enumerate() {
            if has_registry_url(line.trim(), is_npm) {
                found.push(format!(
                    "{file}:{}: contains a registry URL: {}",
                    number + 1,
                    line.trim()
                ));
            }
        }
    }
    Ok(found)
}

fn has_registry_url(line: &str, is_npm: bool) -> bool {
    if is_npm {
        return line.starts_with("\"resolved\"");
    }
    line.starts_with("source = ") && line != CARGO_SOURCE
}

/// Returns a message for each absolute path that is specific to a developer's machine.
pub(crate) fn machine_names(root: &Path, files: &[String]) -> anyhow::Result<Vec<String>> {
    // Built at run time, so that this file passes its own check.
    let mut names: Vec<String> = ["work", "root", "Users", "home"]
        .iter()
        .map(|folder| format!("/{folder}/"))
        .collect();
    names.push(root.to_string_lossy().into_owned());
    let mut found = Vec::new();
    for file in files {
        for (number, line) in text(root, file)?.unwrap_or_default().lines().enumerate() {
            if let Some(name) = names.iter().find(|name| has_absolute_path(line, name)) {
                found.push(format!("{file}:{}: absolute path {name}", number + 1));
            }
        }
    }
    Ok(found)
}

/// Returns true if `name` starts a path in the line, rather than being part of a URL or a relative path.
fn has_absolute_path(line: &str, name: &str) -> bool {
    line.match_indices(name).any(|(index, _)| {
        let before = line.get(..index).and_then(|head| head.chars().next_back());
        !before.is_some_and(|before| before.is_alphanumeric() || "./-_~*})]$".contains(before))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn absolute_path_is_distinguished_from_a_url() {
        let root = format!("/{}/", "root");
        assert!(has_absolute_path(&format!("see {root}notes"), &root));
        assert!(!has_absolute_path(
            &format!("https://example.org{root}notes"),
            &root
        ));
        assert!(!has_absolute_path("see rooted/notes", &root));
    }

    #[test]
    fn a_mirror_in_a_lock_file_is_found() {
        assert!(has_registry_url(
            "\"resolved\": \"https://mirror.example/a.tgz\",",
            true
        ));
        assert!(!has_registry_url("\"integrity\": \"sha512-x\",", true));
        assert!(has_registry_url(
            "source = \"registry+https://mirror.example\"",
            false
        ));
        assert!(!has_registry_url(CARGO_SOURCE, false));
    }
}
