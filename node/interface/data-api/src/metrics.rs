//! Google's metrics, as sums and quotients of the report engine's metrics.

use ringtail_api_model::{FilterOperator, Metric, MetricUnit, StatsDimension, StatsFilter};

use self::{
    Formula::{PerVisit, Ratio, Sum},
    Subset::{All, KeyEvents, NewUsers},
};
use crate::{
    error::{DataApiError, invalid},
    wire::MetricType,
};

pub(crate) const KEY_EVENT_PREFIX: &str = "keyEvents:";

/// A metric that a request names.
#[derive(Clone, Debug)]
pub(crate) struct ReportMetric {
    pub(crate) name: String,
    pub(crate) kind: MetricType,
    pub(crate) formula: Formula,
    /// The events that the sum or the numerator counts. A denominator counts all events.
    pub(crate) subset: Subset,
    pub(crate) is_visible: bool,
}

/// The computation of a metric from the engine's metrics.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Formula {
    Sum(Metric),
    Ratio(Metric, Metric),
    PerVisit(RoundedMean),
}

/// A mean that the engine rounds, although Google's clients expect all digits.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct RoundedMean {
    pub(crate) metric: Metric,
    /// The engine's metric for the numerator.
    pub(crate) total: Metric,
    /// The mean is rounded to a multiple of this number.
    step: f64,
}

/// A selection of events. Each one needs a query of its own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Subset {
    All,
    NewUsers,
    KeyEvents,
    Goal(String),
}

/// The API name, display name and computation of each metric.
#[rustfmt::skip]
pub(crate) const METRICS: &[(&str, &str, Formula, Subset)] = &[
    ("totalUsers", "Total users", Sum(Metric::Visitors), All),
    ("activeUsers", "Active users", Sum(Metric::Visitors), All),
    ("newUsers", "New users", Sum(Metric::Visitors), NewUsers),
    ("sessions", "Sessions", Sum(Metric::Visits), All),
    ("engagedSessions", "Engaged sessions", Sum(Metric::EngagedVisits), All),
    ("screenPageViews", "Views", Sum(Metric::Pageviews), All),
    ("eventCount", "Event count", Sum(Metric::Events), All),
    ("keyEvents", "Key events", Sum(Metric::Events), KeyEvents),
    ("conversions", "Conversions", Sum(Metric::Events), KeyEvents),
    ("bounceRate", "Bounce rate", mean(Metric::BounceRate, 0.01), All),
    ("averageSessionDuration", "Average session duration", mean(Metric::VisitDuration, 1.0), All),
    ("screenPageViewsPerSession", "Views per session", mean(Metric::ViewsPerVisit, 0.01), All),
    ("engagementRate", "Engagement rate", Ratio(Metric::EngagedVisits, Metric::Visits), All),
    ("sessionKeyEventRate", "Session key event rate", Ratio(Metric::Visits, Metric::Visits), KeyEvents),
    ("userKeyEventRate", "User key event rate", Ratio(Metric::Visitors, Metric::Visitors), KeyEvents),
    ("sessionsPerUser", "Sessions per user", Ratio(Metric::Visits, Metric::Visitors), All),
    ("screenPageViewsPerUser", "Views per user", Ratio(Metric::Pageviews, Metric::Visitors), All),
    ("eventsPerSession", "Events per session", Ratio(Metric::Events, Metric::Visits), All),
    ("eventCountPerUser", "Event count per user", Ratio(Metric::Events, Metric::Visitors), All),
    ("totalRevenue", "Total revenue", Sum(Metric::TotalRevenue), All),
    ("transactions", "Transactions", Sum(Metric::Orders), All),
    ("ecommercePurchases", "Ecommerce purchases", Sum(Metric::Orders), All),
    ("purchaseRevenue", "Purchase revenue", Sum(Metric::NetRevenue), All),
    ("grossPurchaseRevenue", "Gross purchase revenue", Sum(Metric::GrossRevenue), All),
    ("refundAmount", "Refund amount", Sum(Metric::Refunds), All),
    ("averagePurchaseRevenue", "Average purchase revenue", Ratio(Metric::GrossRevenue, Metric::Orders), All),
    ("itemsPurchased", "Items purchased", Sum(Metric::ItemQuantity), All),
    ("itemRevenue", "Item revenue", Sum(Metric::ItemRevenue), All),
];

const fn mean(metric: Metric, step: f64) -> Formula {
    PerVisit(RoundedMean {
        metric,
        total: metric
            .numerator()
            .expect("a mean per visit has a numerator"),
        step,
    })
}

impl ReportMetric {
    pub(crate) fn parse(name: &str, is_visible: bool) -> Result<Self, DataApiError> {
        let known = METRICS.iter().find(|(known, ..)| *known == name);
        let (formula, subset) = match (known, name.strip_prefix(KEY_EVENT_PREFIX)) {
            (Some((_, _, formula, subset)), _) => (*formula, subset.clone()),
            (_, Some(goal)) if !goal.is_empty() => {
                (Sum(Metric::Events), Subset::Goal(goal.to_owned()))
            }
            _ => {
                return invalid(format!(
                    "metric {name:?} is not supported; getMetadata lists the supported ones"
                ));
            }
        };
        let name = name.to_owned();
        Ok(Self {
            name,
            kind: formula.value_type(&subset),
            formula,
            subset,
            is_visible,
        })
    }

    /// Returns the engine's metrics that must be queried for a subset.
    pub(crate) fn engine_metrics(&self, subset: &Subset) -> Vec<Metric> {
        let (numerator, denominator) = match self.formula {
            Sum(name) => (vec![name], None),
            Ratio(numerator, denominator) => (vec![numerator], Some(denominator)),
            PerVisit(mean) => (vec![mean.metric, mean.total], Some(Metric::Visits)),
        };
        let numerator = numerator.into_iter().filter(|_| *subset == self.subset);
        numerator
            .chain(denominator.filter(|_| *subset == All))
            .collect()
    }

    /// Returns true if the metric describes whole visits, which the engine cannot group by most event dimensions.
    pub(crate) const fn describes_whole_visits(&self) -> bool {
        match self.formula {
            Sum(metric) | Ratio(metric, _) | PerVisit(RoundedMean { metric, .. }) => {
                metric.is_entry_metric()
            }
        }
    }
}

impl Formula {
    /// Returns Google's type for the values.
    pub(crate) const fn value_type(self, subset: &Subset) -> MetricType {
        let (Sum(metric) | Ratio(metric, _) | PerVisit(RoundedMean { metric, .. })) = self;
        // Google divides the credit for key events, so their number is not an integer.
        let is_whole = matches!((self, subset), (Sum(_), All | NewUsers));
        match metric.unit() {
            MetricUnit::Count if is_whole => MetricType::TypeInteger,
            MetricUnit::Count
            | MetricUnit::Number
            | MetricUnit::Score
            | MetricUnit::Percent
            | MetricUnit::Milliseconds => MetricType::TypeFloat,
            MetricUnit::Seconds => MetricType::TypeSeconds,
            MetricUnit::Money => MetricType::TypeCurrency,
        }
    }
}

impl RoundedMean {
    /// Returns the numerator of the mean over `visits`. That is `total` if the quotient rounds to the engine's value.
    /// Otherwise the engine has used another denominator, such as the visits that enter on a page, and its value counts.
    pub(crate) fn numerator(self, rounded: f64, total: f64, visits: f64) -> f64 {
        let mean = if self.metric.is_rate() {
            rounded / 100.0
        } else {
            rounded
        };
        if (total / visits - mean).abs() <= self.step / 2.0 + 1e-9 {
            total
        } else {
            mean * visits
        }
    }
}

impl Subset {
    /// Returns the engine's filter for these events.
    pub(crate) fn filter(&self) -> Option<StatsFilter> {
        match self {
            All => None,
            NewUsers => Some(StatsFilter::is(StatsDimension::VisitorType, ["new"])),
            KeyEvents => Some(StatsFilter::condition(
                FilterOperator::Matches,
                StatsDimension::Goal,
                ["."],
            )),
            Self::Goal(name) => Some(StatsFilter::is(StatsDimension::Goal, [name])),
        }
    }
}
