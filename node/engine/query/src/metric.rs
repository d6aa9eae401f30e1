//! The computation of the catalogue's metrics from a cell. They are defined in `ops/docs/definitions.md`.

use ringtail_analytics::{Cell, RevenueSum};
use ringtail_api_model::{Metric, MoneyCell};
use ringtail_scan::Measure;

use crate::{
    metric_value::{MetricValue, MoneyValue},
    sales_metric::SalesSums,
};

/// The stored sums from which a metric can be computed without a scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StoredSums {
    /// The sums of minutes and of hours. Realtime reports need the former.
    Minutes,
    /// The sums of hours.
    Hours,
    /// The sums of hours, although a scan is more accurate.
    Imprecise,
    /// Only a scan can compute the metric.
    None,
}

/// The rounding of shares of visitors, and of their changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rounding {
    TwoDecimals,
    None,
}

impl Rounding {
    pub(crate) fn apply(self, value: f64) -> f64 {
        match self {
            Self::TwoDecimals => two_decimals(value),
            Self::None => value,
        }
    }
}

/// The denominators of a row's rates.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Denominators {
    /// The visitors of the whole range.
    pub(crate) range: VisitorCount,
    /// The visitors of the whole range who could have met the requested goals.
    pub(crate) converting: VisitorCount,
    /// Like `converting`, but restricted to the row's other dimension values.
    pub(crate) group: VisitorCount,
}

/// A number of visitors and its relative standard error.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct VisitorCount {
    pub(crate) count: u64,
    pub(crate) error: f64,
}

impl VisitorCount {
    /// Creates an exact count.
    pub(crate) const fn exact(count: u64) -> Self {
        Self { count, error: 0.0 }
    }

    /// Returns the visitors of a cell, capped at `visitors_max`. If the bucket spans a day or more, few visits began
    /// before it, so its visits are a cap too.
    pub(crate) fn from_cell(cell: &Cell, visitors_max: Option<u64>, spans_day: bool) -> Self {
        Self {
            count: capped_visitors(cell, visitors_max, spans_day),
            error: cell.visitors.relative_error(),
        }
    }
}

/// The inputs for the metrics of one row.
#[derive(Clone, Copy)]
pub(crate) struct MetricInputs<'a> {
    pub(crate) cell: &'a Cell,
    pub(crate) capped_visitors: VisitorCount,
    /// The number of visits that the bounce rate is based on.
    pub(crate) entry_visits: u64,
    /// The number of visits that the engaged time is based on.
    pub(crate) visits_with_engagement: u64,
    pub(crate) users: u64,
    /// The 75th percentiles of LCP and INP in milliseconds, and of CLS in thousandths.
    pub(crate) vitals: [Option<u32>; 3],
}

impl<'a> MetricInputs<'a> {
    /// Creates the inputs from a summed cell.
    pub(crate) const fn new(cell: &'a Cell, visitors: VisitorCount) -> Self {
        Self {
            cell,
            capped_visitors: visitors,
            entry_visits: cell.entrances,
            // Most visits that report engaged time also report scroll depth.
            visits_with_engagement: cell.scroll_count,
            users: 0,
            vitals: [None; 3],
        }
    }
}

/// Returns the visitor count of a cell. An estimate is capped by the counts that are known exactly.
fn capped_visitors(cell: &Cell, visitors_max: Option<u64>, spans_day: bool) -> u64 {
    let estimate = cell.visitors.estimate();
    if cell.visitors.is_exact() {
        return estimate;
    }
    let visits = (spans_day && cell.visits > 0).then_some(cell.visits);
    [Some(cell.events), visits, visitors_max]
        .into_iter()
        .flatten()
        .fold(estimate, u64::min)
}

/// Returns the sums that are stored for a metric, and the measures that a scan must collect for it in addition to events
/// and visitors.
const fn requirements(metric: Metric) -> (StoredSums, &'static [Measure]) {
    match metric {
        Metric::Visitors | Metric::Pageviews | Metric::Events | Metric::Percentage => {
            (StoredSums::Minutes, &[])
        }
        Metric::Visits | Metric::ConversionRate => (StoredSums::Hours, &[]),
        Metric::ViewsPerVisit
        | Metric::BounceRate
        | Metric::VisitDuration
        | Metric::Bounces
        | Metric::VisitPageviews
        | Metric::TotalVisitDuration => (StoredSums::Hours, &[Measure::WholeVisits]),
        Metric::TotalRevenue | Metric::AverageRevenue => (StoredSums::Hours, &[Measure::Revenue]),
        Metric::ScrollDepth => (StoredSums::Hours, &[Measure::Engagement]),
        Metric::TimeOnPage => (StoredSums::Imprecise, &[Measure::Engagement]),
        Metric::EngagedVisits => (
            StoredSums::Imprecise,
            &[Measure::WholeVisits, Measure::EngagedVisits],
        ),
        Metric::GroupConversionRate => (StoredSums::None, &[]),
        Metric::Users => (StoredSums::None, &[Measure::Users]),
        Metric::Lcp | Metric::Inp | Metric::Cls => (StoredSums::None, &[Measure::WebVitals]),
        // Sales come from the ledger, so they do not keep the other metrics of a query from using sums.
        Metric::Buyers
        | Metric::Orders
        | Metric::AverageOrderValue
        | Metric::GrossRevenue
        | Metric::Refunds
        | Metric::NetRevenue
        | Metric::ItemQuantity
        | Metric::ItemRevenue => (StoredSums::Hours, &[]),
    }
}

pub(crate) const fn stored_sums(metric: Metric) -> StoredSums {
    requirements(metric).0
}

pub(crate) const fn measures(metric: Metric) -> &'static [Measure] {
    requirements(metric).1
}

/// Computes a metric for one row.
pub(crate) fn compute(
    metric: Metric,
    inputs: MetricInputs<'_>,
    denominators: &Denominators,
    rounding: Rounding,
) -> MetricValue {
    let MetricInputs {
        cell,
        capped_visitors: visitors,
        vitals: [lcp, inp, cls],
        ..
    } = inputs;
    let share_of = |total: VisitorCount| share(visitors.count, total.count, rounding);
    match metric {
        Metric::Visitors => MetricValue::Integer(visitors.count),
        Metric::Visits => MetricValue::Integer(cell.visits),
        Metric::Pageviews => MetricValue::Integer(cell.pageviews),
        Metric::Events => MetricValue::Integer(cell.events),
        Metric::EngagedVisits => MetricValue::Integer(cell.engaged_visits),
        Metric::Bounces => MetricValue::Integer(cell.bounces),
        Metric::VisitPageviews => MetricValue::Integer(cell.visit_pageviews),
        Metric::TotalVisitDuration => MetricValue::Float(ratio(cell.duration_ms, 1000)),
        Metric::ViewsPerVisit | Metric::VisitDuration if cell.entrances == 0 => MetricValue::Absent,
        Metric::ViewsPerVisit => {
            MetricValue::Float(two_decimals(ratio(cell.visit_pageviews, cell.entrances)))
        }
        Metric::VisitDuration => rounded_integer(ratio(cell.duration_ms, cell.entrances) / 1000.0),
        Metric::BounceRate if inputs.entry_visits == 0 => MetricValue::Absent,
        Metric::BounceRate => rounded_integer(100.0 * ratio(cell.bounces, inputs.entry_visits)),
        Metric::ScrollDepth if cell.scroll_count == 0 => MetricValue::Absent,
        Metric::ScrollDepth => rounded_integer(ratio(cell.scroll_sum, cell.scroll_count)),
        Metric::TimeOnPage if cell.engaged_ms == 0 => MetricValue::Absent,
        Metric::TimeOnPage => {
            rounded_integer(ratio(cell.engaged_ms, inputs.visits_with_engagement.max(1)) / 1000.0)
        }
        Metric::Percentage => share_of(denominators.range),
        Metric::ConversionRate => share_of(denominators.converting),
        Metric::GroupConversionRate => share_of(denominators.group),
        Metric::TotalRevenue => MetricValue::Money(total_money(cell)),
        Metric::AverageRevenue => MetricValue::Money(average_money(cell)),
        Metric::Users => MetricValue::Integer(inputs.users),
        Metric::Lcp => lcp.map_or(MetricValue::Absent, |ms| MetricValue::Integer(ms.into())),
        Metric::Inp => inp.map_or(MetricValue::Absent, |ms| MetricValue::Integer(ms.into())),
        Metric::Cls => cls.map_or(MetricValue::Absent, |shift| {
            MetricValue::Float(ratio(shift.into(), 1000))
        }),
        // Rows that have sales are filled in afterwards.
        Metric::Buyers
        | Metric::Orders
        | Metric::AverageOrderValue
        | Metric::GrossRevenue
        | Metric::Refunds
        | Metric::NetRevenue
        | Metric::ItemQuantity
        | Metric::ItemRevenue => SalesSums::default().value(metric, None),
    }
}

/// Returns the value that a total without any activity shows if the metric is undefined. Clients of Plausible's API
/// expect zeros there.
pub(crate) const fn empty_total(metric: Metric) -> MetricValue {
    match metric {
        Metric::BounceRate | Metric::VisitDuration => MetricValue::Integer(0),
        Metric::ViewsPerVisit
        | Metric::Percentage
        | Metric::ConversionRate
        | Metric::GroupConversionRate => MetricValue::Float(0.0),
        _ => MetricValue::Absent,
    }
}

/// Returns the relative standard error of a metric, or 0 if it is exact.
pub(crate) fn relative_error(
    metric: Metric,
    visitors: VisitorCount,
    denominators: &Denominators,
) -> f64 {
    let part = visitors.error;
    match metric {
        Metric::Visitors => part,
        Metric::Percentage => part.hypot(denominators.range.error),
        Metric::ConversionRate => part.hypot(denominators.converting.error),
        Metric::GroupConversionRate => part.hypot(denominators.group.error),
        _ => 0.0,
    }
}

fn total_money(cell: &Cell) -> Vec<MoneyValue> {
    let by_currency = cell
        .revenue
        .chunk_by(|one, other| one.currency == other.currency);
    let total = |sums: &[RevenueSum]| {
        let micros = sums.iter().map(|sum| sum.amount_micros).sum();
        let sales = sums.iter().map(|sum| sum.events).sum();
        let amount = MoneyCell::new(sums.first()?.currency, micros, 1);
        Some(MoneyValue { amount, sales })
    };
    by_currency.filter_map(total).collect()
}

/// Averages over the events that have an amount in each currency. The oldest data lacks that count, so it is used only
/// if there is no other data, and is then averaged over all events.
fn average_money(cell: &Cell) -> Vec<MoneyValue> {
    let by_currency = cell
        .revenue
        .chunk_by(|one, other| one.currency == other.currency);
    let average = |sums: &[RevenueSum]| {
        let sum = sums.last()?;
        let events = match sum.events {
            0 => cell.events,
            events => events,
        };
        Some(MoneyValue {
            amount: MoneyCell::new(sum.currency, sum.amount_micros, events),
            sales: sum.events,
        })
    };
    by_currency.filter_map(average).collect()
}

fn ratio(part: u64, total: u64) -> f64 {
    if total == 0 {
        0.0
    } else {
        part as f64 / total as f64
    }
}

/// Returns a share in percent, capped at 100 because an estimated part can exceed its total.
fn share(part: u64, total: u64, rounding: Rounding) -> MetricValue {
    match total {
        0 => MetricValue::Absent,
        _ => MetricValue::Float(rounding.apply(100.0 * ratio(part, total)).min(100.0)),
    }
}

fn rounded_integer(value: f64) -> MetricValue {
    MetricValue::Integer(value.round() as u64)
}

fn two_decimals(value: f64) -> f64 {
    (value * 100.0).round() / 100.0
}
