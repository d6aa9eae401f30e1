//! A record of when stored hours were last rewritten.

use ringtail_proto::{HourStart, LogIndex};
use smallvec::SmallVec;

/// The maximum number of entries. More precision would cost memory in every site.
const STEPS_MAX: usize = 8;

/// Pairs of the first rewritten hour and the log index of the rewrite. Later pairs have later hours, because a rewrite
/// from an earlier hour supersedes the pairs before it.
#[derive(Clone, Debug, Default)]
pub(crate) struct RewriteLog(SmallVec<[(HourStart, LogIndex); 1]>);

impl RewriteLog {
    /// Creates a log in which all hours were last written at this index.
    pub(crate) fn since(index: LogIndex) -> Self {
        Self([(HourStart(i64::MIN), index)].into_iter().collect())
    }

    /// Records that the hours from `from` on were rewritten.
    pub(crate) fn record(&mut self, from: HourStart, index: LogIndex) {
        self.0.retain(|(hour, _)| *hour < from);
        self.0.push((from, index));
        if self.0.len() > STEPS_MAX {
            // Merging two entries makes the hours between them appear changed, so it takes those that are closest
            // relative to their age. The rewrites of recent hours then leave the cached data of old ones valid.
            let age = |hour: HourStart| u128::from(from.0.abs_diff(hour.0)) + 1;
            let pairs = self.0.iter().zip(self.0.iter().skip(1)).enumerate();
            let closest =
                pairs.min_by_key(|(_, (older, newer))| (age(older.0) << 16) / age(newer.0));
            let position = closest.map_or(0, |(position, _)| position);
            let (older, _) = self.0.remove(position);
            if let Some(newer) = self.0.get_mut(position) {
                newer.0 = older;
            }
        }
    }

    /// Returns the log index of the last rewrite of any hour before this one.
    pub(crate) fn last_rewrite_before(&self, hour: HourStart) -> LogIndex {
        let mut latest_first = self.0.iter().rev();
        let known = latest_first.find(|(from, _)| *from < hour);
        known.map_or(LogIndex(0), |(_, index)| *index)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn rewrites_of_recent_hours_keep_the_version_of_the_earlier_history() {
        let mut log = RewriteLog::since(LogIndex(1));
        for hour in 2..1_000 {
            log.record(HourStart(hour * 3_600_000), LogIndex(hour as u64));
        }
        assert_eq!(log.last_rewrite_before(HourStart(0)), LogIndex(1));
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: proptest::test_runner::RngSeed::Fixed(31),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn no_rewrite_of_an_earlier_hour_is_missed(
            changed in prop::collection::vec(0..30_i64, 1..40),
            hour in 0..32_i64,
        ) {
            let mut rewritten = RewriteLog::default();
            let changes = || (1..).map(LogIndex).zip(changed.iter().map(|hour| HourStart(*hour)));
            changes().for_each(|(index, from)| rewritten.record(from, index));
            let of_earlier = changes().filter(|(_, from)| *from < HourStart(hour));
            let last = of_earlier.map(|(index, _)| index).last();
            let known = rewritten.last_rewrite_before(HourStart(hour));
            prop_assert!(known >= last.unwrap_or(LogIndex(0)));
            // A merge loses precision for good, even if later rewrites shorten the log again.
            let steps_after = |count: usize| {
                let so_far = || changes().take(count);
                let is_kept = |at, from| so_far().all(|(later, other)| later <= at || other > from);
                so_far().filter(|(at, from)| is_kept(*at, *from)).count()
            };
            if (1..=changed.len()).all(|count| steps_after(count) <= STEPS_MAX) {
                prop_assert_eq!(known, last.unwrap_or(LogIndex(0)));
            }
        }
    }
}
