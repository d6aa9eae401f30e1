//! Grouping of the records of visits by person.

use std::ops::Range;

use ringtail_analytics::{VisitorHistory, block::IdSet};

use super::{
    analyzer::Analyzer,
    bins::{BINS, bin_of},
    visit::VisitKey,
};
use crate::ScanError;

/// The approximate memory of a row with revenue or with a count for each interval.
const ROW_BYTES: usize = 1_500;
/// A typical number of events in a visit.
const EVENTS_PER_VISIT: usize = 5;

/// The record of a visit.
pub(super) struct VisitRecord<T> {
    pub(super) person: u64,
    pub(super) key: VisitKey,
    pub(super) record: T,
}

/// The records of one window.
pub(super) struct WindowRecords<T> {
    bins: [Vec<VisitRecord<T>>; BINS],
    /// The bins whose records are kept.
    kept_bins: Range<usize>,
    heap_bytes: usize,
}

impl<T> WindowRecords<T> {
    pub(super) fn new() -> Self {
        Self::in_bins(0..BINS)
    }

    pub(super) fn in_bins(kept_bins: Range<usize>) -> Self {
        Self {
            kept_bins,
            bins: std::array::from_fn(|_| Vec::new()),
            heap_bytes: 0,
        }
    }

    /// Adds a record that owns `heap_bytes` of further memory.
    pub(super) fn push(&mut self, person: u64, key: VisitKey, record: T, heap_bytes: usize) {
        if let Some(bin) = self.bins.get_mut(bin_of(person))
            && self.kept_bins.contains(&bin_of(person))
        {
            self.heap_bytes += heap_bytes;
            bin.push(VisitRecord {
                person,
                key,
                record,
            });
        }
    }

    /// Counts the records towards the memory limit.
    pub(super) fn finish(mut self, analyzer: &Analyzer<'_>) -> Self {
        self.bins.iter_mut().for_each(Vec::shrink_to_fit);
        analyzer.track_memory(self.memory_bytes());
        self
    }

    fn memory_bytes(&self) -> usize {
        self.bins
            .iter()
            .map(|bin| size_of_val(bin.as_slice()))
            .sum::<usize>()
            + self.heap_bytes
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &VisitRecord<T>> {
        self.bins.iter().flatten()
    }
}

/// Returns the people who have a selected record.
pub(super) fn people_with<T>(
    windows: &[WindowRecords<T>],
    is_selected: impl Fn(&T) -> bool,
) -> IdSet<u64> {
    let visits = windows.iter().flat_map(WindowRecords::iter);
    visits
        .filter(|visit| is_selected(&visit.record))
        .map(|visit| visit.person)
        .collect()
}

impl Analyzer<'_> {
    /// Folds the records that `read` returns for a range of bins. If those of all bins exceed the memory, it reads the
    /// visits several times, each time for some of the bins. `has_most_visits` lets it plan those passes before the first one fails.
    pub(super) fn fold_in_passes<T: Sync, S: Default + Send>(
        &self,
        has_most_visits: bool,
        read: impl Fn(&Range<usize>) -> Result<Vec<WindowRecords<T>>, ScanError>,
        each: impl Fn(&mut S, &[&VisitRecord<T>]) + Sync,
    ) -> Result<Vec<S>, ScanError> {
        let expected_bytes = usize::from(has_most_visits) * self.source.events as usize
            / EVENTS_PER_VISIT
            * size_of::<VisitRecord<T>>();
        let passes =
            expected_bytes.div_ceil((self.source.scan.cache.memory.bytes_max() / 2).max(1));
        let mut states = Vec::new();
        self.in_passes(passes, |bins| {
            let windows = read(bins)?;
            states.extend(self.fold_people(&windows, &each)?);
            self.release_records(windows);
            Ok(())
        })?;
        Ok(states)
    }

    /// Drops records, and returns their memory to the budget.
    pub(super) fn release_records<T>(&self, windows: Vec<WindowRecords<T>>) {
        let bytes: usize = windows
            .into_iter()
            .map(|records| records.memory_bytes())
            .sum();
        self.kept.shrink_to(self.kept.bytes().saturating_sub(bytes));
    }

    /// Returns the records that the summaries of some people have of expired visits. `restore` returns each with its start.
    pub(super) fn read_summaries<T>(
        &self,
        people: &IdSet<u64>,
        restore: impl Fn(&VisitorHistory) -> Vec<(i64, T)>,
    ) -> Result<WindowRecords<T>, ScanError> {
        let (scan, mut expired) = (self.source.scan, WindowRecords::new());
        self.people()?
            .links
            .for_each_history(scan, |person, summary, history| {
                let visitor = summary.visitor;
                if people.contains(&person) {
                    for (start_ms, record) in restore(history) {
                        expired.push(person, VisitKey { start_ms, visitor }, record, 0);
                    }
                }
                Ok(())
            })?;
        Ok(expired.finish(self))
    }

    /// Counts new rows in the state of a bin towards the memory limit.
    pub(super) fn track_rows(&self, rows: usize) {
        if rows > 0 {
            self.track_memory(rows * ROW_BYTES);
        }
    }

    /// Calls `each` with the visits of every person in order, and returns one state for each bin. A visit that was read
    /// twice occurs once.
    pub(super) fn fold_people<T: Sync, S: Default + Send>(
        &self,
        windows: &[WindowRecords<T>],
        each: impl Fn(&mut S, &[&VisitRecord<T>]) + Sync,
    ) -> Result<Vec<S>, ScanError> {
        self.map_bins(|bin| {
            let records = windows
                .iter()
                .filter_map(|window| window.bins.get(bin))
                .flatten();
            let mut records: Vec<_> = records.map(|visit| (visit.person, visit)).collect();
            records.sort_unstable_by_key(|(person, _)| *person);
            let (mut state, mut visits) = (S::default(), Vec::new());
            for (number, person) in records.chunk_by(|one, other| one.0 == other.0).enumerate() {
                if number % 1024 == 1023 {
                    self.check()?;
                }
                visits.clear();
                visits.extend(person.iter().map(|(_, visit)| *visit));
                visits.sort_unstable_by_key(|visit| visit.key);
                visits.dedup_by_key(|visit| visit.key);
                each(&mut state, &visits);
            }
            self.check().map(|()| state)
        })
    }
}
