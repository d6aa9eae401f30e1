//! Amplitude's HTTP API. Its batch API has the same body and shares its path with PostHog.

mod form;

use actix_web::{HttpRequest, HttpResponse, http::StatusCode};
use ringtail_proto::{CurrencyCode, Vendor};
use serde_json::json;

pub(super) use form::AmplitudeFormDialect;

use crate::{
    CollectError,
    dialect::Dialect,
    intake::Intake,
    sdk::{
        Credential, Document, Emit, EventKind, ItemFields, SdkBatch, SdkEvent, SdkOutcome, Value,
        body_text, is_lifecycle_event, response,
    },
};

/// The maximum length of an event id that becomes part of an order id. A UUID has 36 bytes.
const LINE_ID_BYTES_MAX: usize = 40;

/// Version 2 of Amplitude's HTTP API.
pub(crate) struct AmplitudeDialect;

impl Dialect for AmplitudeDialect {
    const NAME: &'static str = "amplitude";
    const PATHS: &'static [&'static str] = &["/2/httpapi", "/2/httpapi/"];
    const IS_VENDOR: bool = true;

    type Events = SdkBatch;

    fn parse(
        _: &HttpRequest,
        body: &[u8],
        intake: &mut Intake<'_>,
    ) -> Result<SdkBatch, CollectError> {
        let body = body_text(body);
        receive(Document::parse("body", &body)?.root(), intake)
    }

    fn respond(request: &HttpRequest, outcome: SdkOutcome) -> HttpResponse {
        respond(request, &outcome)
    }
}

pub(super) fn receive(body: Value<'_>, intake: &mut Intake<'_>) -> Result<SdkBatch, CollectError> {
    let [key, events, sent_at] = body.pick(["api_key", "events", "client_upload_time"]);
    if !events.is_array() {
        return Err(CollectError::malformed("events", "must be an array"));
    }
    let events = intake.sdk_elements(events.elements())?;
    let batch_defaults = SdkEvent {
        sent_at: sent_at.check_size_for_batch("client_upload_time", events.len())?,
        is_from_device: Some(false),
        ..SdkEvent::default()
    };
    intake.sdk_batch(
        Vendor::Amplitude,
        &events,
        |_| Credential::token(key),
        |event, emit| read(*event, &batch_defaults, emit),
    )
}

pub(super) fn respond<R>(request: &HttpRequest, outcome: &SdkOutcome<R>) -> HttpResponse {
    response::success(request, StatusCode::OK, outcome).json(json!({
        "code": 200,
        "events_ingested": outcome.accepted(),
        "server_upload_time": outcome.receipt.0,
    }))
}

fn read<'a>(json: Value<'a>, batch_defaults: &SdkEvent<'a>, emit: Emit<'_>) {
    let mut event = SdkEvent {
        has_personal_id: true,
        ..batch_defaults.clone()
    };
    let (mut name, mut item) = (Value::Absent, ItemFields::default());
    for (key, value) in json.members().filter(|(_, value)| value.is_present()) {
        match &*key {
            "event_type" => name = value,
            "insert_id" => event.id = value,
            "uuid" => event.id = event.id.or(value),
            "time" | "timestamp" => event.time = value,
            "os_name" => event.device.os = value.raw(),
            "os_version" => event.device.os_version = value.raw(),
            "device_model" => event.device.model = value.raw(),
            "device_id" => event.visitor = value,
            "user_id" => event.user = value,
            "user_agent" => event.user_agent = value,
            "language" => event.language = value,
            "ip" if value.raw() == "$remote" => event.is_from_device = Some(true),
            "ip" => event.ip = value,
            "event_properties" => read_properties(value, &mut event, &mut item),
            "api_properties" => {
                for (key, value) in value.members() {
                    set_sale_field(&key, value, &mut event, &mut item);
                }
            }
            _ => set_sale_field(&key, value, &mut event, &mut item),
        }
    }
    event.kind = match name.raw() {
        "[Amplitude] Page Viewed" => EventKind::PageView,
        "[Amplitude] Screen Viewed" => EventKind::Screen(event.title),
        "[Amplitude] Web Vitals" => EventKind::Engagement,
        "$identify" => EventKind::Identify,
        "$groupidentify"
        | "session_start"
        | "session_end"
        | "[Amplitude] Network Request"
        | "[Amplitude] Start Session"
        | "[Amplitude] End Session" => EventKind::Unmapped,
        "$exposure" | "$assignment" => EventKind::Passive(name),
        other
            if other
                .strip_prefix("[Amplitude] ")
                .is_some_and(is_lifecycle_event) =>
        {
            EventKind::Passive(name)
        }
        "revenue_amount" => EventKind::Action("purchase".into()),
        _ => EventKind::Action(name),
    };
    let product = line_total(&event, &item);
    let mut event = event.checked(json);
    event.shop.revenue = event
        .shop
        .revenue
        .or(product.as_deref().unwrap_or_default().into());
    event.shop.line = line_id(&event, &item).unwrap_or_default();
    if item.id.is_present() {
        event.shop.add_item(item);
    }
    emit(event);
}

fn read_properties<'a>(properties: Value<'a>, event: &mut SdkEvent<'a>, item: &mut ItemFields<'a>) {
    let vital = |value: Value<'_>| value.get("value").number();
    for (key, value) in properties.members().filter(|(_, value)| value.is_present()) {
        match key.strip_prefix("[Amplitude] ") {
            Some("Page Location") => event.url = value,
            Some("Page URL" | "Page Path") => event.url = event.url.or(value),
            Some("Page Title" | "Screen Name") => event.title = value,
            Some("Previous Page Location") => event.referrer = event.referrer.or(value),
            Some("Link URL") => event.link = value,
            Some("LCP") => event.vitals[0] = vital(value),
            Some("INP") => event.vitals[1] = vital(value),
            Some("CLS") => event.vitals[2] = vital(value),
            Some(_) => {}
            None => match (key.strip_prefix('$'), &*key) {
                (Some(field), _) => set_sale_field(field, value, event, item),
                (None, "referrer") => event.referrer = value,
                (None, "referring_domain") => {}
                _ => event.add_property(key, value),
            },
        }
    }
}

/// Reads a field of a sale. It is either a field of the event, or a property whose name starts with `$`.
fn set_sale_field<'a>(
    key: &str,
    value: Value<'a>,
    event: &mut SdkEvent<'a>,
    item: &mut ItemFields<'a>,
) {
    match key {
        "revenue" => event.shop.revenue = value,
        "currency" => event.shop.currency = value,
        "productId" | "product_id" => item.id = value,
        "price" => item.price = value,
        "quantity" => item.quantity = value,
        _ => {}
    }
}

/// Returns the price times the quantity, which is the revenue of an event that states none.
fn line_total(event: &SdkEvent<'_>, item: &ItemFields<'_>) -> Option<String> {
    let currency = CurrencyCode::parse(event.shop.currency.raw().trim().as_bytes());
    let price = item.price.amount(currency).ok()?? as f64 / 1e6;
    let total = price * item.quantity.number().unwrap_or(1.0);
    Some(format!("{total:.6}"))
}

/// Returns the id of the line, if the event is one line of an order. Two lines may have the same product, so the event's id
/// is preferred if it is short.
fn line_id<'a>(event: &SdkEvent<'a>, item: &ItemFields<'a>) -> Option<Value<'a>> {
    let fallback = Some(item.id.or(item.price)).filter(|value| value.is_present())?;
    let id = Some(event.id).filter(|id| id.raw().len() <= LINE_ID_BYTES_MAX);
    Some(id.unwrap_or_default().or(fallback))
}
