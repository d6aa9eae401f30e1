//! The route `/api/v1/sites/DOMAIN/events`, which exports the events of a time range as CSV or newline-delimited JSON.

use std::{convert::Infallible, future::ready, iter, ops::Range};

use actix_web::{HttpRequest, HttpResponse, web};
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use jiff::{Timestamp, tz::TimeZone};
use ringtail_api_model::{DateRangeSpec, ExportParameters, Metric, StatsRequest};
use ringtail_proto::{UnixMillis, wire::v1};
use ringtail_query::{csv_table, escape_formula};
use ringtail_services::{
    ApiError, access::ApiCaller, reports::ReportService, subscriptions::SubscriptionService,
};
use serde_json::{Value, json};

use super::{
    HttpError,
    query::{CSV, accepts_csv},
    subscribe::{NDJSON, document, error_line, event_lines},
};

/// The CSV columns. New ones go at the end, because clients may read them by position.
const COLUMNS: [&str; 54] = [
    "time",
    "name",
    "page",
    "hostname",
    "props",
    "revenue",
    "currency",
    "visitor",
    "user_id",
    "source",
    "channel",
    "referrer",
    "utm_source",
    "utm_medium",
    "utm_campaign",
    "utm_content",
    "utm_term",
    "country",
    "region",
    "city",
    "browser",
    "browser_version",
    "os",
    "os_version",
    "device",
    "screen",
    "language",
    "interactive",
    "scroll_depth",
    "engaged_ms",
    "id",
    "order_id",
    "items",
    "rate",
    "rate_currency",
    "title",
    "search_term",
    "lcp",
    "inp",
    "cls",
    "time_ms",
    "visitor_previous",
    "lasting_visitor",
    "follows_user",
    "trusted",
    "anonymous",
    "presence",
    "order_details",
    "sent_name",
    "counted_name",
    "counted_visitor",
    "counted_revenue",
    "counted_currency",
    "counted_person",
];

pub(super) async fn export(
    subscriptions: web::Data<SubscriptionService>,
    reports: web::Data<ReportService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
    domain: web::Path<String>,
    parameters: web::Query<ExportParameters>,
) -> Result<HttpResponse, HttpError> {
    let (times, zone) = resolve_range(&parameters.range, &reports, &caller, &domain).await?;
    let events = subscriptions.export(&caller, &domain, times).await?;
    let mut response = HttpResponse::Ok();
    if !accepts_csv(&request) {
        let lines = events.map(|result| {
            Ok::<Bytes, Infallible>(match result {
                Ok(events) => event_lines(&events).into(),
                Err(error) => error_line(&error),
            })
        });
        return Ok(response.content_type(NDJSON).streaming(lines));
    }
    let names = COLUMNS.map(str::to_owned).to_vec();
    let head = stream::once(ready(Ok(csv_table(iter::once(names)).into())));
    // An error aborts the response, so that clients can tell that it is incomplete.
    let rows = events.map_ok(move |events| {
        let rows = events.iter().map(|event| row(event, &zone));
        Bytes::from(csv_table(rows))
    });
    Ok(response.content_type(CSV).streaming(head.chain(rows)))
}

/// Resolves a date range to instants and returns them with the site's time zone. Both are taken from a report's
/// metadata.
async fn resolve_range(
    range: &str,
    reports: &ReportService,
    caller: &ApiCaller,
    domain: &str,
) -> Result<(Range<UnixMillis>, TimeZone), ApiError> {
    let range = DateRangeSpec::parse(range);
    let request = StatsRequest::new(domain, &[Metric::Events], range);
    let meta = reports.query(caller, request).await?.meta;
    let [from, to] = meta.date_range.map(|text| {
        let instant: Timestamp = text.parse().map_err(ApiError::internal)?;
        Ok::<_, ApiError>(UnixMillis(instant.as_millisecond()))
    });
    let (from, to, zone) = (from?, to?, TimeZone::get(&meta.timezone));
    Ok((from..to, zone.map_err(ApiError::internal)?))
}

fn row(event: &v1::SubscribedEvent, zone: &TimeZone) -> Vec<String> {
    let document = json!(document(event));
    let revenue = event.revenue.as_ref();
    let cell = |name: &str| match name {
        "time" => local_time(event.time_unix_ms, zone),
        // Not escaped, because a leading minus sign is part of the number.
        "revenue" => revenue.map_or_else(String::new, |revenue| revenue.amount.clone()),
        "counted_revenue" => event
            .counted_revenue
            .as_ref()
            .map_or_else(String::new, |revenue| revenue.amount.clone()),
        "currency" => revenue.map_or_else(String::new, |revenue| revenue.currency.clone()),
        "time_ms" => event.time_unix_ms.to_string(),
        "rate" | "rate_currency" => cell_text(document.get("revenue").and_then(|it| it.get(name))),
        "lcp" | "inp" | "cls" => cell_text(document.get("vitals").and_then(|it| it.get(name))),
        name => cell_text(document.get(name)),
    };
    COLUMNS.into_iter().map(cell).collect()
}

fn cell_text(value: Option<&Value>) -> String {
    match value {
        None => String::new(),
        Some(Value::String(text)) => escape_formula(text),
        Some(value) => escape_formula(&value.to_string()),
    }
}

/// Formats a local time as reports do, in a form that spreadsheets recognize.
fn local_time(time_ms: i64, zone: &TimeZone) -> String {
    let instant = Timestamp::from_millisecond(time_ms).unwrap_or_default();
    let local = zone.to_datetime(instant);
    local.strftime("%Y-%m-%d %H:%M:%S").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn csv_export_escapes_spreadsheet_formulas() {
        let text = || "=1+1".to_owned();
        let event = v1::SubscribedEvent {
            name: text(),
            page: "/a, \"b\"".to_owned(),
            source: "@SUM(A1)".to_owned(),
            props: [("plan".to_owned(), text())].into(),
            revenue: Some(v1::Revenue {
                amount: "-5.5".to_owned(),
                currency: "EUR".to_owned(),
                rate: String::new(),
            }),
            time_unix_ms: 1_797_781_412_086,
            engaged_ms: 1_500,
            ..v1::SubscribedEvent::default()
        };
        let zone = TimeZone::get("Asia/Kolkata").unwrap();
        let row = row(&event, &zone);
        let cell = |name: &str| {
            let at = COLUMNS.iter().position(|column| *column == name).unwrap();
            row[at].as_str()
        };
        assert_eq!(cell("time"), "2026-12-20 21:13:32");
        assert_eq!(cell("name"), "'=1+1");
        assert_eq!(cell("source"), "'@SUM(A1)");
        assert_eq!(cell("props"), r#"{"plan":"=1+1"}"#);
        assert_eq!((cell("revenue"), cell("currency")), ("-5.5", "EUR"));
        assert_eq!((cell("engaged_ms"), cell("scroll_depth")), ("1500", ""));
        let line = csv_table(iter::once(vec![cell("page").to_owned(), String::new()]));
        assert_eq!(line, "\"/a, \"\"b\"\"\",\r\n");
    }
}
