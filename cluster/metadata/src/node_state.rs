//! The stages of the life of a node in the ring.

use std::fmt;

use serde::{Deserialize, Serialize};

/// What a node may do in the ring. The order of the variants is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum NodeState {
    /// It has an id, and was not heard from since; it holds nothing but a copy of the metadata.
    Joining,
    /// It holds groups.
    Active,
    /// Its groups move to others.
    Draining,
    /// It is gone for good; its id stays taken.
    Left,
}

impl NodeState {
    /// The name in commands and answers.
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
