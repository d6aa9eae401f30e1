//! Google's metrics, as sums and quotients of the report engine's metrics.

use serde_json::{Value, json};

use self::{
    Formula::{PerVisit, Ratio, Sum},
    Subset::{All, KeyEvents, NewUsers},
};
use crate::{
    error::{DataApiError, invalid},
    wire::MetricType::{self, TypeCurrency, TypeFloat, TypeInteger, TypeSeconds},
};

pub(crate) const KEY_EVENT_PREFIX: &str = "keyEvents:";
pub(crate) const VISITS: &str = "visits";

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
    Sum(&'static str),
    Ratio(&'static str, &'static str),
    PerVisit(RoundedMean),
}

/// A mean that the engine rounds, although Google's clients expect all digits.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct RoundedMean {
    pub(crate) name: &'static str,
    /// The engine's metric for the numerator.
    pub(crate) total: &'static str,
    /// The engine's value for a mean of 1.
    scale: f64,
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

/// The API name, display name, type and computation of each metric.
#[rustfmt::skip]
pub(crate) const METRICS: &[(&str, &str, MetricType, Formula, Subset)] = &[
    ("totalUsers", "Total users", TypeInteger, Sum("visitors"), All),
    ("activeUsers", "Active users", TypeInteger, Sum("visitors"), All),
    ("newUsers", "New users", TypeInteger, Sum("visitors"), NewUsers),
    ("sessions", "Sessions", TypeInteger, Sum(VISITS), All),
    ("engagedSessions", "Engaged sessions", TypeInteger, Sum("engaged_visits"), All),
    ("screenPageViews", "Views", TypeInteger, Sum("pageviews"), All),
    ("eventCount", "Event count", TypeInteger, Sum("events"), All),
    ("keyEvents", "Key events", TypeFloat, Sum("events"), KeyEvents),
    ("conversions", "Conversions", TypeFloat, Sum("events"), KeyEvents),
    ("bounceRate", "Bounce rate", TypeFloat, mean("bounce_rate", "bounces", 100.0, 0.01), All),
    ("averageSessionDuration", "Average session duration", TypeSeconds, mean("visit_duration", "total_visit_duration", 1.0, 1.0), All),
    ("screenPageViewsPerSession", "Views per session", TypeFloat, mean("views_per_visit", "visit_pageviews", 1.0, 0.01), All),
    ("engagementRate", "Engagement rate", TypeFloat, Ratio("engaged_visits", VISITS), All),
    ("sessionKeyEventRate", "Session key event rate", TypeFloat, Ratio(VISITS, VISITS), KeyEvents),
    ("userKeyEventRate", "User key event rate", TypeFloat, Ratio("visitors", "visitors"), KeyEvents),
    ("sessionsPerUser", "Sessions per user", TypeFloat, Ratio(VISITS, "visitors"), All),
    ("screenPageViewsPerUser", "Views per user", TypeFloat, Ratio("pageviews", "visitors"), All),
    ("eventsPerSession", "Events per session", TypeFloat, Ratio("events", VISITS), All),
    ("eventCountPerUser", "Event count per user", TypeFloat, Ratio("events", "visitors"), All),
    ("totalRevenue", "Total revenue", TypeCurrency, Sum("total_revenue"), All),
    ("transactions", "Transactions", TypeInteger, Sum("orders"), All),
    ("ecommercePurchases", "Ecommerce purchases", TypeInteger, Sum("orders"), All),
    ("purchaseRevenue", "Purchase revenue", TypeCurrency, Sum("net_revenue"), All),
    ("grossPurchaseRevenue", "Gross purchase revenue", TypeCurrency, Sum("gross_revenue"), All),
    ("refundAmount", "Refund amount", TypeCurrency, Sum("refunds"), All),
    ("averagePurchaseRevenue", "Average purchase revenue", TypeCurrency, Ratio("gross_revenue", "orders"), All),
    ("itemsPurchased", "Items purchased", TypeInteger, Sum("item_quantity"), All),
    ("itemRevenue", "Item revenue", TypeCurrency, Sum("item_revenue"), All),
];

const fn mean(name: &'static str, total: &'static str, scale: f64, step: f64) -> Formula {
    PerVisit(RoundedMean {
        name,
        total,
        scale,
        step,
    })
}

impl ReportMetric {
    pub(crate) fn parse(name: &str, is_visible: bool) -> Result<Self, DataApiError> {
        let known = METRICS.iter().find(|(known, ..)| *known == name);
        let (kind, formula, subset) = match (known, name.strip_prefix(KEY_EVENT_PREFIX)) {
            (Some((_, _, kind, formula, subset)), _) => (*kind, *formula, subset.clone()),
            (_, Some(goal)) if !goal.is_empty() => {
                (TypeFloat, Sum("events"), Subset::Goal(goal.to_owned()))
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
            kind,
            formula,
            subset,
            is_visible,
        })
    }

    /// Returns the engine's metrics that must be queried for a subset.
    pub(crate) fn engine_names(&self, subset: &Subset) -> Vec<&'static str> {
        let (numerator, denominator) = match self.formula {
            Sum(name) => (vec![name], None),
            Ratio(numerator, denominator) => (vec![numerator], Some(denominator)),
            PerVisit(mean) => (vec![mean.name, mean.total], Some(VISITS)),
        };
        let numerator = numerator.into_iter().filter(|_| *subset == self.subset);
        numerator
            .chain(denominator.filter(|_| *subset == All))
            .collect()
    }

    /// Returns true if the metric describes whole visits, which the engine cannot group by most event dimensions.
    pub(crate) fn describes_whole_visits(&self) -> bool {
        matches!(
            self.formula,
            PerVisit(_) | Sum("engaged_visits") | Ratio("engaged_visits", _)
        )
    }
}

impl RoundedMean {
    /// Returns the numerator of the mean over `visits`. That is `total` if the quotient rounds to the engine's value.
    /// Otherwise the engine has used another denominator, such as the visits that enter on a page, and its value counts.
    pub(crate) fn numerator(self, rounded: f64, total: f64, visits: f64) -> f64 {
        let mean = rounded / self.scale;
        if (total / visits - mean).abs() <= self.step / 2.0 + 1e-9 {
            total
        } else {
            mean * visits
        }
    }
}

impl Subset {
    /// Returns the engine's filter for these events.
    pub(crate) fn filter(&self) -> Option<Value> {
        match self {
            All => None,
            NewUsers => Some(json!(["is", "visit:visitor_type", ["new"]])),
            KeyEvents => Some(json!(["matches", "event:goal", ["."]])),
            Self::Goal(name) => Some(json!(["is", "event:goal", [name]])),
        }
    }
}
