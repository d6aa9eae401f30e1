//! Errors of Raft groups.

use ringtail_log::LogError;
use ringtail_proto::{ErrorKind, GroupId, NodeId};

use crate::machine::{LogPosition, MachineError};

/// An error from an operation on a group. [`RaftError::may_commit`] reports whether a failed proposal may still commit.
#[derive(Clone, Debug, thiserror::Error)]
#[allow(missing_docs)]
pub enum RaftError {
    /// Another node leads the group, or there is no leader. Nothing was written.
    #[error("not the leader of group {group}{}", leader.map(|node| format!("; the leader is node {node}")).unwrap_or_default())]
    NotLeader {
        group: GroupId,
        /// The leader, if it is known.
        leader: Option<NodeId>,
    },
    /// The command exceeds the size limit. Nothing was written.
    #[error("command of {bytes} bytes is over the limit of {bytes_max}")]
    CommandTooLarge {
        /// The size of the command.
        bytes: usize,
        /// The maximum size.
        bytes_max: usize,
    },
    /// The disk is full. Nothing was written.
    #[error("the disk is full; the log cannot accept writes")]
    StorageFull,
    /// The group has stopped. Nothing was written.
    #[error("group {group} has stopped: {cause}")]
    Stopped { group: GroupId, cause: String },
    /// The outcome is unknown: the command may have committed or may still commit.
    #[error("outcome in group {group} is unknown: {cause}")]
    InDoubt { group: GroupId, cause: String },
    /// This node is the leader but cannot reach a quorum.
    #[error("group {group} has no quorum: {cause}")]
    NoQuorum { group: GroupId, cause: String },
    /// The membership cannot be changed at the moment.
    #[error("cannot change the members of group {group}: {cause}")]
    Membership { group: GroupId, cause: String },
    /// The requested durable index is greater than the applied index.
    #[error("durable index {durable_index} of group {group} is greater than the applied index")]
    DurableIndexNotApplied {
        group: GroupId,
        /// The requested durable index.
        durable_index: LogPosition,
    },
    /// The log has purged entries that the state machine lacks: its store was lost or replaced by an older copy.
    #[error("state of group {group} is missing: log starts after {purged}, state ends at {}",
        durable_index.map_or("nothing".to_owned(), |index| index.to_string()))]
    StateMissing {
        group: GroupId,
        /// The durable index of the state machine.
        durable_index: Option<LogPosition>,
        /// The last purged entry of the log.
        purged: LogPosition,
    },
    /// The state machine has state for a group that the log does not know: the log was lost or belongs to another node.
    #[error("log of group {group} is missing: state goes up to {durable_index}")]
    LogMissing {
        group: GroupId,
        /// The durable index of the state machine.
        durable_index: LogPosition,
    },
    /// The group is already open.
    #[error("group {0} is already open")]
    AlreadyOpen(GroupId),
    /// An option has an invalid value.
    #[error("raft option {option} is invalid: {reason}")]
    InvalidOption {
        /// Name of the option.
        option: &'static str,
        /// The reason why the value is invalid.
        reason: String,
    },
    /// Data encoded by this crate cannot be decoded.
    #[error("stored {subject} cannot be read: {reason}")]
    Format {
        /// The kind of data.
        subject: &'static str,
        reason: String,
    },
    /// The state machine failed.
    #[error("state machine of group {group} failed: {source}")]
    Machine {
        group: GroupId,
        source: MachineError,
    },
    /// The log failed.
    #[error(transparent)]
    Log(#[from] LogError),
}

impl RaftError {
    /// Returns true if the failed proposal may have committed or may still commit. In that case, retry only with the
    /// same ids.
    #[must_use]
    pub fn may_commit(&self) -> bool {
        matches!(self, Self::InDoubt { .. })
    }

    /// Returns the error kind that is reported across API boundaries.
    #[must_use]
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::NotLeader { .. }
            | Self::Stopped { .. }
            | Self::NoQuorum { .. }
            | Self::Membership { .. } => ErrorKind::Unavailable,
            Self::CommandTooLarge { .. } => ErrorKind::TooLarge,
            Self::StorageFull | Self::Log(LogError::NoSpace(_)) => ErrorKind::StorageFull,
            Self::InDoubt { .. } => ErrorKind::InDoubt,
            Self::DurableIndexNotApplied { .. }
            | Self::StateMissing { .. }
            | Self::LogMissing { .. }
            | Self::AlreadyOpen(_)
            | Self::InvalidOption { .. }
            | Self::Format { .. }
            | Self::Machine { .. }
            | Self::Log(_) => ErrorKind::Internal,
        }
    }
}
