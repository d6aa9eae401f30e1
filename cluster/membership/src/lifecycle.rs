//! The node's lifecycle state, as reported to load balancers and operators.

use std::sync::atomic::{AtomicU8, Ordering};

use ringtail_metadata::MetadataView;
use ringtail_router::IngestGate;

/// The lifecycle states of a node, in the order in which they occur.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum LifecycleState {
    /// The node is applying the log entries after its checkpoints. It is live but not ready.
    Replaying = 0,
    /// The node accepts events and serves queries.
    Ready = 1,
    /// The node is shutting down and finishing in-flight requests.
    Draining = 2,
    /// The log or the store has failed, and the process is about to exit.
    Failed = 3,
}

impl LifecycleState {
    /// Returns the name used in API responses.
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
pub struct NotReady(LifecycleState);

/// The node's current lifecycle state, shared between threads.
#[derive(Debug, Default)]
pub struct NodeLifecycle(AtomicU8);

impl NodeLifecycle {
    /// Returns the current state.
    #[must_use]
    pub fn state(&self) -> LifecycleState {
        match self.0.load(Ordering::Acquire) {
            0 => LifecycleState::Replaying,
            1 => LifecycleState::Ready,
            2 => LifecycleState::Draining,
            _ => LifecycleState::Failed,
        }
    }

    /// Advances to `state`. Has no effect if the node is already in a later state.
    pub fn advance(&self, state: LifecycleState) {
        self.0.fetch_max(state as u8, Ordering::AcqRel);
    }

    /// Fails unless the node is ready or draining. A draining node still serves the requests that reach it.
    pub fn require_ready(&self) -> Result<(), NotReady> {
        if matches!(
            self.state(),
            LifecycleState::Ready | LifecycleState::Draining
        ) {
            return Ok(());
        }
        Err(NotReady(self.state()))
    }

    /// Returns `true` if load balancers may send requests. A full disk does not affect this.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.state() == LifecycleState::Ready
    }
}

/// Returns the ingestion state: `open`, `full` if the disk is full, or `no_site` if no site was ever added.
pub fn ingest_state(gate: &IngestGate, metadata_view: &MetadataView) -> &'static str {
    if gate.is_storage_full() {
        "full"
    } else if metadata_view.never_had_a_site() {
        "no_site"
    } else {
        "open"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lifecycle_state_never_moves_backwards() {
        let health = NodeLifecycle::default();
        assert_eq!(health.state(), LifecycleState::Replaying);
        health.advance(LifecycleState::Draining);
        health.advance(LifecycleState::Ready);
        assert_eq!(health.state(), LifecycleState::Draining);
    }
}
