//! The answer of `POST /api/v1/forecast`.

use ringtail_metadata::Interval;
use serde::{Deserialize, Serialize};

use crate::model::{Band, Direction, Error, Lack};

/// What was and is to be expected of a metric; serialises to its JSON.
#[derive(Clone, Debug, Serialize)]
pub struct Forecast {
    pub(crate) metric: String,
    pub(crate) interval: Interval,
    /// Of money.
    pub(crate) currency: Option<String>,
    /// The share of buckets that a band is meant to hold.
    pub(crate) level: f64,
    /// False when the report behind it was not fresh.
    pub(crate) is_fresh: bool,
    /// Why there are no bands.
    pub(crate) unavailable: Option<Unavailable>,
    /// Buckets after which the metric repeats itself; 1 when it does not.
    pub(crate) season: Option<usize>,
    pub(crate) error: Option<Error>,
    /// The finished buckets of the range.
    pub(crate) past: Vec<Bucket>,
    /// Those that follow.
    pub(crate) forecast: Vec<Bucket>,
    /// Those of the past that lie far outside their band.
    pub(crate) odd: Vec<Odd>,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Unavailable {
    #[serde(flatten)]
    pub(crate) lack: Lack,
    pub(crate) message: String,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Bucket {
    pub(crate) time: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) value: Option<f64>,
    #[serde(flatten)]
    pub(crate) band: Band,
}

/// A bucket far outside its band.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Odd {
    pub(crate) time: String,
    pub(crate) direction: Direction,
    pub(crate) value: f64,
    #[serde(flatten)]
    pub(crate) band: Band,
    /// All of this in words.
    pub(crate) reason: String,
    /// The best explanation first. Empty when the difference is spread evenly, absent when nobody asked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) rows: Option<Vec<Cause>>,
}

/// A row that makes more of a difference than its size would.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Cause {
    pub(crate) dimension: String,
    pub(crate) name: String,
    pub(crate) value: f64,
    /// In such buckets before; none for a mean of a row that is new.
    pub(crate) usual: Option<f64>,
    /// Of the whole difference. Rows of different dimensions overlap.
    pub(crate) share: f64,
}
