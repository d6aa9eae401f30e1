//! The Stats APIs (`/api/v2/query` and `/api/v1/stats`), their catalogue, and the stream of current visitors.

use std::{collections::BTreeMap, convert::Infallible};

use actix_web::{Error, HttpRequest, HttpResponse, http::header, web};
use bytes::Bytes;
use futures::StreamExt as _;
use ringtail_api_model::{ApiTime, CatalogDocument, RealtimeParameters, RealtimeUpdate};
use ringtail_proto::ErrorKind;
use ringtail_query::{StatsV1, StatsV1Endpoint, parse_query, to_csv};
use ringtail_services::{
    ApiError, access::ApiCaller, realtime::RealtimeService, reports::ReportService,
};
use serde_json::json;

use super::{HttpError, JSON_BYTES_MAX, cancel_on_disconnect, checked_body, json_response};

/// The content type of CSV responses.
pub(super) const CSV: &str = "text/csv; charset=utf-8; header=present";
/// How long a browser may cache a CORS preflight response: one day.
const PREFLIGHT_SECONDS: &str = "86400";

pub(super) async fn preflight() -> HttpResponse {
    HttpResponse::NoContent()
        .insert_header((header::ACCESS_CONTROL_ALLOW_METHODS, "GET, POST, OPTIONS"))
        .insert_header((
            header::ACCESS_CONTROL_ALLOW_HEADERS,
            "authorization, content-type",
        ))
        .insert_header((header::ACCESS_CONTROL_MAX_AGE, PREFLIGHT_SECONDS))
        .finish()
}

/// Serves reports in the format of Plausible's Stats API v1.
pub(super) async fn report_v1(
    reports: web::Data<ReportService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
    endpoint: web::Path<String>,
    parameters: web::Query<BTreeMap<String, String>>,
) -> Result<HttpResponse, HttpError> {
    let endpoint = match endpoint.as_str() {
        "realtime/visitors" => StatsV1Endpoint::RealtimeVisitors,
        "aggregate" => StatsV1Endpoint::Aggregate,
        "timeseries" => StatsV1Endpoint::Timeseries,
        "breakdown" => StatsV1Endpoint::Breakdown,
        other => {
            let message = format!("the Stats API has no endpoint {other:?}");
            return Err(ApiError::new(ErrorKind::NotFound, message).into());
        }
    };
    let stats_query = StatsV1::parse(endpoint, &parameters)?;
    let report = reports.query(&caller, stats_query.query());
    let report = cancel_on_disconnect(&request, report).await?;
    Ok(HttpResponse::Ok().json(stats_query.convert_response(&report)))
}

pub(super) async fn report(
    reports: web::Data<ReportService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
    body: Result<web::Bytes, Error>,
) -> Result<HttpResponse, HttpError> {
    let body = checked_body(body, JSON_BYTES_MAX)?;
    if !accepts_csv(&request) {
        let report = cancel_on_disconnect(&request, reports.query_json(&caller, &body)).await?;
        return Ok(json_response(report));
    }
    let report =
        cancel_on_disconnect(&request, reports.query(&caller, parse_query(&body)?)).await?;
    Ok(csv_response(
        to_csv(&report),
        report.meta.is_fresh,
        &report.meta.as_of,
    ))
}

pub(super) async fn catalog() -> HttpResponse {
    HttpResponse::Ok().json(CatalogDocument::current())
}

/// Returns the response for the CSV form of a report or an analysis.
pub(super) fn csv_response(csv: String, is_fresh: bool, as_of: &str) -> HttpResponse {
    let mut response = HttpResponse::Ok();
    response.content_type(CSV);
    // CSV has no field for staleness, so report it in a header.
    if !is_fresh {
        let warning = format!("110 ringtail \"the results may be stale; they are as of {as_of}\"");
        response.insert_header((header::WARNING, warning));
    }
    response.body(csv)
}

/// Returns `true` if the client requests CSV. The default is JSON.
pub(super) fn accepts_csv(request: &HttpRequest) -> bool {
    let accepted = request.headers().get(header::ACCEPT);
    let accepted = accepted.and_then(|accepted| accepted.to_str().ok());
    accepted.is_some_and(|accepted| accepted.trim_start().starts_with("text/csv"))
}

/// Streams the visitor count as server-sent events, on every change and at least every ten seconds.
pub(super) async fn current_visitors(
    realtime: web::Data<RealtimeService>,
    caller: web::ReqData<ApiCaller>,
    query: web::Query<RealtimeParameters>,
) -> Result<HttpResponse, HttpError> {
    let counts = realtime.stream_counts(&caller, &query.site)?;
    let events = counts.map(|count| {
        let data = json!(RealtimeUpdate {
            visitors: count.visitors,
            as_of: ApiTime(count.as_of.0),
            is_fresh: count.is_fresh
        });
        // The format requires the JSON to be on one line.
        let event = format!("event: realtime\ndata: {data}\n\n");
        Ok::<_, Infallible>(Bytes::from(event))
    });
    let mut response = HttpResponse::Ok();
    response
        .content_type("text/event-stream")
        .insert_header((header::CACHE_CONTROL, "no-cache"))
        .insert_header(("x-accel-buffering", "no"))
        // A compressing proxy would buffer the events.
        .insert_header((header::CONTENT_ENCODING, "identity"));
    Ok(response.streaming(events))
}
