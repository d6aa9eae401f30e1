//! The routes of analyses under `/api/v2`.

use actix_web::{Error, HttpRequest, HttpResponse, Route, web};
use ringtail_api_model::{AnalysisKind, AnalysisTable};
use ringtail_query::{named_cells_to_csv, parse_analysis};
use ringtail_services::{ApiError, access::ApiCaller, analyses::AnalysisService};
use serde_json::json;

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
    if !accepts_csv(&request) {
        let json = analyses.analyze_json(&caller, kind, &body);
        return Ok(json_response(cancel_on_disconnect(&request, json).await?));
    }
    let analysis = parse_analysis(kind, &body).map_err(ApiError::from)?;
    let response = cancel_on_disconnect(&request, analyses.analyze(&caller, analysis)).await?;
    let meta = response.meta().clone();
    // A large result would hold up the other requests of this worker.
    let csv = web::block(move || to_csv(response.tables()));
    let csv = csv.await.map_err(ApiError::internal)?;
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
