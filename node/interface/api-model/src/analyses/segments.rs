//! Segments side by side, and A/B tests.

use serde::{Deserialize, Serialize};

use super::AnalysisInterval;
use crate::{MetricCell, MoneyCell, StatsFilter};

/// Selects the segments and metrics to compare.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SegmentsOptions {
    /// 2 to 6 segments. Each is a filter or a list of filters; an empty list is all visits.
    pub segments: Vec<StatsFilter>,
    /// Metrics as in reports.
    pub metrics: Vec<String>,
    /// Adds a trend to each segment.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interval: Option<AnalysisInterval>,
}

/// The metrics of several segments at the same moment.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SegmentsResult {
    /// The names of the metrics.
    pub metrics: Vec<String>,
    /// The segments in the order of the request.
    pub segments: Vec<ComparedSegment>,
}

/// The metrics of one segment.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ComparedSegment {
    /// A description of the segment's filters.
    pub label: String,
    /// The value of each metric, or null if it is undefined.
    pub metrics: Vec<Option<MetricCell>>,
    /// All time buckets of the period.
    pub trend: Vec<SegmentBucket>,
}

/// The metrics of a segment in one time bucket.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SegmentBucket {
    /// The start of the bucket.
    pub label: String,
    /// The value of each metric, or null if it is undefined.
    pub metrics: Vec<Option<MetricCell>>,
}

/// Selects an A/B test.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ExperimentOptions {
    /// The name of the property that holds the variant. It may have up to 20 values.
    pub property: String,
    /// A filter for the events that are conversions. The default is purchases.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub conversion: Option<StatsFilter>,
    /// The variant to compare the others with. The default is `control`, or else the first by name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub control: Option<String>,
}

/// The conversion rates of an A/B test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ExperimentResult {
    /// The control, and then the other variants by name.
    pub variants: Vec<ExperimentVariant>,
    /// The people who are left out because they saw several variants.
    pub mixed_visitors: u64,
}

/// One variant of an A/B test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ExperimentVariant {
    /// The value of the property.
    pub label: String,
    /// The people who saw the variant.
    pub visitors: u64,
    /// Those of them who converted at that time or later.
    pub conversions: u64,
    /// The revenue of their conversions, by currency.
    pub revenue: Vec<MoneyCell>,
    /// The conversion rate in percent.
    pub rate: RateInterval,
    /// The rate minus the control's, in percentage points. Null for the control.
    pub difference: Option<RateInterval>,
    /// Whether the interval of `difference` excludes zero.
    pub is_significant: bool,
}

/// An estimate with its 95% confidence interval.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RateInterval {
    /// The estimate.
    pub value: f64,
    /// The lower bound.
    pub low: f64,
    /// The upper bound.
    pub high: f64,
}
