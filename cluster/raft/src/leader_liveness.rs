//! The time at which a replica last confirmed that it follows a live leader.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// The time of the last heartbeat that this replica accepted from a leader with a quorum.
#[derive(Default)]
pub(crate) struct LeaderLiveness(Mutex<Option<Instant>>);

impl LeaderLiveness {
    /// Records that a heartbeat has just arrived and that this replica's log is a prefix of the leader's.
    pub(crate) fn renew(&self) {
        *self.0.lock() = Some(Instant::now());
    }

    /// Returns the time since the last such heartbeat, or `None` if there has been none since startup.
    pub(crate) fn age(&self) -> Option<Duration> {
        self.0.lock().map(|received_at| received_at.elapsed())
    }
}
