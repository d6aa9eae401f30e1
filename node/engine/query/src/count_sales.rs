//! Computes the sales metrics of a span from the ledger.
//!
//! An order and its refunds take their dimension values from the event that represents the order in a visit. A scan
//! finds those events. Totals and reports by time and item alone need no scan.

use std::{
    collections::BTreeSet,
    ops::{ControlFlow, Range},
    sync::Arc,
};

use hashbrown::HashMap;
use ringtail_analytics::{HOUR_MS, Sale, Zone};
use ringtail_proto::{HourStart, UnixMillis};
use ringtail_scan::{Field, OrderGroups, SaleItems};

use crate::{
    count::{CountedRow, SpanResult},
    count_visits::{ScanOutcome, VisitCounter},
    error::QueryError,
    groups::GroupVisitors,
    metric::Denominators,
    metric_value::MetricValue,
    plan::{QueryPlan, Span},
    sales_metric::{includes_refunds, sums_items},
    sales_rows::SalesRows,
};

/// Hours are read together if at most this much time lies between them.
const GAP_MS_MAX: i64 = 6 * HOUR_MS;
/// The cost of summing one decoded sale, and that of also reading its items, relative to one filter test of a scan.
const SALE_COST: usize = 16;
const SALE_BY_ITEM_COST: usize = 200;
const SALES_PER_POLL: usize = 64;

/// The sales of one span of a plan.
pub(crate) struct SalesCounter<'a> {
    pub(crate) visits: &'a VisitCounter<'a>,
    pub(crate) plan: &'a QueryPlan,
    pub(crate) span: &'a Span,
}

impl SalesCounter<'_> {
    /// Fills in the sales metrics of a result, and adds the rows that have sales but no traffic.
    pub(crate) fn add_to(&self, result: &mut SpanResult) -> Result<(), QueryError> {
        let currency = self.visits.site.currency.as_ref();
        let currency = currency.map(|currency| (currency.code, currency.rates.revision()));
        let view = self.visits.source;
        let ledger = view.ledger_version();
        // The visit of an order can lie on either side of the span.
        let needs_visits = !self.plan.filters.is_empty()
            || self
                .plan
                .values
                .iter()
                .any(|value| !value.field.is_item_field());
        let visits = needs_visits.then(|| view.version(UnixMillis(i64::MIN), UnixMillis(i64::MAX)));
        let key = format!(
            "sales {currency:?} {ledger:?} {visits:?} {}",
            self.visits.cache_key(self.plan, self.span)
        );
        let count = || Ok(ScanOutcome::Counted(Arc::new(self.count()?)));
        let sales = match self.visits.results.get_or_count(key, count)? {
            ScanOutcome::Counted(sales) => sales,
            ScanOutcome::Unavailable(reason) => return Err(reason),
        };
        result.overflow_events = result.overflow_events.max(sales.overflow_events);
        result.lacks_visits |= sales.lacks_visits;
        result.lacks_values |= sales.lacks_values;
        let rows = result.rows.iter().zip(0..);
        let known: HashMap<_, usize> = rows
            .map(|(row, position)| ((row.bucket, row.values.clone()), position))
            .collect();
        for row in &sales.rows {
            let position = known.get(&(row.bucket, row.values.clone())).copied();
            let position = position.unwrap_or_else(|| {
                let metrics = result.empty_metrics(self.plan, row.bucket, &row.values);
                result.rows.push(CountedRow {
                    metrics,
                    ..row.clone()
                });
                result.rows.len() - 1
            });
            let values = result
                .rows
                .get_mut(position)
                .into_iter()
                .flat_map(|row| &mut row.metrics);
            for (value, sales_value) in values.zip(&row.metrics) {
                if *sales_value != MetricValue::Absent {
                    value.clone_from(sales_value);
                }
            }
        }
        Ok(())
    }

    /// Returns the rows with sales. Their other metrics are absent.
    fn count(&self) -> Result<SpanResult, QueryError> {
        let (plan, visits) = (self.plan, self.visits);
        visits.enter_lane(None)?;
        let mut result = SpanResult::empty(plan, Denominators::default(), GroupVisitors::default());

        let currency = visits.site.currency.as_ref().map(|currency| currency.code);
        for ((bucket, values), sums) in self.sums(&mut result)?.take()? {
            let metrics = plan
                .metrics
                .iter()
                .map(|metric| sums.value(*metric, currency));
            result.rows.push(CountedRow {
                bucket,
                values,
                metrics: metrics.collect(),
            });
        }
        Ok(result)
    }

    /// Returns the sums of each row, and records their accuracy in `result`.
    fn sums(&self, result: &mut SpanResult) -> Result<SalesRows<'_>, QueryError> {
        let Self { visits, plan, span } = *self;
        let (item_filter, filter) = plan.filters.to_filter().split_items();
        let values = plan
            .values
            .iter()
            .filter(|value| value.cycle.is_none() && !value.field.is_item_field());
        let fields = Vec::from_iter(values.map(|value| value.field.clone()));
        let mut rows = SalesRows::new(visits, plan, item_filter)?;
        if plan.has_expired_sales_totals() {
            for total in visits
                .source
                .expired_sales(span.range.start..span.range.end, visits.rows)?
                .0
            {
                rows.add_expired(
                    span.buckets
                        .partition_point(|bucket| bucket.end.0 <= total.hour.0),
                    &total,
                )?;
            }
        }
        if fields.is_empty() && filter.is_everything() {
            self.for_each_sale(&mut |bucket, sale| rows.add(bucket, sale, Some(0), &[]))?;
            return Ok(rows);
        }

        // A sale whose event was not found belongs to the remainder, unless the query may have excluded that event.
        let is_selective = !filter.is_everything()
            || fields
                .iter()
                .any(|field| matches!(field, Field::Goal | Field::PropertyName));
        let people = plan
            .needs_history()
            .then(|| visits.people(&self.origin_ranges(|_| ())?))
            .transpose()?;
        let source = visits.scan_source();
        let mut groups = OrderGroups::new(&source, people, &filter, &fields, span.range.millis());
        self.for_each_sale(&mut |bucket, sale| {
            if let Some(summarized) = visits.summarized_groups(sale, &filter, &fields)? {
                result.lacks_visits |= filter.tests_other_events();
                return summarized
                    .iter()
                    .try_for_each(|values| rows.add(bucket, sale, None, values));
            }
            let mut is_found = false;
            if let Some(origin) = sale.origin {
                for (group, values) in groups
                    .of(origin)
                    .map_err(|error| visits.scan_error(error))?
                {
                    rows.add(bucket, sale, Some(group), values)?;
                    is_found = true;
                }
            }
            if is_found || is_selective {
                Ok(())
            } else {
                rows.add(bucket, sale, None, &vec![None; fields.len()])
            }
        })?;
        (result.overflow_events, result.lacks_values) =
            (groups.unlisted_events, groups.lacks_values);
        Ok(rows)
    }

    /// Calls `each` with the bucket of every order, and of every refund if a metric needs refunds.
    fn for_each_sale(
        &self,
        each: &mut dyn FnMut(usize, &Sale) -> Result<(), QueryError>,
    ) -> Result<(), QueryError> {
        let (visits, buckets) = (self.visits, &self.span.buckets);
        let with_refunds = self
            .plan
            .metrics
            .iter()
            .any(|metric| includes_refunds(*metric));
        let reads_items = self.plan.values.iter().any(|it| it.field.is_item_field())
            || self.plan.filters.tests_field(&Field::is_item_field)
            || self.plan.metrics.iter().any(|it| sums_items(*it));
        let (items, cost) = if reads_items {
            (SaleItems::Needed, SALE_BY_ITEM_COST)
        } else {
            (SaleItems::Optional, SALE_COST)
        };
        let mut sales_left = visits.lane.limits.tests_max / cost;
        let mut visit = |sale: &Sale| {
            sales_left = sales_left.checked_sub(1).ok_or(QueryError::TooManyEvents)?;
            if sales_left.is_multiple_of(SALES_PER_POLL) && visits.poll() {
                return Err(QueryError::TimedOut);
            }
            let bucket = buckets.partition_point(|bucket| bucket.end <= sale.time);
            match buckets.get(bucket) {
                Some(found) if found.start <= sale.time && (with_refunds || !sale.is_refund) => {
                    each(bucket, sale)
                }
                _ => Ok(()),
            }
        };
        let (range, mut outcome) = (self.span.range.start..self.span.range.end, Ok(()));
        visits
            .scan_source()
            .for_each_sale(range, items, &mut |sale| {
                outcome = visit(sale);
                match outcome {
                    Ok(()) => ControlFlow::Continue(()),
                    Err(_) => ControlFlow::Break(()),
                }
            })
            .map_err(|error| visits.scan_error(error))?;
        outcome
    }

    /// Returns ranges that contain the events of the span's orders, including earlier orders that it refunds. Also calls
    /// `each` for every sale.
    pub(crate) fn origin_ranges(
        &self,
        mut each: impl FnMut(&Sale),
    ) -> Result<Vec<Range<UnixMillis>>, QueryError> {
        let (span, zone) = (
            self.span.range.start..self.span.range.end,
            self.visits.source.zone(),
        );
        let (mut needs_span, mut hours) = (false, BTreeSet::new());
        self.for_each_sale(&mut |_, sale| {
            each(sale);
            match sale.origin {
                Some(origin) if span.contains(&origin.time) => needs_span = true,
                origin => hours.extend(origin.map(|origin| zone.hour_of(origin.time))),
            }
            Ok(())
        })?;
        let mut ranges = hour_ranges(zone, hours);
        ranges.extend(needs_span.then_some(span));
        Ok(ranges)
    }
}

/// Returns ranges that cover some hours, and the short gaps between them.
pub(crate) fn hour_ranges(zone: &Zone, hours: BTreeSet<HourStart>) -> Vec<Range<UnixMillis>> {
    let mut ranges: Vec<Range<UnixMillis>> = Vec::new();
    for hour in hours {
        match ranges.last_mut() {
            Some(last) if hour.0 - last.end.0 <= GAP_MS_MAX => last.end = zone.hour_end(hour),
            _ => ranges.push(UnixMillis(hour.0)..zone.hour_end(hour)),
        }
    }
    ranges
}
