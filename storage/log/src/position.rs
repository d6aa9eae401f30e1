//! The positions, votes and entries that the log stores, independent of any consensus library.

use std::fmt;

use bytes::Bytes;
use ringtail_proto::{LogIndex, NodeId, wire::peer};

/// The index of an entry in its group's log, and the leader that proposed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Position {
    /// Term of the leader that proposed the entry.
    pub term: u64,
    /// The leader that proposed the entry.
    pub node: NodeId,
    /// Index of the entry.
    pub index: LogIndex,
}

impl Position {
    /// The placeholder for records that have no position.
    pub(crate) const ZERO: Self = Self {
        term: 0,
        node: NodeId(0),
        index: LogIndex(0),
    };
}

impl fmt::Display for Position {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}@T{}-N{}", self.index, self.term, self.node)
    }
}

impl From<peer::LogId> for Position {
    fn from(id: peer::LogId) -> Self {
        Self {
            term: id.term,
            node: NodeId(id.node),
            index: LogIndex(id.index),
        }
    }
}

impl From<Position> for peer::LogId {
    fn from(position: Position) -> Self {
        Self {
            term: position.term,
            node: position.node.0,
            index: position.index.0,
        }
    }
}

/// This node's vote in one group. It must be durable before the node responds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Vote {
    /// Term that was voted in.
    pub term: u64,
    /// Candidate that was voted for.
    pub node: NodeId,
    /// True when the candidate is known to have won.
    pub is_committed: bool,
}

/// One entry of a group's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupLogEntry {
    /// The position of the entry.
    pub position: Position,
    /// The type of the payload. The log does not interpret it.
    pub tag: u8,
    /// The payload. The log does not interpret it.
    pub payload: Bytes,
}
