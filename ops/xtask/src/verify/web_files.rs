//! Checks that the committed web files match their sources. They are committed so that building the node does not
//! require Node. Each front end's `dist.sha256` lists the hashes of the sources and outputs in `sha256sum` format.

use std::{collections::BTreeSet, fs, path::Path};

use anyhow::{Context, bail};

use crate::{
    run::command,
    workspace::{FRONT_ENDS, HASHES},
};

/// The directories in which every file must be in the list of hashes.
const FOLDERS: [&str; 2] = ["web", "dist"];

/// Returns a message for each file that does not match its front end's list.
pub(crate) fn violations(root: &Path) -> anyhow::Result<Vec<String>> {
    let mut found = Vec::new();
    for front_end in FRONT_ENDS {
        let messages = front_end_violations(&root.join(front_end)).context(front_end)?;
        found.extend(messages.iter().map(|each| format!("{front_end}/{each}")));
    }
    if !found.is_empty() {
        found.push(
            "run `cargo xtask build --web` to rebuild the web files; it requires Node".to_owned(),
        );
    }
    Ok(found)
}

fn front_end_violations(folder: &Path) -> anyhow::Result<Vec<String>> {
    let list = folder.join(HASHES);
    let list = fs::read_to_string(&list).with_context(|| list.display().to_string())?;
    let paths = list.lines().filter_map(|line| line.split_once("  "));
    let known: BTreeSet<String> = paths.map(|(_, path)| path.to_owned()).collect();
    if !FOLDERS.iter().all(|needed| {
        let needed = format!("{needed}/");
        known.iter().any(|path| path.starts_with(&needed))
    }) {
        bail!("{HASHES} lists no sources or no outputs");
    }
    let mut found = changed(folder)?;
    for part in FOLDERS {
        for path in files(folder, part)? {
            if !known.contains(&path) {
                found.push(format!("{path} is new since the last build"));
            }
        }
    }
    Ok(found)
}

/// Returns a message for each listed file that is missing or has a different hash.
fn changed(folder: &Path) -> anyhow::Result<Vec<String>> {
    let check = ["--check", "--strict", "--quiet", HASHES];
    let mut check = command(folder, "sha256sum", &check);
    let output = check.env("LC_ALL", "C").output().context("sha256sum")?;
    let output_text = String::from_utf8_lossy(&output.stdout);
    let mut found = Vec::new();
    for line in output_text.lines() {
        let (path, outcome) = line.split_once(": ").unwrap_or((line, ""));
        found.push(match outcome {
            "FAILED open or read" => format!("{path} is missing"),
            _ => format!("{path} has changed since the last build"),
        });
    }
    if found.is_empty() && !output.status.success() {
        let output_text = String::from_utf8_lossy(&output.stderr);
        bail!("cannot check {HASHES}: {}", output_text.trim());
    }
    Ok(found)
}

/// Returns all files in a subdirectory, relative to the front end's directory.
fn files(folder: &Path, subdirectory: &str) -> anyhow::Result<Vec<String>> {
    let mut found = Vec::new();
    let read = folder.join(subdirectory);
    for entry in fs::read_dir(&read).with_context(|| read.display().to_string())? {
        let entry = entry?;
        let path = format!("{subdirectory}/{}", entry.file_name().to_string_lossy());
        if entry.file_type()?.is_dir() {
            found.extend(files(folder, &path)?);
        } else {
            found.push(path);
        }
    }
    found.sort();
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::read;

    /// Creates a front end with two matching files, applies `change` and checks the violations.
    fn check(change: impl FnOnce(&Path), expected: &[&str]) {
        let folder = tempfile::tempdir().expect("a folder");
        let folder = folder.path();
        for (file, text) in [("web/main.ts", "source"), ("dist/main.js", "result")] {
            let path = folder.join(file);
            fs::create_dir(path.parent().expect("the path has a parent")).expect("a folder");
            fs::write(path, text).expect("a file");
        }
        let files = ["dist/main.js", "web/main.ts"];
        let hashes = read(&mut command(folder, "sha256sum", &files)).expect("hashes");
        fs::write(folder.join(HASHES), hashes).expect("a file");
        change(folder);
        assert_eq!(
            front_end_violations(folder).expect("a list of hashes"),
            expected
        );
    }

    #[test]
    fn matching_files_pass() {
        check(|_| {}, &[]);
    }

    #[test]
    fn a_changed_source_and_a_result_edited_by_hand_are_found() {
        let edit =
            |file| move |folder: &Path| fs::write(folder.join(file), "edited").expect("file");
        check(
            edit("web/main.ts"),
            &["web/main.ts has changed since the last build"],
        );
        check(
            edit("dist/main.js"),
            &["dist/main.js has changed since the last build"],
        );
    }

    #[test]
    fn missing_and_new_files_are_found() {
        check(
            |folder| fs::remove_file(folder.join("dist/main.js")).expect("the file exists"),
            &["dist/main.js is missing"],
        );
        check(
            |folder| fs::write(folder.join("web/more.ts"), "new").expect("a file"),
            &["web/more.ts is new since the last build"],
        );
    }

    #[test]
    fn empty_hash_list_is_an_error() {
        let folder = tempfile::tempdir().expect("a folder");
        fs::write(folder.path().join(HASHES), "").expect("a file");
        assert!(front_end_violations(folder.path()).is_err());
    }
}
