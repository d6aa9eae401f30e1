//! Forecasts and anomalies.

use serde::{Deserialize, Serialize};

use crate::{DateRangeSpec, StatsFilter};

/// The size of a time bucket, in the site's time zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum BucketInterval {
    /// One hour.
    Hour,
    /// One day.
    Day,
}

/// The anomalies to explain: `true` for the latest three, or the `time` of one bucket.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(untagged)]
pub enum ExplainSelection {
    /// The latest three anomalies, if true.
    Latest(bool),
    /// The anomaly at this time.
    At(String),
}

/// A forecast query.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ForecastRequestBody {
    /// The domain of the site.
    pub site_id: String,
    /// Any metric of reports except `percentage`.
    pub metric: String,
    /// The past to evaluate: up to 750 days or 744 hours. The forecast starts after its last complete bucket.
    pub date_range: DateRangeSpec,
    /// The bucket size. The default is `day`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub interval: Option<BucketInterval>,
    /// Filters as in reports.
    #[serde(default)]
    pub filters: Vec<StatsFilter>,
    /// The currency of a revenue metric. The default is the reporting currency, or else the one with the largest total.
    pub currency: Option<String>,
    /// The number of buckets to forecast: 7 days or 24 hours by default, 35 days or 168 hours at most.
    pub horizon: Option<u32>,
    /// The anomalies for which `rows` is computed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub explain: Option<ExplainSelection>,
}

/// Expected values of a metric, and its anomalies.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ForecastDocument {
    /// The metric.
    pub metric: String,
    /// The bucket size.
    pub interval: BucketInterval,
    /// The currency of a revenue metric.
    pub currency: Option<String>,
    /// The currencies whose amounts are left out, because they could not be converted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_currencies: Vec<String>,
    /// The share of values that a band is meant to contain: 0.95.
    pub level: f64,
    /// Whether the underlying report was fresh.
    pub is_fresh: bool,
    /// Why the lists are empty, or null if a forecast was made.
    pub unavailable: Option<ForecastObstacle>,
    /// The number of buckets after which the metric repeats: 7, 24, 168, or 1 for no season.
    pub season: Option<usize>,
    /// The accuracy of the model on the history.
    pub error: Option<ForecastAccuracy>,
    /// The complete buckets of the range.
    pub past: Vec<ForecastBucket>,
    /// The buckets after the range.
    pub forecast: Vec<ForecastBucket>,
    /// Past buckets that lie far outside their band.
    pub odd: Vec<AnomalyDocument>,
}

/// The reason why no forecast can be made.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(tag = "reason", rename_all = "snake_case")]
pub enum ForecastObstacle {
    /// Fewer than 14 days or 48 hours have passed since the first visit.
    TooLittleHistory {
        /// The number of available buckets.
        buckets: usize,
        /// The number of required buckets.
        buckets_min: usize,
        /// The reason as a sentence.
        message: String,
    },
    /// Most buckets have no revenue or average.
    TooSparse {
        /// The reason as a sentence.
        message: String,
    },
}

/// Absolute errors as a share of the actual values (WAPE).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ForecastAccuracy {
    /// The error of the expected values, one bucket ahead.
    pub relative: f64,
    /// The error of using the value from one season earlier.
    pub naive_relative: f64,
}

/// The expected value of one bucket.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ForecastBucket {
    /// The label of the bucket.
    pub time: String,
    /// The actual value of a past bucket.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub value: Option<f64>,
    /// The most likely value.
    pub expected: f64,
    /// The lower end of the band.
    pub lower: f64,
    /// The upper end of the band.
    pub upper: f64,
}

/// The side of the band on which an anomaly lies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum AnomalyDirection {
    /// Below the band.
    Drop,
    /// Above the band.
    Spike,
}

/// A bucket that lies far outside its band.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AnomalyDocument {
    /// The label of the bucket.
    pub time: String,
    /// The side of the band.
    pub direction: AnomalyDirection,
    /// The actual value.
    pub value: f64,
    /// The most likely value.
    pub expected: f64,
    /// The lower end of the band.
    pub lower: f64,
    /// The upper end of the band.
    pub upper: f64,
    /// The anomaly as a sentence.
    pub reason: String,
    /// Up to four explanations, best first, if `explain` selects this bucket. Empty if the difference is spread
    /// evenly, or if `reason` says that the visits are not available.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub rows: Option<Vec<AnomalyCauseDocument>>,
}

/// A segment that explains part of an anomaly.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AnomalyCauseDocument {
    /// The dimension.
    pub dimension: String,
    /// The value of the dimension.
    pub name: String,
    /// The segment as filters. It can be narrower than `name`, such as one channel of a source.
    #[serde(default)]
    pub filters: Vec<StatsFilter>,
    /// The metric under those filters.
    pub value: f64,
    /// The metric in comparable earlier buckets.
    pub usual: Option<f64>,
    /// The row's share of the difference.
    pub share: f64,
}
