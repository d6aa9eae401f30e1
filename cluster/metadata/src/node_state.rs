//! The stages of the life of a node in the ring.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The lifecycle state of a node. The order of the variants is a stored format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum NodeState {
    /// The node has an id but has not connected yet. It holds only a replica of the metadata.
    Joining,
    /// The node holds groups.
    Active,
    /// The node's groups are moving to other nodes.
    Draining,
    /// The node has left permanently. Its id is never reused.
    Left,
}

impl NodeState {
    /// Returns the name used in commands and responses.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Joining => "joining",
            Self::Active => "active",
            Self::Draining => "draining",
            Self::Left => "left",
        }
    }
}

impl fmt::Display for NodeState {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}
