//! When somebody who does not answer is left alone. Times count from any moment that stays the same.

use std::time::Duration;

use crate::Backoff;

/// Lets calls through, or none for a while after failures in a row; then one call finds out for all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Breaker {
    failures_max: u32,
    rest: Backoff,
    answer_max: Duration,
    state: State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// So many failures in a row.
    Closed { failures: u32 },
    /// Nothing passes before this time, for the so-many-eth time in a row.
    Open { until: Duration, rests: u32 },
    /// One call is on its way to find out; until this time no other passes.
    HalfOpen { until: Duration, rests: u32 },
}

impl Breaker {
    /// Opens after so many failures in a row, for these rests. The call that finds out has `answer_max`: after that it has
    /// been given up without a word.
    #[must_use]
    pub const fn new(failures_max: u32, rest: Backoff, answer_max: Duration) -> Self {
        Self {
            failures_max,
            rest,
            answer_max,
            state: State::Closed { failures: 0 },
        }
    }

    /// Lets a call go now.
    ///
    /// # Errors
    /// After how long it is worth asking again.
    pub fn admit(&mut self, now: Duration) -> Result<(), Duration> {
        match self.state {
            State::Closed { .. } => Ok(()),
            State::Open { until, .. } | State::HalfOpen { until, .. } if now < until => {
                Err((until - now).min(self.rest.longest))
            }
            State::Open { rests, .. } | State::HalfOpen { rests, .. } => {
                let until = now + self.answer_max;
                self.state = State::HalfOpen { until, rests };
                Ok(())
            }
        }
    }

    /// There was an answer, whatever it said.
    pub const fn succeeded(&mut self) {
        self.state = State::Closed { failures: 0 };
    }

    /// There was none. Chance (0 to 1) makes the rest up to half as long.
    pub fn failed(&mut self, now: Duration, chance: f64) {
        let rests = match self.state {
            State::Closed { failures } if failures + 1 < self.failures_max => {
                let failures = failures + 1;
                self.state = State::Closed { failures };
                return;
            }
            State::Closed { .. } => 1,
            State::HalfOpen { rests, .. } => rests.saturating_add(1),
            // Calls that were on their way prolong nothing.
            State::Open { .. } => return,
        };
        let until = now + self.rest.after_about(rests, chance);
        self.state = State::Open { until, rests };
    }

    /// As gauges show it: 0 closed, 1 half-open, 2 open.
    #[must_use]
    pub const fn gauge(&self) -> f64 {
        match self.state {
            State::Closed { .. } => 0.0,
            State::HalfOpen { .. } => 1.0,
            State::Open { .. } => 2.0,
        }
    }

    /// True while all calls may go.
    #[must_use]
    pub const fn is_closed(&self) -> bool {
        matches!(self.state, State::Closed { .. })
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
    fn it_opens_after_failures_in_a_row_and_closes_after_one_good_call() {
        let mut breaker = breaker(3, 500);
        for now in [0, 1] {
            breaker.failed(at(now), 0.0);
            assert_eq!(breaker.admit(at(now)), Ok(()));
        }
        breaker.succeeded();
        for now in [10, 11, 12] {
            assert_eq!(breaker.admit(at(now)), Ok(()), "an answer starts anew");
            breaker.failed(at(now), 0.0);
        }
        assert_eq!(breaker.admit(at(511)), Err(at(1)));
        assert_eq!(breaker.admit(at(512)), Ok(()), "the one that finds out");
        assert_eq!(breaker.admit(at(513)), Err(at(299)), "others wait for it");
        breaker.succeeded();
        assert_eq!(breaker.admit(at(514)), Ok(()));
        assert_eq!(breaker.admit(at(514)), Ok(()));
    }

    #[test]
    fn each_rest_in_a_row_is_longer_and_late_failures_prolong_none() {
        let mut breaker = breaker(1, 1_500);
        let mut now = 0;
        for rest in [500, 1_000, 1_500, 1_500] {
            breaker.failed(at(now), 0.0);
            breaker.failed(at(now + 50), 0.0);
            now += rest;
            assert_eq!(breaker.admit(at(now - 1)), Err(at(1)));
            assert_eq!(breaker.admit(at(now)), Ok(()));
        }
        breaker.succeeded();
        breaker.failed(at(now), 1.0);
        assert_eq!(breaker.admit(at(now)), Err(at(250)), "by chance half of it");
    }

    #[test]
    fn a_call_that_is_never_heard_of_again_does_not_block_the_next() {
        let mut breaker = breaker(1, 500);
        breaker.failed(at(0), 0.0);
        assert_eq!(breaker.admit(at(500)), Ok(()));
        assert_eq!(breaker.admit(at(799)), Err(at(1)));
        assert_eq!(breaker.admit(at(800)), Ok(()));
    }

    #[test]
    fn the_gauge_tells_the_three_states_apart() {
        let mut breaker = breaker(1, 500);
        assert!((breaker.gauge() - 0.0).abs() < f64::EPSILON && breaker.is_closed());
        breaker.failed(at(0), 0.0);
        assert!((breaker.gauge() - 2.0).abs() < f64::EPSILON && !breaker.is_closed());
        assert_eq!(breaker.admit(at(500)), Ok(()));
        assert!((breaker.gauge() - 1.0).abs() < f64::EPSILON && !breaker.is_closed());
    }
}
