//! The checks that `ringtail probe` and the chaos suite apply to their records of sent events.

use std::time::{Duration, Instant};

/// The events that a sender expects in one count, such as that of a page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SentEvents {
    /// The events that a node acknowledged. Each must be counted exactly once.
    pub acknowledged: u64,
    /// The events without an acknowledgement. Each may be counted once.
    pub unknown: u64,
}

/// The events by which a count violates the guarantees.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Discrepancy {
    /// Acknowledged events that are not counted.
    pub lost: u64,
    /// Counted events beyond all that were sent.
    pub doubled: u64,
}

impl SentEvents {
    /// Compares the record with the count that a node reports.
    #[must_use]
    pub const fn check(self, counted: u64) -> Discrepancy {
        Discrepancy {
            lost: self.acknowledged.saturating_sub(counted),
            doubled: counted.saturating_sub(self.acknowledged + self.unknown),
        }
    }
}

impl Discrepancy {
    /// Returns true if the count keeps the guarantees.
    #[must_use]
    pub const fn is_empty(self) -> bool {
        self.lost == 0 && self.doubled == 0
    }
}

/// Returns the longest interval between two consecutive moments that overlaps `from..=to`.
#[must_use]
pub fn longest_gap(mut moments: Vec<Instant>, from: Instant, to: Instant) -> Duration {
    moments.sort_unstable();
    let between = moments.iter().zip(moments.iter().skip(1));
    let overlapping = between.filter(|(before, after)| **after >= from && **before <= to);
    let gaps = overlapping.map(|(before, after)| after.duration_since(*before));
    gaps.max().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_events_may_be_counted_at_most_once() {
        let sent = SentEvents {
            acknowledged: 10,
            unknown: 2,
        };
        let found = [7, 10, 12, 13].map(|counted| sent.check(counted));
        assert_eq!(
            found.map(|it| (it.lost, it.doubled)),
            [(3, 0), (0, 0), (0, 0), (0, 1)]
        );
        assert_eq!(found.map(Discrepancy::is_empty), [false, true, true, false]);
    }

    #[test]
    fn gaps_outside_the_span_are_ignored() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let moments = [20, 0, 9, 12, 10].map(at).to_vec();
        assert_eq!(longest_gap(moments.clone(), at(10), at(11)).as_secs(), 2);
        assert_eq!(longest_gap(moments, at(0), at(20)).as_secs(), 9);
    }
}
