//! The forms in which a caller can receive the result of a read.

use bytes::Bytes;
use ringtail_api_model::{AnalysisKind, AnalysisResponse, StatsResponse};
use serde::Serialize;

use crate::error::ApiError;

/// The result of a read. A local result starts as a value and a forwarded one as JSON, and each is converted at most
/// once.
pub(crate) trait ReadOutput: Sized + Send + 'static {
    fn from_report(_: StatsResponse) -> Result<Self, ApiError> {
        Err(wrong_type())
    }

    fn from_analysis(_: AnalysisResponse) -> Result<Self, ApiError> {
        Err(wrong_type())
    }

    /// Converts a peer's response to an analysis of this kind, or to a report query if there is no kind.
    fn from_json(json: Bytes, kind: Option<AnalysisKind>) -> Result<Self, ApiError>;
}

/// JSON for clients and peers. A forwarded response is unchanged, so it keeps the fields that only newer nodes know.
impl ReadOutput for Bytes {
    fn from_report(report: StatsResponse) -> Result<Self, ApiError> {
        to_json(&report)
    }

    fn from_analysis(analysis: AnalysisResponse) -> Result<Self, ApiError> {
        to_json(&analysis)
    }

    fn from_json(json: Bytes, _: Option<AnalysisKind>) -> Result<Self, ApiError> {
        Ok(json)
    }
}

impl ReadOutput for StatsResponse {
    fn from_report(report: StatsResponse) -> Result<Self, ApiError> {
        Ok(report)
    }

    fn from_json(json: Bytes, _: Option<AnalysisKind>) -> Result<Self, ApiError> {
        serde_json::from_slice(&json).map_err(ApiError::internal)
    }
}

impl ReadOutput for AnalysisResponse {
    fn from_analysis(analysis: AnalysisResponse) -> Result<Self, ApiError> {
        Ok(analysis)
    }

    fn from_json(json: Bytes, kind: Option<AnalysisKind>) -> Result<Self, ApiError> {
        let mut body = serde_json::Deserializer::from_slice(&json);
        Self::deserialize_as(kind.ok_or_else(wrong_type)?, &mut body).map_err(ApiError::internal)
    }
}

fn to_json(response: &impl Serialize) -> Result<Bytes, ApiError> {
    serde_json::to_vec(response)
        .map(Bytes::from)
        .map_err(ApiError::internal)
}

fn wrong_type() -> ApiError {
    ApiError::internal("the result of a read does not have the requested type")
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
        let report = StatsResponse::from_json(json.into(), None).unwrap();
        assert_eq!(
            Vec::from_iter(report.results.iter().map(|row| row.count(0))),
            [3]
        );
    }
}
