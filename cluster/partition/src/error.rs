//! Errors of partitions and site actors.

use ringtail_checkpoint::StoreError;
use ringtail_proto::{ErrorKind, GroupId, LogIndex, RowReadError, SiteGeneration};
use ringtail_raft::{MachineError, RaftError};

use crate::machine::SiteMachineError;

/// An error of a partition.
#[derive(Clone, Debug, thiserror::Error)]
pub enum PartitionError {
    /// This node does not host the group, or no longer does.
    #[error("group {0} is not on this node")]
    NotHere(GroupId),
    /// The partition is being opened or closed.
    #[error("group {0} is being opened or closed")]
    Changing(GroupId),
    /// The partition has no state yet, because it has received neither log entries nor a snapshot.
    #[error("group {0} has no state on this node yet")]
    NotInitialized(GroupId),
    /// The replica's rows are damaged, so another replica must serve the request.
    #[error("group {0} is damaged on this node")]
    Damaged(GroupId),
    /// The generation does not exist, is still being built, or has ended.
    #[error("generation {} of site {} is not built on this node", .0.generation, .0.site)]
    NotBuilt(SiteGeneration),
    /// The sites of the partition are not those that the caller expects.
    #[error("partition {0} has just been split; try again")]
    Split(GroupId),
    /// An entry does not directly follow the last applied entry.
    #[error("group {group}: entry {index} does not follow the last applied entry {applied:?}")]
    Gap {
        /// The affected group.
        group: GroupId,
        /// The last applied entry.
        applied: Option<LogIndex>,
        /// The entry that was received.
        index: LogIndex,
    },
    /// A site's rows are ahead of the entries applied since the start. Retry later.
    #[error(
        "group {group} has applied entry {applied}, but its site {site} is already at entry {index}"
    )]
    Behind {
        /// The affected group.
        group: GroupId,
        /// The last applied entry.
        applied: LogIndex,
        /// The affected site.
        site: SiteGeneration,
        /// The last entry that the site's rows include.
        index: LogIndex,
    },
    /// A snapshot could not be created or installed.
    #[error("snapshot of group {group}: {message}")]
    Snapshot {
        /// The affected group.
        group: GroupId,
        /// A description of the problem.
        message: String,
    },
    /// Too many queries are waiting. Retry later.
    #[error("partition {group} already has {queries_max} queries waiting")]
    Overloaded {
        /// The affected group.
        group: GroupId,
        /// The maximum number of waiting queries.
        queries_max: usize,
    },
    /// The node is stopping.
    #[error("partition {0} is stopping")]
    Stopping(GroupId),
    /// A site's actor failed.
    #[error("site {site}: {error}")]
    Site {
        /// The affected site.
        site: SiteGeneration,
        /// The underlying error.
        error: SiteError,
    },
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The group's durable index row cannot be decoded.
    #[error("cannot read the durable index of group {group}: {message}")]
    DurableIndexRow {
        /// The affected group.
        group: GroupId,
        /// A description of the problem.
        message: String,
    },
    /// Raft did not accept the durable index.
    #[error("cannot advance the durable index of group {group}: {message}")]
    DurableIndex {
        /// The affected group.
        group: GroupId,
        /// The error message from Raft.
        message: String,
    },
    /// Log entries that the archive or a build needs cannot be read.
    #[error("cannot read the log of group {group} for the archive: {message}")]
    Log {
        /// The affected group.
        group: GroupId,
        /// A description of the problem.
        message: String,
    },
    /// An entry was written by a newer binary, so it cannot be applied here.
    #[error("entry {index} of group {group}: {message}")]
    Entry {
        /// The affected group.
        group: GroupId,
        /// The index of the entry.
        index: LogIndex,
        /// A description of the problem.
        message: String,
    },
    /// Raft failed.
    #[error(transparent)]
    Raft(#[from] RaftError),
}

/// An error of a site's actor.
#[derive(Clone, Debug, thiserror::Error)]
pub enum SiteError {
    /// The site's state machine returned an error.
    #[error(transparent)]
    Machine(#[from] SiteMachineError),
    /// The store rejected the rows.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The state machine panicked outside of `apply`.
    #[error("{stage} panicked: {message}")]
    Panicked {
        /// The operation that panicked.
        stage: &'static str,
        /// The panic message.
        message: String,
    },
    /// The number of verdicts from the state machine differs from the number of events.
    #[error("entry {index}: {found} verdicts for {expected} events")]
    Verdicts {
        /// The index of the entry.
        index: LogIndex,
        /// The number of verdicts.
        found: usize,
        /// The number of events.
        expected: usize,
    },
    /// The log entries needed to rebuild the site are unavailable.
    #[error("cannot rebuild the site from log entries {from}..={to}: {message}")]
    Log {
        /// The first entry needed.
        from: LogIndex,
        /// The last entry needed.
        to: LogIndex,
        /// A description of the problem.
        message: String,
    },
}

impl SiteError {
    /// Returns true if the entry fails on every replica.
    pub(crate) const fn is_poison(&self) -> bool {
        matches!(
            self,
            Self::Panicked { .. } | Self::Machine(SiteMachineError::Poisoned { .. })
        )
    }

    /// Returns true if the replica is intact, but cannot read one of the site's sealed files now.
    #[must_use]
    pub const fn lacks_sealed_file(&self) -> bool {
        matches!(
            self,
            Self::Machine(SiteMachineError::Read(RowReadError::Sealed(_)))
        )
    }

    /// Returns true if a read failed and a retry may succeed.
    pub(crate) const fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Machine(SiteMachineError::Read(_)) | Self::Log { .. }
        )
    }
}

impl PartitionError {
    /// Returns the error kind that is reported to clients and peers.
    #[must_use]
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::NotHere(_)
            | Self::Changing(_)
            | Self::NotInitialized(_)
            | Self::Damaged(_)
            | Self::NotBuilt(_)
            | Self::Split(_)
            | Self::Stopping(_)
            | Self::Behind { .. }
            | Self::DurableIndex { .. } => ErrorKind::Unavailable,
            Self::Site { error, .. } if error.lacks_sealed_file() => ErrorKind::Unavailable,
            Self::Overloaded { .. } => ErrorKind::Overloaded,
            Self::Site {
                error: SiteError::Store(error),
                ..
            }
            | Self::Store(error) => error.kind(),
            Self::Raft(error) => error.kind(),
            Self::Site { .. }
            | Self::DurableIndexRow { .. }
            | Self::Entry { .. }
            | Self::Log { .. }
            | Self::Gap { .. }
            | Self::Snapshot { .. } => ErrorKind::Internal,
        }
    }
}

impl From<PartitionError> for MachineError {
    fn from(error: PartitionError) -> Self {
        Self::with_kind(error.kind(), error)
    }
}
