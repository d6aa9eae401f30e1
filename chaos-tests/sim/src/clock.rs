//! The clock of a simulated host: virtual time plus a skew, and jumps that the product's clock must ignore.

use std::{
    sync::{
        Arc,
        atomic::{AtomicI64, AtomicU8, Ordering},
    },
    time::Duration,
};

use ringtail_proto::UnixMillis;
use ringtail_runtime::{Clock, SteadyClock};

/// The start time of every simulation: 2025-06-15 14:20 UTC.
pub(crate) const EPOCH_MS: i64 = 1_749_997_200_000;

/// A host's clock. Clones share their state.
#[derive(Clone)]
pub(crate) struct SimClock {
    /// The skew of the host's wall clock.
    skew_ms: Arc<AtomicI64>,
    system: SystemTime,
    steady: Arc<SteadyClock<SystemTime>>,
    draws: Arc<AtomicU8>,
    seed: u64,
}

impl SimClock {
    /// Creates a clock without skew.
    pub(crate) fn new(seed: u64) -> Self {
        let system = SystemTime::default();
        Self {
            seed,
            skew_ms: Arc::default(),
            draws: Arc::default(),
            steady: Arc::new(SteadyClock::new(system.clone(), || None)),
            system,
        }
    }

    /// Sets the skew of the wall clock. Monotonic time is unaffected.
    pub(crate) fn set_skew_ms(&self, skew_ms: i64) {
        self.skew_ms.store(skew_ms, Ordering::Relaxed);
    }

    /// Shifts the system's clock. The wall clock follows only if the shift lasts.
    pub(crate) fn set_jump_ms(&self, jump_ms: i64) {
        self.system.jump_ms.store(jump_ms, Ordering::Relaxed);
    }

    pub(crate) fn wall(&self) -> UnixMillis {
        UnixMillis(self.steady.now().0 + self.skew_ms.load(Ordering::Relaxed))
    }
}

/// The time that the host's operating system reports.
#[derive(Clone, Default)]
struct SystemTime {
    jump_ms: Arc<AtomicI64>,
}

impl Clock for SystemTime {
    fn now(&self) -> UnixMillis {
        UnixMillis(EPOCH_MS + self.monotonic_ms() as i64 + self.jump_ms.load(Ordering::Relaxed))
    }

    fn elapsed(&self) -> Duration {
        elapsed()
    }
}

/// Returns the virtual time since the simulation started.
pub(crate) fn elapsed() -> Duration {
    turmoil::sim_elapsed().unwrap_or_default()
}

impl Clock for SimClock {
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
