//! A cache of verdicts from change records, so that an archiver that is catching up does not reread all records for
//! each batch.

use std::collections::BTreeMap;

use ringtail_proto::LogIndex;

/// The verdicts of slices in which at least one event has a verdict other than `Accepted`.
pub(crate) type Verdicts = BTreeMap<(LogIndex, u32), Vec<u8>>;

/// The verdicts of a range of checkpointed entries, which no longer change.
#[derive(Debug)]
pub(crate) struct VerdictCache {
    pub(crate) first: LogIndex,
    pub(crate) last: LogIndex,
    pub(crate) verdicts: Verdicts,
}

impl VerdictCache {
    /// Returns the verdicts of `first..=last`, or `None` if the cache does not cover the whole range.
    pub(crate) fn range(&self, first: LogIndex, last: LogIndex) -> Option<Verdicts> {
        let is_known = self.first <= first && last <= self.last;
        is_known.then(|| {
            let verdicts = self.verdicts.range((first, 0)..=(last, u32::MAX));
            verdicts.map(|(at, codes)| (*at, codes.clone())).collect()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cache_returns_only_ranges_that_it_fully_covers() {
        let at = |index| (LogIndex(index), 0);
        let cache = VerdictCache {
            first: LogIndex(10),
            last: LogIndex(20),
            verdicts: [(at(10), vec![2]), (at(15), vec![1]), (at(20), vec![0, 2])].into(),
        };
        for (first, last, expect) in [
            (9, 15, None),
            (15, 21, None),
            (10, 10, Some(1)),
            (11, 14, Some(0)),
            (11, 20, Some(2)),
            (10, 20, Some(3)),
        ] {
            let cached = cache.range(LogIndex(first), LogIndex(last));
            assert_eq!(
                cached.map(|cached| cached.len()),
                expect,
                "{first}..={last}"
            );
        }
    }
}
