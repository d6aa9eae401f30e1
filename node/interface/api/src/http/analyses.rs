//! The routes of analyses under `/api/v2`.

use actix_web::{Error, HttpRequest, HttpResponse, Route, web};
use ringtail_api_model::{AnalysisKind, AnalysisMetadata, AnalysisTable};
use ringtail_query::named_cells_to_csv;
use ringtail_services::{ApiError, access::ApiCaller, analyses::AnalysisService};
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::{
    HttpError, JSON_BYTES_MAX, cancel_on_disconnect, checked_body, json_response,
    query::{accepts_csv, csv_response},
};

pub(super) fn handler(kind: AnalysisKind) -> Route {
    web::to(move |analyses, caller, request, body| analyze(kind, analyses, caller, request, body))
}

async fn analyze(
    kind: AnalysisKind,
    analyses: web::Data<AnalysisService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
    body: Result<web::Bytes, Error>,
) -> Result<HttpResponse, HttpError> {
    let body = checked_body(body, JSON_BYTES_MAX)?;
    let result = cancel_on_disconnect(&request, analyses.analyze(&caller, kind, &body)).await?;
    if !accepts_csv(&request) {
        return Ok(json_response(result));
    }
    // A large result would hold up the other requests of this worker.
    let converted = web::block(move || {
        let result: Value = serde_json::from_slice(&result)?;
        let meta = AnalysisMetadata::deserialize(result.get("meta").unwrap_or(&Value::Null))?;
        kind.tables(&result).map(|tables| (meta, to_csv(tables)))
    });
    let converted = converted.await.map_err(ApiError::internal)?;
    let (meta, csv) = converted.map_err(ApiError::internal)?;
    Ok(csv_response(csv, meta.is_fresh, &meta.as_of))
}

/// Joins the tables into one, whose first two columns name the table of each row.
fn to_csv(tables: Vec<AnalysisTable>) -> String {
    let mut rows = Vec::new();
    for table in tables {
        let period = if table.is_comparison {
            "comparison"
        } else {
            "current"
        };
        let origin = [
            ("period".to_owned(), json!(period)),
            ("section".to_owned(), json!(table.section)),
        ];
        for cells in table.rows {
            rows.push(origin.iter().cloned().chain(cells).collect());
        }
    }
    named_cells_to_csv(rows)
}
