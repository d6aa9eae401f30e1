//! The individual visits behind a number.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{
    AttributionModel, AttributionOptions, CohortsOptions, ExperimentOptions, FunnelOptions,
    JourneyPoint, JourneysOptions,
};
use crate::MoneyCell;

/// Selects visits. At most one of `person`, `visitor`, `user_id`, `order_id` and `cell` may be given.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct VisitsOptions {
    /// Lists only the visits that contribute to this metric, such as the bounces for `bounce_rate`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metric: Option<String>,
    /// The `person` of a listed visit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub person: Option<String>,
    /// A visitor id as it was sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub visitor: Option<String>,
    /// A user id as it was sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user_id: Option<String>,
    /// Lists the visits of the person who placed this order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order_id: Option<String>,
    /// Lists the visits behind a number of another analysis with the same period and filters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cell: Option<AnalysisCell>,
    /// The number of visits, 1 to 100. The default is 20.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<usize>,
    /// The `next` of the previous page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cursor: Option<String>,
}

/// A number in an analysis.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(tag = "report", rename_all = "snake_case", deny_unknown_fields)]
pub enum AnalysisCell {
    /// For each person, the visit in which they reached a step.
    Funnel {
        /// The funnel.
        options: FunnelOptions,
        /// The index of the step, from 0.
        step: usize,
        /// Selects only the people who did not reach the next step.
        #[serde(default)]
        dropped: bool,
        /// The label of a row of the breakdown.
        value: Option<String>,
        /// The index of a bucket of the trend.
        bucket: Option<usize>,
        /// Selects only the people who dropped out and went to this page or event. It excludes `value` and `bucket`.
        went_to: Option<JourneyPoint>,
        /// Like `went_to`, for those who left the site.
        #[serde(default)]
        left_site: bool,
    },
    /// The visits that pass a node.
    Journeys {
        /// The journeys.
        options: JourneysOptions,
        /// The depth of the node.
        depth: i32,
        /// The point of the node.
        point: Option<JourneyPoint>,
    },
    /// For each person, the first visit that made them active in an interval.
    Retention {
        /// The cohorts.
        options: CohortsOptions,
        /// The label of a cohort. The default is all cohorts.
        cohort: Option<String>,
        /// The label of a row of the breakdown.
        value: Option<String>,
        /// The index in `returned`.
        offset: usize,
        /// Selects the visit of this purchase instead: 1 for `customers`, and 2 for `repeat_customers`.
        purchase: Option<usize>,
    },
    /// The visits that a model credits.
    Attribution {
        /// The attribution.
        options: AttributionOptions,
        /// The model.
        model: AttributionModel,
        /// The label of the row.
        value: String,
    },
    /// For each person, the visit in which they first saw a variant.
    Experiment {
        /// The A/B test.
        options: ExperimentOptions,
        /// The label of the variant.
        value: String,
        /// Selects the visit of the first conversion instead.
        #[serde(default)]
        converted: bool,
    },
}

/// One page of visits.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct VisitsResult {
    /// The number of selected visits on all pages.
    pub total_visits: u64,
    /// The number of their distinct visitors.
    pub total_visitors: u64,
    /// The visits, those that started last first.
    pub visits: Vec<VisitDocument>,
    /// The `cursor` for the next page, or null on the last one.
    pub next: Option<String>,
    /// The visits and events of the period that are not included.
    pub left_out: Vec<LeftOutCount>,
}

/// Visits or events that were left out for one reason.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct LeftOutCount {
    /// For visits, `filtered`, `no_contribution` (to the metric) or `only_engagement`. For events, `unlisted`,
    /// `pending_late` or a drop reason.
    pub reason: String,
    /// The number of visits or events.
    pub count: u64,
    /// Whether the count is of events. Such counts ignore the filters.
    pub is_events: bool,
    /// The reason in English.
    pub explanation: String,
}

/// A visit with its events.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct VisitDocument {
    /// An opaque id of the user, or else of the visitor.
    pub person: String,
    /// The visitor as 16 hexadecimal digits, as in exports.
    pub visitor: String,
    /// The time of the first event in the site's time zone (RFC 3339).
    pub start: String,
    /// The time from the first event to the last.
    pub duration_seconds: f64,
    /// The visit's values of dimensions such as `visit:source`, `visit:country` and `visit:os`. Missing values are
    /// omitted, except for the source and channel.
    pub dimensions: BTreeMap<String, String>,
    /// The rule that gave the visit its source, in English.
    pub source_rule: String,
    /// The rule that gave the visit its channel, in English.
    pub channel_rule: String,
    /// Up to 200 events in order, without engagement events. A longer visit shows its purchases and counted events first.
    pub events: Vec<VisitEventDocument>,
    /// The number of further events.
    pub more_events: u64,
}

/// Whether an event counts towards the explained number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum VisitEventStatus {
    /// It is in the period and matches the filters.
    Counted,
    /// It does not match the filters.
    Filtered,
    /// It is outside the period.
    OtherPeriod,
}

/// An event of a visit.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct VisitEventDocument {
    /// The time in the site's time zone (RFC 3339).
    pub time: String,
    /// The name, which is `pageview` for a page view.
    pub name: String,
    /// The path of the page.
    pub page: String,
    /// The properties.
    pub props: BTreeMap<String, String>,
    /// The text that the visitor searched for.
    pub search_term: Option<String>,
    /// The names of the items.
    pub items: Vec<String>,
    /// The id of the order that the event represents.
    pub order_id: Option<String>,
    /// The revenue, in the reporting currency if there is a rate.
    pub revenue: Option<MoneyCell>,
    /// Whether the event counts.
    pub status: VisitEventStatus,
}
