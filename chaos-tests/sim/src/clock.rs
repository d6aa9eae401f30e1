//! The clock of a simulated host: virtual time plus a wall clock skew.

use std::{
    sync::{
        Arc,
        atomic::{AtomicI64, AtomicU8, Ordering},
    },
    time::Duration,
};

use ringtail_proto::UnixMillis;

/// The start time of every simulation: 2025-06-15 14:20 UTC.
pub(crate) const EPOCH_MS: i64 = 1_749_997_200_000;

/// A host's clock. Clones share their state.
#[derive(Clone, Default)]
pub(crate) struct SimClock {
    /// The skew of the host's wall clock.
    skew_ms: Arc<AtomicI64>,
    draws: Arc<AtomicU8>,
    seed: u64,
}

impl SimClock {
    /// Creates a clock without skew.
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            seed,
            ..Self::default()
        }
    }

    /// Sets the skew of the wall clock. Monotonic time is unaffected.
    pub(crate) fn set_skew_ms(&self, skew_ms: i64) {
        self.skew_ms.store(skew_ms, Ordering::Relaxed);
    }

    pub(crate) fn wall(&self) -> UnixMillis {
        let elapsed = i64::try_from(elapsed().as_millis()).unwrap_or(i64::MAX);
        UnixMillis(EPOCH_MS + elapsed + self.skew_ms.load(Ordering::Relaxed))
    }
}

/// Returns the virtual time since the simulation started.
pub(crate) fn elapsed() -> Duration {
    turmoil::sim_elapsed().unwrap_or_default()
}

impl ringtail_runtime::Clock for SimClock {
    fn now(&self) -> UnixMillis {
        self.wall()
    }

    fn elapsed(&self) -> Duration {
        elapsed()
    }
}

impl ringtail_metadata::MetadataDeps for SimClock {
    fn now(&self) -> UnixMillis {
        self.wall()
    }

    fn random(&self) -> [u8; 32] {
        let draw = self.draws.fetch_add(1, Ordering::Relaxed);
        *blake3::hash(format!("{} {draw}", self.seed).as_bytes()).as_bytes()
    }
}
