//! Grouping of the records of visits by person.

use std::ops::{ControlFlow, Range};

use ringtail_analytics::{VisitorHistory, block::IdSet};

use super::{
    analyzer::Analyzer,
    bins::{BINS, bin_of},
    visit::VisitKey,
    window::Window,
};
use crate::ScanError;

/// The approximate memory of a row with revenue or with a count for each interval.
const ROW_BYTES: usize = 1_500;

/// The record of a visit.
pub(super) struct VisitRecord<T> {
    pub(super) person: u64,
    pub(super) key: VisitKey,
    pub(super) record: T,
}

/// The records of one window.
pub(super) struct WindowRecords<T> {
    bins: [Vec<VisitRecord<T>>; BINS],
    heap_bytes: usize,
}

impl<T> WindowRecords<T> {
    pub(super) fn new() -> Self {
        Self {
            bins: std::array::from_fn(|_| Vec::new()),
            heap_bytes: 0,
        }
    }

    /// Adds a record that owns `heap_bytes` of further memory.
    pub(super) fn push(&mut self, person: u64, key: VisitKey, record: T, heap_bytes: usize) {
        self.heap_bytes += heap_bytes;
        if let Some(bin) = self.bins.get_mut(bin_of(person)) {
            bin.push(VisitRecord {
                person,
                key,
                record,
            });
        }
    }

    /// Counts the records towards the memory limit.
    pub(super) fn finish(self, analyzer: &Analyzer<'_>) -> Self {
        let capacity: usize = self.bins.iter().map(Vec::capacity).sum();
        analyzer.track_memory(capacity * size_of::<VisitRecord<T>>() + self.heap_bytes);
        self
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &VisitRecord<T>> {
        self.bins.iter().flatten()
    }
}

impl Analyzer<'_> {
    /// Reads a period, and then the time from `from_ms` up to it for the people who have a record that `needs_history`.
    /// `read` receives those people for the earlier windows. `restore` returns the records that a summary has of expired
    /// visits, each with its start.
    pub(super) fn read_with_history<T: Send>(
        &self,
        period: &Range<i64>,
        from_ms: i64,
        needs_history: impl Fn(&T) -> bool,
        read: impl Fn(&mut Window<'_>, Option<&IdSet<u64>>) -> Result<WindowRecords<T>, ScanError>
        + Sync,
        restore: impl Fn(&VisitorHistory) -> Vec<(i64, T)>,
    ) -> Result<Vec<WindowRecords<T>>, ScanError> {
        let mut windows = self.read(period, |window| read(window, None))?;
        let view = self.source.view;
        let earlier = from_ms.max(view.visits_from_ms())..period.start;
        let reaches_expired_days = from_ms < view.expired_before().0;
        if earlier.is_empty() && !reaches_expired_days {
            return Ok(windows);
        }
        let visits = windows.iter().flat_map(WindowRecords::iter);
        let people: IdSet<u64> = visits
            .filter(|visit| needs_history(&visit.record))
            .map(|visit| visit.person)
            .collect();
        if !people.is_empty() {
            windows.extend(self.read_ranges(&[earlier], |window| read(window, Some(&people)))?);
        }
        if let Some(known) = self.source.people.as_ref().filter(|_| reaches_expired_days) {
            let mut expired = WindowRecords::new();
            view.for_each_history(self.source.rows, &mut |summary, history| {
                let visitor = summary.visitor;
                let person = known.links.person_of(visitor, history);
                if people.contains(&person) {
                    for (start_ms, record) in restore(history) {
                        expired.push(person, VisitKey { start_ms, visitor }, record, 0);
                    }
                }
                ControlFlow::Continue(())
            })?;
            windows.push(expired.finish(self));
        }
        Ok(windows)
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
