//! Runs an analysis in the scan lane that fits its size.

use std::{
    ops::Range,
    sync::{Arc, atomic::Ordering::Relaxed},
};

use ringtail_proto::UnixMillis;
use ringtail_scan::{AnalysisSource, Analyzer, Field, Filter, Grouping, People, ScanError};

use super::context::AnalysisContext;
use crate::{
    QueryError, count_visits::VisitCounter, engine::LaneRequest, error::invalid,
    expired::has_expired_data, period::TimeRange,
};

/// An analysis of more events runs in the slow lane.
const FAST_EVENTS_MAX: u64 = 200_000;

/// The data that an analysis reads.
pub(super) struct Needs<'a> {
    pub(super) periods: Vec<TimeRange>,
    /// How far before each period the analysis reads whole visits.
    pub(super) lookback_ms: i64,
    /// The filters other than those of the scope.
    pub(super) filters: &'a [Filter],
    pub(super) grouping: Option<&'a Grouping<'a>>,
    /// Whether the visitors of one user are one person.
    pub(super) links_users: bool,
}

impl Needs<'_> {
    pub(super) fn period(range: &TimeRange) -> Self {
        Self {
            periods: vec![*range],
            lookback_ms: 0,
            filters: &[],
            grouping: None,
            links_users: true,
        }
    }
}

impl AnalysisContext<'_> {
    /// Runs `work` with a permit of a lane. It runs again if it turns out to exceed the limits of the fast lane.
    pub(super) fn run<T: Send>(
        &self,
        needs: &Needs<'_>,
        work: impl Fn(&Analyzer<'_>) -> Result<T, ScanError> + Sync,
    ) -> Result<T, QueryError> {
        self.run_with_counter(needs, |analyzer, counter| {
            work(analyzer).map_err(|error| counter.scan_error(error))
        })
    }

    /// Like [`Self::run`], for work that also reads the ledger.
    pub(super) fn run_with_counter<T: Send>(
        &self,
        needs: &Needs<'_>,
        work: impl Fn(&Analyzer<'_>, &VisitCounter<'_>) -> Result<T, QueryError> + Sync,
    ) -> Result<T, QueryError> {
        let ranges = self.stored_ranges(needs)?;

        let first_ms = ranges.iter().map(|it| it.start.0).min().unwrap_or(0);
        let end_ms = ranges.iter().map(|it| it.end.0).max().unwrap_or(0);
        let events = self.events_in(&ranges)?;
        let request = LaneRequest {
            site: self.site,
            replica: self.replica,
            filters: &[needs.filters, &[self.plan.filters.to_filter()]].concat(),
            is_large: events > FAST_EVENTS_MAX,
            is_cancelled: self.is_cancelled,
        };
        self.engine.run_in_lanes(&request, |counter| {
            counter.enter_lane(None)?;
            let scan = counter.scan_source();
            let analyzer = Analyzer::new(AnalysisSource {
                scan: &scan,
                people: self.people(needs, &ranges, counter)?,
                currency: self.site.currency.as_ref(),
                converter: counter.converter(&self.plan, &(first_ms..end_ms))?,
                filter: self.plan.filters.to_filter(),
                events,
            });
            let result = work(&analyzer, counter)?;
            self.unlisted_events
                .fetch_add(analyzer.unlisted_events(), Relaxed);
            self.lacks_values.fetch_or(analyzer.lacks_values(), Relaxed);
            Ok(result)
        })
    }

    /// Returns the ranges to read, without the time before the site's first visit. Fails if a period has expired.
    fn stored_ranges(&self, needs: &Needs<'_>) -> Result<Vec<Range<UnixMillis>>, QueryError> {
        let source = self.replica.source;
        let first_ms = source.visits_from_ms();
        let mut ranges = Vec::new();
        for period in &needs.periods {
            if has_expired_data(period, source, self.replica.rows)? {
                let date = self
                    .plan
                    .calendar
                    .date(UnixMillis(source.expired_before().0));
                return invalid(format!(
                    "the visits before {date} were deleted under the site's retention; query from that date on"
                ));
            }
            let start = UnixMillis(
                period
                    .start
                    .0
                    .saturating_sub(needs.lookback_ms)
                    .max(first_ms),
            );
            ranges.extend((start < period.end).then_some(start..period.end));
        }
        Ok(ranges)
    }

    /// Returns the approximate number of events in the ranges.
    pub(super) fn events_in(&self, ranges: &[Range<UnixMillis>]) -> Result<u64, QueryError> {
        let (cells, zone) = (
            self.engine.cell_reader(self.site, self.replica),
            self.replica.source.zone(),
        );
        let mut events = 0;
        for range in ranges {
            // Visits are loaded by whole hours.
            let last = UnixMillis(range.end.0 - 1)
                .min(self.replica.position.leader_time)
                .max(range.start);
            let (start, end) = (
                UnixMillis(zone.hour_of(range.start).0),
                zone.hour_end(zone.hour_of(last)),
            );
            events += cells.events(start, end)?;
        }
        Ok(events)
    }

    fn people(
        &self,
        needs: &Needs<'_>,
        ranges: &[Range<UnixMillis>],
        counter: &VisitCounter<'_>,
    ) -> Result<Option<Arc<People>>, QueryError> {
        let needs_history = self.plan.needs_history()
            || needs
                .filters
                .iter()
                .any(|filter| filter.uses_field(Field::is_history_field))
            || needs
                .grouping
                .is_some_and(|grouping| grouping.field.is_history_field());
        (needs_history || needs.links_users)
            .then(|| counter.people(if needs_history { ranges } else { &[] }))
            .transpose()
    }
}
