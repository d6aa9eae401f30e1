//! The source of time. It is injected, so that tests and the simulator control it.

use std::{
    pin::Pin,
    sync::atomic::{AtomicI64, AtomicU64, Ordering},
    time::{Duration, Instant, SystemTime},
};

use ringtail_proto::UnixMillis;

use crate::JobTimer;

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

    /// Returns true while the system's clock shows a time that [`Self::now`] has not accepted yet.
    fn is_jump_pending(&self) -> bool {
        false
    }

    /// Returns the time since [`Self::now`] last jumped forward, or `None` if it never did.
    fn time_since_jump(&self) -> Option<Duration> {
        None
    }

    /// Records a forward jump that the caller has detected, such as one in an earlier run of the process.
    fn record_jump(&self, _ago: Duration) {}

    /// Waits for `duration`.
    fn sleep(&self, duration: Duration) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        Box::pin(tokio::time::sleep(duration))
    }

    /// Returns the timer of a background job, which ticks at once and then once per `period`. A test's clock can start
    /// further rounds by the job's name.
    fn job_timer(&self, _name: &'static str, period: Duration) -> JobTimer {
        JobTimer::new(period)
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

/// A clock for tests that stands still until it is set or advanced.
#[derive(Debug)]
pub struct FixedClock {
    now_ms: AtomicI64,
    elapsed_ms: AtomicU64,
}

impl FixedClock {
    /// Creates a clock that shows `now`. Its elapsed time starts at zero.
    #[must_use]
    pub const fn new(now: UnixMillis) -> Self {
        Self {
            now_ms: AtomicI64::new(now.0),
            elapsed_ms: AtomicU64::new(0),
        }
    }

    /// Sets the wall-clock time. The elapsed time does not change.
    pub fn set(&self, now: UnixMillis) {
        self.now_ms.store(now.0, Ordering::SeqCst);
    }

    /// Moves both the wall-clock time and the elapsed time forward.
    pub fn advance(&self, duration: Duration) {
        let millis = duration.as_millis() as u64;
        self.now_ms.fetch_add(millis as i64, Ordering::SeqCst);
        self.elapsed_ms.fetch_add(millis, Ordering::SeqCst);
    }
}

impl Clock for FixedClock {
    fn now(&self) -> UnixMillis {
        UnixMillis(self.now_ms.load(Ordering::SeqCst))
    }

    fn elapsed(&self) -> Duration {
        Duration::from_millis(self.elapsed_ms.load(Ordering::SeqCst))
    }
}
