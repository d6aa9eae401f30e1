//! Segment's tracking API, which RudderStack also implements.

use actix_web::{HttpRequest, HttpResponse, http::StatusCode};
use ringtail_proto::{EventRole, Vendor};
use serde_json::json;

use crate::{
    CollectError,
    dialect::Dialect,
    intake::Intake,
    sdk::{
        Credential, Document, EventKind, Query, SdkBatch, SdkEvent, SdkOutcome, Value, basic_user,
        body_text, is_lifecycle_event, response,
    },
};

/// Single calls and batches of Segment and RudderStack.
pub(crate) struct SegmentDialect;

impl Dialect for SegmentDialect {
    const NAME: &'static str = "segment";
    #[rustfmt::skip]
    const PATHS: &'static [&'static str] = &[
        "/v1/batch", "/v1/b", "/v1/import", "/v1/import/", "/beacon/v1/batch",
        "/v1/track", "/v1/t", "/v1/page", "/v1/p", "/v1/screen", "/v1/s",
        "/v1/identify", "/v1/i", "/v1/alias", "/v1/a", "/v1/group", "/v1/g",
    ];
    const IS_VENDOR: bool = true;

    type Events = SdkBatch;

    fn parse(
        request: &HttpRequest,
        body: &[u8],
        intake: &mut Intake<'_>,
    ) -> Result<SdkBatch, CollectError> {
        let (query, body) = (Query::parse(request.query_string()), body_text(body));
        let document = Document::parse("body", &body)?;
        let root = document.root();
        let [batch, key, sent_at, context] = root.pick(["batch", "writeKey", "sentAt", "context"]);
        // A single call may leave its type to the path.
        let call = request.path().trim_start_matches("/v1/");
        let mut batch_defaults = SdkEvent::default();
        let messages = if batch.is_array() {
            let messages = intake.sdk_elements(batch.elements())?;
            batch_defaults.sent_at = sent_at.check_size_for_batch("sentAt", messages.len())?;
            read_context(
                context.check_size_for_batch("context", messages.len())?,
                &mut batch_defaults,
            );
            messages
        } else if matches!(
            call,
            "b" | "batch" | "import" | "import/" | "/beacon/v1/batch"
        ) {
            return Err(CollectError::malformed("batch", "must be an array"));
        } else {
            vec![root]
        };
        // The header comes last, because a proxy may have added its own.
        let user = basic_user(intake.envelope);
        let key = key.or(query.get("writeKey")).or(user.as_str().into());
        intake.sdk_batch(
            Vendor::Segment,
            &messages,
            |message| {
                Credential::token(if key.is_present() {
                    key
                } else {
                    message.get("writeKey")
                })
            },
            |message, emit| {
                let event = read(*message, call, &batch_defaults);
                let update = order_update(&event);
                emit(event);
                update.map(emit);
            },
        )
    }

    fn respond(request: &HttpRequest, outcome: SdkOutcome) -> HttpResponse {
        response::success(request, StatusCode::OK, &outcome).json(json!({"success": true}))
    }
}

fn read<'a>(
    message: Value<'a>,
    default_call: &'a str,
    batch_defaults: &SdkEvent<'a>,
) -> SdkEvent<'a> {
    let mut event = batch_defaults.clone();
    let [
        mut call,
        mut action,
        mut name,
        mut previous_id,
        mut properties,
    ] = [Value::Absent; 5];
    for (key, value) in message.members() {
        match &*key {
            "type" => call = value,
            // Older server libraries call the type `action`.
            "action" => call = call.or(value),
            "event" => action = value,
            "name" => name = value,
            "messageId" => event.id = value,
            "anonymousId" => event.visitor = value,
            "userId" => event.user = value,
            "previousId" => previous_id = value,
            "timestamp" => event.time = value.or(event.time),
            "originalTimestamp" => event.time = event.time.or(value),
            "sentAt" => event.sent_at = event.sent_at.or(value),
            "context" => read_context(value, &mut event),
            "properties" => properties = value,
            "request_ip" => event.ip = event.ip.or(value),
            _ => {}
        }
    }
    event.kind = match call.or(default_call.into()).raw() {
        "page" | "p" => {
            read_page(properties, &mut event);
            event.title = event.title.or(name);
            if event.url.is_present() || !name.is_present() {
                EventKind::PageView
            } else {
                EventKind::Screen(name)
            }
        }
        "screen" | "s" => {
            event.add_properties(properties);
            EventKind::Screen(name.or(action).or(properties.get("name")))
        }
        "track" | "t" => {
            event.add_properties(properties);
            track_kind(action, properties, &mut event)
        }
        "identify" | "i" => EventKind::Identify,
        "alias" | "a" => {
            event.visitor = previous_id.or(event.visitor);
            event.former_user = previous_id;
            EventKind::Identify
        }
        "group" | "g" => EventKind::Unmapped,
        _ => EventKind::invalid(
            "type",
            "must be page, screen, track, identify, alias or group",
        ),
    };
    event.checked(message)
}

/// Returns the change that `Order Updated` makes to its order. The call itself remains an event.
fn order_update<'a>(event: &SdkEvent<'a>) -> Option<SdkEvent<'a>> {
    let (EventKind::Action(name) | EventKind::Passive(name)) = event.kind else {
        return None;
    };
    let letters = name.raw().bytes().filter(|byte| !b" _-".contains(byte));
    let is_update = letters
        .map(|byte| byte.to_ascii_lowercase())
        .eq(*b"orderupdated");
    (is_update && event.order_id_property().is_some()).then(|| SdkEvent {
        kind: EventKind::Action(EventRole::UPDATE_NAME.into()),
        ..event.clone()
    })
}

fn track_kind<'a>(
    name: Value<'a>,
    properties: Value<'a>,
    event: &mut SdkEvent<'a>,
) -> EventKind<'a> {
    let is_passive = match name.raw() {
        "Products Searched" => {
            event.search_term = properties.get("query");
            false
        }
        "Experiment Viewed" => true,
        other => is_lifecycle_event(other) || properties.get("nonInteraction").flag() == Some(true),
    };
    if is_passive {
        EventKind::Passive(name)
    } else {
        EventKind::Action(name)
    }
}

fn read_context<'a>(context: Value<'a>, event: &mut SdkEvent<'a>) {
    for (key, value) in context.members().filter(|(_, value)| value.is_present()) {
        match &*key {
            "ip" => event.ip = value,
            "userAgent" => event.user_agent = value,
            "library" => {
                event.stores_sent_at = matches!(
                    value.get("name").raw(),
                    "analytics-swift" | "analytics-kotlin" | "Analytics-CSharp"
                )
            }
            "locale" => event.language = value,
            "screen" => event.screen = value.get("width"),
            "campaign" => {
                event.campaign = value.pick(["source", "medium", "name", "content", "term"])
            }
            "device" => {
                event.is_from_device = Some(true);
                event.device.model = value.get("model").raw();
            }
            "os" => {
                [event.device.os, event.device.os_version] =
                    value.pick(["name", "version"]).map(Value::raw)
            }
            "page" => {
                let [url, path, query, referrer, title] =
                    value.pick(["url", "path", "search", "referrer", "title"]);
                (event.url, event.query, event.title) = (url.or(path), query, title);
                event.referrer = referrer.unless("$direct");
            }
            _ => {}
        }
    }
}

/// Reads the properties of a page view. They take precedence over its context.
fn read_page<'a>(properties: Value<'a>, event: &mut SdkEvent<'a>) {
    for (key, value) in properties.members() {
        match &*key {
            "url" => event.url = value.or(event.url),
            "path" => event.url = event.url.or(value),
            "referrer" => event.referrer = value.unless("$direct").or(event.referrer),
            "title" => event.title = value.or(event.title),
            "search" => event.query = value.or(event.query),
            "tab_url" | "referring_domain" | "initial_referrer" | "initial_referring_domain" => {}
            _ => event.add_property(key, value),
        }
    }
}
