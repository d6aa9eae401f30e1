//! The interface between a group's log and the state machine that is built from it.

use std::cmp::Ordering;
use std::fmt;

use async_trait::async_trait;
use bytes::Bytes;
use ringtail_proto::{ErrorKind, LogIndex, NodeId};
use serde::{Deserialize, Serialize};

use crate::snapshot::{SnapshotSink, SnapshotSource};

/// The position of an entry in its group's log, with the leader that proposed it. Positions are ordered by index.
///
/// Of two committed entries, the one with the higher index has a higher or equal term, so index order is log order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LogPosition {
    /// Term of the leader that proposed the entry.
    pub term: u64,
    /// The leader that proposed the entry.
    pub node: NodeId,
    /// Index of the entry.
    pub index: LogIndex,
}

impl Ord for LogPosition {
    fn cmp(&self, other: &Self) -> Ordering {
        let key = |position: &Self| (position.index, position.term, position.node);
        key(self).cmp(&key(other))
    }
}

impl PartialOrd for LogPosition {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for LogPosition {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}@T{}-N{}", self.index, self.term, self.node)
    }
}

/// The position up to which a state machine is durable, with the membership stored alongside it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DurableIndex {
    /// The state up to and including this entry is durable. `None` if nothing is durable.
    pub position: Option<LogPosition>,
    /// The unmodified bytes of the last applied [`EntryBody::Membership`]. They may belong to an entry after
    /// `position`, but are never older than the membership in effect at `position`.
    pub membership: Option<Bytes>,
}

/// An entry that a quorum has on disk.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub struct CommittedEntry {
    pub position: LogPosition,
    pub body: EntryBody,
}

/// The content of a log entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntryBody {
    /// An empty entry. A new leader appends one at the start of its term.
    Blank,
    /// A command, as it was proposed.
    Command(Bytes),
    /// The group's membership from this entry on. The bytes are opaque; a state machine stores the latest ones with its
    /// durable index.
    Membership(Bytes),
}

impl EntryBody {
    /// Returns the size of the payload in bytes.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Blank => 0,
            Self::Command(bytes) | Self::Membership(bytes) => bytes.len(),
        }
    }
}

/// A fatal error of a state machine. The group stops, because later entries would be applied to an incorrect state.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{text}")]
pub struct MachineError {
    text: String,
    kind: ErrorKind,
}

impl MachineError {
    /// Creates an internal error with the given message.
    #[must_use]
    pub fn new(text: impl fmt::Display) -> Self {
        Self::with_kind(ErrorKind::Internal, text)
    }

    /// Creates an error of the given kind. A snapshot installation that fails with [`ErrorKind::StorageFull`] is
    /// retried until there is free space.
    #[must_use]
    pub fn with_kind(kind: ErrorKind, text: impl fmt::Display) -> Self {
        let text = text.to_string();
        Self { text, kind }
    }

    pub(crate) fn is_storage_full(&self) -> bool {
        self.kind == ErrorKind::StorageFull
    }
}

/// A state machine that builds state from a group's committed entries.
///
/// Calls never overlap, and [`Machine::durable_index`] is called only before the first [`Machine::apply`].
#[async_trait]
pub trait Machine: Send + Sync + 'static {
    /// Returns the durable index at the time the group is opened. Later entries that are known to be committed are
    /// applied before [`RaftNode::open_group`](crate::RaftNode::open_group) returns, and the others once a leader is
    /// elected.
    async fn durable_index(&self) -> Result<DurableIndex, MachineError>;

    /// Applies entries in log order, each entry after the durable index exactly once. The effect need not be durable on
    /// return; call [`Group::advance_durable_index`](crate::Group::advance_durable_index) when it is.
    ///
    /// Returns one reply for each entry. The replies to blank and membership entries are empty.
    async fn apply(&self, entries: Vec<CommittedEntry>) -> Result<Vec<Bytes>, MachineError>;

    /// Returns a consistent view of the durable rows and its durable index, for a replica that has fallen behind the
    /// log. Individual rows may be ahead of that index if reapplying the entries in between does not change them.
    async fn snapshot(&self) -> Result<(DurableIndex, Box<dyn SnapshotSource>), MachineError>;

    /// Returns a sink whose rows replace the entire state, in memory and on disk. No entries are applied until the sink
    /// is finished or dropped.
    async fn receive_snapshot(&self) -> Result<Box<dyn SnapshotSink>, MachineError>;
}
