//! Rounds, in which a busy node gathers small submissions and passes them to all batchers at the same time.
//!
//! Most of the cost of an entry does not depend on its size: the proposal, the sync and the wake-ups of several threads.
//! With many groups, entries that are sent as soon as possible have only a few events each. In a round they are larger,
//! and the entries of all groups share their syncs. A node that is not busy starts no round, so it adds no delay.
//!
//! A round lasts twice as long as a recent commit, within limits. Commits slow down as the processors fill up, so entries
//! grow with the load.

use std::{
    sync::atomic::{AtomicU64, AtomicUsize, Ordering::SeqCst},
    time::Duration,
};

use tokio::{
    sync::Notify,
    time::{Instant, sleep_until},
};

use crate::RouterOptions;

/// Larger submissions already share the cost of an entry between their events, and do not wait for a round.
const EVENTS_MAX: usize = 32;
/// A round has this many steps. It ends after a step without submissions, because all clients may be waiting for it.
const STEPS: u32 = 5;
/// The approximate number of commits in the moving average of their duration.
const AVERAGED_COMMITS: u64 = 32;

/// Decides which submissions wait for a round, and when the round ends.
pub(crate) struct Rounds {
    in_flight_min: usize,
    duration_min: Duration,
    duration_max: Duration,
    /// The moving average of the time that a commit takes, in microseconds.
    commit_micros: AtomicU64,
    /// The number of submissions in the current round, or 0 if there is none.
    joined: AtomicUsize,
    started: Notify,
}

impl Rounds {
    pub(super) fn new(options: &RouterOptions) -> Self {
        Self {
            in_flight_min: options.round_submissions_min,
            duration_min: Duration::from_millis(options.round_ms_min),
            duration_max: Duration::from_millis(options.round_ms_max),
            commit_micros: AtomicU64::new(0),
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

    /// Records the time from the proposal of an entry on this node to its commit.
    pub(crate) fn record_commit(&self, took: Duration) {
        let micros = took.min(self.duration_max).as_micros() as u64;
        // A concurrent update may be lost, which hardly changes the average.
        let earlier = self.commit_micros.load(SeqCst) * (AVERAGED_COMMITS - 1);
        self.commit_micros
            .store((earlier + micros) / AVERAGED_COMMITS, SeqCst);
    }

    fn duration(&self) -> Duration {
        let commit = Duration::from_micros(self.commit_micros.load(SeqCst));
        (commit * 2).max(self.duration_min).min(self.duration_max)
    }

    /// Waits until a round has started and ended. The caller must then notify all batchers.
    pub(super) async fn wait_for_end(&self) {
        self.started.notified().await;
        let duration = self.duration();
        let (deadline, mut seen) = (Instant::now() + duration, 0);
        loop {
            let joined = self.joined.load(SeqCst);
            if std::mem::replace(&mut seen, joined) == joined || Instant::now() >= deadline {
                break;
            }
            sleep_until(deadline.min(Instant::now() + duration / STEPS)).await;
        }
        self.joined.store(0, SeqCst);
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    const MILLISECOND: Duration = Duration::from_millis(1);

    fn rounds() -> Rounds {
        Rounds::new(&RouterOptions {
            round_submissions_min: 10,
            round_ms_min: 5,
            round_ms_max: 20,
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
        assert_eq!(start.elapsed(), MILLISECOND);
        assert!(!rounds.join(1, 9));
    }

    #[tokio::test(start_paused = true)]
    async fn steady_arrivals_extend_a_round_up_to_its_limit() {
        let (rounds, start) = (rounds(), Instant::now());
        let arrive = async {
            while rounds.join(1, 10) {
                sleep(MILLISECOND).await;
            }
        };
        tokio::select! {
            biased;
            () = arrive => panic!("the node is busy"),
            () = rounds.wait_for_end() => assert_eq!(start.elapsed(), 5 * MILLISECOND),
        }
    }

    #[test]
    fn rounds_follow_the_commit_time_within_their_limits() {
        let rounds = rounds();
        for (commit_ms, round_ms) in [(1, 5), (6, 12), (900, 20), (1, 5)] {
            for _ in 0..500 {
                rounds.record_commit(commit_ms * MILLISECOND);
            }
            let error = rounds.duration().abs_diff(round_ms * MILLISECOND);
            assert!(error < MILLISECOND / 10, "{:?}", rounds.duration());
        }
        rounds.record_commit(Duration::from_secs(5));
        assert_eq!(rounds.duration(), 5 * MILLISECOND, "one stall is ignored");
    }
}
