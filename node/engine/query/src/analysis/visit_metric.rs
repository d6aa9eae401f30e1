//! The metrics of reports, expressed as contributions of single visits and orders.

use std::collections::HashMap;

use ringtail_analytics::{ReportingCurrency, Sale};
use ringtail_proto::{CurrencyCode, EventItem};
use ringtail_scan::{Contribution, MetricPeriod, MetricShape, ScanRow, VisitMetric};

use super::context::AnalysisContext;
use crate::{
    QueryError,
    buckets::Bucket,
    count_sales::SalesCounter,
    count_visits::VisitCounter,
    metric::Metric,
    period::TimeRange,
    plan::{Grain, Span},
    sales_metric::SalesMetric,
};

impl AnalysisContext<'_> {
    /// Returns the metric of the request.
    pub(super) fn metric(&self) -> Metric {
        self.plan
            .metrics
            .first()
            .copied()
            .unwrap_or(Metric::VisitorCount)
    }

    /// Returns a period with the contributions of its sales, if the metric comes from the ledger.
    pub(super) fn metric_period(
        &self,
        range: &TimeRange,
        visits: &VisitCounter<'_>,
    ) -> Result<MetricPeriod, QueryError> {
        let mut period = MetricPeriod {
            range: range.millis(),
            sales: HashMap::new(),
            other_ranges: Vec::new(),
        };
        let Metric::Sales(metric) = self.metric() else {
            return Ok(period);
        };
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

impl Metric {
    pub(super) fn by_visit(self) -> VisitMetric<'static> {
        let shape = match self {
            Self::VisitorCount | Self::Percentage => MetricShape::Visitors,
            Self::Users => MetricShape::People,
            Self::ConversionRate | Self::GroupConversionRate => MetricShape::VisitorShare,
            Self::ViewsPerVisit
            | Self::BounceRate
            | Self::VisitDuration
            | Self::ScrollDepth
            | Self::TimeOnPage
            | Self::AverageRevenue
            | Self::Lcp
            | Self::Inp
            | Self::Cls
            | Self::Sales(SalesMetric::AverageOrderValue) => MetricShape::Mean,
            _ => MetricShape::Sum,
        };
        VisitMetric {
            shape,
            measures: if self == Self::Users {
                &[]
            } else {
                self.measures()
            },
            contribute: Box::new(move |row, contributions| self.contribute(row, contributions)),
        }
    }

    /// Returns whether the contributions count purchases.
    pub(super) const fn is_revenue_sum(self) -> bool {
        matches!(
            self,
            Self::TotalRevenue
                | Self::Sales(
                    SalesMetric::GrossRevenue | SalesMetric::NetRevenue | SalesMetric::ItemRevenue
                )
        )
    }

    fn contribute(self, row: &ScanRow, contributions: &mut Vec<Contribution>) {
        let cell = &row.cell;
        let [lcp, inp, cls] = row.vitals.samples();
        let mean = |samples: &[u32], unit| {
            (
                samples.iter().copied().map(u64::from).sum(),
                unit,
                samples.len() as u64,
            )
        };
        let (sum, unit, base): (u64, f64, u64) =
            match self {
                Self::VisitorCount
                | Self::Percentage
                | Self::Users
                | Self::ConversionRate
                | Self::GroupConversionRate => (cell.events.min(1), 1.0, 0),
                Self::Visits => (cell.visits, 1.0, 0),
                Self::Pageviews => (cell.pageviews, 1.0, 0),
                Self::Events => (cell.events, 1.0, 0),
                Self::EngagedVisits => (cell.engaged_visits, 1.0, 0),
                Self::Bounces => (cell.bounces, 1.0, 0),
                Self::BounceRate => (cell.bounces, 100.0, row.bounce_base_visits),
                Self::VisitPageviews | Self::ViewsPerVisit => {
                    (cell.visit_pageviews, 1.0, cell.entrances)
                }
                Self::TotalVisitDuration | Self::VisitDuration => {
                    (cell.duration_ms, 0.001, cell.entrances)
                }
                Self::ScrollDepth => (cell.scroll_sum, 1.0, cell.scroll_count),
                Self::TimeOnPage => (cell.engaged_ms, 0.001, row.engaged_time_visits),
                Self::Lcp => mean(lcp, 1.0),
                Self::Inp => mean(inp, 1.0),
                Self::Cls => mean(cls, 0.001),
                Self::TotalRevenue | Self::AverageRevenue => {
                    let sums = cell.revenue.iter();
                    return contributions.extend(sums.map(|sum| {
                        self.money((sum.currency, sum.amount_micros), sum.events.max(1))
                    }));
                }
                Self::Sales(_) => return,
            };
        if sum > 0 || base > 0 {
            contributions.push(Contribution {
                value: sum as f64 * unit,
                base: base as f32,
                ..Contribution::default()
            });
        }
    }

    fn money(self, (currency, micros): (CurrencyCode, i128), events: u64) -> Contribution {
        Contribution {
            value: micros as f64 / 1e6,
            base: events as f32,
            purchases: if self.is_revenue_sum() && micros > 0 {
                events as f32
            } else {
                0.0
            },
            currency: Some(currency),
        }
    }
}

/// Returns the contribution of an order with its matching items, or of a refund.
fn sale_contribution(
    metric: SalesMetric,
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
        SalesMetric::Orders => return count(1.0),
        SalesMetric::ItemQuantity => {
            return count(items.iter().map(|item| f64::from(item.quantity)).sum());
        }
        SalesMetric::ItemRevenue => {
            let amounts = items
                .iter()
                .filter_map(|item| sale.reported_item_amount(item, currency));
            amounts.reduce(|(currency, sum), (_, micros)| (currency, sum.saturating_add(micros)))
        }
        SalesMetric::Refunds if !sale.is_refund => None,
        SalesMetric::NetRevenue if sale.is_refund => sale
            .reported_amount(currency)
            .map(|(currency, micros)| (currency, -micros)),
        _ => sale.reported_amount(currency),
    };
    amount.map(|amount| Metric::Sales(metric).money(amount, 1))
}
