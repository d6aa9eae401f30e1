//! Computes the sales metrics of a span from the ledger.
//!
//! An order and its refunds take their dimension values from the event that represents the order in a visit. A scan
//! finds those events. Totals and reports by time and item alone need no scan.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    ops::{ControlFlow, Range},
    sync::Arc,
};

use ringtail_analytics::{HOUR_MS, Sale, Zone, block::IdSet};
use ringtail_api_model::Metric;
use ringtail_proto::{EventItem, HourStart, UnixMillis};
use ringtail_scan::{Field, Filter, Matcher};

use crate::{
    count::{CountedRow, Labeler, RowValue, SpanResult},
    count_visits::{ScanOutcome, VisitCounter},
    error::QueryError,
    groups::GroupVisitors,
    metric::Denominators,
    metric_value::MetricValue,
    plan::{QueryPlan, Span},
    sales_metric::{SalesSums, includes_refunds},
};

/// Hours are read together if at most this much time lies between them.
const GAP_MS_MAX: i64 = 6 * HOUR_MS;
/// The cost of reading one sale, relative to one filter test of a scan.
const SALE_COST: usize = 200;

/// The number of sales whose events are looked up together. It is below the limit on rows of the fast lane.
const BATCH_SALES: usize = 16_000;

/// The approximate memory of a row, of one of its buyers, and of a sale or one of its items.
const ROW_BYTES: usize = 1_000;
const BUYER_BYTES: usize = 16;
const SALE_BYTES: usize = 300;

/// Receives the bucket of a sale, the sale, and its groups if its event matches.
type EachSale<'a> =
    dyn FnMut(usize, &Sale, Option<&[Vec<RowValue>]>) -> Result<(), QueryError> + 'a;

/// The values of the dimensions other than items and cycles, by the mark of the order. Grouping by goal can give an order several.
type Attribution = HashMap<u64, Vec<Vec<RowValue>>>;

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
    fn sums(
        &self,
        result: &mut SpanResult,
    ) -> Result<HashMap<(usize, Vec<RowValue>), SalesSums>, QueryError> {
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
        let mut sums: HashMap<_, SalesSums> = HashMap::new();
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
        let (mut lacks_visits, mut buyers, memory) =
            (false, 0, self.visits.scans.memory().reservation());
        self.for_each_attributed_sale(&filter, &fields, result, &mut |bucket, sale, scanned| {
            let summarized = self.visits.summarized_groups(sale, &filter, &fields)?;
            lacks_visits |= summarized.is_some() && filter.tests_other_events();
            for group in summarized.as_deref().or(scanned).unwrap_or(&unattributed) {
                let mut rows: BTreeMap<Vec<RowValue>, Vec<&EventItem>> = BTreeMap::new();
                if needs_item {
                    let is_match =
                        |item: &&EventItem| item_filter.matches_item(&|field| field.of(item));
                    for item in sale.items.iter().filter(is_match) {
                        rows.entry(self.row_values(group, sale, Some(item)))
                            .or_default()
                            .push(item);
                    }
                } else {
                    rows.insert(
                        self.row_values(group, sale, None),
                        sale.items.iter().collect(),
                    );
                }
                for (values, items) in rows {
                    let row = sums.entry((bucket, values)).or_default();
                    row.add(sale, &items, currency);
                    let buyer = links.as_ref().and_then(|links| links.buyer(sale));
                    buyers += usize::from(buyer.is_some_and(|buyer| row.buyers.insert(buyer)));
                }
            }
            memory.resize(sums.len() * ROW_BYTES + buyers * BUYER_BYTES)?;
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
    ) -> Vec<RowValue> {
        let (zone, mut of_event) = (self.visits.source.zone(), of_event.iter().cloned());
        let values =
            self.plan
                .values
                .iter()
                .filter_map(|value| match (value.cycle, &value.field) {
                    (Some(cycle), _) => Some(RowValue::Text(cycle.value(zone, sale.time))),
                    (None, Field::Item(field)) => Some(RowValue::Text(field.of(item?).into())),
                    (None, _) => of_event.next(),
                });
        values.collect()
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
            if visits.poll() {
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
        let (range, mut outcome) = ((self.span.range.start, self.span.range.end), Ok(()));
        visits
            .source
            .for_each_sale(range, visits.rows, &mut |sale| {
                outcome = visit(sale);
                match outcome {
                    Ok(()) => ControlFlow::Continue(()),
                    Err(_) => ControlFlow::Break(()),
                }
            })?;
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

        let mut flush = |batch: &mut Vec<(usize, Sale)>| {
            let attribution = self.attribute(batch, filter, fields, result)?;
            batch.drain(..).try_for_each(|(bucket, sale)| {
                let groups = sale.origin.and_then(|origin| attribution.get(&origin.mark));
                each(bucket, &sale, groups.map(Vec::as_slice))
            })
        };
        let (mut batch, memory) = (Vec::new(), self.visits.scans.memory().reservation());
        self.for_each_sale(&mut |bucket, sale| {
            if batch.is_empty() {
                memory.shrink_to(0);
            }
            memory.grow((1 + sale.items.len()) * SALE_BYTES)?;
            batch.push((bucket, sale.clone()));
            if batch.len() < BATCH_SALES {
                Ok(())
            } else {
                flush(&mut batch)
            }
        })?;
        flush(&mut batch)
    }

    /// Finds the events of some sales that match the filter.
    fn attribute(
        &self,
        sales: &[(usize, Sale)],
        filter: &Filter,
        fields: &[Field],
        result: &mut SpanResult,
    ) -> Result<Attribution, QueryError> {
        let (zone, origins) = (
            self.visits.source.zone(),
            sales.iter().filter_map(|(_, sale)| sale.origin),
        );
        let ranges = hour_ranges(
            zone,
            origins
                .clone()
                .map(|origin| zone.hour_of(origin.time))
                .collect(),
        );
        let scanner = self.visits.value_scanner(if self.plan.needs_history() {
            &ranges
        } else {
            &[]
        })?;
        let marks: IdSet<u64> = origins.map(|origin| origin.mark).collect();
        let is_wanted =
            Matcher::new(move |mark| mark.parse::<u64>().is_ok_and(|mark| marks.contains(&mark)));
        let filter = Filter::All(vec![
            Filter::Value(Field::OrderMark, is_wanted),
            filter.clone(),
        ]);
        let (fields, mut attribution, mut overflow_events) = (
            [fields, &[Field::OrderMark]].concat(),
            Attribution::new(),
            0,
        );
        for range in ranges {
            let found = scanner.group(filter.clone(), &fields, range)?;
            overflow_events += found.unlisted_events;
            // Several batches can read the same hours.
            result.overflow_events = result.overflow_events.max(overflow_events);
            result.lacks_values |= found.lacks_values;
            for mut row in found.rows {
                if let Some(mark) = row
                    .values
                    .pop()
                    .flatten()
                    .and_then(|mark| mark.parse().ok())
                {
                    let values = row.values.into_iter().map(RowValue::from).collect();
                    attribution.entry(mark).or_default().push(values);
                }
            }
        }
        Ok(attribution)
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
