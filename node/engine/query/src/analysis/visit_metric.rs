//! The metrics of reports, expressed as contributions of single visits and orders.

use ringtail_analytics::{ReportingCurrency, Sale};
use ringtail_api_model::{Aggregation, Metric};
use ringtail_proto::{CurrencyCode, EventItem};
use ringtail_scan::{Contribution, MetricPeriod, MetricShape, ScanRow, VisitMetric};

use super::context::AnalysisContext;
use crate::{
    QueryError,
    buckets::Bucket,
    count_sales::SalesCounter,
    count_visits::VisitCounter,
    metric::measures,
    period::TimeRange,
    plan::{Grain, Span},
};

impl AnalysisContext<'_> {
    /// Returns the metric of the request.
    pub(super) fn metric(&self) -> Metric {
        self.plan
            .metrics
            .first()
            .copied()
            .unwrap_or(Metric::Visitors)
    }

    /// Returns a period with the contributions of its sales, if the metric comes from the ledger.
    pub(super) fn metric_period(
        &self,
        range: &TimeRange,
        visits: &VisitCounter<'_>,
    ) -> Result<MetricPeriod, QueryError> {
        let mut period = MetricPeriod {
            range: range.millis(),
            sales: Default::default(),
            other_ranges: Vec::new(),
        };
        let metric = self.metric();
        if !metric.is_sales_metric() {
            return Ok(period);
        }
        let span = Span {
            range: *range,
            buckets: vec![Bucket::whole(range)],
            grain: Ok(Grain::Hours),
        };
        let (item_filter, _) = self.plan.filters.to_filter().split_items();
        let counter = SalesCounter {
            visits,
            plan: &self.plan,
            span: &span,
        };
        let ranges = counter.origin_ranges(|sale| {
            let items: Vec<_> = sale
                .items
                .iter()
                .filter(|item| item_filter.matches_item(&|field| field.of(item)))
                .collect();
            if item_filter.is_everything() || !items.is_empty() {
                let contribution =
                    sale_contribution(metric, sale, &items, self.site.currency.as_ref());
                period
                    .sales
                    .entry(sale.origin.map_or(0, |origin| origin.mark))
                    .or_default()
                    .extend(contribution);
            }
        })?;
        period.other_ranges = ranges
            .iter()
            .map(|it| it.start.0..it.end.0)
            .filter(|it| *it != period.range)
            .collect();
        Ok(period)
    }
}

pub(super) fn by_visit(metric: Metric) -> VisitMetric<'static> {
    let shape = match metric.aggregation() {
        Aggregation::Sum => MetricShape::Sum,
        Aggregation::Distinct if matches!(metric, Metric::Users | Metric::Buyers) => {
            MetricShape::People
        }
        Aggregation::Distinct => MetricShape::Visitors,
        Aggregation::Share if metric == Metric::Percentage => MetricShape::Visitors,
        Aggregation::Share => MetricShape::VisitorShare,
        Aggregation::Mean | Aggregation::Rate | Aggregation::Percentile => MetricShape::Mean,
    };
    VisitMetric {
        shape,
        measures: if metric == Metric::Users {
            &[]
        } else {
            measures(metric)
        },
        contribute: Box::new(move |row, contributions| contribute(metric, row, contributions)),
    }
}

/// Returns whether the contributions count purchases.
pub(super) const fn is_revenue_sum(metric: Metric) -> bool {
    metric.is_money()
        && matches!(metric.aggregation(), Aggregation::Sum)
        && !matches!(metric, Metric::Refunds)
}

fn contribute(metric: Metric, row: &ScanRow, contributions: &mut Vec<Contribution>) {
    let cell = &row.cell;
    let [lcp, inp, cls] = row.vitals.samples();
    let mean = |samples: &[u32], unit| {
        (
            samples.iter().copied().map(u64::from).sum(),
            unit,
            samples.len() as u64,
        )
    };
    let (sum, unit, base): (u64, f64, u64) = match metric {
        Metric::Visitors
        | Metric::Percentage
        | Metric::Users
        | Metric::ConversionRate
        | Metric::GroupConversionRate => (row.visitors, 1.0, 0),
        Metric::Visits => (cell.visits, 1.0, 0),
        Metric::Pageviews => (cell.pageviews, 1.0, 0),
        Metric::Events => (cell.events, 1.0, 0),
        Metric::EngagedVisits => (cell.engaged_visits, 1.0, 0),
        Metric::Bounces => (cell.bounces, 1.0, 0),
        Metric::BounceRate => (cell.bounces, 100.0, row.bounce_base_visits),
        Metric::VisitPageviews | Metric::ViewsPerVisit => {
            (cell.visit_pageviews, 1.0, cell.entrances)
        }
        Metric::TotalVisitDuration | Metric::VisitDuration => {
            (cell.duration_ms, 0.001, cell.entrances)
        }
        Metric::ScrollDepth => (cell.scroll_sum, 1.0, cell.scroll_count),
        Metric::TimeOnPage => (cell.engaged_ms, 0.001, row.engaged_time_visits),
        Metric::Lcp => mean(lcp, 1.0),
        Metric::Inp => mean(inp, 1.0),
        Metric::Cls => mean(cls, 0.001),
        Metric::TotalRevenue | Metric::AverageRevenue => {
            let sums = cell.revenue.iter();
            return contributions.extend(
                sums.map(|sum| money(metric, (sum.currency, sum.amount_micros), sum.events.max(1))),
            );
        }
        Metric::Buyers
        | Metric::Orders
        | Metric::AverageOrderValue
        | Metric::GrossRevenue
        | Metric::Refunds
        | Metric::NetRevenue
        | Metric::ItemQuantity
        | Metric::ItemRevenue => return,
    };
    if sum > 0 || base > 0 {
        contributions.push(Contribution {
            value: sum as f64 * unit,
            base: base as f32,
            ..Contribution::default()
        });
    }
}

fn money(metric: Metric, (currency, micros): (CurrencyCode, i128), events: u64) -> Contribution {
    Contribution {
        value: micros as f64 / 1e6,
        base: events as f32,
        purchases: if is_revenue_sum(metric) && micros > 0 {
            events as f32
        } else {
            0.0
        },
        currency: Some(currency),
    }
}

/// Returns the contribution of an order with its matching items, or of a refund.
fn sale_contribution(
    metric: Metric,
    sale: &Sale,
    items: &[&EventItem],
    currency: Option<&ReportingCurrency>,
) -> Option<Contribution> {
    let count = |value: f64| {
        Some(Contribution {
            value,
            ..Contribution::default()
        })
    };
    let amount = match metric {
        Metric::Orders | Metric::Buyers => return count(1.0),
        Metric::ItemQuantity => {
            return count(items.iter().map(|item| f64::from(item.quantity)).sum());
        }
        Metric::ItemRevenue => {
            let amounts = items
                .iter()
                .filter_map(|item| sale.reported_item_amount(item, currency));
            amounts.reduce(|(currency, sum), (_, micros)| (currency, sum.saturating_add(micros)))
        }
        Metric::Refunds if !sale.is_refund => None,
        Metric::NetRevenue if sale.is_refund => sale
            .reported_amount(currency)
            .map(|(currency, micros)| (currency, -micros)),
        _ => sale.reported_amount(currency),
    };
    amount.map(|amount| money(metric, amount, 1))
}
