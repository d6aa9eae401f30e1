//! A batcher's pipeline and outage state. It does no I/O.

use std::time::Duration;

use tokio::time::Instant;

use crate::{RouterOptions, entry::EntryKind};

/// Counts of the entries in flight.
#[derive(Default)]
pub(crate) struct Pipeline {
    /// True while an entry is being proposed. The next entry waits, so that entries keep their order.
    pub(crate) is_proposing: bool,
    /// Entries of this node's submissions that are neither committed nor spooled, including those that wait for a
    /// retry.
    pub(crate) uncommitted: usize,
    /// Uncommitted entries from other nodes and from the spool. They are counted separately so that a stalled one does
    /// not block this node's submissions.
    pub(crate) uncommitted_encoded: usize,
    /// Uncommitted entries with import marks. There is at most one, because marks out of order are rejected.
    pub(crate) imports: usize,
    pub(crate) unapplied: usize,
}

impl Pipeline {
    pub(crate) fn has_capacity(&self, options: &RouterOptions) -> bool {
        self.uncommitted < options.entries_in_flight_max
            && self.unapplied < options.entries_unapplied_max
    }

    pub(crate) fn has_capacity_for_encoded(&self, options: &RouterOptions) -> bool {
        self.uncommitted_encoded < options.written_entries_in_flight_max
            && self.unapplied < options.entries_unapplied_max
    }

    /// Records that an entry of this kind is now in flight.
    pub(crate) fn begin(&mut self, kind: EntryKind) {
        self.imports += usize::from(kind == EntryKind::Import);
        *self.uncommitted_mut(kind) += 1;
        self.unapplied += 1;
    }

    /// Records that an entry of this kind was committed, spooled or rejected.
    pub(crate) fn resolve(&mut self, kind: EntryKind) {
        self.imports -= usize::from(kind == EntryKind::Import);
        *self.uncommitted_mut(kind) -= 1;
    }

    const fn uncommitted_mut(&mut self, kind: EntryKind) -> &mut usize {
        match kind {
            EntryKind::Live | EntryKind::Import | EntryKind::Command => &mut self.uncommitted,
            EntryKind::Peer | EntryKind::Spool | EntryKind::Part => &mut self.uncommitted_encoded,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.unapplied == 0
    }
}

/// The start of the current outage and the number of consecutive failures.
#[derive(Default)]
pub(crate) struct Outage {
    since: Option<Instant>,
    failures: u32,
}

impl Outage {
    /// Records a failed attempt and returns the number of earlier failures.
    ///
    /// Only live events start an outage, because they end up in the spool, whose retries detect the end of the outage.
    pub(crate) fn record_failure(&mut self, kind: EntryKind, now: Instant) -> u32 {
        if kind == EntryKind::Live {
            self.since.get_or_insert(now);
        }
        let failures = self.failures;
        self.failures = failures.saturating_add(1);
        failures
    }

    /// Ends the outage after a commit or a leader change, so that the next entry gets the full timeout.
    pub(crate) fn end(&mut self) {
        *self = Self::default();
    }

    /// Returns the time until which a new entry waits for a quorum. During an outage, this is the deadline of the first
    /// failed entry, so that the queued entries do not each wait for the full timeout.
    pub(crate) fn deadline(&self, now: Instant, wait: Duration) -> Instant {
        self.since.unwrap_or(now) + wait
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_share_the_first_deadline_during_an_outage() {
        let wait = Duration::from_millis(1_500);
        let begin = Instant::now() + wait;
        let later = begin + Duration::from_millis(900);
        let mut outage = Outage::default();
        assert_eq!(outage.deadline(later, wait), later + wait);
        assert_eq!(outage.record_failure(EntryKind::Command, begin - wait), 0);
        assert_eq!(outage.deadline(later, wait), later + wait);
        assert_eq!(outage.record_failure(EntryKind::Live, begin), 1);
        assert_eq!(outage.record_failure(EntryKind::Live, later), 2);
        assert_eq!(outage.deadline(later, wait), begin + wait);
        outage.end();
        assert_eq!(outage.record_failure(EntryKind::Live, later), 0);
        assert_eq!(outage.deadline(later, wait), later + wait);
    }
}
