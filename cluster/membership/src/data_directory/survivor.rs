//! The data directory of a stopped node from which a new ring is recovered.

use std::path::Path;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{
    DataDirectory, DataDirectoryError, FENCED_FORMAT, FORMAT, check_format, read_identity,
    read_json, take_lock, write_format, write_json,
};

const FENCE_FILE: &str = "recovered.json";

/// A marker that prevents a node from starting, because its data now belongs to a new ring.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryFence {
    /// The id of the new ring.
    pub cluster: Uuid,
    /// False until the data directory of the new ring is complete.
    pub is_finished: bool,
}

/// The locked data directory of a surviving node.
pub struct SurvivorDirectory {
    /// The directory.
    pub data: DataDirectory,
    /// The marker of an earlier recovery.
    pub fence: Option<RecoveryFence>,
}

impl SurvivorDirectory {
    /// Locks the directory of a stopped node.
    ///
    /// # Errors
    ///
    /// Fails if the directory has no node data, is in use, has a newer format or is damaged.
    pub fn open(path: &Path) -> Result<Self, DataDirectoryError> {
        let Some(identity) = read_identity(path)? else {
            let path = path.to_owned();
            return Err(DataDirectoryError::NoNode { path });
        };
        let lock = take_lock(path)?;
        let fence = read_json(&path.join(FENCE_FILE))?;
        check_format(path, fence.map_or(FORMAT, |_| FENCED_FORMAT))?;
        let data = DataDirectory {
            path: path.to_owned(),
            identity,
            _lock: lock,
        };
        Ok(Self { data, fence })
    }

    /// Prevents the node from starting, even with an older binary. The directory can still be recovered again.
    ///
    /// # Errors
    ///
    /// Fails if the marker cannot be written.
    pub fn write_fence(&self, fence: RecoveryFence) -> Result<(), DataDirectoryError> {
        write_json(&self.data.path.join(FENCE_FILE), &fence)?;
        write_format(&self.data.path, FENCED_FORMAT)
    }
}

/// Fails if a new ring was recovered from the directory.
pub(super) fn check_not_fenced(path: &Path) -> Result<(), DataDirectoryError> {
    let path = path.to_owned();
    match read_json(&path.join(FENCE_FILE))? {
        None => Ok(()),
        Some(RecoveryFence {
            cluster,
            is_finished: true,
        }) => Err(DataDirectoryError::Recovered { path, cluster }),
        Some(_) => Err(DataDirectoryError::UnfinishedRecovery { path }),
    }
}
