//! The response of `POST /api/v1/forecast`.

use ringtail_api_model::StatsFilter;
use ringtail_metadata::Interval;
use serde::{Deserialize, Serialize};

use crate::model::{BandSide, ModelAccuracy, PredictionBand, UnavailableReason};

/// The observed and expected values of a metric. Serializes to the JSON response.
#[derive(Clone, Debug, Serialize)]
pub struct Forecast {
    pub(crate) metric: String,
    pub(crate) interval: Interval,
    /// The currency, for a revenue metric.
    pub(crate) currency: Option<String>,
    /// The currencies whose amounts are left out.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) other_currencies: Vec<String>,
    /// The fraction of buckets that are expected to lie within their band.
    pub(crate) level: f64,
    /// False if the underlying report was stale.
    pub(crate) is_fresh: bool,
    /// The reason why there are no bands, if any.
    pub(crate) unavailable: Option<Unavailable>,
    /// The length of the seasonal cycle in buckets, or 1 if there is none.
    pub(crate) season: Option<usize>,
    pub(crate) error: Option<ModelAccuracy>,
    /// The completed buckets of the range.
    pub(crate) past: Vec<ForecastBucket>,
    /// The future buckets.
    pub(crate) forecast: Vec<ForecastBucket>,
    /// The anomalies: past buckets that lie far outside their band.
    pub(crate) odd: Vec<Anomaly>,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Unavailable {
    #[serde(flatten)]
    pub(crate) reason: UnavailableReason,
    pub(crate) message: String,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct ForecastBucket {
    pub(crate) time: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) value: Option<f64>,
    #[serde(flatten)]
    pub(crate) band: PredictionBand,
}

/// A bucket that lies far outside its band.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Anomaly {
    pub(crate) time: String,
    pub(crate) direction: BandSide,
    pub(crate) value: f64,
    #[serde(flatten)]
    pub(crate) band: PredictionBand,
    /// A human-readable description.
    pub(crate) reason: String,
    /// The contributors, best explanation first. Empty if the difference is spread evenly, and absent if no explanation
    /// was requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) rows: Option<Vec<AnomalyCause>>,
}

/// A dimension value that contributes more to the difference than its size would suggest.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct AnomalyCause {
    pub(crate) dimension: String,
    pub(crate) name: String,
    /// The name for people.
    #[serde(skip)]
    pub(crate) label: Option<String>,
    /// The segment, which can be narrower than `name`.
    #[serde(default)]
    pub(crate) filters: Vec<StatsFilter>,
    pub(crate) value: f64,
    /// The value in comparable earlier buckets, or `None` for the mean of a new row.
    pub(crate) usual: Option<f64>,
    /// The share of the total difference.
    pub(crate) share: f64,
}

impl AnomalyCause {
    /// Returns the name to show in a message.
    pub(crate) fn display_name(&self) -> &str {
        self.label.as_deref().unwrap_or(&self.name)
    }
}
