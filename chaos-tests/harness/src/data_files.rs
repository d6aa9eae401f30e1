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
