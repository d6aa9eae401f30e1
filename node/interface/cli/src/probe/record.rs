//! The record of the events that a probe has sent, and its comparison with the counts of a node.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use ringtail_probe::{SentEvents, longest_gap};
use serde::Serialize;

/// The outcome of one batch.
pub(super) enum Outcome {
    /// A majority has stored the events.
    Committed,
    /// A node has stored them in its spool.
    Spooled,
    /// No node acknowledged them, for this reason.
    Failed(String),
}

pub(super) struct Record {
    pages: BTreeMap<String, SentEvents>,
    /// The time of each acknowledgement, with the number of events acknowledged up to it.
    acknowledged: Vec<(Instant, u64)>,
    /// The start, the time of each acknowledgement by a majority, and the end.
    progress: Vec<Instant>,
    /// For each node, the longest time by which its reports were behind the acknowledgements.
    stale_max: BTreeMap<usize, Duration>,
    /// The number of events that a spool acknowledged.
    pub(super) spooled: u64,
    pub(super) last_failure: String,
}

/// The result for one node. The counts are absent if it did not respond.
#[derive(Debug, PartialEq, Serialize)]
pub(super) struct NodeResult {
    pub(super) node: String,
    pub(super) lost: Option<u64>,
    pub(super) doubled: Option<u64>,
    pub(super) stale_ms_max: Option<u64>,
    pub(super) error: Option<String>,
}

impl NodeResult {
    pub(super) fn is_right(&self) -> bool {
        (self.lost, self.doubled) == (Some(0), Some(0))
    }
}

impl Record {
    pub(super) fn new(start: Instant) -> Self {
        Self {
            pages: BTreeMap::new(),
            acknowledged: Vec::new(),
            progress: vec![start],
            stale_max: BTreeMap::new(),
            spooled: 0,
            last_failure: String::new(),
        }
    }

    pub(super) fn add_batch(&mut self, page: String, events: u64, outcome: Outcome, now: Instant) {
        let sent = self.pages.entry(page).or_default();
        match outcome {
            Outcome::Committed => self.progress.push(now),
            Outcome::Spooled => self.spooled += events,
            Outcome::Failed(reason) => {
                sent.unknown += events;
                self.last_failure = reason;
                return;
            }
        }
        sent.acknowledged += events;
        let before = self.acknowledged.last().map_or(0, |(_, total)| *total);
        self.acknowledged.push((now, before + events));
    }

    /// Records the total with which a node answered a query that was sent at `asked`.
    pub(super) fn add_reading(&mut self, node: usize, counted: u64, asked: Instant) {
        let covered = self
            .acknowledged
            .partition_point(|(_, total)| *total <= counted);
        let oldest_missing = self.acknowledged.get(covered);
        let stale = oldest_missing.map_or(Duration::ZERO, |(at, _)| {
            asked.saturating_duration_since(*at)
        });
        let max = self.stale_max.entry(node).or_default();
        *max = stale.max(*max);
    }

    /// Ends the load, so that a gap which lasts until now counts too.
    pub(super) fn finish(&mut self, now: Instant) {
        self.progress.push(now);
    }

    pub(super) fn total(&self) -> SentEvents {
        SentEvents {
            acknowledged: self.pages.values().map(|sent| sent.acknowledged).sum(),
            unknown: self.pages.values().map(|sent| sent.unknown).sum(),
        }
    }

    pub(super) fn longest_gap(&self) -> Duration {
        let span = self.progress.first().zip(self.progress.last());
        span.map_or(Duration::ZERO, |(from, to)| {
            longest_gap(self.progress.clone(), *from, *to)
        })
    }

    /// Compares the record with a node's count of each page.
    pub(super) fn check(
        &self,
        node: usize,
        address: &str,
        counted: Result<BTreeMap<String, u64>, String>,
    ) -> NodeResult {
        let found = counted.map(|mut counted| {
            let (mut lost, mut doubled) = (0, 0);
            for (page, sent) in &self.pages {
                let found = sent.check(counted.remove(page).unwrap_or_default());
                (lost, doubled) = (lost + found.lost, doubled + found.doubled);
            }
            // The remaining pages were never sent.
            (lost, doubled + counted.values().sum::<u64>())
        });
        let (lost, doubled) = found.as_ref().ok().copied().unzip();
        NodeResult {
            node: address.to_owned(),
            lost,
            doubled,
            stale_ms_max: self
                .stale_max
                .get(&node)
                .map(|stale| stale.as_millis() as u64),
            error: found.err(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn losses_and_duplicates_do_not_cancel_each_other_and_delays_are_measured() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let mut record = Record::new(start);
        record.add_batch("/0".into(), 10, Outcome::Committed, at(100));
        record.add_batch("/1".into(), 10, Outcome::Spooled, at(1_000));
        record.add_batch(
            "/1".into(),
            10,
            Outcome::Failed("refused".into()),
            at(2_000),
        );
        record.add_reading(0, 10, at(1_700));
        record.add_reading(0, 20, at(2_900));
        record.finish(at(3_000));
        assert_eq!(record.longest_gap(), Duration::from_millis(2_900));
        let check = |counted: &[(&str, u64)]| {
            let counted = counted
                .iter()
                .map(|(page, count)| (page.to_string(), *count));
            let result = record.check(0, "a", Ok(counted.collect()));
            assert_eq!(result.stale_ms_max, Some(700));
            (
                result.lost.unwrap(),
                result.doubled.unwrap(),
                result.is_right(),
            )
        };
        assert_eq!(check(&[("/0", 10), ("/1", 20)]), (0, 0, true));
        assert_eq!(check(&[("/0", 13), ("/1", 7)]), (3, 3, false));
        assert_eq!(check(&[("/1", 10), ("/9", 1)]), (10, 1, false));
        assert!(!record.check(1, "b", Err("down".into())).is_right());
    }
}
