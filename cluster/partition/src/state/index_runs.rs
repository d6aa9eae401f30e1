//! Which entries of a log say something to sites.

use std::collections::VecDeque;

use ringtail_proto::LogIndex;

/// Entries that say something to sites, ascending. With others a quiet group keeps itself alive; nobody needs those.
#[derive(Debug, Default)]
pub(crate) struct IndexRuns {
    /// First and last index of runs of such entries.
    runs: VecDeque<(LogIndex, LogIndex)>,
}

impl IndexRuns {
    /// Takes the next entry that says something to a site.
    pub(crate) fn record(&mut self, index: LogIndex) {
        match self.runs.back_mut() {
            Some((_, last)) if last.0 + 1 == index.0 => *last = index,
            _ => self.runs.push_back((index, index)),
        }
    }

    /// Those up to here matter no more.
    pub(crate) fn forget_through(&mut self, sealed: LogIndex) {
        while let Some((first, last)) = self.runs.front_mut() {
            if *last > sealed {
                *first = LogIndex(sealed.0 + 1).max(*first);
                break;
            }
            self.runs.pop_front();
        }
    }

    /// The last such entry up to another one.
    pub(crate) fn last_through(&self, index: LogIndex) -> Option<LogIndex> {
        let mut runs = self.runs.iter().rev();
        let run = runs.find(|(first, _)| *first <= index);
        run.map(|(_, last)| index.min(*last))
    }

    /// The first one.
    pub(crate) fn first(&self) -> Option<LogIndex> {
        self.runs.front().map(|(first, _)| *first)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_unsealed_entry_is_known_after_every_seal() {
        let mut unsealed = IndexRuns::default();
        assert_eq!(unsealed.first(), None);
        for index in [3, 4, 5, 9, 12] {
            unsealed.record(LogIndex(index));
        }
        for (sealed, first) in [
            (2, Some(3)),
            (3, Some(4)),
            (4, Some(5)),
            (5, Some(9)),
            (8, Some(9)),
            (11, Some(12)),
            (12, None),
        ] {
            let last = unsealed.last_through(LogIndex(sealed));
            assert!(last.is_none_or(|last| last.0 <= sealed), "sealed {sealed}");
            unsealed.forget_through(LogIndex(sealed));
            assert_eq!(unsealed.first(), first.map(LogIndex), "sealed {sealed}");
        }
    }
}
