//! Recent verdicts that may not be checkpointed yet, for readers of the log.

use std::collections::BTreeMap;

use bytes::Bytes;
use ringtail_proto::{LogIndex, Verdict};

/// The maximum size of replies that stay cached after they are checkpointed, so that up-to-date readers need no change
/// records.
const CHECKPOINTED_BYTES_MAX: usize = 256 << 10;

/// The replies to recent entries with at least one verdict other than `Accepted`.
///
/// A site whose rows already include a replayed entry reports all its events as accepted. If a slice is both here and
/// in a change record, the change record therefore takes precedence.
#[derive(Debug, Default)]
pub(crate) struct RecentVerdicts {
    replies: BTreeMap<LogIndex, Bytes>,
    /// The index of the last evicted reply.
    evicted: LogIndex,
    /// The highest index covered by change records from an earlier process or another replica, or `None` if that is
    /// unknown.
    inherited_through: Option<LogIndex>,
}

/// The cached replies for a range of entries.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct CachedReplies {
    pub(crate) replies: BTreeMap<LogIndex, Bytes>,
    /// True if the change records contain no further verdicts for the range.
    pub(crate) is_complete: bool,
}

impl RecentVerdicts {
    /// Records the reply to an entry, which has one code for each event of each slice, in order.
    pub(crate) fn record(&mut self, index: LogIndex, reply: &[u8]) {
        if reply.iter().any(|code| *code != Verdict::Accepted.code()) {
            self.replies.insert(index, Bytes::copy_from_slice(reply));
        }
    }

    /// Evicts replies beyond the size limit, given that change records cover all entries up to `checkpointed`.
    pub(crate) fn forget_through(&mut self, checkpointed: LogIndex) {
        let replies = self.replies.range(..=checkpointed);
        let mut bytes: usize = replies.map(|(_, reply)| reply.len()).sum();
        while bytes > CHECKPOINTED_BYTES_MAX
            && let Some((index, reply)) = self.replies.pop_first()
        {
            bytes -= reply.len();
            self.evicted = index;
        }
    }

    /// Sets the highest index covered by change records that this process did not write. Only the first call has an
    /// effect, because later records cover entries whose replies are cached here.
    pub(crate) fn set_inherited_through(&mut self, through: LogIndex) {
        self.inherited_through.get_or_insert(through);
    }

    /// Resets that index after a snapshot has replaced the rows and their change records.
    pub(crate) fn clear_inherited_through(&mut self) {
        self.inherited_through = None;
    }

    /// Returns the cached replies for the entries `first..=last`.
    pub(crate) fn range(&self, first: LogIndex, last: LogIndex) -> CachedReplies {
        let is_empty = last < first;
        let replies = (!is_empty).then(|| self.replies.range(first..=last));
        let replies = replies.into_iter().flatten();
        CachedReplies {
            replies: replies
                .map(|(index, reply)| (*index, reply.clone()))
                .collect(),
            is_complete: self.evicted < first
                && self.inherited_through.is_some_and(|older| older < first),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn change_records_are_needed_for_evicted_and_inherited_entries() {
        let mut recent = RecentVerdicts::default();
        let large = vec![Verdict::Late.code(); CHECKPOINTED_BYTES_MAX];
        recent.record(LogIndex(3), &[Verdict::Accepted.code()]);
        recent.record(LogIndex(5), &[Verdict::Late.code()]);
        recent.record(LogIndex(7), &large);
        recent.record(LogIndex(9), &large);
        let is_complete =
            |recent: &RecentVerdicts, first| recent.range(LogIndex(first), LogIndex(9)).is_complete;
        assert!(
            !is_complete(&recent, 9),
            "the range of inherited change records is unknown"
        );
        recent.set_inherited_through(LogIndex(4));
        recent.set_inherited_through(LogIndex(8));
        for (first, expect) in [(4, false), (5, true), (9, true)] {
            assert_eq!(is_complete(&recent, first), expect, "{first}");
        }
        let known = recent.range(LogIndex(1), LogIndex(7)).replies;
        assert_eq!(known.into_keys().collect::<Vec<_>>(), [5, 7].map(LogIndex));
        recent.forget_through(LogIndex(7));
        for (first, expect) in [(5, false), (6, true), (7, true)] {
            assert_eq!(is_complete(&recent, first), expect, "{first}");
        }
        recent.forget_through(LogIndex(20));
        for (first, expect) in [(7, false), (8, true), (10, true)] {
            assert_eq!(is_complete(&recent, first), expect, "{first}");
        }
        recent.clear_inherited_through();
        assert!(!is_complete(&recent, 10));
    }
}
