//! The route `/api/v1/subscribe`, an endless stream of events as newline-delimited JSON.

use actix_web::{HttpResponse, web};
use bytes::Bytes;
use futures::StreamExt as _;
use ringtail_api_model::{
    ApiTime, CursorLine, EventLine, ItemDocument, PageSpeedDocument, RevenueDocument,
    SubscribeParameters,
};
use ringtail_proto::wire::v1;
use ringtail_services::{
    ApiError,
    access::ApiCaller,
    subscriptions::{StartPosition, SubscriptionRequest, SubscriptionService},
};
use serde_json::json;

use super::HttpError;

/// The content type of newline-delimited JSON.
pub(super) const NDJSON: &str = "application/x-ndjson";

pub(super) async fn subscribe(
    subscriptions: web::Data<SubscriptionService>,
    caller: web::ReqData<ApiCaller>,
    parameters: web::Query<SubscribeParameters>,
) -> Result<HttpResponse, HttpError> {
    let SubscribeParameters {
        site,
        from,
        every_verdict: includes_uncounted,
    } = parameters.into_inner();
    let subscription = SubscriptionRequest {
        site,
        from: parse_start_position(from.as_deref())?,
        includes_uncounted,
        shows_counting: false,
    };
    let responses = subscriptions.subscribe(&caller, subscription)?;
    let lines = responses.map(|response| {
        Ok::<_, actix_web::Error>(match response {
            Ok(response) => lines(&response),
            Err(error) => error_line(&error),
        })
    });
    let mut builder = HttpResponse::Ok();
    builder.content_type(NDJSON);
    // nginx would otherwise delay the events until its buffer is full.
    builder.insert_header(("x-accel-buffering", "no"));
    Ok(builder.streaming(lines))
}

fn parse_start_position(from: Option<&str>) -> Result<StartPosition, ApiError> {
    match from {
        None | Some("first") => Ok(StartPosition::First),
        Some("now") => Ok(StartPosition::Now),
        Some(cursor) => {
            let message = "`from` must be `first`, `now` or a cursor";
            let bytes = hex::decode(cursor).map_err(|_| ApiError::invalid(message))?;
            Ok(StartPosition::Cursor(bytes.into()))
        }
    }
}

/// Returns one line for each event, followed by a line with the cursor.
fn lines(response: &v1::SubscribeResponse) -> Bytes {
    let mut lines = event_lines(&response.events);
    lines.extend(line(&CursorLine {
        cursor: hex::encode(&response.cursor),
    }));
    lines.into()
}

pub(super) fn event_lines(events: &[v1::SubscribedEvent]) -> Vec<u8> {
    let lines = events.iter().map(|event| line(&document(event)));
    lines.flatten().collect()
}

/// Returns the final line of a stream that ends with an error.
pub(super) fn error_line(error: &ApiError) -> Bytes {
    line(&super::error::error_body(error))
}

/// Serializes through a `Value`, which sorts the fields by name.
fn line(value: &impl serde::Serialize) -> Bytes {
    format!("{}\n", json!(value)).into()
}

pub(super) fn document(event: &v1::SubscribedEvent) -> EventLine {
    let event = event.clone();
    EventLine {
        id: hex::encode(&event.id),
        time: ApiTime(event.time_unix_ms),
        received: ApiTime(event.received_unix_ms),
        visitor: hash_text(event.visitor),
        interactive: event.interactive,
        site: event.site,
        verdict: event.verdict,
        name: event.name,
        page: event.page,
        hostname: event.hostname,
        drop_reason: event.drop_reason,
        user_id: event.user_id,
        browser: event.browser,
        browser_version: event.browser_version,
        os: event.os,
        os_version: event.os_version,
        device: event.device,
        screen: event.screen,
        language: event.language,
        country: event.country,
        region: event.region,
        city: event.city,
        referrer: event.referrer,
        source: event.source,
        channel: event.channel,
        utm_source: event.utm_source,
        utm_medium: event.utm_medium,
        utm_campaign: event.utm_campaign,
        utm_content: event.utm_content,
        utm_term: event.utm_term,
        scroll_depth: event.scroll_depth,
        engaged_ms: (event.engaged_ms > 0).then_some(event.engaged_ms),
        props: event.props.into_iter().collect(),
        revenue: event.revenue.map(|revenue| RevenueDocument {
            amount: revenue.amount,
            currency: revenue.currency,
            rate: revenue.rate,
            rate_currency: event.rate_currency,
        }),
        order_id: event.order_id,
        items: event.items.into_iter().map(item_document).collect(),
        title: event.title,
        search_term: event.search_term,
        vitals: event.vitals.map(|vitals| PageSpeedDocument {
            lcp: vitals.lcp.map(|ms| ms as u32),
            inp: vitals.inp.map(|ms| ms as u32),
            cls: vitals.cls,
        }),
        visitor_previous: event.visitor_previous.map(hash_text).unwrap_or_default(),
        lasting_visitor: event.lasting_visitor,
        follows_user: event.follows_user,
        trusted: event.trusted,
        anonymous: event.anonymous,
        presence: event.presence,
        order_details: event.order_details,
        sent_name: event.sent_name,
        counted_name: event.counted_name,
        counted_visitor: event
            .counted_visitor
            .map(|visitor| format!("{visitor:016x}"))
            .unwrap_or_default(),
        counted_person: event
            .counted_person
            .map(|person| format!("{person:016x}"))
            .unwrap_or_default(),
        counted_revenue: event
            .counted_revenue
            .as_ref()
            .map(|it| it.amount.clone())
            .unwrap_or_default(),
        counted_currency: event
            .counted_revenue
            .map(|it| it.currency)
            .unwrap_or_default(),
    }
}

fn hash_text(visitor: u64) -> String {
    format!("{visitor:016x}")
}

fn item_document(item: v1::Item) -> ItemDocument {
    ItemDocument {
        id: item.id,
        name: item.name,
        category: item.category,
        variant: item.variant,
        price: item.price,
        quantity: item.quantity.unwrap_or(1),
    }
}
