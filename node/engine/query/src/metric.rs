//! The metrics of a report and their computation from a cell. They are defined in `ops/docs/definitions.md`.

use ringtail_analytics::{Cell, RevenueSum};
use ringtail_scan::Measure;
use serde::{Serialize, Serializer};

use crate::{
    money::MoneyValue,
    sales_metric::{SalesMetric, SalesSums},
};

/// A metric that a query can request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Metric {
    VisitorCount,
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
    Bounces,
    VisitPageviews,
    TotalVisitDuration,
    Users,
    Lcp,
    Inp,
    Cls,
    Sales(SalesMetric),
}

/// The value of a metric in one row.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum MetricValue {
    /// The divisor is zero, or nothing was measured.
    Absent,
    Integer(u64),
    Float(f64),
    /// Serialized as an object for one currency and as a list for several. Currencies are never summed.
    Money(Vec<MoneyValue>),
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

impl Metric {
    /// The metrics that `*` selects.
    pub(crate) const ALL: [Self; 15] = [
        Self::VisitorCount,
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

    /// The numerators of the means per visit. Unlike the means, they can be summed over rows.
    const NUMERATORS: [Self; 3] = [
        Self::Bounces,
        Self::VisitPageviews,
        Self::TotalVisitDuration,
    ];

    /// The metrics that only a scan can compute.
    pub(crate) const WITHOUT_SUMS: [Self; 4] = [Self::Users, Self::Lcp, Self::Inp, Self::Cls];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::VisitorCount => "visitors",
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
            Self::Bounces => "bounces",
            Self::VisitPageviews => "visit_pageviews",
            Self::TotalVisitDuration => "total_visit_duration",
            Self::Users => "users",
            Self::Lcp => "lcp_p75",
            Self::Inp => "inp_p75",
            Self::Cls => "cls_p75",
            Self::Sales(metric) => metric.name(),
        }
    }

    pub(crate) fn parse(name: &str) -> Option<Self> {
        let mut metrics = Self::ALL
            .into_iter()
            .chain(Self::NUMERATORS)
            .chain(Self::WITHOUT_SUMS)
            .chain(SalesMetric::ALL.map(Self::Sales));
        metrics.find(|metric| metric.name() == name)
    }

    pub(crate) const fn is_money(self) -> bool {
        match self {
            Self::Sales(metric) => {
                !matches!(metric, SalesMetric::Orders | SalesMetric::ItemQuantity)
            }
            _ => matches!(self, Self::TotalRevenue | Self::AverageRevenue),
        }
    }

    pub(crate) const fn is_sales_metric(self) -> bool {
        matches!(self, Self::Sales(_))
    }

    /// Returns true for metrics over visits that start in the range. Among events, only entry pages have them.
    pub(crate) const fn is_entry_metric(self) -> bool {
        matches!(
            self,
            Self::ViewsPerVisit
                | Self::BounceRate
                | Self::VisitDuration
                | Self::EngagedVisits
                | Self::Bounces
                | Self::VisitPageviews
                | Self::TotalVisitDuration
        )
    }

    /// Returns true for metrics that are more accurate when computed from visits than from sums.
    pub(crate) const fn is_imprecise_in_sums(self) -> bool {
        matches!(self, Self::TimeOnPage | Self::EngagedVisits)
    }

    /// Returns the measures that a scan must collect in addition to events and visitors.
    pub(crate) const fn measures(self) -> &'static [Measure] {
        match self {
            Self::ScrollDepth | Self::TimeOnPage => &[Measure::Engagement],
            Self::TotalRevenue | Self::AverageRevenue => &[Measure::Revenue],
            Self::ViewsPerVisit
            | Self::BounceRate
            | Self::VisitDuration
            | Self::Bounces
            | Self::VisitPageviews
            | Self::TotalVisitDuration => &[Measure::WholeVisits],
            Self::EngagedVisits => &[Measure::WholeVisits, Measure::EngagedVisits],
            Self::Users => &[Measure::Users],
            Self::Lcp | Self::Inp | Self::Cls => &[Measure::WebVitals],
            _ => &[],
        }
    }

    /// Returns true for metrics that are stored per minute and for realtime reports.
    pub(crate) const fn is_stored_per_minute(self) -> bool {
        matches!(
            self,
            Self::VisitorCount | Self::Pageviews | Self::Events | Self::Percentage
        )
    }

    /// Returns true if the metric is a percentage, whose change is given in percentage points.
    pub(crate) const fn is_rate(self) -> bool {
        matches!(
            self,
            Self::BounceRate | Self::ConversionRate | Self::GroupConversionRate | Self::Percentage
        )
    }

    /// Returns true if the metric is a number or a share of visitors.
    pub(crate) const fn is_visitor_metric(self) -> bool {
        matches!(self, Self::VisitorCount) || self.is_share()
    }

    /// Returns true if the metric needs the site's total visitors in addition to the row's cell.
    pub(crate) const fn is_share(self) -> bool {
        matches!(
            self,
            Self::Percentage | Self::ConversionRate | Self::GroupConversionRate
        )
    }

    /// Computes the metric for one row.
    pub(crate) fn compute(
        self,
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
        match self {
            Self::VisitorCount => MetricValue::Integer(visitors.count),
            Self::Visits => MetricValue::Integer(cell.visits),
            Self::Pageviews => MetricValue::Integer(cell.pageviews),
            Self::Events => MetricValue::Integer(cell.events),
            Self::EngagedVisits => MetricValue::Integer(cell.engaged_visits),
            Self::Bounces => MetricValue::Integer(cell.bounces),
            Self::VisitPageviews => MetricValue::Integer(cell.visit_pageviews),
            Self::TotalVisitDuration => MetricValue::Float(ratio(cell.duration_ms, 1000)),
            Self::ViewsPerVisit | Self::VisitDuration if cell.entrances == 0 => MetricValue::Absent,
            Self::ViewsPerVisit => {
                MetricValue::Float(two_decimals(ratio(cell.visit_pageviews, cell.entrances)))
            }
            Self::VisitDuration => {
                rounded_integer(ratio(cell.duration_ms, cell.entrances) / 1000.0)
            }
            Self::BounceRate if inputs.entry_visits == 0 => MetricValue::Absent,
            Self::BounceRate => rounded_integer(100.0 * ratio(cell.bounces, inputs.entry_visits)),
            Self::ScrollDepth if cell.scroll_count == 0 => MetricValue::Absent,
            Self::ScrollDepth => rounded_integer(ratio(cell.scroll_sum, cell.scroll_count)),
            Self::TimeOnPage if cell.engaged_ms == 0 => MetricValue::Absent,
            Self::TimeOnPage => rounded_integer(
                ratio(cell.engaged_ms, inputs.visits_with_engagement.max(1)) / 1000.0,
            ),
            Self::Percentage => share_of(denominators.range),
            Self::ConversionRate => share_of(denominators.converting),
            Self::GroupConversionRate => share_of(denominators.group),
            Self::TotalRevenue => MetricValue::Money(total_money(cell)),
            Self::AverageRevenue => MetricValue::Money(average_money(cell)),
            Self::Users => MetricValue::Integer(inputs.users),
            Self::Lcp => lcp.map_or(MetricValue::Absent, |ms| MetricValue::Integer(ms.into())),
            Self::Inp => inp.map_or(MetricValue::Absent, |ms| MetricValue::Integer(ms.into())),
            Self::Cls => cls.map_or(MetricValue::Absent, |shift| {
                MetricValue::Float(ratio(shift.into(), 1000))
            }),
            // Rows that have sales are filled in afterwards.
            Self::Sales(metric) => metric.compute(&SalesSums::default(), None),
        }
    }

    /// Returns the value that a total without any activity shows if the metric is undefined. Clients of Plausible's API
    /// expect zeros there.
    pub(crate) const fn empty_total(self) -> MetricValue {
        match self {
            Self::BounceRate | Self::VisitDuration => MetricValue::Integer(0),
            Self::ViewsPerVisit
            | Self::Percentage
            | Self::ConversionRate
            | Self::GroupConversionRate => MetricValue::Float(0.0),
            _ => MetricValue::Absent,
        }
    }

    /// Returns the relative standard error of the metric, or 0 if it is exact.
    pub(crate) fn relative_error(self, visitors: VisitorCount, denominators: &Denominators) -> f64 {
        let part = visitors.error;
        match self {
            Self::VisitorCount => part,
            Self::Percentage => part.hypot(denominators.range.error),
            Self::ConversionRate => part.hypot(denominators.converting.error),
            Self::GroupConversionRate => part.hypot(denominators.group.error),
            _ => 0.0,
        }
    }
}

impl MetricValue {
    /// Returns the number used for sorting and for computing changes. Money in several currencies has none.
    pub(crate) fn number(&self) -> Option<f64> {
        match self {
            Self::Absent => None,
            Self::Integer(value) => Some(*value as f64),
            Self::Float(value) => Some(*value),
            Self::Money(amounts) => match amounts.as_slice() {
                [only] => Some(only.value),
                _ => None,
            },
        }
    }

    /// Returns one amount per currency, or an empty slice if the value is not money.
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
            Self::Integer(value) => serializer.serialize_u64(*value),
            Self::Float(value) => serializer.serialize_f64(*value),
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
        Some(MoneyValue::new(sums.first()?.currency, micros, 1).with_sales(sales))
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
        Some(MoneyValue::new(sum.currency, sum.amount_micros, events).with_sales(sum.events))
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
