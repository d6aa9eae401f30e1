//! A compact set of the indexes of log entries that contain site data.

use std::collections::VecDeque;

use ringtail_proto::LogIndex;

/// The ascending indexes of entries with site data. Other entries, such as those that keep an idle group alive, are not
/// tracked.
#[derive(Debug, Default)]
pub(crate) struct IndexRuns {
    /// The first and last index of each run of consecutive entries.
    runs: VecDeque<(LogIndex, LogIndex)>,
}

impl IndexRuns {
    /// Appends the index of the next entry with site data.
    pub(crate) fn record(&mut self, index: LogIndex) {
        match self.runs.back_mut() {
            Some((_, last)) if last.0 + 1 == index.0 => *last = index,
            _ => self.runs.push_back((index, index)),
        }
    }

    /// Removes all indexes up to and including `through`.
    pub(crate) fn forget_through(&mut self, through: LogIndex) {
        while let Some((first, last)) = self.runs.front_mut() {
            if *last > through {
                *first = LogIndex(through.0 + 1).max(*first);
                break;
            }
            self.runs.pop_front();
        }
    }

    /// Returns the highest recorded index that is at most `index`.
    pub(crate) fn last_through(&self, index: LogIndex) -> Option<LogIndex> {
        let mut runs = self.runs.iter().rev();
        let run = runs.find(|(first, _)| *first <= index);
        run.map(|(_, last)| index.min(*last))
    }

    /// Returns the lowest recorded index.
    pub(crate) fn first(&self) -> Option<LogIndex> {
        self.runs.front().map(|(first, _)| *first)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_unarchived_entry_is_tracked_as_the_archive_advances() {
        let mut unarchived = IndexRuns::default();
        assert_eq!(unarchived.first(), None);
        for index in [3, 4, 5, 9, 12] {
            unarchived.record(LogIndex(index));
        }
        for (through, first) in [
            (2, Some(3)),
            (3, Some(4)),
            (4, Some(5)),
            (5, Some(9)),
            (8, Some(9)),
            (11, Some(12)),
            (12, None),
        ] {
            let last = unarchived.last_through(LogIndex(through));
            assert!(
                last.is_none_or(|last| last.0 <= through),
                "archived through {through}"
            );
            unarchived.forget_through(LogIndex(through));
            assert_eq!(
                unarchived.first(),
                first.map(LogIndex),
                "archived through {through}"
            );
        }
    }
}
