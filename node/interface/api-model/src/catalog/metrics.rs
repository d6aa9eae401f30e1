//! The metrics of reports.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Serialize};

/// Declares [`Metric`]. The doc comment of a row is the metric's public description.
macro_rules! metrics {
    (@option) => { None };
    (@option $value:expr) => { Some($value) };
    ($(
        $(#[doc = $doc:literal])+
        $variant:ident = $name:literal, $label:literal, unit: $unit:ident, scope: $scope:ident,
        aggregation: $aggregation:ident $(, numerator: $numerator:ident)? $(, is_lower_better: $is_lower_better:literal)?;
    )+) => {
        /// A metric of reports.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Metric {
            $($(#[doc = $doc])+ $variant,)+
        }

        impl Metric {
            /// All metrics.
            pub const ALL: &[Self] = &[$(Self::$variant,)+];

            /// Returns the name in queries, such as `bounce_rate`.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)+ }
            }

            /// Returns the name for people, such as `Bounce rate`.
            #[must_use]
            pub const fn label(self) -> &'static str {
                match self { $(Self::$variant => $label,)+ }
            }

            /// Returns the definition, in full sentences.
            #[must_use]
            pub const fn description(self) -> &'static str {
                match self { $(Self::$variant => concat!($($doc),+).trim_ascii_start(),)+ }
            }

            /// Returns the unit of the values.
            #[must_use]
            pub const fn unit(self) -> MetricUnit {
                match self { $(Self::$variant => MetricUnit::$unit,)+ }
            }

            /// Returns the data that the metric describes.
            #[must_use]
            pub const fn scope(self) -> MetricScope {
                match self { $(Self::$variant => MetricScope::$scope,)+ }
            }

            /// Returns the way in which that data is combined into one value.
            #[must_use]
            pub const fn aggregation(self) -> Aggregation {
                match self { $(Self::$variant => Aggregation::$aggregation,)+ }
            }

            /// For a mean or rate per visit, returns the metric that is divided by the visits.
            #[must_use]
            pub const fn numerator(self) -> Option<Self> {
                match self { $(Self::$variant => metrics!(@option $(Self::$numerator)?),)+ }
            }

            /// Returns true if a decrease is an improvement.
            #[must_use]
            pub const fn is_lower_better(self) -> bool {
                match self { $(Self::$variant => matches!(metrics!(@option $($is_lower_better)?), Some(true)),)+ }
            }
        }
    };
}

metrics! {
    /// The distinct visitors with an event.
    Visitors = "visitors", "Visitors", unit: Count, scope: Event, aggregation: Distinct;
    /// The visits that start in the period. By an event dimension, the visits that first have the value in the period.
    Visits = "visits", "Visits", unit: Count, scope: Event, aggregation: Sum;
    /// The events that are page views.
    Pageviews = "pageviews", "Pageviews", unit: Count, scope: Event, aggregation: Sum;
    /// The mean number of page views in a visit.
    ViewsPerVisit = "views_per_visit", "Views per visit", unit: Number, scope: Visit, aggregation: Mean,
        numerator: VisitPageviews;
    /// The percentage of visits with one page view and no interactive event. By page, it refers to the entry page.
    BounceRate = "bounce_rate", "Bounce rate", unit: Percent, scope: Visit, aggregation: Rate,
        numerator: Bounces, is_lower_better: true;
    /// The mean time from the first to the last event of a visit.
    VisitDuration = "visit_duration", "Visit duration", unit: Seconds, scope: Visit, aggregation: Mean,
        numerator: TotalVisitDuration;
    /// The accepted events, without engagement events, refunds and identify events.
    Events = "events", "Events", unit: Count, scope: Event, aggregation: Sum;
    /// The mean of the deepest scroll position for each visit and page.
    ScrollDepth = "scroll_depth", "Scroll depth", unit: Percent, scope: Page, aggregation: Mean;
    /// The row's visitors as a percentage of all visitors. It requires a dimension.
    Percentage = "percentage", "Percentage", unit: Percent, scope: Event, aggregation: Share;
    /// The visitors who reached a goal, as a percentage of all visitors.
    ConversionRate = "conversion_rate", "Conversion rate", unit: Percent, scope: Goal, aggregation: Share;
    /// The mean amount of the events that have one, in each currency.
    AverageRevenue = "average_revenue", "Average revenue", unit: Money, scope: Goal, aggregation: Mean;
    /// The sum of the amounts of events, converted like the amounts of orders.
    TotalRevenue = "total_revenue", "Revenue", unit: Money, scope: Event, aggregation: Sum;
    /// The mean engaged time of the visits that reported time on the page.
    TimeOnPage = "time_on_page", "Time on page", unit: Seconds, scope: Page, aggregation: Mean;
    /// The visits with a goal, two page views, or 10 seconds of engaged time.
    EngagedVisits = "engaged_visits", "Engaged visits", unit: Count, scope: Visit, aggregation: Sum;
    /// The visitors who reached a goal, as a percentage of the row's visitors, such as those from one source.
    GroupConversionRate = "group_conversion_rate", "Group conversion rate", unit: Percent, scope: Goal,
        aggregation: Share;
    /// The visits with one page view and no interactive event.
    Bounces = "bounces", "Bounces", unit: Count, scope: Visit, aggregation: Sum, is_lower_better: true;
    /// The page views of the visits that start in the period.
    VisitPageviews = "visit_pageviews", "Visit pageviews", unit: Count, scope: Visit, aggregation: Sum;
    /// The total duration in seconds of the visits that start in the period.
    TotalVisitDuration = "total_visit_duration", "Total visit duration", unit: Seconds, scope: Visit, aggregation: Sum;
    /// The distinct users, plus the visitors who are linked to no user.
    Users = "users", "Users", unit: Count, scope: Event, aggregation: Distinct;
    /// The 75th percentile of Largest Contentful Paint.
    Lcp = "lcp_p75", "LCP", unit: Milliseconds, scope: Event, aggregation: Percentile, is_lower_better: true;
    /// The 75th percentile of Interaction to Next Paint.
    Inp = "inp_p75", "INP", unit: Milliseconds, scope: Event, aggregation: Percentile, is_lower_better: true;
    /// The 75th percentile of Cumulative Layout Shift.
    Cls = "cls_p75", "CLS", unit: Score, scope: Event, aggregation: Percentile, is_lower_better: true;
    /// The orders that are not cancelled, each at the time of its purchase. By item, the orders that contain the item.
    Orders = "orders", "Orders", unit: Count, scope: Item, aggregation: Sum;
    /// The mean amount of an order.
    AverageOrderValue = "average_order_value", "Average order value", unit: Money, scope: Order, aggregation: Mean;
    /// The sum of the amounts of orders, converted to the reporting currency.
    GrossRevenue = "gross_revenue", "Gross revenue", unit: Money, scope: Order, aggregation: Sum;
    /// The amount that was refunded in the period.
    Refunds = "refunds", "Refunds", unit: Money, scope: Order, aggregation: Sum, is_lower_better: true;
    /// The gross revenue minus the refunds.
    NetRevenue = "net_revenue", "Net revenue", unit: Money, scope: Order, aggregation: Sum;
    /// The units in orders, before refunds.
    ItemQuantity = "item_quantity", "Units sold", unit: Count, scope: Item, aggregation: Sum;
    /// The price of the units in orders, before refunds.
    ItemRevenue = "item_revenue", "Item revenue", unit: Money, scope: Item, aggregation: Sum;
    /// The people with an order: its user, or else its visitor. Orders without a visit count too.
    Buyers = "buyers", "Buyers", unit: Count, scope: Item, aggregation: Distinct;
}

/// The unit of a metric. A `number` has no unit but a fraction, and a `score` is such a number that is usually below 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum MetricUnit {
    /// A whole number.
    Count,
    /// A number with a fraction.
    Number,
    /// A number that is usually below 1.
    Score,
    /// A percentage from 0 to 100.
    Percent,
    /// A duration in seconds.
    Seconds,
    /// A duration in milliseconds.
    Milliseconds,
    /// An amount in each currency.
    Money,
}

/// The data that a metric describes, which determines the dimensions that it can be used with.
///
/// `event` fits all dimensions, and `visit` fits no event dimension except the page and the host. `page` requires
/// `event:page` and `goal` requires `event:goal`, as a dimension or in a filter. `order` and `item` come from orders,
/// and only `item` fits the item dimensions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum MetricScope {
    /// The matching events.
    Event,
    /// The whole visits that start in the period.
    Visit,
    /// The engagement with a page.
    Page,
    /// The events that reach a goal.
    Goal,
    /// Whole orders, whose amounts cannot be divided among their items.
    Order,
    /// Orders and their items.
    Item,
}

/// The way in which data is combined into the value of a metric.
///
/// Only a `sum` can be added up over time. `distinct` counts each person once. A `rate` is a percentage of visits, and a
/// `share` is a percentage of visitors.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Aggregation {
    /// A sum.
    Sum,
    /// A number of distinct people.
    Distinct,
    /// An arithmetic mean.
    Mean,
    /// A percentage of visits.
    Rate,
    /// A percentage of visitors.
    Share,
    /// A percentile of samples.
    Percentile,
}

/// The reason why a name is not that of a metric.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MetricNameError {
    /// No metric has this name.
    #[error("unknown metric {0:?}")]
    Unknown(String),
    /// Plausible has a metric of this name, but Ringtail does not.
    #[error("metric {0:?}: not supported yet")]
    Unsupported(String),
}

impl Metric {
    /// Returns true if the values are amounts of money.
    #[must_use]
    pub const fn is_money(self) -> bool {
        matches!(self.unit(), MetricUnit::Money)
    }

    /// Returns true if the metric is computed from orders and refunds instead of visits.
    #[must_use]
    pub const fn is_sales_metric(self) -> bool {
        matches!(self.scope(), MetricScope::Order | MetricScope::Item)
    }

    /// Returns true for metrics over the visits that start in the period. Among events, only entry pages have them.
    #[must_use]
    pub const fn is_entry_metric(self) -> bool {
        matches!(self.scope(), MetricScope::Visit)
    }

    /// Returns true if a change of the metric is given in percentage points.
    #[must_use]
    pub const fn is_rate(self) -> bool {
        matches!(self.aggregation(), Aggregation::Rate | Aggregation::Share)
    }

    /// Returns true if the metric is a percentage of visitors.
    #[must_use]
    pub const fn is_share(self) -> bool {
        matches!(self.aggregation(), Aggregation::Share)
    }

    /// Returns true if the metric is a number or a percentage of visitors.
    #[must_use]
    pub const fn is_visitor_metric(self) -> bool {
        matches!(self, Self::Visitors) || self.is_share()
    }

    /// Returns the name at the start of a sentence, which describes a single row. Both conversion rates are equal there.
    #[must_use]
    pub const fn subject(self) -> &'static str {
        if matches!(self, Self::GroupConversionRate) {
            Self::ConversionRate.label()
        } else {
            self.label()
        }
    }

    /// Returns the name within a sentence, such as `bounce rate` or `LCP`.
    #[must_use]
    pub fn noun(self) -> String {
        let subject = self.subject();
        if subject.contains(char::is_lowercase) {
            subject.to_lowercase()
        } else {
            subject.to_owned()
        }
    }
}

impl FromStr for Metric {
    type Err = MetricNameError;

    fn from_str(name: &str) -> Result<Self, MetricNameError> {
        match Self::ALL.iter().find(|metric| metric.name() == name) {
            Some(metric) => Ok(*metric),
            None if name == "exit_rate" => Err(MetricNameError::Unsupported(name.to_owned())),
            None => Err(MetricNameError::Unknown(name.to_owned())),
        }
    }
}

impl fmt::Display for Metric {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}

impl From<Metric> for String {
    fn from(metric: Metric) -> Self {
        metric.name().to_owned()
    }
}
