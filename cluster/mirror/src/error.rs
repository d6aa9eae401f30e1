//! Errors of writing to the mirror and restoring from it.

use ringtail_cassandra::MirrorError;
use ringtail_checkpoint::StoreError;
use ringtail_metadata::MetadataError;
use ringtail_partition::PartitionError;
use ringtail_proto::{GroupId, RowReadError, SiteGeneration};
use ringtail_raft::{MachineError, RaftError};

/// An error in mirroring a group. The round is retried, and no data is lost in the meantime.
#[derive(Debug, thiserror::Error)]
pub enum MirroringError {
    /// The mirror returned an error.
    #[error(transparent)]
    Mirror(#[from] MirrorError),
    /// The partition returned an error.
    #[error(transparent)]
    Partition(#[from] PartitionError),
    /// The local store returned an error.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A site's local rows could not be read.
    #[error(transparent)]
    Rows(#[from] RowReadError),
    /// The metadata group returned an error.
    #[error(transparent)]
    Metadata(#[from] MetadataError),
    /// The metadata rows could not be read.
    #[error("cannot read the metadata rows: {0}")]
    MetadataRows(#[from] MachineError),
    /// The mirror's progress was proposed, but the outcome is not known yet.
    #[error("the outcome of a mirror progress update in group {group} is not known yet")]
    Undecided {
        /// The affected group.
        group: GroupId,
    },
    /// The node is stopping.
    #[error("the node is stopping")]
    Stopping,
}

impl MirroringError {
    /// Returns true if any other write would also fail at the moment.
    pub(crate) const fn is_outage(&self) -> bool {
        match self {
            Self::Mirror(error) => error.is_outage(),
            Self::Stopping => true,
            _ => false,
        }
    }
}

/// An error in restoring a ring from a mirror.
#[derive(Debug, thiserror::Error)]
pub enum MirrorRestoreError {
    /// The mirror cannot be read.
    #[error(transparent)]
    Mirror(#[from] MirrorError),
    /// The metadata or a partition was never completely mirrored.
    #[error("the mirror has no complete copy of {subject}")]
    Missing {
        /// The data that is missing.
        subject: String,
    },
    /// A site is still being written to the mirror.
    #[error("site {site} is still being written; stop the old ring first")]
    Changing {
        /// The affected site.
        site: SiteGeneration,
    },
    /// Data in the mirror cannot be decoded.
    #[error("{subject} cannot be read: {reason}")]
    Damaged {
        /// The data that is damaged.
        subject: String,
        /// A description of the damage.
        reason: String,
    },
    /// The new ring's metadata could not be written.
    #[error(transparent)]
    Metadata(#[from] MetadataError),
    /// The new ring's rows could not be written.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The new ring's log could not be written.
    #[error(transparent)]
    Log(#[from] RaftError),
    /// The process is stopping.
    #[error("the process is stopping")]
    Stopping,
}
