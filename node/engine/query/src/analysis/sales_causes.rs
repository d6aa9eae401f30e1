//! Finds a product or a single order that explains a change in sales. The search among segments misses them, because it
//! compares visits.

use std::collections::BTreeMap;

use ringtail_api_model::{
    BeforeAndAfter, ChangeCause, ChangeFigures, ChangeKind, DateRangeSpec, Metric, StatsDimension,
    StatsFilter, StatsRow,
};
use ringtail_proto::CurrencyCode;

use super::{
    change_history::EarlierComparisons, context::AnalysisContext, visit_metric::is_revenue_sum,
};
use crate::{error::QueryError, period::TimeRange};

/// A cause must explain this fraction of the difference.
const DIFFERENCE_SHARE_MIN: f64 = 0.35;
/// A product's share of the orders must change by this many standard deviations.
const DEVIATIONS_MIN: f64 = 4.0;
/// A large order exceeds the largest of the other period by this factor, and is this fraction of its own period.
const LARGE_ORDER_FACTOR: f64 = 4.0;
const LARGE_ORDER_SHARE_MIN: f64 = 0.1;
/// With fewer other amounts, none of them is unusual.
const OTHER_ORDERS_MIN: f64 = 10.0;

/// The number of orders and the value of the metric, by product.
type Products = BTreeMap<String, (f64, f64)>;

/// The periods of a change in sales.
pub(super) struct SalesChange<'a> {
    pub(super) before: &'a [TimeRange],
    pub(super) history: &'a EarlierComparisons,
    pub(super) total: &'a ChangeFigures,
    pub(super) currency: Option<CurrencyCode>,
}

impl SalesChange<'_> {
    fn explains(&self, effect: f64) -> bool {
        let BeforeAndAfter { before, after } = self.total.value;
        let share = effect / (after.unwrap_or(0.0) - before.unwrap_or(0.0));
        (DIFFERENCE_SHARE_MIN..DIFFERENCE_SHARE_MIN.recip()).contains(&share)
    }

    /// Returns a number of a row, or its amount in the currency of the change.
    fn value(&self, row: &StatsRow, index: usize) -> f64 {
        let amounts = row.cell(index).into_iter().flat_map(|cell| cell.amounts());
        match self.currency {
            Some(code) => amounts
                .filter(|it| it.currency == code.as_str())
                .map(|it| it.value)
                .sum(),
            None => row.number(index).unwrap_or(0.0),
        }
    }

    fn cause(
        &self,
        dimension: StatsDimension,
        name: &str,
        [before, after]: [(f64, f64); 2],
        effect: f64,
    ) -> ChangeCause {
        let pair = |before, after| BeforeAndAfter {
            before: Some(before),
            after: Some(after),
        };
        ChangeCause {
            label: name.to_owned(),
            dimensions: vec![dimension.name().to_owned()],
            values: vec![name.to_owned()],
            filters: vec![StatsFilter::is(dimension, [name])],
            kind: ChangeKind::Rate,
            figures: ChangeFigures {
                value: pair(before.1, after.1),
                purchases: self.currency.map(|_| pair(before.0, after.0)),
                ..self.total.clone()
            },
            effect,
            share: None,
        }
    }
}

impl AnalysisContext<'_> {
    /// Returns the product whose share of the orders changed and explains the most.
    pub(super) fn product_cause(
        &self,
        change: &SalesChange<'_>,
    ) -> Result<Option<ChangeCause>, QueryError> {
        let metric = match self.metric() {
            metric @ (Metric::Orders | Metric::ItemQuantity) => metric,
            metric if is_revenue_sum(metric) => Metric::ItemRevenue,
            _ => return Ok(None),
        };
        let products = |periods: &[TimeRange]| {
            let (mut products, mut metrics) = (Products::new(), vec![Metric::Orders, metric]);
            metrics.dedup();
            for period in periods {
                for row in self.rows_by(StatsDimension::ItemName, &metrics, period)? {
                    let (orders, value) = products.entry(row.label().to_owned()).or_default();
                    *orders += row.count(0) as f64;
                    *value += change.value(&row, metrics.len() - 1);
                }
            }
            Ok::<_, QueryError>(products)
        };
        let (earlier, later) = (products(change.before)?, products(&[self.plan.main.range])?);
        let totals = [&earlier, &later].map(order_count);
        let candidates =
            earlier.keys().chain(later.keys()).filter_map(|name| {
                let [before, after] =
                    [&earlier, &later].map(|it| it.get(name).copied().unwrap_or_default());
                let mean_before = (
                    before.0 / change.before.len() as f64,
                    before.1 / change.before.len() as f64,
                );
                let (effect, deviations) = (
                    after.1 - mean_before.1,
                    share_deviations([before.0, after.0], totals),
                );
                (change.explains(effect) && deviations * effect.signum() > DEVIATIONS_MIN)
                    .then_some((name, [mean_before, after], effect, deviations))
            });
        let Some((name, figures, effect, deviations)) =
            candidates.max_by(|one, other| one.2.abs().total_cmp(&other.2.abs()))
        else {
            return Ok(None);
        };
        let history: Vec<_> = change
            .history
            .periods
            .chunks(1)
            .map(products)
            .collect::<Result<_, _>>()?;
        let mut ordinary =
            Vec::from_iter(change.history.pairs.iter().filter_map(|[before, after]| {
                let periods = [history.get(*before)?, history.get(*after)?];
                let own = periods.map(|it| it.get(name).map_or(0.0, |(orders, _)| *orders));
                Some(share_deviations(own, periods.map(order_count)).abs())
                    .filter(|it| it.is_finite())
            }));
        ordinary.sort_by(f64::total_cmp);
        let median = ordinary.get(ordinary.len() / 2).copied().unwrap_or(0.0);
        Ok((deviations.abs() > DEVIATIONS_MIN * median)
            .then(|| change.cause(StatsDimension::ItemName, name, figures, effect)))
    }

    /// Returns the sale that is far larger than all others and explains much of the difference.
    pub(super) fn large_order_cause(
        &self,
        change: &SalesChange<'_>,
    ) -> Result<Option<ChangeCause>, QueryError> {
        let metrics = match self.metric() {
            Metric::TotalRevenue => [Metric::AverageRevenue, Metric::Events],
            Metric::GrossRevenue | Metric::NetRevenue => {
                [Metric::AverageOrderValue, Metric::Orders]
            }
            _ => return Ok(None),
        };
        let mut sales = Vec::new();
        for (index, period) in change
            .before
            .iter()
            .chain([&self.plan.main.range])
            .enumerate()
        {
            let rows = self
                .rows_by(StatsDimension::Revenue, &metrics, period)?
                .into_iter();
            sales.extend(
                rows.map(|row| (change.value(&row, 0), index == change.before.len(), row))
                    .filter(|(amount, ..)| *amount > 0.0),
            );
        }
        sales.sort_by(|one, other| other.0.total_cmp(&one.0));
        let [(amount, is_after, row), others @ ..] = sales.as_slice() else {
            return Ok(None);
        };
        let share = (change.before.len() as f64).recip();
        let (figures, effect, total) = if *is_after {
            (
                [(0.0, 0.0), (1.0, *amount)],
                *amount,
                change.total.value.after,
            )
        } else {
            (
                [(share, amount * share), (0.0, 0.0)],
                -amount * share,
                change.total.value.before,
            )
        };
        let stands_out = row.count(1) == 1
            && others
                .iter()
                .map(|(.., row)| row.count(1) as f64)
                .sum::<f64>()
                >= OTHER_ORDERS_MIN
            && others.iter().all(|(other, period, _)| {
                period == is_after || other * LARGE_ORDER_FACTOR <= *amount
            })
            && effect.abs() >= LARGE_ORDER_SHARE_MIN * total.unwrap_or(0.0);
        Ok(
            (stands_out && change.explains(effect)).then(|| ChangeCause {
                label: format!(
                    "One order of {}",
                    self.metric().unit().format(*amount, change.currency)
                ),
                ..change.cause(StatsDimension::Revenue, row.label(), figures, effect)
            }),
        )
    }

    /// Runs a report on one period with the filters of the analysis.
    pub(super) fn rows_by(
        &self,
        dimension: StatsDimension,
        metrics: &[Metric],
        period: &TimeRange,
    ) -> Result<Vec<StatsRow>, QueryError> {
        if period.start >= period.end {
            return Ok(Vec::new());
        }
        let mut request = self.report.clone().by(dimension);
        request.date_range = DateRangeSpec::between(
            [period.start, period.end].map(|end| self.plan.calendar.rfc3339(end)),
        );
        request.include.compare = None;
        request.metrics = metrics.iter().copied().map(String::from).collect();
        match self.query(&request) {
            // The other findings of the analysis still hold.
            Err(QueryError::TooManyEvents | QueryError::TooManyRows(_)) => Ok(Vec::new()),
            response => Ok(response?.results),
        }
    }
}

fn order_count(products: &Products) -> f64 {
    products.values().map(|(orders, _)| orders).sum()
}

/// Returns the change of a share in standard deviations. The arcsine keeps the variance constant near zero.
fn share_deviations(own: [f64; 2], totals: [f64; 2]) -> f64 {
    let angle = |own: f64, total: f64| 2.0 * ((own + 0.375) / (total + 0.75)).sqrt().asin();
    (angle(own[1], totals[1]) - angle(own[0], totals[0]))
        / (totals[0].recip() + totals[1].recip()).sqrt()
}
