//! Backup and restore errors.

use ringtail_archive::ArchiveError;
use ringtail_checkpoint::StoreError;
use ringtail_metadata::MetadataError;
use ringtail_partition::PartitionError;
use ringtail_proto::{ErrorKind, GroupId};
use ringtail_raft::{MachineError, RaftError};

/// An error in backing up or restoring a group. A failed backup is unusable, but the next attempt reuses the parts that
/// it stored.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The object store of the backup or of the archive failed.
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    /// The partition could not be read.
    #[error(transparent)]
    Partition(#[from] PartitionError),
    /// The metadata could not be read or written.
    #[error(transparent)]
    Metadata(#[from] MetadataError),
    /// The metadata rows could not be read.
    #[error("cannot read the metadata rows: {0}")]
    Rows(#[from] MachineError),
    /// The checkpoint store could not be written.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The log could not be written.
    #[error(transparent)]
    Log(#[from] RaftError),
    /// A part has unexpected contents.
    #[error("{path} is damaged: {reason}")]
    Damaged {
        /// The path of the part.
        path: String,
        /// A description of the damage.
        reason: String,
    },
    /// The group has archived objects, but this node has no archive.
    #[error("group {group} has {objects} archived objects, but no archive is {missing}")]
    NoArchive {
        /// The affected group.
        group: GroupId,
        /// The number of archived objects.
        objects: usize,
        /// The missing precondition, either `reached` or `configured`.
        missing: &'static str,
    },
    /// The process is stopping.
    #[error("the process is stopping")]
    Stopping,
}

impl BackupError {
    /// Returns the error kind that is reported to clients and peers.
    #[must_use]
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Archive(error) => error.kind(),
            Self::Partition(error) => error.kind(),
            Self::Metadata(error) => error.kind(),
            Self::Store(error) => error.kind(),
            Self::Log(error) => error.kind(),
            Self::NoArchive { .. } | Self::Stopping => ErrorKind::Unavailable,
            Self::Rows(_) | Self::Damaged { .. } => ErrorKind::Internal,
        }
    }
}
