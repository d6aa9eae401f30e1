//! A data directory that is being restored from a backup.

use std::{fs, path::Path};

use super::{
    DataDirectory, DataDirectoryError, FORMAT, FORMAT_FILE, IDENTITY_FILE, LOCK_FILE, NodeIdentity,
    has_foreign_files, io_error, take_lock, write_durably, write_json,
};

/// A marker that replaces the format file until the restore is complete. It prevents a node from starting.
pub(super) const UNFINISHED_FILE: &str = "restoring";

/// A data directory that is being restored. Dropping it before it is finished deletes its contents.
pub struct RestoreDirectory {
    /// The target directory.
    pub data: DataDirectory,
    is_finished: bool,
}

impl RestoreDirectory {
    /// Starts a restore in a new or empty directory, deleting the remains of an interrupted restore.
    ///
    /// # Errors
    ///
    /// Fails if the directory is not empty, is in use, or cannot be written.
    pub fn begin(path: &Path, identity: NodeIdentity) -> Result<Self, DataDirectoryError> {
        fs::create_dir_all(path).map_err(io_error(path))?;
        check_empty(path)?;
        let lock = take_lock(path)?;
        // Another process may have finished a restore before the lock was acquired.
        check_empty(path)?;
        let marker = path.join(UNFINISHED_FILE);
        if marker.exists() {
            clear(path)?;
        }
        write_durably(&marker, format!("ringtail {FORMAT}\n").as_bytes(), 0o644)?;
        let data = DataDirectory {
            path: path.to_owned(),
            identity,
            _lock: lock,
        };
        Ok(Self {
            data,
            is_finished: false,
        })
    }

    /// Completes the restore, after which a node can start from the directory.
    ///
    /// # Errors
    ///
    /// Fails if the directory cannot be written.
    pub fn finish(mut self) -> Result<(), DataDirectoryError> {
        let path = &self.data.path;
        write_json(&path.join(IDENTITY_FILE), &self.data.identity)?;
        let format = path.join(FORMAT_FILE);
        // This atomic rename is the commit point of the restore.
        fs::rename(path.join(UNFINISHED_FILE), &format).map_err(io_error(&format))?;
        self.is_finished = true;
        let synced = fs::File::open(path).and_then(|directory| directory.sync_all());
        synced.map_err(io_error(path))
    }
}

impl Drop for RestoreDirectory {
    fn drop(&mut self) {
        if self.is_finished {
            return;
        }
        if let Err(error) = clear(&self.data.path) {
            tracing::warn!(%error, "cannot delete the partial restore; a node cannot start from it");
        }
    }
}

/// Returns true if the directory is initialized and no restore into it is unfinished.
#[must_use]
pub fn is_complete(path: &Path) -> bool {
    path.join(FORMAT_FILE).exists()
}

/// Fails unless the directory is empty or contains an interrupted restore.
fn check_empty(path: &Path) -> Result<(), DataDirectoryError> {
    let marker = fs::read_to_string(path.join(UNFINISHED_FILE));
    let is_left_over = marker.is_ok_and(|marker| marker.starts_with("ringtail "))
        && !path.join(FORMAT_FILE).exists();
    if !is_left_over && has_foreign_files(path).map_err(io_error(path))? {
        Err(DataDirectoryError::NotEmpty {
            path: path.to_owned(),
        })
    } else {
        Ok(())
    }
}

/// Deletes everything except the lock. The marker goes last, so that a crash leaves a recognizable partial restore.
fn clear(path: &Path) -> Result<(), DataDirectoryError> {
    let preserved = [LOCK_FILE, UNFINISHED_FILE, "lost+found"];
    for entry in fs::read_dir(path).map_err(io_error(path))? {
        let entry = entry.map_err(io_error(path))?;
        if preserved
            .iter()
            .any(|preserved| entry.file_name() == *preserved)
        {
            continue;
        }
        let found = entry.path();
        let removed = if found.is_dir() {
            fs::remove_dir_all(&found)
        } else {
            fs::remove_file(&found)
        };
        removed.map_err(io_error(&found))?;
    }
    let marker = path.join(UNFINISHED_FILE);
    if marker.exists() {
        fs::remove_file(&marker).map_err(io_error(&marker))
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use ringtail_proto::NodeId;
    use uuid::Uuid;

    use super::*;
    use crate::data_directory::LockedDirectory;

    fn begin(path: &Path) -> Result<RestoreDirectory, DataDirectoryError> {
        let identity = NodeIdentity {
            cluster: Uuid::new_v4(),
            node: NodeId(1),
        };
        RestoreDirectory::begin(path, identity)
    }

    fn names(path: &Path) -> Vec<String> {
        let entries = fs::read_dir(path).unwrap();
        let name = |entry: std::io::Result<fs::DirEntry>| entry.unwrap().file_name();
        let names = entries.map(|entry| name(entry).into_string().unwrap());
        names.filter(|name| name != LOCK_FILE).collect()
    }

    #[test]
    fn unfinished_restore_blocks_startup_and_is_deleted_on_drop() {
        let temporary = tempfile::tempdir().unwrap();
        let path = temporary.path();
        let partial = begin(path).unwrap();
        fs::create_dir(partial.data.store()).unwrap();
        let error = LockedDirectory::open(path).err().unwrap();
        assert!(error.to_string().contains("restore"), "{error}");
        drop(partial);
        assert_eq!(names(path), Vec::<String>::new());

        let complete = begin(path).unwrap();
        let identity = complete.data.identity.clone();
        complete.finish().unwrap();
        assert_eq!(
            LockedDirectory::open(path).unwrap().identity().unwrap(),
            Some(identity)
        );
        let error = begin(path).err().unwrap();
        assert!(error.to_string().contains("not empty"), "{error}");
    }

    #[test]
    fn killed_restore_is_cleaned_up_by_the_next_one() {
        let temporary = tempfile::tempdir().unwrap();
        let path = temporary.path();
        fs::write(path.join(UNFINISHED_FILE), "ringtail 1\n").unwrap();
        fs::create_dir(path.join("store")).unwrap();
        fs::write(path.join(UNFINISHED_FILE), "my own notes").unwrap();
        let error = begin(path).err().unwrap();
        assert!(error.to_string().contains("not empty"), "{error}");
        fs::write(path.join(UNFINISHED_FILE), "ringtail 1\n").unwrap();
        let again = begin(path).unwrap();
        assert!(!again.data.store().exists());
        assert!(matches!(begin(path), Err(DataDirectoryError::InUse { .. })));
    }
}
