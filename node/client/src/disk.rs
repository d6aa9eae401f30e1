//! The directory of a disk queue, which has one file for each batch.
//!
//! A file is deleted once all its events are reported. A client never appends to the files of an earlier one, so a torn
//! write needs no repair.

use std::{
    collections::BTreeSet,
    fs::{self, DirBuilder, File, TryLockError},
    io::{self, ErrorKind, Read as _, Write as _},
    path::{Path, PathBuf},
};

use crate::queue::BATCH_BYTES_LIMIT;

/// The file that names the format and the site. A running client holds a lock on it.
const MARKER_FILE: &str = "ringtail-queue";
const MARKER_BYTES_MAX: u64 = 4_096;
const BATCH_SUFFIX: &str = ".batch";

pub(crate) struct DiskQueue {
    directory: PathBuf,
    marker: File,
    /// The batch that was last appended to.
    current: Option<OpenFile>,
    unsynced: BTreeSet<u64>,
}

struct OpenFile {
    number: u64,
    file: File,
    bytes: u64,
}

impl DiskQueue {
    /// Opens or creates a queue. Also returns the number and size of each batch in it, oldest first.
    pub(crate) fn open(directory: &Path, site: &str) -> io::Result<(Self, Vec<(u64, u64)>)> {
        let mut builder = DirBuilder::new();
        // Events may contain addresses and user ids.
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
        builder.recursive(true).create(directory)?;
        let queue = Self {
            directory: std::path::absolute(directory)?,
            marker: lock_marker(&directory.join(MARKER_FILE), site)?,
            current: None,
            unsynced: BTreeSet::new(),
        };
        let mut batches = Vec::new();
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            if let Some(number) = entry.file_name().to_str().and_then(batch_number) {
                batches.push((number, entry.metadata()?.len()));
            }
        }
        batches.sort_unstable();
        Ok((queue, batches))
    }

    /// Appends a record to a batch, which must be the newest. After an error the batch is unchanged.
    pub(crate) fn append(&mut self, number: u64, record: &[u8]) -> io::Result<()> {
        let open = match self.current.take() {
            Some(open) if open.number == number => open,
            _ => OpenFile {
                number,
                file: File::options()
                    .create(true)
                    .append(true)
                    .open(self.path(number))?,
                bytes: 0,
            },
        };
        let open = self.current.insert(open);
        if let Err(error) = open.file.write_all(record) {
            open.file.set_len(open.bytes)?;
            return Err(error);
        }
        open.bytes += record.len() as u64;
        self.unsynced.insert(number);
        Ok(())
    }

    /// Returns the content of a batch, which is empty if its file is missing.
    pub(crate) fn read(&mut self, number: u64) -> io::Result<Vec<u8>> {
        self.current.take_if(|open| open.number == number);
        let mut records = Vec::new();
        match File::open(self.path(number)) {
            Ok(file) => drop(file.take(BATCH_BYTES_LIMIT).read_to_end(&mut records)?),
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
        Ok(records)
    }

    /// Deletes a batch. If that fails, the next client sends its events again, and they count once.
    pub(crate) fn remove(&mut self, number: u64) {
        self.unsynced.remove(&number);
        let path = self.path(number);
        warn_unless_missing(fs::remove_file(&path), &path, "delete");
    }

    /// Returns the paths that were changed since the last call, for [`sync`].
    pub(crate) fn take_unsynced(&mut self) -> Vec<PathBuf> {
        let numbers = std::mem::take(&mut self.unsynced);
        let mut paths: Vec<_> = numbers.into_iter().map(|it| self.path(it)).collect();
        if cfg!(unix) && !paths.is_empty() {
            paths.push(self.directory.clone());
        }
        paths
    }

    /// Lets another client open the queue.
    pub(crate) fn unlock(&self) {
        warn_unless_missing(self.marker.unlock(), &self.directory, "unlock");
    }

    fn path(&self, number: u64) -> PathBuf {
        self.directory.join(format!("{number:019}{BATCH_SUFFIX}"))
    }
}

/// Makes files and directories durable.
pub(crate) fn sync(paths: &[PathBuf]) {
    for path in paths {
        let file = File::options().read(true).write(!path.is_dir()).open(path);
        warn_unless_missing(file.and_then(|file| file.sync_all()), path, "sync");
    }
}

fn batch_number(name: &str) -> Option<u64> {
    let digits = name.strip_suffix(BATCH_SUFFIX)?;
    let is_valid = digits.len() == 19 && digits.bytes().all(|byte| byte.is_ascii_digit());
    digits.parse().ok().filter(|_| is_valid)
}

fn lock_marker(path: &Path, site: &str) -> io::Result<File> {
    let mut file = File::options()
        .create(true)
        .read(true)
        .append(true)
        .open(path)?;
    file.try_lock().map_err(|error| match error {
        TryLockError::WouldBlock => {
            io::Error::new(ErrorKind::ResourceBusy, "another client uses it")
        }
        TryLockError::Error(error) => error,
    })?;
    let expected = format!("format 1, site {site}\n");
    let mut found = Vec::new();
    (&file).take(MARKER_BYTES_MAX).read_to_end(&mut found)?;
    // The marker is incomplete if it is new, or if a crash interrupted its creation.
    let Some(missing) = expected.as_bytes().strip_prefix(found.as_slice()) else {
        let found = String::from_utf8_lossy(&found);
        let message = format!("it has {:?} instead of {:?}", found.trim(), expected.trim());
        return Err(io::Error::new(ErrorKind::InvalidData, message));
    };
    file.write_all(missing)?;
    file.sync_all()?;
    Ok(file)
}

fn warn_unless_missing(result: io::Result<()>, path: &Path, action: &str) {
    if let Err(error) = result
        && error.kind() != ErrorKind::NotFound
    {
        tracing::warn!(%error, path = %path.display(), "cannot {action} a file of the disk queue");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_queue_belongs_to_one_client_and_one_site() {
        let folder = tempfile::tempdir().unwrap();
        let open = |site| DiskQueue::open(folder.path(), site);
        let error = |site| open(site).err().unwrap().to_string();
        fs::write(folder.path().join(MARKER_FILE), "format 1, si").unwrap();
        fs::write(folder.path().join("1.batch"), "not from a client").unwrap();
        let (mut first, batches) = open("a.example").unwrap();
        assert_eq!(batches, []);
        for (number, record) in [(9, "a"), (9, "b"), (10, "c")] {
            first.append(number, record.as_bytes()).unwrap();
        }
        ringtail_testkit::assert_wording("queue_in_use", error("a.example"));
        first.unlock();
        assert!(error("b.example").contains("\"format 1, site a.example\""));
        let (mut second, batches) = open("a.example").unwrap();
        assert_eq!(batches, [(9, 2), (10, 1)]);
        assert_eq!(second.read(9).unwrap(), b"ab");
    }
}
