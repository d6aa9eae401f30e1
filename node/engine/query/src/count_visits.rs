//! Computes result rows by scanning a site's visits event by event. Supports any filter, dimension combination and
//! range.

use std::{collections::HashMap, ops::Range, sync::Arc};

use ringtail_analytics::{DAY_MS, Precision, ReportingCurrency, SEGMENT_HITS_MAX, SiteView};
use ringtail_api_model::Metric;
use ringtail_proto::{RowReader, UnixMillis};
use ringtail_runtime::pause_for_urgent;
use ringtail_scan::{
    Field, Filter, Matcher, Measure, People, PeopleSource, RevenueConverter, Scan, ScanError,
    ScanLimits, ScanQuery, ScanResult, ScanRow, SiteVisits, UserLinks,
};

use crate::{
    cache::{BlockCache, SiteBlocks},
    count::{Labeler, RowValue, SpanResult},
    dimension::{Cycle, ValueDimension},
    error::{QueryError, invalid},
    groups::GroupVisitors,
    lane::{LaneLimits, ScanLane},
    metric::{Denominators, MetricInputs, VisitorCount, measures},
    plan::{QueryPlan, Span},
    result_cache::ResultCache,
    shards::map_shards,
    source::SiteInfo,
};

/// A query by a cycle holds a list of all hours in its range, so the range is limited.
const CYCLE_YEARS_MAX: i64 = 50;

/// Counts spans by scanning visits.
pub(crate) struct VisitCounter<'a> {
    pub(crate) site: &'a SiteInfo,
    pub(crate) source: &'a SiteView,
    pub(crate) rows: &'a dyn RowReader,
    pub(crate) blocks: &'a BlockCache,
    pub(crate) results: &'a ResultCache,
    pub(crate) lane: &'a ScanLane,
    /// Ranges with at most this many events are counted exactly, even without `include.exact`.
    pub(crate) exact_events_max: u64,
    /// True if no other lane has higher limits.
    pub(crate) is_last_lane: bool,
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
        let range = span.range.start..span.range.end;
        let Some(visits) = self.load_range(plan, range)? else {
            return Ok(ScanOutcome::Unavailable(QueryError::TooManyEvents));
        };
        let scan = SpanScan {
            counter: self,
            plan,
            span,
            visits,
        };
        scan.run()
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
    ) -> Result<Option<Vec<ScanRow>>, QueryError> {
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
        let Some(visits) = self.load_range(plan, start..span.range.end)? else {
            return Ok(None);
        };
        let fields = Vec::from_iter(plan.values.iter().map(|value| value.field.clone()));
        let measures = plan
            .metrics
            .iter()
            .flat_map(|metric| measures(*metric))
            .copied()
            .collect();
        let mut result = self.scan(
            &visits,
            plan.filters.to_filter(),
            &fields,
            buckets,
            measures,
        )?;
        result.rows.iter_mut().for_each(|row| row.bucket += skipped);
        Ok(result.last_unlisted_hour.is_none().then_some(result.rows))
    }

    /// Loads the visits of one range. Returns `None` if no lane can hold them.
    fn load_range(
        &self,
        plan: &QueryPlan,
        range: Range<UnixMillis>,
    ) -> Result<Option<SiteVisits>, QueryError> {
        let millis = range.start.0..range.end.0;
        match self
            .load(plan, &[range])?
            .and_then(|mut loaded| loaded.pop())
        {
            Some(mut visits) => {
                visits.converter = self.converter(plan, &millis)?;
                Ok(Some(visits))
            }
            None if self.is_last_lane => Ok(None),
            None => Err(QueryError::TooManyEvents),
        }
    }

    /// Returns true if the query is cancelled. A large scan first pauses while small queries run.
    pub(crate) fn poll(&self) -> bool {
        if self.is_last_lane {
            pause_for_urgent();
        }
        (self.is_cancelled)()
    }

    /// Loads the visits of each range, with their people if the plan needs them. Returns `None` if that exceeds the
    /// lane's limits.
    pub(crate) fn load(
        &self,
        plan: &QueryPlan,
        ranges: &[Range<UnixMillis>],
    ) -> Result<Option<Vec<SiteVisits>>, QueryError> {
        let Some(mut loaded) = self.load_visits(ranges)? else {
            return Ok(None);
        };
        let events: usize = loaded.iter().map(SiteVisits::events).sum();
        if events.saturating_mul(plan.filters.conditions) > self.lane.limits.tests_max {
            return Ok(None);
        }
        if plan.needs_people() {
            let Some(links) = self.load_user_links()? else {
                return Ok(None);
            };
            let Some(people) =
                self.load_people(links, if plan.needs_history() { &loaded } else { &[] })?
            else {
                return Ok(None);
            };
            for visits in &mut loaded {
                visits.set_people(Arc::clone(&people));
            }
        }
        Ok(Some(loaded))
    }

    pub(crate) const fn site_blocks(&self) -> SiteBlocks<'_> {
        SiteBlocks {
            site: self.site,
            cache: self.blocks,
        }
    }

    /// Loads the visits of each range. Returns `None` if they exceed the lane's memory limit.
    pub(crate) fn load_visits(
        &self,
        ranges: &[Range<UnixMillis>],
    ) -> Result<Option<Vec<SiteVisits>>, QueryError> {
        let (mut loaded, mut bytes_left) = (Vec::new(), self.lane.limits.visits_bytes_max);
        for range in ranges {
            let Some(visits) = SiteVisits::load(
                self.source,
                (range.start, range.end),
                self.rows,
                &self.site_blocks(),
                bytes_left,
            )?
            else {
                return Ok(None);
            };
            bytes_left = bytes_left.saturating_sub(visits.memory_bytes());
            loaded.push(visits);
        }
        Ok(Some(loaded))
    }

    /// Loads the links between the site's visitors and users. Returns `None` if they exceed the lane's memory limit.
    pub(crate) fn load_user_links(&self) -> Result<Option<Arc<UserLinks>>, QueryError> {
        let bytes_max = self.lane.limits.visits_bytes_max;
        let links = UserLinks::load(self.source, self.rows, bytes_max, &|| self.poll());
        Ok(links.map_err(|error| self.scan_error(error))?.map(Arc::new))
    }

    /// Loads the histories of some visits. Returns `None` if that exceeds the lane's limits.
    pub(crate) fn load_people(
        &self,
        links: Arc<UserLinks>,
        with_history: &[SiteVisits],
    ) -> Result<Option<Arc<People>>, QueryError> {
        let source = PeopleSource {
            view: self.source,
            rows: self.rows,
            hours: &self.site_blocks(),
            bytes_max: self.lane.limits.visits_bytes_max,
            events_max: self.lane.limits.tests_max,
            is_cancelled: &|| self.poll(),
        };
        let people =
            People::load(&source, links, with_history).map_err(|error| self.scan_error(error))?;
        Ok(people.map(Arc::new))
    }

    pub(crate) fn scan(
        &self,
        visits: &SiteVisits,
        filter: Filter,
        by: &[Field],
        buckets: Vec<Range<UnixMillis>>,
        measures: Vec<Measure>,
    ) -> Result<ScanResult, QueryError> {
        self.run_scan(&Scan::new(
            visits,
            &self.scan_query(filter, by, buckets, measures),
        ))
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

    fn run_scan(&self, scan: &Scan<'_>) -> Result<ScanResult, QueryError> {
        let LaneLimits {
            rows_max, threads, ..
        } = self.lane.limits;
        let limits = ScanLimits {
            rows_max,
            is_cancelled: &|| self.poll(),
        };
        let shards = map_shards(threads, |shard| scan.count(shard, &limits));
        let merged = shards.and_then(|shards| ScanResult::merge(shards, &limits));
        merged.map_err(|error| self.scan_error(error))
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

/// The scan of one span of a plan.
struct SpanScan<'a> {
    counter: &'a VisitCounter<'a>,
    plan: &'a QueryPlan,
    span: &'a Span,
    visits: SiteVisits,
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
                users: row.users.among(row.visitors),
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
        if !self.plan.metrics.contains(&metric) {
            return Ok(VisitorCount::default());
        }
        let range = self.span.range.start..self.span.range.end;
        let scan_result = self.scan(filter(), &[], vec![range], Vec::new())?;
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
        let scan_result = self.scan(filter, &[Field::PropertyName], vec![range], Vec::new())?;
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
            return self.scan(filter, &fields, buckets.collect(), measures);
        }
        let (hours, merged_into) = self.recurring_hours(&cycles)?;
        let query = counter.scan_query(filter, &fields, hours, measures);
        let mut result =
            counter.run_scan(&Scan::new(&self.visits, &query).merging_buckets(&merged_into))?;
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

    fn scan(
        &self,
        filter: Filter,
        by: &[Field],
        buckets: Vec<Range<UnixMillis>>,
        measures: Vec<Measure>,
    ) -> Result<ScanResult, QueryError> {
        self.counter
            .scan(&self.visits, filter, by, buckets, measures)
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
