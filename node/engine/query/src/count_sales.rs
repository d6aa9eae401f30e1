//! Computes the sales metrics of a span from the ledger.
//!
//! An order and its refunds take their dimension values from the event that represents the order in a visit. A scan
//! finds those events. Totals and reports by time and item alone need no scan.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::{ControlFlow, Range},
    sync::Arc,
};

use hashbrown::HashMap;
use ringtail_analytics::{HOUR_MS, Sale, Zone};
use ringtail_api_model::Metric;
use ringtail_proto::{EventItem, HourStart, UnixMillis};
use ringtail_scan::{Field, Filter, sale_bytes};

use crate::{
    count::{CountedRow, Labeler, RowValue, SpanResult},
    count_visits::{ScanOutcome, VisitCounter},
    error::QueryError,
    groups::GroupVisitors,
    metric::Denominators,
    metric_value::MetricValue,
    order_groups::OrderGroups,
    plan::{QueryPlan, Span},
    sales_metric::{SalesSums, includes_refunds},
};

/// Hours are read together if at most this much time lies between them.
const GAP_MS_MAX: i64 = 6 * HOUR_MS;
/// The cost of reading one sale, relative to one filter test of a scan.
const SALE_COST: usize = 200;
const SALES_PER_POLL: usize = 64;

/// The approximate memory of a row, and of one of its buyers.
const ROW_BYTES: usize = 1_000;
const BUYER_BYTES: usize = 16;

/// Receives the bucket of a sale, the sale, and the groups among which its event is, if it matches.
type EachSale<'a> = dyn FnMut(usize, &Sale, Option<&OrderGroups>) -> Result<(), QueryError> + 'a;

/// The sums of each row, by its bucket and its values.
type RowSums = HashMap<(usize, Vec<RowValue>), SalesSums>;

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
        let _permit = visits.lane.acquire(visits.site.id, visits.is_cancelled)?;
        let mut result = SpanResult::empty(plan, Denominators::default(), GroupVisitors::default());
        let labeler = Labeler::new(plan, visits.source);
        let currency = visits.site.currency.as_ref().map(|currency| currency.code);
        for ((bucket, values), sums) in self.sums(&mut result)? {
            let metrics = plan
                .metrics
                .iter()
                .map(|metric| sums.value(*metric, currency));
            result.rows.push(CountedRow {
                bucket,
                labels: labeler.labels(&values),
                values,
                metrics: metrics.collect(),
            });
        }
        Ok(result)
    }

    /// Returns the sums of each row, and records their accuracy in `result`.
    fn sums(&self, result: &mut SpanResult) -> Result<RowSums, QueryError> {
        let (item_filter, filter) = self.plan.filters.to_filter().split_items();
        let values = self
            .plan
            .values
            .iter()
            .filter(|value| value.cycle.is_none());
        let fields = values.map(|value| value.field.clone());
        let fields: Vec<Field> = fields.filter(|field| !field.is_item_field()).collect();
        // A sale whose event was not found belongs to the remainder, unless the query may have excluded that event.
        let is_selective = !filter.is_everything()
            || fields
                .iter()
                .any(|field| matches!(field, Field::Goal | Field::PropertyName));
        let unattributed =
            Vec::from_iter((!is_selective).then(|| vec![RowValue::Remainder; fields.len()]));
        let is_by_item = self
            .plan
            .values
            .iter()
            .any(|value| value.field.is_item_field());
        let needs_item = !item_filter.is_everything() || is_by_item;
        let (currency, rows_max) = (
            self.visits.site.currency.as_ref(),
            self.visits.lane.limits.rows_max,
        );
        let mut sums = RowSums::new();
        if self.plan.has_expired_sales_totals() {
            let range = self.span.range.start..self.span.range.end;
            for total in self.visits.source.expired_sales(range, self.visits.rows)?.0 {
                let bucket = self
                    .span
                    .buckets
                    .partition_point(|bucket| bucket.end.0 <= total.hour.0);
                sums.entry((bucket, Vec::new()))
                    .or_default()
                    .add_expired(&total, currency);
            }
        }
        let links = self
            .plan
            .metrics
            .contains(&Metric::Buyers)
            .then(|| self.visits.user_links())
            .transpose()?;
        let sums_items = self
            .plan
            .metrics
            .iter()
            .any(|it| matches!(it, Metric::ItemQuantity | Metric::ItemRevenue));
        let (mut lacks_visits, memory) = (false, self.visits.scans.memory().reservation());
        // Most sales belong to a known row, so they share one key instead of allocating their own.
        let mut key = (0, Vec::new());
        self.for_each_attributed_sale(&filter, &fields, result, &mut |bucket, sale, scanned| {
            let summarized = self.visits.summarized_groups(sale, &filter, &fields)?;
            lacks_visits |= summarized.is_some() && filter.tests_other_events();
            let mut add = |key: &(usize, Vec<RowValue>),
                           items: &mut dyn Iterator<Item = &EventItem>| {
                let row = match sums.get_mut(key) {
                    Some(row) => row,
                    None => {
                        memory.grow(ROW_BYTES)?;
                        sums.entry(key.clone()).or_default()
                    }
                };
                row.add(sale, items, currency);
                let buyer = links.as_ref().and_then(|links| links.buyer(sale));
                memory.grow(
                    usize::from(buyer.is_some_and(|buyer| row.buyers.insert(buyer))) * BUYER_BYTES,
                )
            };
            let mut scanned = scanned
                .filter(|_| summarized.is_none())
                .into_iter()
                .flat_map(|it| it.of(sale))
                .peekable();
            let others = summarized
                .as_ref()
                .or(scanned.peek().is_none().then_some(&unattributed));
            for group in scanned.chain(others.into_iter().flatten().map(Vec::as_slice)) {
                if !needs_item {
                    key.0 = bucket;
                    key.1.clear();
                    key.1.extend(self.row_values(group, sale, None));
                    add(&key, &mut sale.items.iter().filter(|_| sums_items))?;
                    continue;
                }
                let mut rows: BTreeMap<Vec<RowValue>, Vec<&EventItem>> = BTreeMap::new();
                for item in sale
                    .items
                    .iter()
                    .filter(|item| item_filter.matches_item(&|field| field.of(item)))
                {
                    rows.entry(self.row_values(group, sale, Some(item)).collect())
                        .or_default()
                        .push(item);
                }
                for (values, items) in rows {
                    add(&(bucket, values), &mut items.into_iter())?;
                }
            }
            if sums.len() > rows_max {
                Err(QueryError::TooManyRows(rows_max))
            } else {
                Ok(())
            }
        })?;
        result.lacks_visits = lacks_visits;
        Ok(sums)
    }

    /// Returns the values of all dimensions, given those that come from the order's event. Like its time bucket, the
    /// weekday and hour of a refund are its own and not those of its order.
    fn row_values(
        &self,
        of_event: &[RowValue],
        sale: &Sale,
        item: Option<&EventItem>,
    ) -> impl Iterator<Item = RowValue> {
        let (zone, mut of_event) = (self.visits.source.zone(), of_event.iter().cloned());
        self.plan
            .values
            .iter()
            .filter_map(move |value| match (value.cycle, &value.field) {
                (Some(cycle), _) => Some(RowValue::Text(cycle.value(zone, sale.time))),
                (None, Field::Item(field)) => Some(RowValue::Text(field.of(item?).into())),
                (None, _) => of_event.next(),
            })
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
        let mut budget = visits.lane.limits.tests_max;
        let mut visit = |sale: &Sale| {
            budget = budget
                .checked_sub(SALE_COST)
                .ok_or(QueryError::TooManyEvents)?;
            if (budget / SALE_COST).is_multiple_of(SALES_PER_POLL) && visits.poll() {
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
            .for_each_sale(range, &mut |sale| {
                outcome = visit(sale);
                match outcome {
                    Ok(()) => ControlFlow::Continue(()),
                    Err(_) => ControlFlow::Break(()),
                }
            })
            .map_err(|error| visits.scan_error(error))?;
        outcome
    }

    /// Like [`Self::for_each_sale`], with the values that the event of each order has in some fields.
    fn for_each_attributed_sale(
        &self,
        filter: &Filter,
        fields: &[Field],
        result: &mut SpanResult,
        each: &mut EachSale<'_>,
    ) -> Result<(), QueryError> {
        if fields.is_empty() && filter.is_everything() {
            return self.for_each_sale(&mut |bucket, sale| each(bucket, sale, None));
        }

        let (span, zone) = (
            self.span.range.start..self.span.range.end,
            self.visits.source.zone(),
        );
        let mut find = |ranges: &[Range<UnixMillis>]| {
            let groups = OrderGroups::find(self.visits, filter, fields, ranges)?;
            // An hour at the edge of the span can be read twice.
            result.overflow_events = result.overflow_events.max(groups.unlisted_events);
            result.lacks_values |= groups.lacks_values;
            Ok::<_, QueryError>(groups)
        };
        // Few sales have their event outside the span. Most of them refund earlier orders.
        let (mut in_span, mut outside, memory) =
            (None, Vec::new(), self.visits.scans.memory().reservation());
        self.for_each_sale(&mut |bucket, sale| match sale.origin {
            None => each(bucket, sale, None),
            Some(origin) if span.contains(&origin.time) => {
                if in_span.is_none() {
                    in_span = Some(find(std::slice::from_ref(&span))?);
                }
                each(bucket, sale, in_span.as_ref())
            }
            Some(origin) => {
                outside.push((zone.hour_of(origin.time), bucket, sale.clone()));
                Ok(memory.grow(sale_bytes(sale))?)
            }
        })?;
        let groups = find(&hour_ranges(
            zone,
            outside.iter().map(|(hour, ..)| *hour).collect(),
        ))?;
        outside
            .iter()
            .try_for_each(|(_, bucket, sale)| each(*bucket, sale, Some(&groups)))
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
