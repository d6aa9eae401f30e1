//! The scans that count the rows of one span, and the denominators of their rates.

use std::{collections::HashMap, ops::Range, sync::Arc};

use ringtail_analytics::{DAY_MS, Precision, SEGMENT_HITS_MAX};
use ringtail_api_model::Metric;
use ringtail_proto::UnixMillis;
use ringtail_scan::{Field, Filter, Matcher, Measure, ScanResult};

use crate::{
    cells::CellReader,
    count::{RowValue, SpanResult},
    count_visits::{ScanOutcome, Scanner, VisitCounter, is_conversion_field, only_totals},
    dimension::{Cycle, ValueDimension},
    error::{QueryError, invalid},
    groups::GroupVisitors,
    metric::{Denominators, MetricInputs, VisitorCount, measures},
    plan::{QueryPlan, Span},
};

/// A query by a cycle holds a list of all hours in its range, so the range is limited.
const CYCLE_YEARS_MAX: i64 = 50;
/// The number of rows between two checks for a cancellation.
const ROWS_PER_POLL: usize = 64;

/// The scan of one span of a plan.
pub(crate) struct SpanScan<'a> {
    pub(crate) counter: &'a VisitCounter<'a>,
    pub(crate) plan: &'a QueryPlan,
    pub(crate) span: &'a Span,
    pub(crate) scanner: Scanner<'a>,
    /// If this is set, the denominators without a filter are estimated from these cells.
    pub(crate) sums: Option<&'a CellReader<'a>>,
}

impl SpanScan<'_> {
    pub(crate) fn run(&self) -> Result<ScanOutcome, QueryError> {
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
                Filter::All(self.potential_converters(&is_conversion_field))
            })?,
            group: VisitorCount::default(),
        };
        let groups = self.groups(&fields)?;

        let mut result = SpanResult::empty(plan, range_shares, groups);
        result.overflow_events = scan_result.unlisted_events;
        result.lacks_values = scan_result.lacks_values;
        result.exceeds_exact_sums = exceeds_exact_sums(&scan_result, &range_shares);
        result.rows.reserve_exact(scan_result.rows.len());
        for row in scan_result.rows {
            if result.rows.len().is_multiple_of(ROWS_PER_POLL) && self.counter.poll() {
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
            result.add(plan, row.bucket, values.collect(), inputs)?;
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
        let filter = filter();
        if let Some(cells) = self.sums.filter(|_| filter.is_everything())
            && let Ok(total) = cells.total(range.start, range.end)
        {
            return Ok(VisitorCount::from_cell(&total, None, false));
        }
        let scan_result = self.scanner.group(filter, &[], range)?;
        let total = scan_result.rows.first().map_or(0, |row| row.visitors);
        Ok(VisitorCount::exact(total))
    }

    /// Returns the filters for the visitors who could have converted, given the fields that describe the conversion.
    fn potential_converters(&self, describes_conversion: &dyn Fn(&Field) -> bool) -> Vec<Filter> {
        let mut values = self.plan.values.iter();
        let is_by_goal = values.any(|value| value.field == Field::Goal);
        self.plan
            .filters
            .without_conversions(describes_conversion, is_by_goal)
    }

    /// Counts or estimates the visitors in each row's group, if the plan includes the group conversion rate.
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
        let filters = self.potential_converters(&describes_conversion);
        let is_grouping = Vec::from_iter(fields.iter().map(is_grouping));
        // A dashboard asks for the rates of a panel's rows by adding a filter for their values. That filter does not change the
        // visitors of those rows, so the counts of the panel can be used.
        let mut known = None;
        if let ([value], [bucket]) = (group_by.as_slice(), self.span.buckets.as_slice())
            && (value.field.is_attribute() || value.field.is_history_field())
        {
            let mut of_panel = filters.clone();
            of_panel.pop_if(|filter| filter.tests_only(&value.field));
            if let Some((cells, dimension)) = self
                .sums
                .zip(value.dimension)
                .filter(|_| of_panel.is_empty())
                && let Ok(table) = cells.table(bucket.start, bucket.end, dimension)
                && table.remainder().is_none()
            {
                return Ok(GroupVisitors::from_table(&table, is_grouping));
            }
            let (by, range) = (std::slice::from_ref(&value.field), bucket.start..bucket.end);
            known = self.scanner.cached_counts(&self.counter.scan_query(
                Filter::All(of_panel),
                by,
                vec![range],
                Vec::new(),
            ));
        }
        let scan_result = known.map_or_else(
            || self.scan_buckets(Filter::All(filters), &group_by, Vec::new()),
            Ok,
        )?;
        let visitors = scan_result.rows.into_iter().map(|row| {
            let values = row.values.into_iter().map(RowValue::from).collect();
            ((row.bucket, values), row.visitors)
        });
        Ok(GroupVisitors {
            is_grouping,
            error: 0.0,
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
