//! The file that keeps a node out of its ring at later starts.

use std::{fs, path::Path};

use serde::{Deserialize, Serialize};

use super::{DataDirectoryError, io_error, read_json, write_json};

const FILE: &str = "excluded.json";

/// The reason why a node must stay out of its ring.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Exclusion {
    /// The node was removed, or the ring was recovered without it.
    Left,
    /// A peer has seen a higher incarnation of this node.
    OldCopy,
}

pub(crate) fn read_exclusion(path: &Path) -> Result<Option<Exclusion>, DataDirectoryError> {
    read_json(&path.join(FILE))
}

pub(crate) fn write_exclusion(path: &Path, exclusion: Exclusion) -> Result<(), DataDirectoryError> {
    write_json(&path.join(FILE), &exclusion)
}

pub(crate) fn remove_exclusion(path: &Path) -> Result<(), DataDirectoryError> {
    let file = path.join(FILE);
    fs::remove_file(&file).map_err(io_error(&file))
}
