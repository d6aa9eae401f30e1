//! How the node is: what load balancers and operators ask.

use std::sync::atomic::{AtomicU8, Ordering};

use ringtail_metadata::MetadataView;
use ringtail_router::IngestGate;

/// The states of a node's life, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum NodeState {
    /// Applying what the log holds beyond the checkpoints: live, not ready.
    Replaying = 0,
    /// Takes events and answers queries.
    Ready = 1,
    /// Stopping: finishes what is under way.
    Draining = 2,
    /// The log or the store has failed; the process is about to end.
    Failed = 3,
}

impl NodeState {
    /// The name used in answers.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Replaying => "replaying",
            Self::Ready => "ready",
            Self::Draining => "draining",
            Self::Failed => "failed",
        }
    }
}

/// The node cannot serve requests in its current state.
#[derive(Debug, thiserror::Error)]
#[error("the node is {}", .0.name())]
pub struct NotReady(NodeState);

/// The node's state, shared.
#[derive(Debug, Default)]
pub struct Health(AtomicU8);

impl Health {
    /// The state now.
    #[must_use]
    pub fn state(&self) -> NodeState {
        match self.0.load(Ordering::Acquire) {
            0 => NodeState::Replaying,
            1 => NodeState::Ready,
            2 => NodeState::Draining,
            _ => NodeState::Failed,
        }
    }

    /// Moves on; a node never goes back to an earlier state.
    pub fn advance(&self, state: NodeState) {
        self.0.fetch_max(state as u8, Ordering::AcqRel);
    }

    /// Refuses what a node that replays cannot answer; one that stops answers what still reaches it.
    pub fn require_ready(&self) -> Result<(), NotReady> {
        if matches!(self.state(), NodeState::Ready | NodeState::Draining) {
            return Ok(());
        }
        Err(NotReady(self.state()))
    }

    /// True when load balancers may send questions; a full disk changes nothing about that.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.state() == NodeState::Ready
    }
}

/// Whether events are taken: `open`, or why not: a `full` disk, or `no_site` that they could be of.
pub fn ingest(gate: &IngestGate, directory: &MetadataView) -> &'static str {
    if gate.is_storage_full() {
        "full"
    } else if directory.never_had_a_site() {
        "no_site"
    } else {
        "open"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_never_goes_back() {
        let health = Health::default();
        assert_eq!(health.state(), NodeState::Replaying);
        health.advance(NodeState::Draining);
        health.advance(NodeState::Ready);
        assert_eq!(health.state(), NodeState::Draining);
    }
}
