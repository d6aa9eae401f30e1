//! A data directory that is being filled from a backup.

use std::{fs, path::Path};

use super::{
    DataDirectory, DataDirectoryError, FORMAT, FORMAT_FILE, IDENTITY_FILE, Identity, LOCK_FILE, at,
    has_foreign_files, take_lock, write_durably, write_json,
};

/// Stands in the place of the format marker until everything is there: no node starts on such a directory.
pub(super) const UNFINISHED_FILE: &str = "restoring";

/// A directory that belongs to nobody yet. Dropped before it is finished it is empty again.
pub struct Restoring {
    /// Where everything goes.
    pub data: DataDirectory,
    is_finished: bool,
}

impl Restoring {
    /// Begins in an empty directory, or makes one. What an earlier attempt left there goes.
    ///
    /// # Errors
    /// When it is not empty, in use, or cannot be written.
    pub fn begin(path: &Path, identity: Identity) -> Result<Self, DataDirectoryError> {
        fs::create_dir_all(path).map_err(at(path))?;
        check_empty(path)?;
        let lock = take_lock(path)?;
        // Somebody may have finished here before the lock was ours.
        check_empty(path)?;
        let mark = path.join(UNFINISHED_FILE);
        if mark.exists() {
            clear(path)?;
        }
        write_durably(&mark, format!("ringtail {FORMAT}\n").as_bytes(), 0o644)?;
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

    /// Makes it the directory of its node, which can be started from now on.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn finish(mut self) -> Result<(), DataDirectoryError> {
        let path = &self.data.path;
        write_json(&path.join(IDENTITY_FILE), &self.data.identity)?;
        let format = path.join(FORMAT_FILE);
        // One step: before it nobody starts here, after it everything is there.
        fs::rename(path.join(UNFINISHED_FILE), &format).map_err(at(&format))?;
        self.is_finished = true;
        let synced = fs::File::open(path).and_then(|directory| directory.sync_all());
        synced.map_err(at(path))
    }
}

impl Drop for Restoring {
    fn drop(&mut self) {
        if self.is_finished {
            return;
        }
        if let Err(error) = clear(&self.data.path) {
            tracing::warn!(%error, "what was restored stays, and cannot be started");
        }
    }
}

/// Refuses what is neither empty nor left over from a restore.
fn check_empty(path: &Path) -> Result<(), DataDirectoryError> {
    let mark = fs::read_to_string(path.join(UNFINISHED_FILE));
    let is_left_over =
        mark.is_ok_and(|mark| mark.starts_with("ringtail ")) && !path.join(FORMAT_FILE).exists();
    match !is_left_over && has_foreign_files(path).map_err(at(path))? {
        true => Err(DataDirectoryError::NotEmpty {
            path: path.to_owned(),
        }),
        false => Ok(()),
    }
}

/// Removes everything but the lock; the mark last, so that what a crash leaves is still known.
fn clear(path: &Path) -> Result<(), DataDirectoryError> {
    let spared = [LOCK_FILE, UNFINISHED_FILE, "lost+found"];
    for entry in fs::read_dir(path).map_err(at(path))? {
        let entry = entry.map_err(at(path))?;
        if spared.iter().any(|spared| entry.file_name() == *spared) {
            continue;
        }
        let found = entry.path();
        let removed = match found.is_dir() {
            true => fs::remove_dir_all(&found),
            false => fs::remove_file(&found),
        };
        removed.map_err(at(&found))?;
    }
    let mark = path.join(UNFINISHED_FILE);
    match mark.exists() {
        true => fs::remove_file(&mark).map_err(at(&mark)),
        false => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use ringtail_proto::NodeId;
    use uuid::Uuid;

    use super::*;
    use crate::data_directory::Unclaimed;

    fn begin(path: &Path) -> Result<Restoring, DataDirectoryError> {
        let identity = Identity {
            cluster: Uuid::new_v4(),
            node: NodeId(1),
        };
        Restoring::begin(path, identity)
    }

    fn names(path: &Path) -> Vec<String> {
        let entries = fs::read_dir(path).unwrap();
        let name = |entry: std::io::Result<fs::DirEntry>| entry.unwrap().file_name();
        let names = entries.map(|entry| name(entry).into_string().unwrap());
        names.filter(|name| name != LOCK_FILE).collect()
    }

    #[test]
    fn nobody_starts_before_the_end_and_what_was_given_up_is_gone() {
        let temporary = tempfile::tempdir().unwrap();
        let path = temporary.path();
        let half = begin(path).unwrap();
        fs::create_dir(half.data.store()).unwrap();
        let error = Unclaimed::open(path).err().unwrap();
        assert!(error.to_string().contains("restore"), "{error}");
        drop(half);
        assert_eq!(names(path), Vec::<String>::new());

        let whole = begin(path).unwrap();
        let identity = whole.data.identity.clone();
        whole.finish().unwrap();
        assert_eq!(
            Unclaimed::open(path).unwrap().identity().unwrap(),
            Some(identity)
        );
        let error = begin(path).err().unwrap();
        assert!(error.to_string().contains("not empty"), "{error}");
    }

    #[test]
    fn what_a_killed_restore_left_makes_room_for_the_next() {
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
