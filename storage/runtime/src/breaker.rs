//! A circuit breaker for unresponsive services. Times are measured from an arbitrary fixed origin.

use std::time::Duration;

use crate::Backoff;

/// A circuit breaker. After consecutive failures it rejects calls for a cooldown period, then admits a single probe
/// call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Breaker {
    failures_max: u32,
    cooldown: Backoff,
    probe_timeout: Duration,
    state: BreakerState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BreakerState {
    /// Calls are admitted. Counts consecutive failures.
    Closed { failures: u32 },
    /// Calls are rejected until `until`. `trips` counts how often in a row the breaker has opened.
    Open { until: Duration, trips: u32 },
    /// A probe call is in flight. Other calls are rejected until `until`.
    HalfOpen { until: Duration, trips: u32 },
}

impl Breaker {
    /// Creates a breaker that opens after `failures_max` consecutive failures, for the delays in `cooldown`. A probe
    /// that reports no result within `probe_timeout` is treated as abandoned.
    #[must_use]
    pub const fn new(failures_max: u32, cooldown: Backoff, probe_timeout: Duration) -> Self {
        Self {
            failures_max,
            cooldown,
            probe_timeout,
            state: BreakerState::Closed { failures: 0 },
        }
    }

    /// Admits a call if the breaker allows it.
    ///
    /// # Errors
    /// Returns the time to wait before trying again.
    pub fn admit(&mut self, now: Duration) -> Result<(), Duration> {
        match self.state {
            BreakerState::Closed { .. } => Ok(()),
            BreakerState::Open { until, .. } | BreakerState::HalfOpen { until, .. }
                if now < until =>
            {
                Err((until - now).min(self.cooldown.longest))
            }
            BreakerState::Open { trips, .. } | BreakerState::HalfOpen { trips, .. } => {
                let until = now + self.probe_timeout;
                self.state = BreakerState::HalfOpen { until, trips };
                Ok(())
            }
        }
    }

    /// Records that a call got a response, even an error response.
    pub const fn succeeded(&mut self) {
        self.state = BreakerState::Closed { failures: 0 };
    }

    /// Records that a call got no response. `jitter` (0 to 1) shortens the cooldown by up to half.
    pub fn failed(&mut self, now: Duration, jitter: f64) {
        let trips = match self.state {
            BreakerState::Closed { failures } if failures + 1 < self.failures_max => {
                let failures = failures + 1;
                self.state = BreakerState::Closed { failures };
                return;
            }
            BreakerState::Closed { .. } => 1,
            BreakerState::HalfOpen { trips, .. } => trips.saturating_add(1),
            // Calls that were already in flight do not extend the cooldown.
            BreakerState::Open { .. } => return,
        };
        let until = now + self.cooldown.after_with_jitter(trips, jitter);
        self.state = BreakerState::Open { until, trips };
    }

    /// Returns the state as a gauge value: 0 closed, 1 half-open, 2 open.
    #[must_use]
    pub const fn gauge(&self) -> f64 {
        match self.state {
            BreakerState::Closed { .. } => 0.0,
            BreakerState::HalfOpen { .. } => 1.0,
            BreakerState::Open { .. } => 2.0,
        }
    }

    /// Returns true if all calls are admitted.
    #[must_use]
    pub const fn is_closed(&self) -> bool {
        matches!(self.state, BreakerState::Closed { .. })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn at(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn breaker(failures_max: u32, longest: u64) -> Breaker {
        Breaker::new(failures_max, Backoff::new(at(500), at(longest)), at(300))
    }

    #[test]
    fn opens_after_consecutive_failures_and_closes_after_one_success() {
        let mut breaker = breaker(3, 500);
        for now in [0, 1] {
            breaker.failed(at(now), 0.0);
            assert_eq!(breaker.admit(at(now)), Ok(()));
        }
        breaker.succeeded();
        for now in [10, 11, 12] {
            assert_eq!(breaker.admit(at(now)), Ok(()), "a success resets the count");
            breaker.failed(at(now), 0.0);
        }
        assert_eq!(breaker.admit(at(511)), Err(at(1)));
        assert_eq!(breaker.admit(at(512)), Ok(()), "the probe is admitted");
        assert_eq!(
            breaker.admit(at(513)),
            Err(at(299)),
            "other calls wait for the probe"
        );
        breaker.succeeded();
        assert_eq!(breaker.admit(at(514)), Ok(()));
        assert_eq!(breaker.admit(at(514)), Ok(()));
    }

    #[test]
    fn cooldown_grows_and_in_flight_failures_do_not_extend_it() {
        let mut breaker = breaker(1, 1_500);
        let mut now = 0;
        for cooldown in [500, 1_000, 1_500, 1_500] {
            breaker.failed(at(now), 0.0);
            breaker.failed(at(now + 50), 0.0);
            now += cooldown;
            assert_eq!(breaker.admit(at(now - 1)), Err(at(1)));
            assert_eq!(breaker.admit(at(now)), Ok(()));
        }
        breaker.succeeded();
        breaker.failed(at(now), 1.0);
        assert_eq!(
            breaker.admit(at(now)),
            Err(at(250)),
            "jitter halves the cooldown"
        );
    }

    #[test]
    fn abandoned_probe_does_not_block_the_next() {
        let mut breaker = breaker(1, 500);
        breaker.failed(at(0), 0.0);
        assert_eq!(breaker.admit(at(500)), Ok(()));
        assert_eq!(breaker.admit(at(799)), Err(at(1)));
        assert_eq!(breaker.admit(at(800)), Ok(()));
    }

    #[test]
    fn gauge_distinguishes_the_three_states() {
        let mut breaker = breaker(1, 500);
        assert!((breaker.gauge() - 0.0).abs() < f64::EPSILON && breaker.is_closed());
        breaker.failed(at(0), 0.0);
        assert!((breaker.gauge() - 2.0).abs() < f64::EPSILON && !breaker.is_closed());
        assert_eq!(breaker.admit(at(500)), Ok(()));
        assert!((breaker.gauge() - 1.0).abs() < f64::EPSILON && !breaker.is_closed());
    }
}
