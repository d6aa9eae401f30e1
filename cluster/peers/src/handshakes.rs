//! Limits on concurrent TLS handshakes.

use std::{
    collections::VecDeque,
    net::IpAddr,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use parking_lot::Mutex;
use tokio::task::AbortHandle;

/// The maximum number of concurrent handshakes per address and in total. Beyond that, the oldest handshake is aborted.
/// A real handshake takes milliseconds, so idle connections cannot lock a node of the ring out.
const HANDSHAKES_PER_ADDRESS_MAX: usize = 32;
const HANDSHAKES_MAX: usize = 256;

/// The handshakes in progress, oldest first.
#[derive(Default)]
pub(crate) struct Handshakes {
    in_progress: Mutex<VecDeque<Handshake>>,
    next_number: AtomicU64,
}

struct Handshake {
    number: u64,
    from: IpAddr,
    task: AbortHandle,
}

/// The registration of one handshake, which is removed on drop.
pub(crate) struct HandshakePermit {
    number: u64,
    handshakes: Arc<Handshakes>,
}

impl Handshakes {
    /// Creates a permit for a new handshake.
    pub(crate) fn permit(self: &Arc<Self>) -> HandshakePermit {
        HandshakePermit {
            number: self.next_number.fetch_add(1, Ordering::Relaxed),
            handshakes: Arc::clone(self),
        }
    }

    /// Registers the task of a handshake, and aborts the oldest one if there are too many. Finished tasks are not
    /// counted.
    pub(crate) fn begin(&self, number: u64, from: IpAddr, task: AbortHandle) {
        let mut in_progress = self.in_progress.lock();
        in_progress.retain(|handshake| !handshake.task.is_finished());
        in_progress.push_back(Handshake { number, from, task });
        let same_address = in_progress.iter().filter(|other| other.from == from);
        let oldest = if same_address.count() > HANDSHAKES_PER_ADDRESS_MAX {
            in_progress.iter().position(|other| other.from == from)
        } else if in_progress.len() > HANDSHAKES_MAX {
            Some(0)
        } else {
            None
        };
        if let Some(evicted) = oldest.and_then(|oldest| in_progress.remove(oldest)) {
            evicted.task.abort();
            metrics::counter!("ringtail_replicate_handshakes_given_up_total").increment(1);
        }
    }
}

impl HandshakePermit {
    pub(crate) const fn number(&self) -> u64 {
        self.number
    }
}

impl Drop for HandshakePermit {
    fn drop(&mut self) {
        let mut in_progress = self.handshakes.in_progress.lock();
        in_progress.retain(|handshake| handshake.number != self.number);
    }
}
