//! Errors of the archive and the backup store.

use ringtail_proto::ErrorKind;

/// An error writing, reading or verifying an object.
///
/// An object is used only once a log entry references it. A failed write can therefore be repeated, and its leftovers
/// are never read.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    /// The address of the archive is invalid.
    #[error("archive address `{url}` is not usable: {message}")]
    Location {
        /// The address, without credentials.
        url: String,
        /// The reason the address is invalid.
        message: String,
    },
    /// No credentials are available for the store.
    #[error(
        "no keys for {at}: {reason}; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for the nodes, or for \
         this command if it does not contact a node"
    )]
    NoKeys {
        /// The location of the store.
        at: String,
        /// The sources that were tried.
        reason: String,
    },
    /// The location holds another cluster's archive.
    #[error("the archive at {at} belongs to cluster {found}, this is cluster {expected}")]
    OtherCluster {
        /// The location of the archive.
        at: String,
        /// The cluster that owns it.
        found: String,
        /// This cluster.
        expected: String,
    },
    /// The location held this cluster's archive, but is now empty.
    #[error("this ring's archive is missing at {at}; check that its disk is mounted")]
    Gone {
        /// The location of the archive.
        at: String,
    },
    /// The location already holds an archive.
    #[error("the archive at {at} belongs to cluster {by}: a new ring needs its own location")]
    Claimed {
        /// The location of the archive.
        at: String,
        /// The cluster that owns it.
        by: String,
    },
    /// Written by a newer version.
    #[error("{path} has format {found}, but this binary supports up to {known}")]
    Newer {
        /// The object.
        path: String,
        /// The format found.
        found: u32,
        /// The newest supported format.
        known: u32,
    },
    /// The object does not exist.
    #[error("{path} is missing")]
    Missing {
        /// The object.
        path: String,
    },
    /// The object does not match the manifest.
    #[error("{path} is damaged: {reason}")]
    Damaged {
        /// The object.
        path: String,
        /// A description of the mismatch.
        reason: String,
    },
    /// The store's disk is full, so the object was not written.
    #[error("no space left for {path}: {message}")]
    Full {
        /// The object.
        path: String,
        /// The store's error message.
        message: String,
    },
    /// The store rejected the credentials or denied the operation.
    #[error("the object store rejected the request to {action} {path}: {message}")]
    Rejected {
        /// The operation that failed.
        action: &'static str,
        /// The object.
        path: String,
        /// The store's error message.
        message: String,
    },
    /// The store failed or did not respond until the retries ran out. A write may still have succeeded.
    #[error("the object store cannot {action} {path} after {attempts} attempts: {message}")]
    Unavailable {
        /// The operation that failed.
        action: &'static str,
        /// The object.
        path: String,
        /// The number of attempts.
        attempts: u32,
        /// The store's last error message.
        message: String,
    },
    /// An object exceeds the size limit.
    #[error("{path} has {bytes} bytes, but the limit is {bytes_max}")]
    TooLarge {
        /// The object.
        path: String,
        /// The size of the object in bytes.
        bytes: u64,
        /// The limit.
        bytes_max: u64,
    },
    /// Two objects hold the same entries, which would duplicate events.
    #[error("{one} and {other} hold the same entries")]
    Overlapping {
        /// The first object.
        one: String,
        /// The second object.
        other: String,
    },
    /// An entry to be archived is inconsistent.
    #[error("entry {index} cannot be archived: {message}")]
    Entry {
        /// The log index of the entry.
        index: u64,
        /// A description of the inconsistency.
        message: String,
    },
    /// The location was never used for backups.
    #[error("there are no backups at {at}")]
    NoBackups {
        /// The location.
        at: String,
    },
    /// The location is not shared by all nodes.
    #[error("{at} is not shared by all nodes: a backup directory must be on a shared file system")]
    NotShared {
        /// The location.
        at: String,
    },
    /// Another process holds a conflicting lease for writing or deleting backups.
    #[error(
        "another backup operation ({by}) is in progress at {at}; try again later, the lease of a killed \
         process expires after an hour"
    )]
    Busy {
        /// The location.
        at: String,
        /// The name of the conflicting lease.
        by: String,
    },
    /// The store lacks list-after-write consistency, so leases and backups cannot be listed reliably.
    #[error("{at} does not list new objects; backups need list-after-write consistency")]
    InconsistentListing {
        /// The location.
        at: String,
    },
    /// A backup stalled until its lease expired, so its parts may have been deleted.
    #[error("the backup's lease {path} has expired; start a new backup")]
    LeaseLost {
        /// The lease.
        path: String,
    },
    /// The objects to merge are incompatible, or there are none.
    #[error("objects cannot be merged: {message}")]
    Incompatible {
        /// A description of the inconsistency.
        message: String,
    },
    /// Rows could not be encoded. This is an internal error.
    #[error("rows cannot be encoded: {message}")]
    Encode {
        /// The encoder's error message.
        message: String,
    },
}

impl ArchiveError {
    /// Returns the error kind reported by the APIs.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::Location { .. }
            | Self::NoKeys { .. }
            | Self::OtherCluster { .. }
            | Self::NotShared { .. } => ErrorKind::InvalidRequest,
            Self::NoBackups { .. } => ErrorKind::NotFound,
            Self::Busy { .. } | Self::Claimed { .. } | Self::LeaseLost { .. } => {
                ErrorKind::Conflict
            }
            Self::Full { .. } => ErrorKind::StorageFull,
            Self::Unavailable { .. }
            | Self::Rejected { .. }
            | Self::InconsistentListing { .. }
            | Self::Gone { .. } => ErrorKind::Unavailable,
            Self::TooLarge { .. } => ErrorKind::TooLarge,
            Self::Newer { .. }
            | Self::Missing { .. }
            | Self::Damaged { .. }
            | Self::Overlapping { .. }
            | Self::Entry { .. }
            | Self::Incompatible { .. }
            | Self::Encode { .. } => ErrorKind::Internal,
        }
    }

    pub(crate) fn damaged(path: &str, reason: impl std::fmt::Display) -> Self {
        Self::Damaged {
            path: path.to_owned(),
            reason: reason.to_string(),
        }
    }

    pub(crate) fn wrong_size(path: &str, found: u64, expected: u64) -> Self {
        Self::damaged(path, format!("it has {found} bytes instead of {expected}"))
    }

    pub(crate) fn encode(error: impl std::fmt::Display) -> Self {
        Self::Encode {
            message: error.to_string(),
        }
    }
}
