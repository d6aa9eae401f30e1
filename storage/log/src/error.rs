//! Errors of the log.

use std::io;
use std::path::Path;
use std::sync::Arc;

use ringtail_proto::{GroupId, LogIndex};
use rustix::io::Errno;

use crate::segment::SegmentId;

/// An error opening the log or performing an operation on it.
///
/// Cheap to clone, because a failed write is reported to every caller in its batch.
#[derive(Debug, Clone, thiserror::Error)]
pub enum LogError {
    /// A durable record is damaged, or a segment is inconsistent. No file was modified.
    #[error("log segment {segment} is damaged at byte {offset}: {reason}")]
    Corrupt {
        /// The damaged segment.
        segment: SegmentId,
        /// Where the first bad record starts, in bytes from the start of the file.
        offset: u64,
        /// A description of the damage.
        reason: &'static str,
    },
    /// A segment between two others is missing.
    #[error("log segment {segment} is missing")]
    MissingSegment {
        /// The missing segment.
        segment: SegmentId,
    },
    /// The log was once longer.
    #[error("the log has lost its end: it reached byte {bytes} of segment {segment}")]
    LostEnd {
        /// The last segment that is known to have existed.
        segment: SegmentId,
        /// The length of that segment that is known to have been durable.
        bytes: u64,
    },
    /// A newer version of Ringtail wrote the segment.
    #[error(
        "log segment {segment} has format version {found}, this binary reads up to {supported}"
    )]
    NewerVersion {
        /// The segment.
        segment: SegmentId,
        /// Version byte of the segment.
        found: u8,
        /// Newest version this binary reads.
        supported: u8,
    },
    /// The entries of a group would have a gap.
    #[error("hole in the log of group {group}: expected entry {expected}, found {found}")]
    Hole {
        /// The group.
        group: GroupId,
        /// The only index that may come next.
        expected: LogIndex,
        /// The index that was found.
        found: LogIndex,
    },
    /// One entry is larger than a record may be; nothing was written.
    #[error("log entry of {bytes} bytes is over the limit of {bytes_max}")]
    EntryTooLarge {
        /// Size of the payload.
        bytes: u64,
        /// The limit.
        bytes_max: u64,
    },
    /// A limit in [`LogOptions`](crate::LogOptions) contradicts another or the format.
    #[error("log option {option} is {value}, it must be {requirement}")]
    InvalidOption {
        /// Name of the option.
        option: &'static str,
        /// The value of the option.
        value: u64,
        /// The requirement that the value violates.
        requirement: &'static str,
    },
    /// The disk, the quota or the table of open files is full. The requested data is guaranteed not to be on disk.
    #[error("no space left for the log: {0}")]
    NoSpace(Arc<io::Error>),
    /// The disk failed. After a failed write or sync its state is unknown, so the log rejects all further writes.
    #[error("log cannot {action} {path}: {source}")]
    Io {
        /// The operation that failed.
        action: &'static str,
        /// The affected file or directory.
        path: Arc<Path>,
        /// The error of the operating system.
        source: Arc<io::Error>,
    },
    /// The log was closed before the operation completed. The data may or may not be on disk.
    #[error("log is closed")]
    Closed,
}

impl LogError {
    /// Returns true if an error of [`SegmentLog::open`](crate::SegmentLog::open) means that durable data is damaged or
    /// missing.
    #[must_use]
    pub const fn is_damage(&self) -> bool {
        matches!(
            self,
            Self::Corrupt { .. }
                | Self::MissingSegment { .. }
                | Self::LostEnd { .. }
                | Self::Hole { .. }
        )
    }

    pub(crate) fn io(action: &'static str, path: &Path, source: io::Error) -> Self {
        let kinds = [io::ErrorKind::StorageFull, io::ErrorKind::QuotaExceeded];
        if kinds.contains(&source.kind()) || is_file_limit(&source) {
            return Self::NoSpace(Arc::new(source));
        }
        Self::Io {
            action,
            path: Arc::from(path),
            source: Arc::new(source),
        }
    }

    /// Converts `NoSpace` to a fatal I/O error, for cases where data may have reached the disk. Reaching the open-file
    /// limit stays `NoSpace`, because nothing was written.
    pub(crate) fn into_fatal(self, action: &'static str, path: &Path) -> Self {
        match self {
            Self::NoSpace(source) if !is_file_limit(&source) => Self::Io {
                action,
                path: Arc::from(path),
                source,
            },
            other => other,
        }
    }
}

/// Returns true if the process or the system has too many open files.
fn is_file_limit(error: &io::Error) -> bool {
    matches!(
        Errno::from_io_error(error),
        Some(Errno::MFILE | Errno::NFILE)
    )
}

impl From<LogError> for io::Error {
    fn from(error: LogError) -> Self {
        let kind = match &error {
            LogError::NoSpace(_) => io::ErrorKind::StorageFull,
            LogError::Io { source, .. } => source.kind(),
            LogError::Closed => io::ErrorKind::BrokenPipe,
            LogError::EntryTooLarge { .. } | LogError::InvalidOption { .. } => {
                io::ErrorKind::InvalidInput
            }
            LogError::Corrupt { .. }
            | LogError::MissingSegment { .. }
            | LogError::LostEnd { .. }
            | LogError::NewerVersion { .. }
            | LogError::Hole { .. } => io::ErrorKind::InvalidData,
        };
        Self::new(kind, error)
    }
}
