//! What can be counted, and how each count comes from a cell (`ops/docs/definitions.md`).

use ringtail_analytics::{Cell, Measure, RevenueSum};
use serde::{Serialize, Serializer};

use crate::money::MoneyValue;

/// Something that can be counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Metric {
    Visitors,
    Visits,
    Pageviews,
    ViewsPerVisit,
    BounceRate,
    VisitDuration,
    Events,
    ScrollDepth,
    Percentage,
    ConversionRate,
    AverageRevenue,
    TotalRevenue,
    TimeOnPage,
    EngagedVisits,
    GroupConversionRate,
}

/// The number of a metric in one row.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum MetricValue {
    /// Nothing to divide by, or never measured.
    Absent,
    Whole(u64),
    Real(f64),
    /// One currency gives an object, several give a list: they are never summed.
    Money(Vec<MoneyValue>),
}

/// What a row's rates are shares of.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Shares {
    /// Of the whole range.
    pub(crate) range: Visitors,
    /// Whoever might have met the goals that are asked for, in the whole range.
    pub(crate) converting: Visitors,
    /// The same with the row's other values.
    pub(crate) group: Visitors,
}

/// A number of visitors and its relative standard error.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Visitors {
    pub(crate) count: u64,
    pub(crate) error: f64,
}

impl Visitors {
    /// Counted one by one.
    pub(crate) const fn exactly(count: u64) -> Self {
        Self { count, error: 0.0 }
    }

    /// Of a cell among at most so many visitors. In a bucket of days hardly a visit began before it.
    pub(crate) fn of(cell: &Cell, visitors_max: Option<u64>, is_of_days: bool) -> Self {
        Self {
            count: visitors(cell, visitors_max, is_of_days),
            error: cell.visitors.relative_error(),
        }
    }
}

/// What the metrics of a row come from.
#[derive(Clone, Copy)]
pub(crate) struct Numbers<'a> {
    pub(crate) cell: &'a Cell,
    pub(crate) visitors: Visitors,
    /// The visits behind the bounces.
    pub(crate) entered: u64,
    /// The visits behind the engaged time.
    pub(crate) readers: u64,
}

impl<'a> Numbers<'a> {
    /// Of a cell that was summed.
    pub(crate) const fn new(cell: &'a Cell, visitors: Visitors) -> Self {
        Self {
            cell,
            visitors,
            entered: cell.entrances,
            // Whoever reads a page tells how far, mostly.
            readers: cell.scroll_count,
        }
    }
}

/// An estimate may come out above what is known exactly; then that counts.
fn visitors(cell: &Cell, visitors_max: Option<u64>, is_of_days: bool) -> u64 {
    let estimate = cell.visitors.estimate();
    if cell.visitors.is_exact() {
        return estimate;
    }
    let visits = (is_of_days && cell.visits > 0).then_some(cell.visits);
    [Some(cell.events), visits, visitors_max]
        .into_iter()
        .flatten()
        .fold(estimate, u64::min)
}

impl Metric {
    pub(crate) const ALL: [Self; 15] = [
        Self::Visitors,
        Self::Visits,
        Self::Pageviews,
        Self::ViewsPerVisit,
        Self::BounceRate,
        Self::VisitDuration,
        Self::Events,
        Self::ScrollDepth,
        Self::Percentage,
        Self::ConversionRate,
        Self::AverageRevenue,
        Self::TotalRevenue,
        Self::TimeOnPage,
        Self::EngagedVisits,
        Self::GroupConversionRate,
    ];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Visitors => "visitors",
            Self::Visits => "visits",
            Self::Pageviews => "pageviews",
            Self::ViewsPerVisit => "views_per_visit",
            Self::BounceRate => "bounce_rate",
            Self::VisitDuration => "visit_duration",
            Self::Events => "events",
            Self::ScrollDepth => "scroll_depth",
            Self::Percentage => "percentage",
            Self::ConversionRate => "conversion_rate",
            Self::AverageRevenue => "average_revenue",
            Self::TotalRevenue => "total_revenue",
            Self::TimeOnPage => "time_on_page",
            Self::EngagedVisits => "engaged_visits",
            Self::GroupConversionRate => "group_conversion_rate",
        }
    }

    pub(crate) fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|metric| metric.name() == name)
    }

    /// True for metrics over visits that start in the range: no event but an entry page has them.
    pub(crate) const fn is_of_entrances(self) -> bool {
        matches!(
            self,
            Self::ViewsPerVisit | Self::BounceRate | Self::VisitDuration | Self::EngagedVisits
        )
    }

    /// True for metrics that visits know better than sums do.
    pub(crate) const fn is_rough_in_sums(self) -> bool {
        matches!(self, Self::TimeOnPage | Self::EngagedVisits)
    }

    /// What visits are asked for beside events and visitors.
    pub(crate) const fn measures(self) -> &'static [Measure] {
        match self {
            Self::ScrollDepth | Self::TimeOnPage => &[Measure::Engagement],
            Self::TotalRevenue | Self::AverageRevenue => &[Measure::Revenue],
            Self::ViewsPerVisit | Self::BounceRate | Self::VisitDuration => &[Measure::WholeVisits],
            Self::EngagedVisits => &[Measure::WholeVisits, Measure::EngagedVisits],
            _ => &[],
        }
    }

    /// True for metrics that minutes and realtime keep.
    pub(crate) const fn is_of_minutes(self) -> bool {
        matches!(
            self,
            Self::Visitors | Self::Pageviews | Self::Events | Self::Percentage
        )
    }

    /// True when the metric is a percentage, whose change is a difference of points.
    pub(crate) const fn is_rate(self) -> bool {
        matches!(
            self,
            Self::BounceRate | Self::ConversionRate | Self::GroupConversionRate | Self::Percentage
        )
    }

    /// True when the metric says how many visitors there were, or which part of them.
    pub(crate) const fn is_of_visitors(self) -> bool {
        matches!(self, Self::Visitors) || self.is_share()
    }

    /// True when the metric needs the visitors of the whole site beside the row's cell.
    pub(crate) const fn is_share(self) -> bool {
        matches!(
            self,
            Self::Percentage | Self::ConversionRate | Self::GroupConversionRate
        )
    }

    /// The metric of a row.
    pub(crate) fn of(self, numbers: Numbers<'_>, shares: &Shares) -> MetricValue {
        let Numbers { cell, visitors, .. } = numbers;
        match self {
            Self::Visitors => MetricValue::Whole(visitors.count),
            Self::Visits => MetricValue::Whole(cell.visits),
            Self::Pageviews => MetricValue::Whole(cell.pageviews),
            Self::Events => MetricValue::Whole(cell.events),
            Self::EngagedVisits => MetricValue::Whole(cell.engaged_visits),
            Self::ViewsPerVisit => {
                MetricValue::Real(rounded(ratio(cell.visit_pageviews, cell.entrances), 2))
            }
            Self::BounceRate => whole(100.0 * ratio(cell.bounces, numbers.entered)),
            Self::VisitDuration => whole(ratio(cell.duration_ms, cell.entrances) / 1000.0),
            Self::ScrollDepth if cell.scroll_count == 0 => MetricValue::Absent,
            Self::ScrollDepth => whole(ratio(cell.scroll_sum, cell.scroll_count)),
            Self::TimeOnPage if cell.engaged_ms == 0 => MetricValue::Absent,
            Self::TimeOnPage => whole(ratio(cell.engaged_ms, numbers.readers.max(1)) / 1000.0),
            Self::Percentage => share(visitors.count, shares.range.count),
            Self::ConversionRate => share(visitors.count, shares.converting.count),
            Self::GroupConversionRate => share(visitors.count, shares.group.count),
            Self::TotalRevenue => MetricValue::Money(total_money(cell)),
            Self::AverageRevenue => MetricValue::Money(average_money(cell)),
        }
    }

    /// The standard error of the metric as a share of its value; 0 when it is exact.
    pub(crate) fn relative_error(self, visitors: Visitors, shares: &Shares) -> f64 {
        let part = visitors.error;
        match self {
            Self::Visitors => part,
            Self::Percentage => part.hypot(shares.range.error),
            Self::ConversionRate => part.hypot(shares.converting.error),
            Self::GroupConversionRate => part.hypot(shares.group.error),
            _ => 0.0,
        }
    }
}

impl MetricValue {
    /// The number by which rows are ordered and changes are computed; money in several currencies has none.
    pub(crate) fn number(&self) -> Option<f64> {
        match self {
            Self::Absent => None,
            Self::Whole(value) => Some(*value as f64),
            Self::Real(value) => Some(*value),
            Self::Money(amounts) => match amounts.as_slice() {
                [only] => Some(only.value),
                _ => None,
            },
        }
    }

    /// The amounts, one for each currency; none for what is no money.
    pub(crate) fn money(&self) -> &[MoneyValue] {
        match self {
            Self::Money(amounts) => amounts,
            _ => &[],
        }
    }
}

impl Serialize for MetricValue {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Absent => serializer.serialize_none(),
            Self::Whole(value) => serializer.serialize_u64(*value),
            Self::Real(value) => serializer.serialize_f64(*value),
            Self::Money(amounts) => match amounts.as_slice() {
                [] => serializer.serialize_none(),
                [only] => only.serialize(serializer),
                several => several.serialize(serializer),
            },
        }
    }
}

fn total_money(cell: &Cell) -> Vec<MoneyValue> {
    let by_currency = cell
        .revenue
        .chunk_by(|one, other| one.currency == other.currency);
    let total = |sums: &[RevenueSum]| {
        let micros = sums.iter().map(|sum| sum.amount_micros).sum();
        let sales = sums.iter().map(|sum| sum.events).sum();
        Some(MoneyValue::new(sums.first()?.currency, micros, 1).of_sales(sales))
    };
    by_currency.filter_map(total).collect()
}

/// Over the events that have an amount in the currency. How many these were is unknown of the earliest history: it counts
/// where nothing else does, over all events.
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
        Some(MoneyValue::new(sum.currency, sum.amount_micros, events).of_sales(sum.events))
    };
    by_currency.filter_map(average).collect()
}

fn ratio(part: u64, of: u64) -> f64 {
    if of == 0 {
        0.0
    } else {
        part as f64 / of as f64
    }
}

/// A share in percent. An estimated part may come out above its whole; a share never does.
fn share(part: u64, of: u64) -> MetricValue {
    MetricValue::Real(rounded(100.0 * ratio(part, of), 2).min(100.0))
}

fn whole(value: f64) -> MetricValue {
    MetricValue::Whole(value.round() as u64)
}

fn rounded(value: f64, decimals: i32) -> f64 {
    let scale = 10_f64.powi(decimals);
    (value * scale).round() / scale
}
