//! Umami's collection API.

use actix_web::{HttpRequest, HttpResponse, http::StatusCode};
use ringtail_proto::Vendor;
use serde_json::json;

use crate::{
    CollectError,
    dialect::Dialect,
    intake::Intake,
    sdk::{
        Credential, Document, Emit, EventKind, SdkBatch, SdkEvent, SdkOutcome, Value, body_text,
        response,
    },
};

/// Single events and batches of Umami.
pub(crate) struct UmamiDialect;

impl Dialect for UmamiDialect {
    const NAME: &'static str = "umami";
    const PATHS: &'static [&'static str] = &["/api/send", "/api/batch"];
    const HAS_RETRIES: bool = false;
    const IS_VENDOR: bool = true;

    type Events = SdkBatch;

    fn parse(
        _: &HttpRequest,
        body: &[u8],
        intake: &mut Intake<'_>,
    ) -> Result<SdkBatch, CollectError> {
        let body = body_text(body);
        let document = Document::parse("body", &body)?;
        intake.sdk_batch(
            Vendor::Umami,
            &intake.sdk_elements(document.root().one_or_many())?,
            |event| Credential::token(event.get("payload").get("website")),
            |event, emit| read(*event, emit),
        )
    }

    /// Umami answers a single event with a token for its own cache. Clients accept any JSON object.
    fn respond(request: &HttpRequest, outcome: SdkOutcome) -> HttpResponse {
        let details = outcome.dropped.iter();
        let details = details
            .map(|event| json!({"index": event.position, "response": {"error": event.reason}}));
        response::success(request, StatusCode::OK, &outcome).json(json!({
            "size": outcome.events,
            "processed": outcome.accepted(),
            "errors": outcome.dropped.len(),
            "details": details.collect::<Vec<_>>(),
        }))
    }
}

fn read(json: Value<'_>, emit: Emit<'_>) {
    let [call, payload] = json.pick(["type", "payload"]);
    let mut event = SdkEvent::default();
    let [mut name, mut hostname, mut data] = [Value::Absent; 3];
    for (key, value) in payload.members() {
        match &*key {
            "name" => name = value,
            "hostname" => hostname = value,
            "url" => event.url = value,
            "referrer" => event.referrer = value,
            "title" => event.title = value,
            "language" => event.language = value,
            "screen" => event.screen = value,
            "id" => event.user = value,
            "ip" => event.ip = value,
            "userAgent" => event.user_agent = value,
            "timestamp" => event.time = value,
            "lcp" => event.vitals[0] = value.number(),
            "inp" => event.vitals[1] = value.number(),
            "cls" => event.vitals[2] = value.number(),
            "tag" => event.add_property("tag", value),
            "data" => data = value,
            _ => {}
        }
    }
    let path = event.url.text();
    let url = (path.starts_with('/') && hostname.is_present())
        .then(|| format!("https://{}{path}", hostname.text()));
    event.url = url.as_deref().map_or(event.url, Value::from);
    if call.raw() == "identify" {
        // The link is made for the hash of the address and user agent, which is the visitor before the login.
        return emit(
            event
                .link(Value::Absent, event.user.or(data.get("id")))
                .checked(json),
        );
    }
    event.visitor = event.user;
    event.add_properties(data);
    event.kind = match call.raw() {
        "event" if name.is_present() => EventKind::Action(name),
        "event" | "pageview" => EventKind::PageView,
        "performance" => EventKind::Engagement,
        _ => EventKind::invalid("type", "must be event, identify or performance"),
    };
    emit(event.checked(json));
}
