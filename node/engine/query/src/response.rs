//! The query response, in Plausible's format with Ringtail's additions in `meta`.

use std::num::NonZeroU64;

use serde::Serialize;
use serde_json::Value;

use crate::{
    imported::ImportsMeta,
    metric::MetricValue,
    request::{Include, Pagination},
};

/// The response to a query. Serializes to the JSON body.
#[derive(Clone, Debug, Serialize)]
pub struct QueryResponse {
    pub(crate) results: Vec<ResultRow>,
    pub(crate) meta: ResponseMeta,
    pub(crate) query: QueryEcho,
}

/// One row of the result.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct ResultRow {
    /// In the order of the query's metrics.
    pub(crate) metrics: Vec<MetricValue>,
    /// In the order of the query's dimensions.
    pub(crate) dimensions: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) comparison: Option<ComparedRow>,
}

/// The row's values in the comparison range.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct ComparedRow {
    pub(crate) metrics: Vec<MetricValue>,
    pub(crate) dimensions: Vec<String>,
    /// The change, in percentage points for rates and in percent of the earlier value otherwise.
    pub(crate) change: Vec<MetricValue>,
}

/// Describes the freshness and accuracy of the result.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct ResponseMeta {
    /// The index of the last partition log entry that the result includes.
    pub(crate) index: u64,
    /// The leader timestamp of that entry.
    pub(crate) as_of: String,
    pub(crate) as_of_unix_ms: i64,
    /// The site generation that the result was read from.
    pub(crate) generation: u32,
    /// False if no replica in contact with the partition's leader could be reached.
    pub(crate) is_fresh: bool,
    /// The consistency token. A query that passes it as `session` never sees older data than this response.
    pub(crate) session: String,
    /// The number of late events that were accepted but are not in the result yet.
    pub(crate) pending_late: u64,
    /// True when no number is an estimate and no event was left out.
    pub(crate) is_exact: bool,
    /// The number of overflow events of very large visits that the query could not examine, including those in the
    /// comparison range.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) unlisted_events: Option<NonZeroU64>,
    /// The time before which only totals remain, if any day of the site has expired.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) expired_before: Option<String>,
    /// The estimated metrics and their largest relative standard error.
    pub(crate) approximate: Vec<ApproximateMetric>,
    /// The start (inclusive) and end (exclusive) of the range.
    pub(crate) date_range: [String; 2],
    pub(crate) timezone: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) comparison_date_range: Option<[String; 2]>,
    /// The interval that was chosen for the `time` dimension.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) interval: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) time_labels: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) total_rows: Option<usize>,
    /// Values beyond the caps, summed in rows named `(other)`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) remainder: Option<RemainderMeta>,
    /// The site's goals and their creation times.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) goals: Option<Vec<GoalMeta>>,
    #[serde(flatten)]
    pub(crate) imports: ImportsMeta,
    /// Caveats for interpreting the result.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) notes: Vec<&'static str>,
}

/// An estimated metric.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct ApproximateMetric {
    pub(crate) metric: &'static str,
    /// Relative to the value. Two in three estimates are within one standard error, and 19 in 20 are within two.
    pub(crate) relative_standard_error: f64,
}

/// Describes the values that were merged into the remainder row.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct RemainderMeta {
    pub(crate) dimension: String,
    pub(crate) label: &'static str,
    /// An upper bound, because a value that was merged in several hours is counted once per hour.
    pub(crate) values_max: u64,
}

/// The name and creation time of a goal.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct GoalMeta {
    pub(crate) name: String,
    pub(crate) since: String,
}

/// The normalized query, echoed in the response.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct QueryEcho {
    pub(crate) site_id: String,
    pub(crate) metrics: Vec<&'static str>,
    pub(crate) date_range: [String; 2],
    pub(crate) dimensions: Vec<String>,
    pub(crate) filters: Vec<Value>,
    pub(crate) order_by: Vec<(String, &'static str)>,
    pub(crate) include: Include,
    pub(crate) pagination: Pagination,
}
