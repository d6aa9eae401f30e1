//! Guards that stop the log from being truncated while a reader needs it.

use std::sync::{Arc, Weak};

/// A guard that keeps the group's durable index from advancing, so that the log after it is not purged.
pub(crate) type LogHold = Arc<()>;

/// Tracks the log holds of a partition.
#[derive(Debug, Default)]
pub(crate) struct LogHolds(parking_lot::Mutex<Weak<()>>);

impl LogHolds {
    pub(crate) fn acquire(&self) -> LogHold {
        let mut held = self.0.lock();
        let hold = held.upgrade().unwrap_or_default();
        *held = Arc::downgrade(&hold);
        hold
    }

    pub(crate) fn is_held(&self) -> bool {
        self.0.lock().strong_count() > 0
    }
}
