//! The forms in which a caller can receive the result of a read.

use bytes::Bytes;
use ringtail_api_model::StatsResponse;

use crate::error::ApiError;

/// The result of a read. A local report starts as a value and a forwarded one as JSON, and each is converted at most
/// once.
pub(crate) trait ReadOutput: Sized + Send + 'static {
    fn from_report(report: StatsResponse) -> Result<Self, ApiError>;

    fn from_json(json: Bytes) -> Result<Self, ApiError>;
}

/// JSON for clients and peers. A forwarded response is unchanged, so it keeps the fields that only newer nodes know.
impl ReadOutput for Bytes {
    fn from_report(report: StatsResponse) -> Result<Self, ApiError> {
        serde_json::to_vec(&report)
            .map(Self::from)
            .map_err(ApiError::internal)
    }

    fn from_json(json: Bytes) -> Result<Self, ApiError> {
        Ok(json)
    }
}

impl ReadOutput for StatsResponse {
    fn from_report(report: StatsResponse) -> Result<Self, ApiError> {
        Ok(report)
    }

    fn from_json(json: Bytes) -> Result<Self, ApiError> {
        serde_json::from_slice(&json).map_err(ApiError::internal)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn response_of_the_oldest_release_is_read() {
        let json = r#"{
            "results": [{"metrics": [3, null], "dimensions": [],
                "comparison": {"metrics": [2, 1.5], "dimensions": [], "change": [50.0, null]}}],
            "meta": {"index": 7, "as_of": "2026-01-31T10:00:00+00:00", "as_of_unix_ms": 1769853600000, "generation": 0,
                "is_fresh": true, "session": "s", "pending_late": 0, "is_exact": true, "approximate": [],
                "date_range": ["", ""], "timezone": "UTC", "imports_included": false},
            "query": {"site_id": "shop.test", "metrics": ["visitors", "views_per_visit"], "date_range": ["", ""],
                "dimensions": [], "filters": [], "order_by": [["visitors", "desc"]],
                "include": {"imports": false, "time_labels": false, "total_rows": false, "compare": "previous_period"},
                "pagination": {"limit": 10000, "offset": 0}}
        }"#;
        let report = StatsResponse::from_json(json.into()).unwrap();
        assert_eq!(
            Vec::from_iter(report.results.iter().map(|row| row.count(0))),
            [3]
        );
    }
}
