//! The source of time. It is injected, so that tests and the simulator control it.

use std::{
    pin::Pin,
    sync::atomic::{AtomicI64, Ordering},
    time::{Duration, Instant, SystemTime},
};

use ringtail_proto::UnixMillis;

/// A wall clock together with a monotonic clock.
pub trait Clock: Send + Sync + 'static {
    /// Returns the wall-clock time. It can jump, also backwards.
    fn now(&self) -> UnixMillis;

    /// Returns the time since a fixed moment. It never decreases, so use it to measure durations.
    fn elapsed(&self) -> Duration;

    /// Returns [`Self::elapsed`] in milliseconds.
    fn monotonic_ms(&self) -> u64 {
        // A `u64` holds 584 million years of milliseconds.
        self.elapsed().as_millis() as u64
    }

    /// Waits for `duration`.
    fn sleep(&self, duration: Duration) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        Box::pin(tokio::time::sleep(duration))
    }
}

/// The clocks of the operating system.
#[derive(Debug)]
pub struct SystemClock {
    start: Instant,
}

impl SystemClock {
    /// Creates a clock whose elapsed time starts now.
    #[must_use]
    pub fn new() -> Self {
        Self {
            start: Instant::now(),
        }
    }
}

impl Default for SystemClock {
    fn default() -> Self {
        Self::new()
    }
}

impl Clock for SystemClock {
    fn now(&self) -> UnixMillis {
        let since_epoch = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
        // A clock before 1970 has not been set. Leader timestamps never decrease, so zero does no harm.
        UnixMillis(since_epoch.map_or(0, |duration| duration.as_millis() as i64))
    }

    fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }
}

/// A clock for tests that shows a fixed time until it is set. Its elapsed time is always zero.
#[derive(Debug)]
pub struct FixedClock(AtomicI64);

impl FixedClock {
    /// Creates a clock that shows `now`.
    #[must_use]
    pub const fn new(now: UnixMillis) -> Self {
        Self(AtomicI64::new(now.0))
    }

    /// Sets the wall-clock time.
    pub fn set(&self, now: UnixMillis) {
        self.0.store(now.0, Ordering::Relaxed);
    }
}

impl Clock for FixedClock {
    fn now(&self) -> UnixMillis {
        UnixMillis(self.0.load(Ordering::Relaxed))
    }

    fn elapsed(&self) -> Duration {
        Duration::ZERO
    }
}
