//! The contribution of single visits to a metric. They are counted by the same fold as reports.

use std::ops::Range;

use ringtail_analytics::block::{HitKind, IdMap};
use ringtail_proto::{CurrencyCode, UnixMillis};

use super::{
    analyzer::Analyzer,
    matcher::EventMatcher,
    visit::{ALL_TIME, Visit, VisitEvent},
    window::Window,
};
use crate::{
    Filter, Measure, ScanError, ScanQuery, ScanRow, event_set::MatchBitmaps, fold::ScanFold,
};

/// The approximate memory of an entry in [`MetricPeriod::sales`].
const SALE_BYTES: usize = 150;

/// The part of a metric that comes from one visit or order, in one currency.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Contribution {
    /// The term of the sum, or of the numerator.
    pub value: f64,
    /// The term of the denominator of a [`MetricShape::Mean`].
    pub base: f32,
    /// For a sum of revenue, the number of purchases.
    pub purchases: f32,
    /// The currency of `value`.
    pub currency: Option<CurrencyCode>,
}

/// The way in which contributions combine into a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricShape {
    /// The sum of the values.
    Sum,
    /// The sum of the values divided by the sum of the bases.
    Mean,
    /// The number of visitors with a value.
    Visitors,
    /// The number of people with a value.
    People,
    /// The visitors with a value as a percentage of all visitors.
    VisitorShare,
}

/// Appends the contributions of a visit, given the row of a report that counts only this visit.
type Contribute<'a> = dyn Fn(&ScanRow, &mut Vec<Contribution>) + Sync + 'a;

/// The definition of a metric in terms of single visits.
pub struct VisitMetric<'a> {
    /// The way in which the contributions combine.
    pub shape: MetricShape,
    /// The measures that `contribute` reads.
    pub measures: &'a [Measure],
    /// Appends the contributions of a visit, given the row of a report that counts only this visit.
    pub contribute: Box<Contribute<'a>>,
}

/// A period with the sales that a metric takes from the ledger.
pub struct MetricPeriod {
    /// The period.
    pub range: Range<i64>,
    /// The contributions of the period's orders and refunds, by the mark of the order, or under 0 if it is unknown.
    pub sales: IdMap<u64, Vec<Contribution>>,
    /// The ranges outside the period that contain visits of those orders.
    pub other_ranges: Vec<Range<i64>>,
}

impl Analyzer<'_> {
    /// Returns the query for the totals of a period.
    pub(super) fn totals_query(
        &self,
        period: &Range<i64>,
        filter: &Filter,
        measures: &[Measure],
    ) -> ScanQuery {
        ScanQuery {
            filter: filter.clone(),
            group_by: Vec::new(),
            buckets: vec![UnixMillis(period.start)..UnixMillis(period.end)],
            goals: self.source.scan.view.settings().goals.to_vec(),
            measures: measures.to_vec(),
        }
    }

    /// Reads all visits that can contribute to a metric. A visit can occur in several windows.
    pub(super) fn read_contributing<T: Send>(
        &self,
        period: &MetricPeriod,
        each: impl Fn(&mut Window<'_>) -> Result<T, ScanError> + Sync,
    ) -> Result<Vec<T>, ScanError> {
        self.track_memory(period.sales.len() * SALE_BYTES);
        let mut windows = self.read(&period.range, &each)?;
        windows.extend(self.read_ranges(&period.other_ranges, &each)?);
        Ok(windows)
    }
}

/// Finds the contributions of a window's visits.
pub(super) struct MetricReader<'a> {
    metric: &'a VisitMetric<'a>,
    period: &'a MetricPeriod,
    fold: ScanFold<'a>,
    /// Matches the orders that pass the filter, if the metric counts any.
    orders: Option<EventMatcher<'a>>,
    /// The events that represent an order. Testing them first is faster than the filter.
    order_events: MatchBitmaps,
    events: Vec<VisitEvent>,
    /// The contributions of the last visit.
    pub(super) contributions: Vec<Contribution>,
}

impl<'a> MetricReader<'a> {
    /// Creates a reader. `query` is the [`Analyzer::totals_query`] of the metric.
    pub(super) fn new<'w: 'a>(
        window: &mut Window<'w>,
        query: &'a ScanQuery,
        metric: &'a VisitMetric<'a>,
        period: &'a MetricPeriod,
    ) -> Self {
        let orders = Filter::All(vec![Filter::orders(), query.filter.split_items().1]);
        Self {
            metric,
            period,
            fold: window.fold(query),
            orders: (!period.sales.is_empty()).then(|| EventMatcher::new(window, &orders)),
            order_events: MatchBitmaps::default(),
            events: Vec::new(),
            contributions: Vec::new(),
        }
    }

    /// Finds the contributions of a visit. Returns whether it is attended and has a matching event in the period.
    pub(super) fn read(&mut self, visit: &Visit<'_, '_>) -> Result<bool, ScanError> {
        self.contributions.clear();
        let row = self.fold.count_alone(visit.segments);
        (self.metric.contribute)(row, &mut self.contributions);
        if let Some(orders) = &mut self.orders
            && visit.segments.iter().any(|it| {
                it.has_details(&mut self.order_events, |it| {
                    it.values_of(HitKind::ORDER).next().is_some()
                })
            })
            && orders.search(visit)
        {
            visit.list_events(&ALL_TIME, &mut self.events)?;
            let marks = self
                .events
                .iter()
                .filter(|event| orders.matches(event))
                .filter_map(|event| visit.order_mark(event));
            self.contributions.extend(
                marks
                    .filter_map(|mark| self.period.sales.get(&mark))
                    .flatten(),
            );
        }
        Ok(row.cell.events > 0 && visit.attributes.is_attended)
    }
}
