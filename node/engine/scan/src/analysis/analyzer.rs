//! The resources of one analysis, and the division of its work among threads.

use std::{
    ops::Range,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
};

use ringtail_analytics::{LinkReach, ReportingCurrency};
use ringtail_proto::Reservation;

use super::window::Window;
use crate::{
    Filter, People, RevenueConverter, ScanError, ScanSource, UserLinks,
    site_visits::SiteVisits,
    source::in_order,
    windows::{BlockForm, Windows},
};

/// The data that an analysis reads.
pub struct AnalysisSource<'a> {
    /// The site's visits, and the limits.
    pub scan: &'a ScanSource<'a>,
    /// The users and histories of the visits. Without them, each visitor is a person.
    pub people: Option<Arc<People>>,
    /// The site's reporting currency.
    pub currency: Option<&'a ReportingCurrency>,
    /// Converts the revenue of events, if the metric is one of revenue.
    pub converter: Option<Arc<RevenueConverter>>,
    /// Selects the visits to analyze.
    pub filter: Filter,
    /// The approximate number of events in the periods, or 0 if it is unknown.
    pub events: u64,
}

/// Runs analyses on one site. Periods are in Unix milliseconds.
///
/// Every analysis fails if it is cancelled, exceeds a limit, or cannot read the events of its period.
pub struct Analyzer<'a> {
    pub(super) source: AnalysisSource<'a>,
    /// The memory of the records and labels.
    pub(super) kept: Reservation,
    pub(super) is_out_of_memory: AtomicBool,
    pub(super) unlisted_events: AtomicU64,
    pub(super) lacks_values: AtomicBool,
}

impl<'a> Analyzer<'a> {
    /// Creates an analyzer.
    #[must_use]
    pub fn new(source: AnalysisSource<'a>) -> Self {
        Self {
            kept: source.scan.cache.memory.reservation(),
            is_out_of_memory: AtomicBool::new(false),
            source,
            unlisted_events: AtomicU64::new(0),
            lacks_values: AtomicBool::new(false),
        }
    }

    /// Returns the number of events that could not be inspected, because only the first thousand of a visit's hour are
    /// listed.
    #[must_use]
    pub fn unlisted_events(&self) -> u64 {
        self.unlisted_events.load(Relaxed)
    }

    /// Returns whether an hour has folded some of the values that the analysis read into its remainder.
    #[must_use]
    pub fn lacks_values(&self) -> bool {
        self.lacks_values.load(Relaxed)
    }

    /// Returns the people of the source, or loads them if it has none.
    pub(super) fn people(&self) -> Result<Arc<People>, ScanError> {
        self.source
            .people
            .clone()
            .map_or_else(|| People::load(self.source.scan, &[]), Ok)
    }

    /// Returns links that cover some visitor ids and user keys.
    pub(super) fn links_of(
        &self,
        ids: impl IntoIterator<Item = u64>,
        reach: LinkReach,
    ) -> Result<Arc<UserLinks>, ScanError> {
        self.people()?.links.of(self.source.scan, ids, reach)
    }

    /// Counts memory that stays in use until the analysis ends.
    pub(super) fn track_memory(&self, bytes: usize) {
        self.is_out_of_memory
            .fetch_or(self.kept.grow(bytes).is_err(), Relaxed);
    }

    /// Fails if the analysis is cancelled or keeps too much memory.
    pub(super) fn check(&self) -> Result<(), ScanError> {
        self.source.scan.check()?;
        if self.is_out_of_memory.load(Relaxed) {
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
        // The readers of a window register their fields when they are created, so an empty window reveals them.
        let empty = SiteVisits::empty(self.source.scan);
        let mut window = Window::new(self, &empty);
        each(&mut window)?;
        self.read_as(window.block_form(), ranges, each)
    }

    /// Like [`Self::read_ranges`], for one form of the stored visits.
    pub(super) fn read_as<T: Send>(
        &self,
        form: BlockForm,
        ranges: &[Range<i64>],
        each: impl Fn(&mut Window<'_>) -> Result<T, ScanError> + Sync,
    ) -> Result<Vec<T>, ScanError> {
        let AnalysisSource {
            scan,
            people,
            converter,
            ..
        } = &self.source;
        let ranges = Vec::from_iter(
            ranges
                .iter()
                .map(|range| range.start.max(scan.view.visits_from_ms())..range.end),
        );
        let windows = Windows::new(scan, &ranges, form);
        let results = scan.on_threads(|| {
            let mut results = Vec::new();
            windows.for_each(|plan| {
                let number = plan.number;
                let visits = SiteVisits::load(scan, plan, people.as_ref(), converter.as_ref())?;
                results.push((number, each(&mut Window::new(self, &visits))?));
                self.check()
            })?;
            Ok(results)
        });
        results.map(in_order)
    }

    /// Maps the items in parallel. Returns the results in order, or an error after stopping early.
    pub(super) fn map<I: Sync, T: Send>(
        &self,
        items: &[I],
        each: impl Fn(&I) -> Result<T, ScanError> + Sync,
    ) -> Result<Vec<T>, ScanError> {
        self.source
            .scan
            .map(items, |item| self.check().and_then(|()| each(item)))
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
