//! Computes result rows by scanning a site's visits event by event. Supports any filter, dimension combination and
//! range.

use std::{collections::HashMap, ops::Range, sync::Arc};

use ringtail_analytics::{DAY_MS, Precision, ReportingCurrency, SEGMENT_HITS_MAX, SiteView};
use ringtail_api_model::Metric;
use ringtail_proto::{RowReader, UnixMillis};
use ringtail_scan::{
    Field, Filter, Matcher, Measure, People, RevenueConverter, RunOnThreads, Scan, ScanCache,
    ScanError, ScanLimits, ScanQuery, ScanResult, ScanSource, UserLinks,
};

use crate::{
    count::{Labeler, RowValue, SpanResult},
    dimension::{Cycle, ValueDimension},
    engine::Attempt,
    error::{QueryError, invalid},
    groups::GroupVisitors,
    lane::ScanLane,
    metric::{Denominators, MetricInputs, VisitorCount, measures},
    plan::{QueryPlan, Span},
    result_cache::ResultCache,
    source::SiteInfo,
};

/// A query by a cycle holds a list of all hours in its range, so the range is limited.
const CYCLE_YEARS_MAX: i64 = 50;

/// Counts spans by scanning visits.
pub(crate) struct VisitCounter<'a> {
    pub(crate) site: &'a SiteInfo,
    pub(crate) source: &'a SiteView,
    pub(crate) rows: &'a dyn RowReader,
    pub(crate) scans: &'a ScanCache,
    pub(crate) results: &'a ResultCache,
    pub(crate) lane: &'a ScanLane,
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
    pub(crate) fn count(&self, plan: &QueryPlan, span: &Span) -> Result<ScanOutcome, QueryError> {
        self.results.get_or_count(self.cache_key(plan, span), || {
            self.count_uncached(plan, span)
        })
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
            plan.rounding(),
            plan.imports.is_empty(),
            self.source.settings().goals,
            span.buckets,
        )
    }

    fn count_uncached(&self, plan: &QueryPlan, span: &Span) -> Result<ScanOutcome, QueryError> {
        let _permit = self.lane.acquire(self.site.id, self.is_cancelled)?;
        let scanner = self.scanner(plan, &span.range.millis());
        match scanner.and_then(|scanner| {
            SpanScan {
                counter: self,
                plan,
                span,
                scanner,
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
            |target| RevenueConverter::load(self.source, range, self.rows, target).map(Arc::new);
        Ok(self.target_currency(plan).map(load).transpose()?)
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
        let _permit = self.lane.acquire(self.site.id, self.is_cancelled)?;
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

    /// Returns the links between the site's visitors and users.
    pub(crate) fn user_links(&self) -> Result<Arc<UserLinks>, QueryError> {
        self.scan_source()
            .user_links()
            .map_err(|error| self.scan_error(error))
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
            source: self.scan_source(),
            people: (!with_history.is_empty())
                .then(|| self.people(with_history))
                .transpose()?,
            converter: None,
            counts_visitors: false,
        })
    }

    fn scan_query(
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

    fn run(&self, query: &ScanQuery, merged_into: &[u32]) -> Result<ScanResult, QueryError> {
        let scan = Scan {
            query,
            people: self.people.as_ref(),
            converter: self.converter.as_ref(),
            merged_into,
            counts_visitors: self.counts_visitors,
        };
        scan.run(&self.source)
            .map_err(|error| self.counter.scan_error(error))
    }
}

/// The scan of one span of a plan.
struct SpanScan<'a> {
    counter: &'a VisitCounter<'a>,
    plan: &'a QueryPlan,
    span: &'a Span,
    scanner: Scanner<'a>,
}

/// Returns true for goals, properties and revenue, which select the visitors who converted rather than those who could
/// have.
pub(crate) const fn is_conversion_field(field: &Field) -> bool {
    matches!(
        field,
        Field::Goal | Field::Property(_) | Field::Revenue | Field::Currency
    )
}

impl SpanScan<'_> {
    fn run(&self) -> Result<ScanOutcome, QueryError> {
        let plan = self.plan;
        let fields: Vec<Field> = plan
            .values
            .iter()
            .map(|value| value.field.clone())
            .collect();
        let metrics = plan.metrics.iter().flat_map(|metric| measures(*metric));
        let measures = metrics.copied().collect();
        let filter = plan.filters.to_filter();
        let scan_result = self.scan_buckets(filter, &Vec::from_iter(&plan.values), measures)?;
        if let Some(hour) = scan_result.last_unlisted_hour {
            let zone = self.counter.source.zone();
            let first = plan.calendar.rfc3339(UnixMillis(zone.hour_end(hour).0));
            let error = only_totals(&format!("events before {first}"), "from that time on");
            return Ok(ScanOutcome::Unavailable(error));
        }
        let range_shares = Denominators {
            range: self.visitors(Metric::Percentage, || plan.filters.to_filter())?,
            converting: self.visitors(Metric::ConversionRate, || {
                self.potential_converters(&is_conversion_field)
            })?,
            group: VisitorCount::default(),
        };
        let groups = self.groups(&fields)?;
        let labeler = Labeler::new(plan, self.counter.source);
        let mut result = SpanResult::empty(plan, range_shares, groups);
        result.overflow_events = scan_result.unlisted_events;
        result.lacks_values = scan_result.lacks_values;
        result.exceeds_exact_sums = exceeds_exact_sums(&scan_result, &range_shares);
        for row in scan_result.rows {
            if self.counter.poll() {
                return Err(QueryError::TimedOut);
            }
            let values = row.values.into_iter().map(RowValue::from);
            let inputs = MetricInputs {
                cell: &row.cell,
                capped_visitors: VisitorCount::exact(row.visitors),
                entry_visits: row.bounce_base_visits,
                visits_with_engagement: row.engaged_time_visits,
                users: row.users,
                vitals: row.vitals.into_p75(),
            };
            result.add(&labeler, row.bucket, values.collect(), inputs)?;
        }
        result.add_missing_total(plan);
        Ok(ScanOutcome::Counted(Arc::new(result)))
    }

    /// Returns the visitors of the whole range if the plan includes `metric`.
    fn visitors(
        &self,
        metric: Metric,
        filter: impl FnOnce() -> Filter,
    ) -> Result<VisitorCount, QueryError> {
        // A site without goals has no rows by goal, except from imported totals.
        let has_no_rows = self.counter.source.settings().goals.is_empty()
            && self.plan.imports.is_empty()
            && self
                .plan
                .values
                .iter()
                .any(|value| value.field == Field::Goal);
        if has_no_rows || !self.plan.metrics.contains(&metric) {
            return Ok(VisitorCount::default());
        }
        let range = self.span.range.start..self.span.range.end;
        let scan_result = self.scanner.group(filter(), &[], range)?;
        let total = scan_result.rows.first().map_or(0, |row| row.visitors);
        Ok(VisitorCount::exact(total))
    }

    /// Returns the filter for the visitors who could have converted, given the fields that describe the conversion.
    fn potential_converters(&self, describes_conversion: &dyn Fn(&Field) -> bool) -> Filter {
        let mut values = self.plan.values.iter();
        let is_by_goal = values.any(|value| value.field == Field::Goal);
        self.plan
            .filters
            .without_conversions(describes_conversion, is_by_goal)
    }

    /// Returns the number of visitors in each row's group, if the plan includes the group conversion rate.
    fn groups(&self, fields: &[Field]) -> Result<GroupVisitors, QueryError> {
        if !self.plan.metrics.contains(&Metric::GroupConversionRate) {
            return Ok(GroupVisitors::default());
        }
        let properties = self.grouping_properties(fields)?;
        let describes_conversion =
            |field: &Field| is_conversion_field(field) && !properties.contains(field);
        let is_grouping = |field: &Field| !describes_conversion(field);
        let values = self.plan.values.iter();
        let group_by = Vec::from_iter(values.filter(|value| is_grouping(&value.field)));
        let filter = self.potential_converters(&describes_conversion);
        let scan_result = self.scan_buckets(filter, &group_by, Vec::new())?;
        let visitors = scan_result.rows.into_iter().map(|row| {
            let values = row.values.into_iter().map(RowValue::from).collect();
            ((row.bucket, values), row.visitors)
        });
        Ok(GroupVisitors {
            is_grouping: fields.iter().map(is_grouping).collect(),
            visitors: visitors.collect(),
        })
    }

    /// Returns the properties of the query that also occur on events that are not conversions, such as the variant of an
    /// A/B test. The other properties only describe conversions.
    fn grouping_properties(&self, fields: &[Field]) -> Result<Vec<Field>, QueryError> {
        let filters = &self.plan.filters;
        let mut properties = fields.to_vec();
        properties.extend(filters.event_fields());
        properties.retain(|field| matches!(field, Field::Property(_)));
        if properties.is_empty() {
            return Ok(properties);
        }
        let has_property = |field: &Field| Filter::Value(field.clone(), Matcher::new(|_| true));
        let filter = Filter::All(vec![
            Filter::Any(properties.iter().map(has_property).collect()),
            Filter::Not(Box::new(filters.goal_filter())),
        ]);
        let range = self.span.range.start..self.span.range.end;
        let scan_result = self.scanner.group(filter, &[Field::PropertyName], range)?;
        let rows = scan_result.rows.into_iter();
        let names = rows.filter(|row| row.cell.events > 0);
        let found = names.filter_map(|row| row.values.into_iter().next().flatten());
        let found = found.map(Field::Property);
        Ok(found.filter(|field| properties.contains(field)).collect())
    }

    /// Returns a row for each bucket of the span and each combination of the dimensions' values.
    fn scan_buckets(
        &self,
        filter: Filter,
        by: &[&ValueDimension],
        measures: Vec<Measure>,
    ) -> Result<ScanResult, QueryError> {
        let (counter, buckets) = (self.counter, &self.span.buckets);
        let cycles: Vec<Cycle> = by.iter().filter_map(|value| value.cycle).collect();
        let fields = by.iter().filter(|value| value.cycle.is_none());
        let fields: Vec<Field> = fields.map(|value| value.field.clone()).collect();
        if cycles.is_empty() {
            let buckets = buckets.iter().map(|bucket| bucket.start..bucket.end);
            return self.scanner.run(
                &counter.scan_query(filter, &fields, buckets.collect(), measures),
                &[],
            );
        }
        let (hours, merged_into) = self.recurring_hours(&cycles)?;
        let query = counter.scan_query(filter, &fields, hours, measures);
        let mut result = self.scanner.run(&query, &merged_into)?;
        for row in &mut result.rows {
            let start = query
                .buckets
                .get(row.bucket)
                .expect("each row belongs to a bucket of its scan")
                .start;
            row.bucket = buckets.partition_point(|bucket| bucket.end <= start);
            let mut of_fields = std::mem::take(&mut row.values).into_iter();
            row.values.extend(by.iter().map(|value| match value.cycle {
                Some(cycle) => Some(cycle.value(counter.source.zone(), start)),
                None => of_fields.next().flatten(),
            }));
        }
        Ok(result)
    }

    /// Splits the span's buckets into local hours. For each hour, also returns the index of the first hour in the same
    /// bucket that has the same position in all cycles.
    fn recurring_hours(
        &self,
        cycles: &[Cycle],
    ) -> Result<(Vec<Range<UnixMillis>>, Vec<u32>), QueryError> {
        let (zone, range) = (self.counter.source.zone(), self.span.range);
        if range.end.0 - range.start.0 > CYCLE_YEARS_MAX * 366 * DAY_MS {
            return invalid(format!(
                "a report by weekday or hour of day can cover at most {CYCLE_YEARS_MAX} years; narrow the range"
            ));
        }
        let (mut hours, mut merged_into) = (Vec::new(), Vec::new());
        for bucket in &self.span.buckets {
            let mut first_hours = HashMap::new();
            for hour in zone.hours(bucket.start, UnixMillis(bucket.end.0 - 1)) {
                let start = UnixMillis(hour.0).max(bucket.start);
                let positions =
                    Vec::from_iter(cycles.iter().map(|cycle| cycle.position(zone, start)));
                merged_into.push(*first_hours.entry(positions).or_insert(hours.len() as u32));
                hours.push(start..zone.hour_end(hour).min(bucket.end));
            }
        }
        Ok((hours, merged_into))
    }
}

/// Returns true if the sums for the same query would hold a sketch instead of an exact visitor count.
fn exceeds_exact_sums(scan_result: &ScanResult, denominators: &Denominators) -> bool {
    let exact_max = |precision: Precision| precision.exact_hashes_max() as u64;
    // A cap may have moved some visitors of a value into the remainder. One of the two then holds at least half of
    // them.
    let is_capped = scan_result.rows.len() > SEGMENT_HITS_MAX || scan_result.unlisted_events > 0;
    let value_visitors_max = exact_max(Precision::Value) * (1 + u64::from(is_capped));
    let range_visitors = denominators.range.count.max(denominators.converting.count);
    scan_result.rows.iter().any(|row| {
        if row.values.is_empty() {
            row.visitors.max(range_visitors) > exact_max(Precision::Total)
        } else {
            row.visitors > value_visitors_max || range_visitors > exact_max(Precision::Total)
        }
    })
}

/// Returns the error for `events` that predate event lists. `alternative` names the range to query instead.
fn only_totals(events: &str, alternative: &str) -> QueryError {
    QueryError::Invalid(format!(
        "{events} were stored only as totals; query {alternative}, or wait for the backfill from the archive \
         (`ringtail status` shows its progress)"
    ))
}
