//! Rounds, in which a busy node gathers small submissions and passes them to all batchers at the same time.
//!
//! Most of the cost of an entry does not depend on its size: the proposal, the sync and the wake-ups of several threads.
//! With many groups, entries that are sent as soon as possible have only a few events each. In a round they are larger,
//! and the entries of all groups share their syncs. A node that is not busy starts no round, so it adds no delay.

use std::{
    sync::atomic::{AtomicUsize, Ordering::SeqCst},
    time::Duration,
};

use tokio::{
    sync::Notify,
    time::{Instant, sleep},
};

use crate::RouterOptions;

/// Larger submissions already share the cost of an entry between their events, and do not wait for a round.
const EVENTS_MAX: usize = 8;
/// A round ends early if no submission arrives for this long, because all clients may be waiting for it.
const IDLE_TIMEOUT: Duration = Duration::from_millis(1);

/// Decides which submissions wait for a round, and when the round ends.
pub(super) struct Rounds {
    in_flight_min: usize,
    duration_max: Duration,
    /// The number of submissions in the current round, or 0 if there is none.
    joined: AtomicUsize,
    started: Notify,
}

impl Rounds {
    pub(super) fn new(options: &RouterOptions) -> Self {
        Self {
            in_flight_min: options.round_submissions_min,
            duration_max: Duration::from_millis(options.round_ms_max),
            joined: AtomicUsize::new(0),
            started: Notify::new(),
        }
    }

    /// Returns true if a submission of `events` events waits for the end of a round, and starts one if necessary. The
    /// submission must already be in its inbox. `in_flight` is the number of submissions without a verdict.
    pub(super) fn join(&self, events: usize, in_flight: usize) -> bool {
        if events > EVENTS_MAX || (in_flight < self.in_flight_min && self.joined.load(SeqCst) == 0)
        {
            return false;
        }
        if self.joined.fetch_add(1, SeqCst) == 0 {
            self.started.notify_one();
        }
        true
    }

    /// Waits until a round has started and ended. The caller must then notify all batchers.
    pub(super) async fn wait_for_end(&self) {
        self.started.notified().await;
        let (deadline, mut seen) = (Instant::now() + self.duration_max, 0);
        loop {
            let joined = self.joined.load(SeqCst);
            if std::mem::replace(&mut seen, joined) == joined || Instant::now() >= deadline {
                break;
            }
            sleep(IDLE_TIMEOUT).await;
        }
        self.joined.store(0, SeqCst);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rounds() -> Rounds {
        Rounds::new(&RouterOptions {
            round_submissions_min: 10,
            round_ms_max: 5,
            ..RouterOptions::default()
        })
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_busy_node_starts_a_round_which_ends_when_idle() {
        let (rounds, start) = (rounds(), Instant::now());
        assert!(!rounds.join(1, 9));
        assert!(!rounds.join(EVENTS_MAX + 1, 10));
        assert!(rounds.join(1, 10));
        assert!(rounds.join(1, 1), "a round is in progress");
        rounds.wait_for_end().await;
        assert_eq!(start.elapsed(), IDLE_TIMEOUT);
        assert!(!rounds.join(1, 9));
    }

    #[tokio::test(start_paused = true)]
    async fn steady_arrivals_extend_a_round_up_to_its_limit() {
        let (rounds, start) = (rounds(), Instant::now());
        let arrive = async {
            while rounds.join(1, 10) {
                sleep(IDLE_TIMEOUT).await;
            }
        };
        tokio::select! {
            biased;
            () = arrive => panic!("the node is busy"),
            () = rounds.wait_for_end() => assert_eq!(start.elapsed(), 5 * IDLE_TIMEOUT),
        }
    }
}
