//! The requests that the report engine runs, and their form between nodes.

use bytes::Bytes;
use ringtail_api_model::{AnalysisKind, AnalysisRequest, StatsDimension, StatsRequest};
use ringtail_proto::ErrorKind;
use ringtail_query::{parse_analysis, parse_query};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use tonic::Status;

use crate::error::ApiError;

/// A report query or an analysis.
#[derive(Clone)]
pub(crate) enum ReadRequest {
    Report(StatsRequest),
    Analysis(AnalysisRequest),
}

/// A forwarded analysis. A report query is forwarded without a wrapper.
#[derive(Serialize, Deserialize)]
struct ForwardedAnalysis<'a, T> {
    analysis: &'a str,
    request: T,
}

impl ReadRequest {
    /// Parses a request that another node has forwarded.
    pub(crate) fn decode(body: &[u8]) -> Result<Self, ApiError> {
        let Ok(forwarded) = serde_json::from_slice::<ForwardedAnalysis<'_, &RawValue>>(body) else {
            return Ok(Self::Report(parse_query(body)?));
        };
        let kind = AnalysisKind::from_name(forwarded.analysis).ok_or_else(unsupported)?;
        Ok(Self::Analysis(parse_analysis(
            kind,
            forwarded.request.get().as_bytes(),
        )?))
    }

    /// Returns the form in which the request is forwarded. Unused options are left out, because older nodes reject
    /// those that they do not know.
    pub(super) fn encode(&self) -> Result<Bytes, ApiError> {
        let json = match self {
            Self::Report(request) => serde_json::to_vec(request),
            Self::Analysis(request) => {
                let analysis = request.kind().name();
                serde_json::to_vec(&ForwardedAnalysis { analysis, request })
            }
        };
        json.map(Bytes::from).map_err(ApiError::internal)
    }

    pub(super) const fn analysis_kind(&self) -> Option<AnalysisKind> {
        match self {
            Self::Report(_) => None,
            Self::Analysis(request) => Some(request.kind()),
        }
    }

    pub(super) fn session(&self) -> Option<&str> {
        match self {
            Self::Report(request) => request.session.as_deref(),
            Self::Analysis(request) => request.scope.session.as_deref(),
        }
    }

    pub(super) const fn generation(&self) -> Option<u32> {
        match self {
            Self::Report(request) => request.generation,
            Self::Analysis(request) => request.scope.generation,
        }
    }
}

/// An older node rejects an analysis, or a dimension that it does not know, as an invalid report query. This makes that
/// error retryable, so that the next replica is tried.
pub(super) fn skip_older_node(status: Status) -> Status {
    let message = status.message();
    let lacks_dimension = |dimension: &StatsDimension| {
        message.contains(&format!("dimension {:?} is unknown", dimension.name()))
    };
    if message.contains("unknown field `analysis`")
        || [StatsDimension::Weekday, StatsDimension::HourOfDay]
            .iter()
            .any(lacks_dimension)
    {
        unsupported().into()
    } else {
        status
    }
}

fn unsupported() -> ApiError {
    ApiError::new(
        ErrorKind::Unavailable,
        "the node must be upgraded to answer this query",
    )
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use serde_json::{Value, json};
    use tonic::Code;

    use super::*;

    #[test]
    fn plain_report_is_forwarded_with_only_the_fields_of_the_oldest_release() {
        let body = br#"{"site_id": "shop.test", "metrics": ["visitors"], "date_range": "day"}"#;
        let forwarded = ReadRequest::decode(body).unwrap().encode().unwrap();
        let expected = json!({
            "site_id": "shop.test", "metrics": ["visitors"], "date_range": "day", "dimensions": [], "filters": [],
            "include": {"time_labels": false, "total_rows": false}, "pagination": {"limit": 10_000, "offset": 0},
        });
        assert_eq!(
            serde_json::from_slice::<Value>(&forwarded).unwrap(),
            expected
        );
    }

    #[test]
    fn node_that_lacks_a_dimension_is_skipped() {
        let code = |name| {
            skip_older_node(Status::invalid_argument(format!(
                "dimension {name:?} is unknown"
            )))
            .code()
        };
        assert_eq!(code("time:weekday"), Code::Unavailable);
        assert_eq!(code("time:wekday"), Code::InvalidArgument);
    }

    #[test]
    fn node_that_only_parses_reports_is_skipped() {
        let body = br#"{"site_id": "shop.test", "date_range": "day"}"#;
        let request = parse_analysis(AnalysisKind::Journeys, body).unwrap();
        let forwarded = ReadRequest::Analysis(request.clone()).encode().unwrap();
        let code = |body: &[u8]| {
            let error = ApiError::from(parse_query(body).unwrap_err());
            skip_older_node(error.into()).code()
        };
        assert_eq!(code(&forwarded), Code::Unavailable);
        assert_eq!(code(body), Code::InvalidArgument);
        assert!(
            matches!(ReadRequest::decode(&forwarded), Ok(ReadRequest::Analysis(decoded)) if decoded == request)
        );
    }
}
