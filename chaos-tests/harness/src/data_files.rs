//! Finds files in a node's data directory, so that a test can damage them.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::Context as _;

/// Returns the segment of the log that the node wrote last.
///
/// # Errors
/// Fails if the log cannot be listed or has no segment.
pub fn newest_segment(data_dir: &Path) -> anyhow::Result<PathBuf> {
    let paths = fs::read_dir(data_dir.join("log"))?
        .flatten()
        .map(|entry| entry.path());
    let segments = paths.filter(|path| path.extension().is_some_and(|end| end == "segment"));
    segments.max().context("the log has no segment")
}

/// Returns the files below a folder whose path contains `part`, in order.
#[must_use]
pub fn files_below(folder: &Path, part: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for path in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = path.path();
        if path.is_dir() {
            found.extend(files_below(&path, part));
        } else if path.to_string_lossy().contains(part) {
            found.push(path);
        }
    }
    found.sort();
    found
}
