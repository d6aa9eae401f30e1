//! A wall clock that follows a jump of the system's clock only once the new time has lasted.
//!
//! Events keep their timestamps and retention deletes by date, so a single wrong reading would have permanent
//! effects. Until a jump is confirmed, the time continues from the monotonic clock.

use std::{
    fs,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicI64, Ordering},
    },
    time::Duration,
};

use ringtail_proto::UnixMillis;

use crate::{Clock, SystemClock};

/// The largest step that is followed at once.
const STEP_MS_MAX: i64 = 10_000;
/// A smaller difference between the two clocks is not stored, so that threads rarely write the shared offset.
const DRIFT_MS_MAX: i64 = 100;
/// The time for which a jump must last.
const CONFIRMATION: Duration = Duration::from_secs(60);
/// A forward jump above this size must last for [`FAR_CONFIRMATION`], because it would move events to another day.
const FAR_JUMP_MS: i64 = 3_600_000;
const FAR_CONFIRMATION: Duration = Duration::from_secs(15 * 60);
/// A clock that shows a time before 2020 has never been set, so any other time is better.
const UNSET_BEFORE: UnixMillis = UnixMillis(1_577_836_800_000);

/// A clock that checks the wall clock against the monotonic clock.
pub struct SteadyClock<C = SystemClock> {
    source: C,
    /// Returns the time since the machine started, including the time for which it was suspended.
    uptime: fn() -> Option<Duration>,
    /// The accepted difference between the wall clock and the monotonic clock.
    offset_ms: AtomicI64,
    /// Whether [`Jumps::pending`] is set. Ordinary readings check this instead of taking the lock.
    is_pending: AtomicBool,
    jumps: Mutex<Jumps>,
}

struct Jumps {
    /// The unconfirmed offset, and the monotonic time at which it appeared.
    pending: Option<(i64, Duration)>,
    /// The monotonic time of the last accepted forward jump. It is negative for a jump in an earlier run.
    last_forward_ms: Option<i64>,
    /// The difference between the uptime and the monotonic clock, which grows while the machine is suspended.
    uptime_offset_ms: Option<i64>,
}

impl SteadyClock {
    /// Creates a clock that accepts the system's current time.
    #[must_use]
    pub fn of_system() -> Self {
        Self::new(SystemClock::new(), system_uptime)
    }
}

impl<C: Clock> SteadyClock<C> {
    /// Creates a clock that accepts the current time of `source`. `uptime` includes the time of suspensions.
    pub fn new(source: C, uptime: fn() -> Option<Duration>) -> Self {
        let elapsed_ms = source.monotonic_ms() as i64;
        Self {
            offset_ms: AtomicI64::new(source.now().0 - elapsed_ms),
            is_pending: AtomicBool::new(false),
            jumps: Mutex::new(Jumps {
                pending: None,
                last_forward_ms: None,
                uptime_offset_ms: uptime().map(|uptime| uptime.as_millis() as i64 - elapsed_ms),
            }),
            source,
            uptime,
        }
    }

    fn jumps(&self) -> MutexGuard<'_, Jumps> {
        self.jumps.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the offset to use, given a reading that differs from the accepted offset or follows such a reading.
    fn review(&self, found_ms: i64, elapsed: Duration) -> i64 {
        let mut jumps = self.jumps();
        let is_near = |offset_ms: i64| (found_ms - offset_ms).abs() <= STEP_MS_MAX;
        let mut accepted_ms = self.offset_ms.load(Ordering::Relaxed);
        let known = jumps.pending.filter(|(offset_ms, _)| is_near(*offset_ms));
        if known.is_none() {
            accepted_ms += self.suspended_ms(&mut jumps);
        }
        let since = known.map_or(elapsed, |(_, since)| since);
        let jump_ms = found_ms - accepted_ms;
        let confirmation = if jump_ms > FAR_JUMP_MS {
            FAR_CONFIRMATION
        } else {
            CONFIRMATION
        };
        let was_unset = accepted_ms + (elapsed.as_millis() as i64) < UNSET_BEFORE.0;
        jumps.pending = None;
        if is_near(accepted_ms) || was_unset {
            accepted_ms = found_ms;
        } else if elapsed.saturating_sub(since) >= confirmation {
            tracing::warn!(jump_ms, "following the jump of the system's clock");
            if jump_ms > 0 {
                jumps.last_forward_ms = Some(elapsed.as_millis() as i64);
            }
            accepted_ms = found_ms;
        } else {
            if known.is_none() {
                tracing::warn!(
                    jump_ms,
                    ?confirmation,
                    "the system's clock has jumped; keeping the previous time until the jump is confirmed"
                );
            }
            jumps.pending = Some((found_ms, since));
        }
        self.offset_ms.store(accepted_ms, Ordering::Relaxed);
        self.is_pending
            .store(jumps.pending.is_some(), Ordering::Relaxed);
        accepted_ms
    }

    /// Returns the time for which the machine was suspended since the last call. The monotonic clock omits it.
    fn suspended_ms(&self, jumps: &mut Jumps) -> i64 {
        let Some(uptime) = (self.uptime)() else {
            return 0;
        };
        let offset_ms = uptime.as_millis() as i64 - self.source.monotonic_ms() as i64;
        let previous_ms = jumps.uptime_offset_ms.replace(offset_ms);
        previous_ms.map_or(0, |previous_ms| offset_ms - previous_ms)
    }
}

impl<C: Clock> Clock for SteadyClock<C> {
    fn now(&self) -> UnixMillis {
        let elapsed = self.source.elapsed();
        let elapsed_ms = elapsed.as_millis() as i64;
        let found_ms = self.source.now().0 - elapsed_ms;
        let difference_ms = (found_ms - self.offset_ms.load(Ordering::Relaxed)).abs();
        if difference_ms <= DRIFT_MS_MAX && !self.is_pending.load(Ordering::Relaxed) {
            return UnixMillis(found_ms + elapsed_ms);
        }
        UnixMillis(self.review(found_ms, elapsed) + elapsed_ms)
    }

    fn elapsed(&self) -> Duration {
        self.source.elapsed()
    }

    fn is_jump_pending(&self) -> bool {
        self.is_pending.load(Ordering::Relaxed)
    }

    fn time_since_jump(&self) -> Option<Duration> {
        let last_ms = self.jumps().last_forward_ms?;
        let since_ms = self.monotonic_ms() as i64 - last_ms;
        Some(Duration::from_millis(since_ms.max(0) as u64))
    }

    fn record_jump(&self, ago: Duration) {
        self.jumps().last_forward_ms = Some(self.monotonic_ms() as i64 - ago.as_millis() as i64);
    }
}

fn system_uptime() -> Option<Duration> {
    let text = fs::read_to_string("/proc/uptime").ok()?;
    Duration::try_from_secs_f64(text.split_whitespace().next()?.parse().ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FixedClock;

    const START: i64 = 1_800_000_000_000;
    const DAY_MS: i64 = 86_400_000;

    fn clock_at(now_ms: i64) -> SteadyClock<FixedClock> {
        SteadyClock::new(FixedClock::new(UnixMillis(now_ms)), || None)
    }

    /// Moves the system's wall clock alone, and returns the next reading relative to [`START`].
    fn jump(clock: &SteadyClock<FixedClock>, by_ms: i64) -> i64 {
        clock.source.set(UnixMillis(clock.source.now().0 + by_ms));
        clock.now().0 - START
    }

    fn wait(clock: &SteadyClock<FixedClock>, seconds: u64) -> i64 {
        clock.source.advance(Duration::from_secs(seconds));
        clock.now().0 - START
    }

    #[test]
    fn brief_jump_in_either_direction_has_no_effect() {
        for jump_ms in [30 * DAY_MS, -30 * DAY_MS, 11_000, -11_000] {
            let clock = clock_at(START);
            assert_eq!(jump(&clock, jump_ms), 0);
            assert_eq!(wait(&clock, 59), 59_000);
            assert!(clock.is_jump_pending());
            assert_eq!(jump(&clock, -jump_ms), 59_000);
            assert!(!clock.is_jump_pending());
            // The earlier jump does not count towards the confirmation of another one.
            jump(&clock, jump_ms);
            assert_eq!(wait(&clock, 59), 118_000);
            assert_eq!(clock.time_since_jump(), None);
        }
    }

    #[test]
    fn lasting_jump_is_followed_after_its_confirmation() {
        for (jump_ms, seconds) in [(60_000, 60), (-DAY_MS, 60), (DAY_MS, 900)] {
            let clock = clock_at(START);
            jump(&clock, jump_ms);
            assert_eq!(wait(&clock, seconds - 1), (seconds as i64 - 1) * 1_000);
            assert_eq!(wait(&clock, 1), jump_ms + seconds as i64 * 1_000);
            wait(&clock, 5);
            let expected = (jump_ms > 0).then_some(Duration::from_secs(5));
            assert_eq!(clock.time_since_jump(), expected);
        }
    }

    #[test]
    fn small_step_and_first_setting_are_followed_at_once() {
        assert_eq!(jump(&clock_at(START), -10_000), -10_000);
        assert_eq!(jump(&clock_at(0), START), 0);
    }

    #[test]
    fn suspension_is_not_a_jump() {
        static UPTIME_MS: AtomicI64 = AtomicI64::new(5_000);
        let uptime = || {
            Some(Duration::from_millis(
                UPTIME_MS.load(Ordering::Relaxed) as u64
            ))
        };
        let clock = SteadyClock::new(FixedClock::new(UnixMillis(START)), uptime);
        UPTIME_MS.fetch_add(DAY_MS, Ordering::Relaxed);
        assert_eq!(jump(&clock, DAY_MS), DAY_MS);
        assert_eq!(jump(&clock, DAY_MS), DAY_MS);
        assert_eq!(clock.time_since_jump(), None);
    }
}
