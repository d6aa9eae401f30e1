//! Decides when a node runs a purge round, and for which erasures.
//!
//! A round checkpoints all sites of the node and rewrites files of its store, which costs about as much for one erasure as for a
//! thousand. Erasures therefore begin their purge in batches, so that a stream of requests cannot keep the node busy.

use std::{collections::BTreeSet, time::Duration};

use ringtail_metadata::ErasureId;

/// The sustained interval between two batches.
const BATCH_INTERVAL: Duration = Duration::from_secs(60);
/// The number of batches that can start without a delay while no other erasure is being prepared.
const BATCH_BURST: u32 = 10;

/// The purge rounds of one node. Its times are readings of [`Clock::elapsed`](ringtail_runtime::Clock::elapsed).
#[derive(Default)]
pub(super) struct PurgeSchedule {
    admitted: BTreeSet<ErasureId>,
    last_batch: Option<Duration>,
    /// The time at which a whole burst of batches is allowed again.
    burst_restored_at: Duration,
    /// The number of locations that all nodes had purged for the admitted erasures in the last round.
    purged: usize,
    last_progress: Duration,
    last_round: Duration,
}

impl PurgeSchedule {
    /// Admits the erasures that are ready for their purge if a batch is due. `expects_more` is true while others are not ready yet.
    pub(super) fn admit(&mut self, ready: BTreeSet<ErasureId>, expects_more: bool, now: Duration) {
        self.admitted.retain(|id| ready.contains(id));
        let is_waiting_for_more = expects_more
            && self
                .last_batch
                .is_some_and(|last| now < last + BATCH_INTERVAL);
        let is_within_rate = self.burst_restored_at < now + BATCH_INTERVAL * BATCH_BURST;
        if self.admitted != ready && is_within_rate && !is_waiting_for_more {
            self.admitted = ready;
            self.burst_restored_at = self.burst_restored_at.max(now) + BATCH_INTERVAL;
            (self.last_batch, self.last_progress) = (Some(now), now);
        }
    }

    /// Admits an erasure whose purge another node has begun. That node waits for this one, so both then use the same batches.
    pub(super) fn follow(&mut self, erasure: ErasureId, now: Duration) {
        if self.admitted.insert(erasure) {
            (self.last_batch, self.last_progress) = (Some(now), now);
        }
    }

    /// Returns true while the faster erasures of a batch wait for the slower ones, so that they share one rewrite of the store.
    pub(super) fn is_batch_recent(&self, now: Duration) -> bool {
        self.last_batch
            .is_some_and(|last| now < last + BATCH_INTERVAL / 2)
    }

    pub(super) fn is_admitted(&self, erasure: ErasureId) -> bool {
        self.admitted.contains(&erasure)
    }

    /// Returns true if a round should run now. A node or store may be down for days, so rounds back off while the number of purged
    /// locations stays the same.
    pub(super) fn start_round(&mut self, purged: usize, now: Duration) -> bool {
        if purged != self.purged {
            (self.purged, self.last_progress) = (purged, now);
        }
        let is_due =
            !self.admitted.is_empty() && now - self.last_round >= (now - self.last_progress) / 4;
        if is_due {
            self.last_round = now;
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the seconds at which a batch starts, if another erasure becomes ready every ten seconds.
    fn batch_times(expects_more: bool) -> Vec<u64> {
        let (mut schedule, mut times) = (PurgeSchedule::default(), Vec::new());
        for second in (0..250).step_by(10) {
            let ready = (0..=second).map(ErasureId).collect();
            schedule.admit(ready, expects_more, Duration::from_secs(second));
            assert!(schedule.is_admitted(ErasureId(0)));
            times.extend(schedule.is_admitted(ErasureId(second)).then_some(second));
        }
        times
    }

    #[test]
    fn a_stream_of_erasures_is_purged_once_a_minute() {
        assert_eq!(batch_times(true), [0, 60, 120, 180, 240]);
    }

    #[test]
    fn single_erasures_wait_only_after_a_burst() {
        let burst = (0..120).step_by(10);
        assert_eq!(batch_times(false), Vec::from_iter(burst.chain([130, 190])));
    }

    #[test]
    fn a_node_joins_the_batch_of_another_and_postpones_its_own() {
        let (mut schedule, now) = (PurgeSchedule::default(), Duration::from_secs(100));
        schedule.follow(ErasureId(1), now);
        schedule.admit([1, 2].map(ErasureId).into(), true, now + BATCH_INTERVAL / 2);
        assert_eq!(
            [1, 2].map(|id| schedule.is_admitted(ErasureId(id))),
            [true, false]
        );
    }

    #[test]
    fn rounds_back_off_without_progress() {
        let mut schedule = PurgeSchedule::default();
        assert!(!schedule.start_round(0, Duration::ZERO));
        schedule.admit([ErasureId(1)].into(), false, Duration::ZERO);
        let rounds =
            (0..1_000).filter(|second| schedule.start_round(0, Duration::from_secs(*second)));
        assert!((10..30).contains(&rounds.count()));
        assert!(schedule.start_round(1, Duration::from_secs(1_000)));
    }
}
