//! Long rounds for beacons, whose responses no person waits for.
//!
//! A node with a few hundred beacons per second is too idle for the [short rounds](super::rounds), so each beacon would
//! pay for an entry of its own. These rounds follow the arrival rate instead. They end at multiples of their duration on
//! the wall clock, so that the entries of all nodes share their messages and syncs.
//!
//! Senders that wait for each response stop sending during a round. A round therefore ends when the beacons stop, and
//! if rounds gather only a few, there are none for a while.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use ringtail_proto::UnixMillis;
use ringtail_runtime::Clock;
use tokio::{
    sync::Notify,
    time::{Instant, timeout_at},
};

use crate::RouterOptions;

/// The number of submissions in flight that starts the first round. A single sender can have two, because it gets its
/// response before its event is applied.
const IN_FLIGHT_MIN: usize = 3;
/// A round that ends early with fewer beacons was not worth their wait.
const BEACONS_MIN: usize = 16;
/// After this many such rounds in a row, there is no round for [`BACKOFF`].
const MISSES_MAX: u32 = 2;
const BACKOFF: Duration = Duration::from_secs(1);
/// A round ends after a silence of this many mean gaps. Independent senders leave one in 3,000 gaps that long.
const SILENT_GAPS: u32 = 8;
/// The gap that is assumed before a round's first beacon.
const FIRST_GAP: Duration = Duration::from_millis(5);
const SILENCE_MIN: Duration = Duration::from_millis(2);
const SILENCE_MAX: Duration = Duration::from_millis(50);
/// The time around the deadline of a round in which the entries of all nodes reach a leader.
pub(super) const CLOSING_TIME: Duration = Duration::from_millis(4);

/// Decides which beacons wait for a round, and when the round ends.
pub(crate) struct BeaconRounds {
    duration_max: Duration,
    beacons_max: usize,
    clock: Arc<dyn Clock>,
    state: Mutex<State>,
    /// Notified when a round starts or is full.
    changed: Notify,
}

#[derive(Default)]
struct State {
    round: Option<Round>,
    /// The end of the last round, and whether beacons kept arriving until its deadline.
    last_end: Option<(Instant, bool)>,
    /// The number of consecutive rounds that ended in silence with few beacons.
    misses: u32,
    /// True from a round's deadline until [`BeaconRounds::finish_closing`].
    is_closing: bool,
}

#[derive(Clone, Copy)]
struct Round {
    first_arrival: Instant,
    last_arrival: Instant,
    deadline: Instant,
    beacons: usize,
    /// True if beacons kept arriving until the deadline of the previous round.
    is_steady: bool,
}

impl Round {
    /// Returns the time at which the round ends if no further beacon arrives.
    fn end_if_silent(&self) -> Instant {
        if self.is_steady {
            return self.last_arrival + SILENCE_MAX;
        }
        let span = self.last_arrival - self.first_arrival;
        let gaps = (span + FIRST_GAP) * SILENT_GAPS / self.beacons as u32;
        // On a saturated machine, the scheduler causes longer silences than the senders do.
        self.last_arrival + gaps.max(span / SILENT_GAPS).clamp(SILENCE_MIN, SILENCE_MAX)
    }
}

impl BeaconRounds {
    pub(super) fn new(options: &RouterOptions, clock: Arc<dyn Clock>) -> Self {
        Self {
            duration_max: Duration::from_millis(options.beacon_round_ms_max),
            beacons_max: options.round_beacons_max,
            clock,
            state: Mutex::default(),
            changed: Notify::new(),
        }
    }

    /// Returns the current time, which a beacon records before it waits.
    pub(super) fn now(&self) -> UnixMillis {
        self.clock.now()
    }

    /// Returns true if a beacon waits for the end of a round, and starts one if necessary. The beacon must already be
    /// in its inbox. `in_flight` is the number of submissions without a verdict.
    pub(super) fn join(&self, in_flight: usize) -> bool {
        let (now, mut state) = (Instant::now(), self.state.lock());
        if let Some(round) = &mut state.round {
            (round.last_arrival, round.beacons) = (now, round.beacons + 1);
            if round.beacons == self.beacons_max {
                self.changed.notify_one();
            }
            return true;
        }
        let end_within = |time| {
            state
                .last_end
                .filter(|(at, _)| now - *at < time)
                .map(|(_, was_steady)| was_steady)
        };
        let previous = end_within(self.duration_max).filter(|_| state.misses == 0);
        let is_backing_off = state.misses >= MISSES_MAX && end_within(BACKOFF).is_some();
        let starts = previous.is_some() || in_flight >= IN_FLIGHT_MIN && !is_backing_off;
        if starts {
            let past_ms = self
                .now()
                .0
                .unsigned_abs()
                .checked_rem(self.duration_max.as_millis() as u64);
            let deadline =
                now + self.duration_max - Duration::from_millis(past_ms.unwrap_or_default());
            state.round = Some(Round {
                is_steady: previous == Some(true),
                first_arrival: now,
                last_arrival: now,
                deadline,
                beacons: 1,
            });
            self.changed.notify_one();
        }
        starts
    }

    /// Returns the number of beacons in the current round.
    pub(super) fn waiting(&self) -> usize {
        self.round().map_or(0, |round| round.beacons)
    }

    fn round(&self) -> Option<Round> {
        self.state.lock().round
    }

    /// Returns true if a round is about to release its beacons, so that a peer's entry can share their sync.
    pub(super) fn is_closing(&self) -> bool {
        let state = self.state.lock();
        state.is_closing
            || state
                .round
                .is_some_and(|it| it.deadline <= Instant::now() + CLOSING_TIME)
    }

    /// Stops holding back the entries of peers. The caller must then notify all batchers.
    pub(super) fn finish_closing(&self) {
        self.state.lock().is_closing = false;
    }

    /// Waits until a round has started and ended. Returns true if beacons kept arriving until its deadline. The caller must
    /// then release the beacons of all inboxes.
    pub(super) async fn wait_for_end(&self) -> bool {
        loop {
            let Some(round) = self.round() else {
                self.changed.notified().await;
                continue;
            };
            let (now, end) = (Instant::now(), round.deadline.min(round.end_if_silent()));
            if now >= end || round.beacons >= self.beacons_max {
                // The short burst of waiting senders can also cross the deadline.
                let is_steady = end == round.deadline
                    && round.last_arrival - round.first_arrival >= SILENCE_MAX;
                let mut state = self.state.lock();
                let is_miss = end < round.deadline && round.beacons < BEACONS_MIN;
                let misses = if is_miss {
                    MISSES_MAX.min(state.misses + 1)
                } else {
                    0
                };
                *state = State {
                    round: None,
                    last_end: Some((now, is_steady)),
                    misses,
                    is_closing: is_steady,
                };
                return is_steady;
            }
            // A burst at the start of a round moves its end forward.
            let next_check = if round.is_steady {
                end
            } else {
                now + (now - round.first_arrival).max(SILENCE_MIN)
            };
            let _ = timeout_at(end.min(next_check), self.changed.notified()).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use ringtail_runtime::FixedClock;
    use tokio::time::sleep;

    use super::*;

    const NOW: UnixMillis = UnixMillis(1_000_030);

    fn rounds() -> BeaconRounds {
        BeaconRounds::new(&RouterOptions::default(), Arc::new(FixedClock::new(NOW)))
    }

    /// Returns the milliseconds that a round lasts if beacons arrive in bursts of `size`, with pauses between them.
    async fn duration(rounds: &BeaconRounds, size: usize, pause_ms: u64) -> u128 {
        let started = Instant::now();
        let arrive = async {
            while (0..size).all(|_| rounds.join(IN_FLIGHT_MIN)) {
                sleep(Duration::from_millis(pause_ms)).await;
            }
        };
        tokio::select! {
            biased;
            () = arrive => panic!("a beacon did not wait"),
            _ = rounds.wait_for_end() => started.elapsed().as_millis(),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn steady_beacons_wait_until_a_multiple_of_the_duration() {
        let rounds = rounds();
        assert!(!rounds.join(2), "a single sender starts no round");
        assert_eq!(duration(&rounds, 1, 3).await, 170);
        assert_eq!(
            duration(&rounds, 10, 30).await,
            170,
            "uneven arrivals no longer end a round"
        );
        assert!(rounds.join(1), "the rounds continue");
    }

    #[tokio::test(start_paused = true)]
    async fn a_round_ends_when_all_senders_wait_or_it_is_full() {
        let rounds = rounds();
        assert_eq!(duration(&rounds, 100, 1_000).await, 2);
        assert_eq!(duration(&rounds, 100, 1).await, 20);
        sleep(rounds.duration_max).await;
        assert!(!rounds.join(1));
    }

    #[tokio::test(start_paused = true)]
    async fn a_few_waiting_senders_wait_for_one_round_per_second() {
        let rounds = rounds();
        assert_eq!(duration(&rounds, 4, 1_000).await, 10);
        assert_eq!(duration(&rounds, 4, 1_000).await, 10);
        assert!(!rounds.join(4));
        sleep(BACKOFF).await;
        assert!(rounds.join(4));
    }
}
