//! Computes result rows by scanning a site's visits event by event. Supports any filter, dimension combination and
//! range.

use std::{
    ops::Range,
    sync::{Arc, OnceLock},
};

use ringtail_analytics::{ReportingCurrency, SiteView};
use ringtail_proto::{RowReader, UnixMillis};
use ringtail_scan::{
    Field, Filter, Measure, PassMember, People, RevenueConverter, RunOnThreads, Scan, ScanCache,
    ScanError, ScanLimits, ScanQuery, ScanResult, ScanSource,
};

use crate::{
    cells::CellReader,
    count::SpanResult,
    engine::Attempt,
    error::QueryError,
    lane::{ScanLane, ScanPermit, SharedPeriod},
    metric::measures,
    plan::{QueryPlan, Span},
    result_cache::ResultCache,
    source::SiteInfo,
    span_scan::SpanScan,
};

/// A span with more events is scanned in the slow lane.
const FAST_EVENTS_MAX: u64 = 1_500_000;
/// A scan with more conditions shares no pass, because it would delay the others.
const SHARING_CONDITIONS_MAX: usize = 8;
/// The assumed factor by which a filter on attributes reduces the number of counted events. It lets more filtered scans share a pass.
const ATTRIBUTE_FILTER_REDUCTION: u64 = 3;
/// Up to this multiple of the events that are counted exactly, a report scans visits if its sums lack values or precision.
const SCANNED_EVENTS_FACTOR: u64 = 20;

/// Counts spans by scanning visits.
pub(crate) struct VisitCounter<'a> {
    pub(crate) site: &'a SiteInfo,
    pub(crate) source: &'a SiteView,
    pub(crate) rows: &'a dyn RowReader,
    pub(crate) scans: &'a ScanCache,
    pub(crate) results: &'a ResultCache,
    pub(crate) lane: &'a ScanLane,
    /// Held from the first scan to the end of the attempt, so that a query waits only once.
    pub(crate) permit: OnceLock<ScanPermit>,
    /// Ranges with at most this many events are counted exactly, even without `include.exact`.
    pub(crate) exact_events_max: u64,
    pub(crate) limits: ScanLimits,
    pub(crate) attempt: Attempt,
    /// Like `is_cancelled`, but a large query first pauses while small ones run.
    pub(crate) poll: &'a (dyn Fn() -> bool + Sync),
    pub(crate) run_on_threads: &'a RunOnThreads<'a>,
    /// Polled periodically. Returns true once the caller no longer waits for the response.
    pub(crate) is_cancelled: &'a (dyn Fn() -> bool + Sync),
}

/// The outcome of counting from visits.
pub(crate) enum ScanOutcome {
    Counted(Arc<SpanResult>),
    /// The visits cannot answer the query, for the given reason.
    Unavailable(QueryError),
}

impl VisitCounter<'_> {
    /// Counts a span, or returns the cached result if the data has not changed since the same query ran.
    pub(crate) fn count(
        &self,
        plan: &QueryPlan,
        span: &Span,
        cells: &CellReader<'_>,
    ) -> Result<ScanOutcome, QueryError> {
        self.results.get_or_count(self.cache_key(plan, span), || {
            // A scan does not need the rollups, so their damage must not stop it.
            let events = cells
                .events(span.range.start, span.range.end)
                .unwrap_or_default();
            // The fast lane would give up after most of the work.
            if self.attempt == Attempt::Fast && events > FAST_EVENTS_MAX {
                return Err(QueryError::TooManyEvents);
            }
            let has_sums =
                self.prefers_sums(plan, events) && span.range.is_hour_aligned(self.source.zone());
            let reduction = if plan.filters.tests_field(&Field::is_attribute) {
                ATTRIBUTE_FILTER_REDUCTION
            } else {
                1
            };
            // Short scans share the cached blocks instead of a pass.
            let period = (self.attempt == Attempt::Slow
                && plan.filters.to_filter().conditions() <= SHARING_CONDITIONS_MAX)
                .then_some(SharedPeriod {
                    start: span.range.start,
                    events: events / reduction,
                });
            let permit = self.enter_lane(period)?;
            self.count_uncached(
                plan,
                span,
                has_sums.then_some(cells),
                period.map(|_| &permit.member),
            )
        })
    }

    /// Waits for a permit unless the query has one. With a `period`, it can share the permit and its passes with other queries.
    pub(crate) fn enter_lane(
        &self,
        period: Option<SharedPeriod>,
    ) -> Result<&ScanPermit, QueryError> {
        if let Some(permit) = self.permit.get() {
            return Ok(permit);
        }
        let permit =
            self.lane
                .acquire((self.site.tenant, self.site.id), period, self.is_cancelled)?;
        Ok(self.permit.get_or_init(|| permit))
    }

    /// Returns whether a span has so many events that sums are used even if they lack values or precision.
    pub(crate) const fn prefers_sums(&self, plan: &QueryPlan, events: u64) -> bool {
        !plan.include.exact && events.div_ceil(SCANNED_EVENTS_FACTOR) > self.exact_events_max
    }

    /// Returns a key that identifies the query and the version of the data that a scan of the span reads.
    pub(crate) fn cache_key(&self, plan: &QueryPlan, span: &Span) -> String {
        let currency = self
            .target_currency(plan)
            .map(|it| (it.code, it.rates.revision()));
        let ledger = (plan.needs_people() || currency.is_some())
            .then(|| (self.source.ledger_version(), currency));
        let start = if plan.needs_history() {
            UnixMillis(i64::MIN)
        } else {
            span.range.start
        };
        let version = self.source.version(start, span.range.end);
        format!(
            "{:?} {:?} {version:?} {ledger:?} {:?} {:?} {:?} {:?} {:?} {:?} {:?}",
            self.site.id,
            self.site.generation,
            plan.filters.requested,
            plan.values,
            plan.metrics,
            (plan.rounding(), plan.include.exact),
            plan.imports.is_empty(),
            self.source.settings().goals,
            span.buckets,
        )
    }

    fn count_uncached(
        &self,
        plan: &QueryPlan,
        span: &Span,
        sums: Option<&CellReader<'_>>,
        member: Option<&PassMember>,
    ) -> Result<ScanOutcome, QueryError> {
        let scanner = self.scanner(plan, &span.range.millis());
        match scanner.and_then(|scanner| {
            SpanScan {
                counter: self,
                plan,
                span,
                scanner: Scanner { member, ..scanner },
                sums,
            }
            .run()
        }) {
            Err(error) if self.is_final(&error) => Ok(ScanOutcome::Unavailable(error)),
            outcome => outcome,
        }
    }

    /// Returns true if the error is an exceeded limit that no further attempt raises.
    fn is_final(&self, error: &QueryError) -> bool {
        match error {
            QueryError::TooManyEvents => self.attempt == Attempt::Last,
            QueryError::TooManyRows(_) => self.attempt != Attempt::Fast,
            _ => false,
        }
    }

    /// Returns the currency to which a plan converts the revenue of events.
    pub(crate) fn target_currency(&self, plan: &QueryPlan) -> Option<&ReportingCurrency> {
        self.site
            .currency
            .as_ref()
            .filter(|_| plan.has_event_revenue())
    }

    pub(crate) fn converter(
        &self,
        plan: &QueryPlan,
        range: &Range<i64>,
    ) -> Result<Option<Arc<RevenueConverter>>, QueryError> {
        let load =
            |target| RevenueConverter::load(&self.scan_source(), range, target).map(Arc::new);
        self.target_currency(plan)
            .map(load)
            .transpose()
            .map_err(|error| self.scan_error(error))
    }

    /// Returns the rows of the part of a span from a time on, or `None` if its visits cannot answer the query.
    pub(crate) fn rows_since(
        &self,
        plan: &QueryPlan,
        span: &Span,
        start: UnixMillis,
    ) -> Result<Option<ScanResult>, QueryError> {
        let skipped = span.buckets.partition_point(|bucket| bucket.end <= start);
        let buckets = Vec::from_iter(
            span.buckets
                .iter()
                .skip(skipped)
                .map(|it| it.start.max(start)..it.end),
        );
        if buckets.is_empty() {
            return Ok(None);
        }
        self.enter_lane(None)?;
        let fields = Vec::from_iter(plan.values.iter().map(|value| value.field.clone()));
        let measures = plan
            .metrics
            .iter()
            .flat_map(|metric| measures(*metric))
            .copied()
            .collect();
        let query = self.scan_query(plan.filters.to_filter(), &fields, buckets, measures);
        let mut result = match self
            .scanner(plan, &(start.0..span.range.end.0))
            .and_then(|it| it.run(&query, &[]))
        {
            Err(error) if self.is_final(&error) => return Ok(None),
            result => result?,
        };
        result.rows.iter_mut().for_each(|row| row.bucket += skipped);
        Ok(result.last_unlisted_hour.is_none().then_some(result))
    }

    /// Returns true if the query is cancelled. A large scan first pauses while small queries run.
    pub(crate) fn poll(&self) -> bool {
        (self.poll)()
    }

    pub(crate) fn scan_source(&self) -> ScanSource<'_> {
        ScanSource {
            view: self.source,
            rows: self.rows,
            generation: self.site.generation,
            cache: self.scans,
            limits: self.limits,
            is_cancelled: self.poll,
            run_on_threads: self.run_on_threads,
            read_bytes: 0.into(),
        }
    }

    /// Loads the users, and the histories of the visits in some ranges.
    pub(crate) fn people(
        &self,
        with_history: &[Range<UnixMillis>],
    ) -> Result<Arc<People>, QueryError> {
        let periods = Vec::from_iter(with_history.iter().map(|range| range.start.0..range.end.0));
        People::load(&self.scan_source(), &periods).map_err(|error| self.scan_error(error))
    }

    /// Prepares the scans that count a plan's metrics in a range.
    fn scanner(&self, plan: &QueryPlan, range: &Range<i64>) -> Result<Scanner<'_>, QueryError> {
        Ok(Scanner {
            counter: self,
            member: None,
            source: self.scan_source(),
            people: plan
                .needs_people()
                .then(|| {
                    self.people(
                        plan.needs_history()
                            .then_some(UnixMillis(range.start)..UnixMillis(range.end))
                            .as_slice(),
                    )
                })
                .transpose()?,
            converter: self.converter(plan, range)?,
            counts_visitors: !plan.imports.is_empty()
                || plan.metrics.iter().any(|metric| metric.is_visitor_metric()),
        })
    }

    /// Prepares scans that only look up the values of events.
    pub(crate) fn value_scanner(
        &self,
        with_history: &[Range<UnixMillis>],
    ) -> Result<Scanner<'_>, QueryError> {
        Ok(Scanner {
            counter: self,
            member: None,
            source: self.scan_source(),
            people: (!with_history.is_empty())
                .then(|| self.people(with_history))
                .transpose()?,
            converter: None,
            counts_visitors: false,
        })
    }

    pub(crate) fn scan_query(
        &self,
        filter: Filter,
        by: &[Field],
        buckets: Vec<Range<UnixMillis>>,
        measures: Vec<Measure>,
    ) -> ScanQuery {
        ScanQuery {
            filter,
            group_by: by.to_vec(),
            buckets,
            goals: self.source.settings().goals.to_vec(),
            measures,
        }
    }

    pub(crate) fn scan_error(&self, error: ScanError) -> QueryError {
        match error {
            ScanError::TooManyRows => QueryError::TooManyRows(self.lane.limits.rows_max),
            ScanError::TooManyEvents => QueryError::TooManyEvents,
            ScanError::OnlyTotals => only_totals("some events of the period", "a later period"),
            ScanError::Cancelled => QueryError::TimedOut,
            ScanError::Rows(error) => error.into(),
        }
    }
}

/// Runs scans that share their people, their exchange rates and the limit on the data that they read.
pub(crate) struct Scanner<'a> {
    counter: &'a VisitCounter<'a>,
    source: ScanSource<'a>,
    pub(crate) people: Option<Arc<People>>,
    converter: Option<Arc<RevenueConverter>>,
    counts_visitors: bool,
    member: Option<&'a PassMember>,
}

impl Scanner<'_> {
    /// Returns a row for each combination of values among the matching events of a range.
    pub(crate) fn group(
        &self,
        filter: Filter,
        by: &[Field],
        range: Range<UnixMillis>,
    ) -> Result<ScanResult, QueryError> {
        self.run(
            &self.counter.scan_query(filter, by, vec![range], Vec::new()),
            &[],
        )
    }

    pub(crate) fn run(
        &self,
        query: &ScanQuery,
        merged_into: &[u32],
    ) -> Result<ScanResult, QueryError> {
        let scan = Scan {
            query,
            people: self.people.as_ref(),
            converter: self.converter.as_ref(),
            merged_into,
            counts_visitors: self.counts_visitors,
            member: self.member,
        };
        if query.measures.is_empty()
            && let Some(counts) = self.cached_counts(query)
        {
            return Ok(counts);
        }
        let result = scan
            .run(&self.source)
            .map_err(|error| self.counter.scan_error(error))?;
        if let Some(key) = self
            .counts_key(query)
            .filter(|_| self.counts_visitors && !query.measures.contains(&Measure::WebVitals))
        {
            self.counter.results.insert_counts(key, &result);
        }
        Ok(result)
    }

    /// Returns the counts of a scan with the same filter, groups and range, if they are cached.
    pub(crate) fn cached_counts(&self, query: &ScanQuery) -> Option<ScanResult> {
        self.counter.results.counts(&self.counts_key(query)?)
    }

    /// Returns a key for the counts of a scan with one bucket. They do not depend on its measures.
    fn counts_key(&self, query: &ScanQuery) -> Option<String> {
        let ([range], VisitCounter { site, source, .. }) = (query.buckets.as_slice(), self.counter)
        else {
            return None;
        };
        let needs_history = query.uses_field(Field::is_history_field);
        let version = source.version(
            if needs_history {
                UnixMillis(i64::MIN)
            } else {
                range.start
            },
            range.end,
        );
        let ledger = needs_history.then(|| source.ledger_version());
        Some(format!(
            "counts {:?} {:?} {version:?} {ledger:?} {range:?} {} {:?} {:?}",
            site.id,
            site.generation,
            query.filter.key()?,
            query.group_by,
            query.goals
        ))
    }
}

/// Returns true for goals, properties and revenue, which select the visitors who converted rather than those who could
/// have.
pub(crate) const fn is_conversion_field(field: &Field) -> bool {
    matches!(
        field,
        Field::Goal | Field::Property(_) | Field::Revenue | Field::Currency
    )
}

/// Returns the error for `events` that predate event lists. `alternative` names the range to query instead.
pub(crate) fn only_totals(events: &str, alternative: &str) -> QueryError {
    QueryError::Invalid(format!(
        "{events} were stored only as totals; query {alternative}, or wait for the backfill from the archive \
         (`ringtail status` shows its progress)"
    ))
}
