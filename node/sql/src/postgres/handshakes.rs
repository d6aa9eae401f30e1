//! Limits the connections that have not presented a key yet.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::{
    sync::oneshot,
    time::{Instant, sleep_until},
};

use crate::error::{Result, SqlErrorKind};

/// The maximum number of unauthenticated connections. A further one closes the oldest, so that silent connections cannot
/// lock out a client that sends its key promptly.
const HANDSHAKES_MAX: usize = 256;
/// The time limit from connecting until the password arrives.
const HANDSHAKE_WAIT_MAX: Duration = Duration::from_secs(10);

/// The unauthenticated connections in the order of their arrival. Dropping a sender closes its connection.
#[derive(Default)]
pub(super) struct PendingHandshakes(Mutex<BTreeMap<u64, oneshot::Sender<()>>>);

/// The place of one unauthenticated connection. It is released on drop.
pub(super) struct HandshakeSlot {
    pending: Arc<PendingHandshakes>,
    number: u64,
    deadline: Instant,
    evicted: oneshot::Receiver<()>,
}

impl PendingHandshakes {
    /// Adds a connection. Each must have a higher number than the one before.
    pub(super) fn add(self: &Arc<Self>, number: u64) -> HandshakeSlot {
        let (sender, evicted) = oneshot::channel();
        let mut pending = self.0.lock();
        pending.insert(number, sender);
        if pending.len() > HANDSHAKES_MAX {
            pending.pop_first();
        }
        HandshakeSlot {
            pending: Arc::clone(self),
            number,
            deadline: Instant::now() + HANDSHAKE_WAIT_MAX,
            evicted,
        }
    }
}

impl HandshakeSlot {
    /// Runs one step of the handshake. Fails if the time limit passes or the connection loses its place, after which
    /// no further step may be run.
    pub(super) async fn run<T>(&mut self, step: impl Future<Output = T>) -> Result<T> {
        tokio::select! {
            biased;
            outcome = step => Ok(outcome),
            _ = &mut self.evicted => Err(SqlErrorKind::Overloaded.error("too many connections have not sent a password")),
            () = sleep_until(self.deadline) => {
                Err(SqlErrorKind::Protocol.error(format!("no password was received within {HANDSHAKE_WAIT_MAX:?}")))
            }
        }
    }
}

impl Drop for HandshakeSlot {
    fn drop(&mut self) {
        self.pending.0.lock().remove(&self.number);
    }
}
