//! The resources of one analysis, and the division of its work among threads.

use std::{
    ops::Range,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed},
    },
};

use ringtail_analytics::{ReportingCurrency, SiteView};
use ringtail_proto::{RowReader, UnixMillis};

use super::window::Window;
use crate::{Filter, People, ReadHours, RevenueConverter, ScanError, SiteVisits};

/// Runs a function on each available thread and waits for all of them.
type RunOnThreads<'a> = dyn Fn(&(dyn Fn() + Sync)) + Sync + 'a;

/// The data that an analysis reads, and its limits.
pub struct AnalysisSource<'a> {
    /// The site's state.
    pub view: &'a SiteView,
    /// The site's rows.
    pub rows: &'a dyn RowReader,
    /// Decodes the stored hours.
    pub hours: &'a (dyn ReadHours + Sync),
    /// The users and histories of the visits. Without them, each visitor is a person.
    pub people: Option<Arc<People>>,
    /// The site's reporting currency.
    pub currency: Option<&'a ReportingCurrency>,
    /// Converts the revenue of events, if the metric is one of revenue.
    pub converter: Option<Arc<RevenueConverter>>,
    /// Selects the visits to analyze.
    pub filter: Filter,
    /// The maximum length of the windows in which visits are read. It does not affect the result.
    pub window_ms: i64,
    /// The maximum memory for the visits of one window.
    pub window_bytes_max: usize,
    /// The maximum memory for the records of all visits.
    pub kept_bytes_max: usize,
    /// Polled periodically and allowed to block. Returning `true` cancels the analysis.
    pub is_cancelled: &'a (dyn Fn() -> bool + Sync),
    /// Runs a function on each available thread and waits for all of them.
    pub run_on_threads: &'a RunOnThreads<'a>,
}

/// Runs analyses on one site. Periods are in Unix milliseconds.
///
/// Every analysis fails if it is cancelled, exceeds a limit, or cannot read the events of its period.
pub struct Analyzer<'a> {
    pub(super) source: AnalysisSource<'a>,
    kept_bytes: AtomicUsize,
    pub(super) unlisted_events: AtomicU64,
}

impl<'a> Analyzer<'a> {
    /// Creates an analyzer.
    #[must_use]
    pub const fn new(source: AnalysisSource<'a>) -> Self {
        Self {
            source,
            kept_bytes: AtomicUsize::new(0),
            unlisted_events: AtomicU64::new(0),
        }
    }

    /// Returns the number of events that could not be inspected, because only the first thousand of a visit's hour are
    /// listed.
    #[must_use]
    pub fn unlisted_events(&self) -> u64 {
        self.unlisted_events.load(Relaxed)
    }

    /// Counts memory that stays in use until the analysis ends.
    pub(super) fn track_memory(&self, bytes: usize) {
        self.kept_bytes.fetch_add(bytes, Relaxed);
    }

    /// Fails if the analysis is cancelled or keeps too much memory.
    pub(super) fn check(&self) -> Result<(), ScanError> {
        if (self.source.is_cancelled)() {
            return Err(ScanError::Cancelled);
        }
        if self.kept_bytes.load(Relaxed) > self.source.kept_bytes_max {
            Err(ScanError::TooManyEvents)
        } else {
            Ok(())
        }
    }

    /// Calls `each` for every window of a period. Each visit that overlaps the period is in exactly one window.
    pub(super) fn read<T: Send>(
        &self,
        period: &Range<i64>,
        each: impl Fn(&mut Window<'_>) -> Result<T, ScanError> + Sync,
    ) -> Result<Vec<T>, ScanError> {
        self.read_ranges(std::slice::from_ref(period), |window| {
            window.is_in_period = true;
            each(window)
        })
    }

    /// Like [`Self::read`], for ranges that only supply context. A visit occurs once for each range that it overlaps.
    pub(super) fn read_ranges<T: Send>(
        &self,
        ranges: &[Range<i64>],
        each: impl Fn(&mut Window<'_>) -> Result<T, ScanError> + Sync,
    ) -> Result<Vec<T>, ScanError> {
        let windows: Vec<_> = ranges.iter().flat_map(|range| self.split(range)).collect();
        self.map(&windows, |(range, is_first)| {
            let AnalysisSource {
                view,
                rows,
                hours,
                window_bytes_max,
                ..
            } = self.source;
            let bounds = (UnixMillis(range.start), UnixMillis(range.end));
            let mut visits = SiteVisits::load(view, bounds, rows, hours, window_bytes_max)?
                .ok_or(ScanError::TooManyEvents)?;
            visits.converter.clone_from(&self.source.converter);
            if let Some(people) = &self.source.people {
                visits.set_people(Arc::clone(people));
            }
            each(&mut Window::new(self, &visits, range.clone(), *is_first))
        })
    }

    /// Splits a range into windows, and flags the first. The last window takes all of the future.
    fn split(&self, range: &Range<i64>) -> Vec<(Range<i64>, bool)> {
        let view = self.source.view;
        let mut windows = Vec::new();
        let mut start = range.start.max(view.visits_from_ms());
        let present_end = range.end.min(view.leader_time().0);
        while start < range.end {
            // Windows shrink towards the end, so that the threads finish at about the same time.
            let length_ms = (present_end.saturating_sub(start) / 3)
                .clamp(self.source.window_ms / 6, self.source.window_ms);
            let end = start.saturating_add(length_ms);
            let end = if end < present_end {
                view.zone()
                    .hour_end(view.zone().hour_of(UnixMillis(end - 1)))
                    .0
                    .min(range.end)
            } else {
                range.end
            };
            windows.push((start..end, windows.is_empty()));
            start = end;
        }
        windows
    }

    /// Maps the items in parallel. Returns the results in order, or an error after stopping early.
    pub(super) fn map<I: Sync, T: Send>(
        &self,
        items: &[I],
        each: impl Fn(&I) -> Result<T, ScanError> + Sync,
    ) -> Result<Vec<T>, ScanError> {
        let (next, results) = (AtomicUsize::new(0), Mutex::new(Vec::new()));
        (self.source.run_on_threads)(&|| {
            loop {
                let index = next.fetch_add(1, Relaxed);
                let Some(item) = items.get(index) else { return };
                let result = self.check().and_then(|()| each(item));
                if result.is_err() {
                    next.store(items.len(), Relaxed);
                }
                results
                    .lock()
                    .unwrap_or_else(PoisonError::into_inner)
                    .push((index, result));
            }
        });
        let mut results = results.into_inner().unwrap_or_else(PoisonError::into_inner);
        results.sort_unstable_by_key(|(index, _)| *index);
        results.into_iter().map(|(_, result)| result).collect()
    }
}

/// Returns the index of the bucket that contains a time, given the start of each bucket.
pub(super) fn bucket_of(starts: &[i64], time_ms: i64) -> Option<usize> {
    starts
        .partition_point(|start| *start <= time_ms)
        .checked_sub(1)
}

/// Adds counts to those at the same indexes, and extends `sums` if it is shorter.
pub(super) fn add_counts(sums: &mut Vec<u64>, counts: impl ExactSizeIterator<Item = u64>) {
    sums.resize(sums.len().max(counts.len()), 0);
    for (sum, count) in sums.iter_mut().zip(counts) {
        *sum += count;
    }
}
