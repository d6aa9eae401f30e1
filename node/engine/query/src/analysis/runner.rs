//! Runs an analysis in the scan lane that fits its size.

use std::{
    convert::Infallible,
    ops::Range,
    sync::{Arc, atomic::Ordering::Relaxed},
};

use bytes::Bytes;
use ringtail_analytics::{DAY_MS, HOUR_MS};
use ringtail_proto::{SiteRow, UnixMillis};
use ringtail_runtime::{run_in_background, run_urgent};
use ringtail_scan::{
    AnalysisSource, Analyzer, Field, Filter, Grouping, People, ReadHours as _, ScanError, UserLinks,
};

use super::context::AnalysisContext;
use crate::{
    QueryError, cache::decode_row, count_visits::VisitCounter, error::invalid,
    expired::has_expired_data, period::TimeRange, shards::map_shards,
};

/// An analysis of more events runs in the slow lane.
const FAST_EVENTS_MAX: u64 = 200_000;
/// The hours of more events do not fit into the cache, and would only displace those of other sites.
const CACHED_EVENTS_MAX: u64 = 2_000_000;
/// Each window also loads its neighbouring hours, so short windows waste work. Long ones can hold far more events than the
/// average suggests.
const WINDOW_MS_MIN: i64 = 3 * HOUR_MS;
const WINDOW_MS_MAX: i64 = 7 * DAY_MS;

/// How far before each period an analysis reads visits.
#[derive(Clone, Copy)]
pub(super) enum Lookback {
    Millis(i64),
    WholeHistory,
}

/// The data that an analysis reads.
pub(super) struct Needs<'a> {
    pub(super) periods: Vec<TimeRange>,
    pub(super) lookback: Lookback,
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
            lookback: Lookback::Millis(0),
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
        let (events, window_ms) = self.measure(&ranges)?;
        let first_ms = ranges.iter().map(|it| it.start.0).min().unwrap_or(0);
        let end_ms = ranges.iter().map(|it| it.end.0).max().unwrap_or(0);
        let run_in_lane = |is_large| {
            let counter =
                self.engine
                    .visit_counter(self.site, self.replica, is_large, self.is_cancelled);
            let _permit = counter.lane.acquire(self.site.id, self.is_cancelled)?;
            let (limits, blocks) = (counter.lane.limits, counter.site_blocks());
            // Windows are read once, so their hours are not joined.
            let hours = |row: SiteRow, bytes: &Bytes| {
                if events > CACHED_EVENTS_MAX {
                    decode_row(row, bytes)
                } else {
                    blocks.row(row, bytes)
                }
            };
            let is_cancelled = || counter.poll();
            let run_on_threads = |work: &(dyn Fn() + Sync)| {
                let Ok(_) = map_shards(limits.threads, |_| {
                    work();
                    Ok::<_, Infallible>(())
                });
            };
            let analyzer = Analyzer::new(AnalysisSource {
                view: self.replica.source,
                rows: self.replica.rows,
                hours: &hours,
                people: self.people(needs, &ranges, &counter)?,
                currency: self.site.currency.as_ref(),
                converter: counter.converter(&self.plan, &(first_ms..end_ms))?,
                filter: self.plan.filters.to_filter(),
                window_ms,
                window_bytes_max: limits.visits_bytes_max / limits.threads,
                kept_bytes_max: limits.visits_bytes_max,
                is_cancelled: &is_cancelled,
                run_on_threads: &run_on_threads,
            });
            let result = work(&analyzer, &counter)?;
            self.unlisted_events
                .fetch_add(analyzer.unlisted_events(), Relaxed);
            Ok(result)
        };
        let conditions = self.plan.filters.conditions
            + needs.filters.iter().map(Filter::conditions).sum::<usize>();
        let is_small = events <= FAST_EVENTS_MAX
            && events as usize * conditions <= self.engine.fast.limits.tests_max;
        match is_small.then(|| run_urgent(|| run_in_lane(false))) {
            None | Some(Err(QueryError::TooManyEvents | QueryError::TooManyRows(_))) => {
                run_in_background(|| run_in_lane(true))
            }
            Some(result) => result,
        }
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
            let start = UnixMillis(match needs.lookback {
                Lookback::Millis(lookback_ms) => {
                    period.start.0.saturating_sub(lookback_ms).max(first_ms)
                }
                Lookback::WholeHistory => first_ms,
            });
            ranges.extend((start < period.end).then_some(start..period.end));
        }
        Ok(ranges)
    }

    /// Returns the approximate number of events in the ranges, and the length of a window.
    pub(super) fn measure(&self, ranges: &[Range<UnixMillis>]) -> Result<(u64, i64), QueryError> {
        let (cells, zone) = (
            self.engine.cell_reader(self.site, self.replica),
            self.replica.source.zone(),
        );
        let (mut events, mut length_ms) = (0, 0);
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
            length_ms += end.0 - start.0;
        }
        let window_ms = match events.div_ceil(self.engine.window_events) {
            0 | 1 if events <= FAST_EVENTS_MAX => i64::MAX,
            windows => (length_ms / windows as i64).clamp(WINDOW_MS_MIN, WINDOW_MS_MAX),
        };
        Ok((events, window_ms))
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
        if !needs_history && !needs.links_users {
            return Ok(None);
        }
        let ranges = match (needs_history, needs.lookback) {
            (false, _) => Vec::new(),
            // An analysis that reads the whole history tests fields only within its period.
            (true, Lookback::WholeHistory) => needs
                .periods
                .iter()
                .map(|period| period.start..period.end)
                .collect(),
            (true, Lookback::Millis(_)) => ranges.to_vec(),
        };
        let with_history = counter
            .load_visits(&ranges)?
            .ok_or(QueryError::TooManyEvents)?;
        let people = counter.load_people(self.user_links(counter)?, &with_history)?;
        people.ok_or(QueryError::TooManyEvents).map(Some)
    }

    pub(super) fn user_links(
        &self,
        counter: &VisitCounter<'_>,
    ) -> Result<Arc<UserLinks>, QueryError> {
        if let Some(links) = self.user_links.get() {
            return Ok(Arc::clone(links));
        }
        let links = counter
            .load_user_links()?
            .ok_or(QueryError::TooManyEvents)?;
        Ok(Arc::clone(self.user_links.get_or_init(|| links)))
    }
}
