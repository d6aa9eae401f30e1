//! The Stats APIs, `/api/v2/query` and `/api/v1/stats`, and the stream of current visitors.

use std::{collections::BTreeMap, convert::Infallible};

use actix_web::{Error, HttpRequest, HttpResponse, http::header, web};
use bytes::Bytes;
use futures::StreamExt as _;
use ringtail_api_model::{ApiTime, RealtimeParameters, RealtimeUpdate};
use ringtail_proto::ErrorKind;
use ringtail_query::{StatsV1, StatsV1Endpoint, to_csv};
use ringtail_services::{ApiError, access::ApiCaller, realtime::RealtimeService, reports::ReportService};
use serde_json::{Value, json};

use super::{HttpError, JSON_BYTES_MAX, json_response, while_waited_for, whole};

/// A table for spreadsheets.
pub(super) const CSV: &str = "text/csv; charset=utf-8; header=present";
/// How long a browser may remember that it may ask: a day.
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

/// The same reports for readers of Plausible's first Stats API.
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
            let message = format!("the Stats API has no {other:?}");
            return Err(ApiError::new(ErrorKind::NotFound, message).into());
        }
    };
    let asked = StatsV1::parse(endpoint, &parameters)?;
    let report = reports.query(&caller, asked.query().into());
    let report = while_waited_for(&request, report).await?;
    let report: Value = serde_json::from_slice(&report).map_err(ApiError::internal)?;
    Ok(HttpResponse::Ok().json(asked.convert_response(&report)))
}

pub(super) async fn report(
    reports: web::Data<ReportService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
    body: Result<web::Bytes, Error>,
) -> Result<HttpResponse, HttpError> {
    let body = whole(body, JSON_BYTES_MAX)?;
    let report = while_waited_for(&request, reports.query(&caller, body)).await?;
    if !wants_csv(&request) {
        return Ok(json_response(report));
    }
    let report: Value = serde_json::from_slice(&report).map_err(ApiError::internal)?;
    let mut answer = HttpResponse::Ok();
    answer.content_type(CSV);
    // A table has no place for it.
    if let (Some(false), Some(as_of)) = (
        report.pointer("/meta/is_fresh").and_then(Value::as_bool),
        report.pointer("/meta/as_of").and_then(Value::as_str),
    ) {
        let warning = format!("110 ringtail \"old numbers, they stand at {as_of}\"");
        answer.insert_header((header::WARNING, warning));
    }
    Ok(answer.body(to_csv(&report)))
}

/// Browsers and libraries that name no type take JSON.
pub(super) fn wants_csv(request: &HttpRequest) -> bool {
    let accepted = request.headers().get(header::ACCEPT);
    let accepted = accepted.and_then(|accepted| accepted.to_str().ok());
    accepted.is_some_and(|accepted| accepted.trim_start().starts_with("text/csv"))
}

/// Server-sent events, one at each change and one every ten seconds.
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
        // JSON of one line, as the format asks for.
        let event = format!("event: realtime\ndata: {data}\n\n");
        Ok::<_, Infallible>(Bytes::from(event))
    });
    let mut answer = HttpResponse::Ok();
    answer
        .content_type("text/event-stream")
        .insert_header((header::CACHE_CONTROL, "no-cache"))
        // A proxy that compressed them would hold events back.
        .insert_header((header::CONTENT_ENCODING, "identity"));
    Ok(answer.streaming(events))
}
