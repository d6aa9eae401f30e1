//! Funnels.

use serde::{Deserialize, Serialize};

use crate::StatsFilter;

use super::{AnalysisInterval, JourneyPoint};

/// The steps of a funnel, the rules for passing them, and its breakdowns.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct FunnelOptions {
    /// 2 to 10 steps. Each is a filter, or a list of filters that one event must match.
    pub steps: Vec<StatsFilter>,
    /// The longest time from the first step to the last, up to 365 days. Without it, all steps must be in one visit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub within_seconds: Option<u64>,
    /// Allows no other events between the steps.
    #[serde(default)]
    pub consecutive: bool,
    /// Adds `breakdown`, by the first step's value of this dimension.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dimension: Option<String>,
    /// Adds `trend`, by the time of the first step.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interval: Option<AnalysisInterval>,
    /// The number of rows in `breakdown`, 1 to 1,000. The default is 100.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<usize>,
}

/// The people who passed each step of a funnel.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct FunnelResult {
    /// One entry for each step.
    pub steps: Vec<FunnelStep>,
    /// The values of the dimension, those with the most people first.
    pub breakdown: Vec<FunnelRow>,
    /// All time buckets of the period.
    pub trend: Vec<FunnelRow>,
}

/// One step of a funnel.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct FunnelStep {
    /// A description of the step's filter, such as `/cart`.
    pub label: String,
    /// The people who reached the step.
    pub visitors: u64,
    /// Those people as a percentage of the first step's.
    pub conversion_rate: Option<f64>,
    /// Those people as a percentage of the previous step's.
    pub step_rate: Option<f64>,
    /// The median time since the previous step.
    pub median_seconds: Option<f64>,
    /// The mean time since the previous step.
    pub mean_seconds: Option<f64>,
    /// The people who reached this step and still have time for the next one under `within_seconds`.
    #[serde(default)]
    pub open: u64,
    /// The other people who reached this step but not the next.
    pub dropped: u64,
    /// Those of them whose visit had no further page or event.
    pub left_site: u64,
    /// The five most common pages or events that the others went to next.
    pub went_to: Vec<FunnelExit>,
}

/// A page or event that people went to instead of the next step.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct FunnelExit {
    /// The page or event.
    #[serde(flatten)]
    pub point: JourneyPoint,
    /// The number of people.
    pub visitors: u64,
}

/// A funnel for one dimension value or time bucket.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct FunnelRow {
    /// The value, or the start of the bucket.
    pub label: String,
    /// The people who reached each step.
    pub visitors: Vec<u64>,
}

/// Selects the end of a suggested funnel.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SuggestionOptions {
    /// A filter for the last step. The default is a purchase, or any goal if the period has no purchases.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub conversion: Option<StatsFilter>,
}

/// The steps that most converting visits take.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SuggestedFunnel {
    /// The filter of each step. Empty if the visits have no common path.
    pub steps: Vec<StatsFilter>,
    /// A description of each step.
    pub labels: Vec<String>,
}
