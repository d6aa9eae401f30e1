//! The body of a query request. Its structure is checked here and its values are validated by the plan.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::error::{QueryError, invalid, parse_error};

/// A query in the format of Plausible's Stats API v2, with Ringtail's additions. Unknown keys are rejected.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct QueryRequest {
    /// The domain of the site.
    pub site_id: String,
    /// The metrics to compute. `*` alone selects all metrics that are compatible with the dimensions.
    pub metrics: Vec<String>,
    /// A named period, or the first and last date or instant.
    pub date_range: Value,
    /// The date to use as today, such as `2024-01-31`.
    #[serde(default)]
    pub date: Option<String>,
    /// The dimensions to group by.
    #[serde(default)]
    pub dimensions: Vec<String>,
    /// The filters, all of which must match. Each is `[operator, dimension, [values]]` or a combination of filters.
    #[serde(default)]
    pub filters: Vec<Value>,
    /// The sort keys as `[metric or dimension, "asc" or "desc"]`, most significant first.
    #[serde(default)]
    pub order_by: Option<Vec<(String, String)>>,
    /// Optional parts of the response.
    #[serde(default)]
    pub include: Include,
    /// The rows to return.
    #[serde(default)]
    pub pagination: Pagination,
    /// The consistency token from `meta.session` of the site's previous response. This response will not be older than
    /// that one.
    #[serde(default)]
    pub session: Option<String>,
    /// The generation to query instead of the serving one.
    #[serde(default)]
    pub generation: Option<u32>,
}

/// Optional parts of a response.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct Include {
    /// `false` leaves out the daily totals imported from Plausible or GA4. Imported events always count.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub imports: Option<bool>,
    /// Adds `meta.time_labels`, which lists every bucket of the range, including empty ones.
    pub time_labels: bool,
    /// Adds `meta.total_rows`, the number of rows before pagination.
    pub total_rows: bool,
    /// Counts visitors exactly even in ranges so large that they would be estimated.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub exact: bool,
    /// Accepted for compatibility. `meta.imports_included` is always present.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub imports_meta: bool,
    /// Ends the current `day` with the current hour, and the current `month` or `year` with today.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub trim_relative_date_range: bool,
    /// Adds rows for time buckets without events. Time must be the only dimension.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub empty_buckets: bool,
    /// Does not round `percentage` and the conversion rates to two decimals.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unrounded: bool,
    /// `previous_period`, `year_over_year` or `[date, date]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compare: Option<Value>,
}

/// Selects the rows to return.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct Pagination {
    /// The maximum number of rows, from 1 to 10,000.
    pub limit: u64,
    /// The number of rows to skip.
    pub offset: u64,
}

impl Default for Pagination {
    fn default() -> Self {
        Self {
            limit: QueryRequest::ROWS_MAX,
            offset: 0,
        }
    }
}

impl QueryRequest {
    /// When given as the only metric, selects all metrics that are compatible with the dimensions.
    pub const ALL_METRICS: &'static str = "*";
    /// The maximum number of rows in a response.
    pub const ROWS_MAX: u64 = 10_000;
    /// The maximum number of metrics in a query.
    pub const METRICS_MAX: usize = 32;

    /// Parses a request body. The server limits its size and the parser limits its depth.
    ///
    /// # Errors
    ///
    /// Fails if the body is not a JSON object of this format. The message names the key or the position.
    pub fn parse(body: &[u8]) -> Result<Self, QueryError> {
        let request = serde_json::from_slice(body);
        let request: Self = request.map_err(|error| parse_error("query", &error))?;
        let limits = 1..=Self::ROWS_MAX;
        if !limits.contains(&request.pagination.limit) {
            return invalid(format!(
                "pagination.limit is {}, but must be from 1 to {}",
                request.pagination.limit,
                Self::ROWS_MAX
            ));
        }
        Ok(request)
    }
}
