//! The file `end`, which records how far the log is durable. Without it, a log that has lost its last segment or its
//! last records would look like one that was never longer.
//!
//! ```text
//! 0 segment   4 synced bytes of the segment   12 crc32c of the 12 bytes before
//! ```
//! The file is overwritten and synced after each sync of the log and before the acknowledgement. It is therefore never
//! ahead, and covers every acknowledged record. It is behind after an older binary has run, because those ignore it.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::disk::{Disk, DiskFile};
use crate::error::LogError;
use crate::segment::SegmentId;

const FILE_NAME: &str = "end";
const FILE_BYTES: usize = 16;

/// A place in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LogEnd {
    pub(crate) segment: SegmentId,
    pub(crate) bytes: u64,
}

impl LogEnd {
    /// Reads the recorded end. Returns `None` if the file is missing or invalid.
    pub(crate) fn read(disk: &dyn Disk, directory: &Path) -> Result<Option<Self>, LogError> {
        let path = directory.join(FILE_NAME);
        let mut content = [0; FILE_BYTES];
        let file = disk.open(&path);
        match file.and_then(|file| file.read_exact_at(&mut content, 0)) {
            Ok(()) => Ok(Self::decode(&content)),
            Err(error) => match error.kind() {
                io::ErrorKind::NotFound | io::ErrorKind::UnexpectedEof => Ok(None),
                _ => Err(LogError::io("read", &path, error)),
            },
        }
    }

    fn encode(self) -> [u8; FILE_BYTES] {
        let mut content = [0; FILE_BYTES];
        content[..4].copy_from_slice(&self.segment.0.to_le_bytes());
        content[4..12].copy_from_slice(&self.bytes.to_le_bytes());
        let crc = crc32c::crc32c(&content[..12]);
        content[12..].copy_from_slice(&crc.to_le_bytes());
        content
    }

    fn decode(content: &[u8; FILE_BYTES]) -> Option<Self> {
        let (segment, rest) = content.split_first_chunk()?;
        let end = Self {
            segment: SegmentId(u32::from_le_bytes(*segment)),
            bytes: u64::from_le_bytes(*rest.first_chunk()?),
        };
        let is_valid = end.encode() == *content;
        if !is_valid {
            tracing::warn!(
                "the log's file `end` is invalid, so a lost end cannot be detected at this start"
            );
        }
        is_valid.then_some(end)
    }
}

/// Returns false if the file `end` is missing or invalid, so that opening the log would not notice a lost end. Blocks.
pub fn has_recorded_end(disk: &dyn Disk, directory: &Path) -> Result<bool, LogError> {
    Ok(LogEnd::read(disk, directory)?.is_some())
}

/// The open file of the durable end.
pub(crate) struct EndFile {
    file: Arc<dyn DiskFile>,
    path: PathBuf,
}

impl EndFile {
    /// Opens the file, or creates it empty. Its name is durable after the next sync of the directory.
    pub(crate) fn open(disk: &dyn Disk, directory: &Path) -> Result<Self, LogError> {
        let path = directory.join(FILE_NAME);
        let file = match disk.open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => disk.create(&path),
            opened => opened,
        };
        let file = file.map_err(|error| LogError::io("open", &path, error))?;
        Ok(Self { file, path })
    }

    /// Records an end that is already durable, and syncs the file.
    pub(crate) fn record(&self, end: LogEnd) -> Result<(), LogError> {
        let content = end.encode();
        let written = self.file.write_all_at(&mut [IoSlice::new(&content)], 0);
        self.check("write", written)?;
        self.check("sync", self.file.sync_data())
    }

    /// Ignores a full disk, which can reject an overwrite on a copy-on-write file system. The previous end stays true.
    fn check(&self, action: &'static str, result: io::Result<()>) -> Result<(), LogError> {
        match result.map_err(|error| LogError::io(action, &self.path, error)) {
            Err(LogError::NoSpace(_)) => Ok(()),
            result => result,
        }
    }
}
