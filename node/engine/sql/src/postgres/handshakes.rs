//! Limits the connections that have not presented a key yet.

use std::time::Duration;

use ringtail_peers::UnauthenticatedPermit;
use tokio::time::{Instant, sleep_until};

use crate::error::{Result, SqlErrorKind};

/// The maximum number of unauthenticated connections.
pub(super) const HANDSHAKES_MAX: usize = 256;
/// The time limit from connecting until the password arrives.
const HANDSHAKE_WAIT_MAX: Duration = Duration::from_secs(10);

/// The slot and the deadline of one unauthenticated connection. The slot is released on drop.
pub(super) struct HandshakeSlot {
    permit: UnauthenticatedPermit,
    deadline: Instant,
}

impl HandshakeSlot {
    pub(super) fn new(permit: UnauthenticatedPermit) -> Self {
        let deadline = Instant::now() + HANDSHAKE_WAIT_MAX;
        Self { permit, deadline }
    }

    /// Runs one step of the handshake. Fails if the time limit passes or the connection loses its slot.
    pub(super) async fn run<T>(&mut self, step: impl Future<Output = T>) -> Result<T> {
        tokio::select! {
            biased;
            outcome = step => Ok(outcome),
            () = self.permit.evicted() => Err(SqlErrorKind::Overloaded.error("too many connections have not sent a password")),
            () = sleep_until(self.deadline) => {
                Err(SqlErrorKind::Protocol.error(format!("no password was received within {HANDSHAKE_WAIT_MAX:?}")))
            }
        }
    }
}
