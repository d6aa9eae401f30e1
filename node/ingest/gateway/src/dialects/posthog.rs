//! PostHog's two capture protocols. The newer one has its own path, a bearer token and a result for each event.

use std::collections::BTreeMap;

use actix_web::{HttpRequest, HttpResponse, http::StatusCode};
use ringtail_proto::Vendor;
use serde::Serialize;
use serde_json::json;

use super::amplitude;
use crate::{
    CollectError,
    dialect::Dialect,
    http::header_str,
    intake::Intake,
    sdk::{
        Credential, Document, Emit, EventKind, Query, SdkBatch, SdkEvent, SdkOutcome, Value,
        authorization, body_text, is_lifecycle_event, json_payload, response,
    },
};

const NEWER_PATH: &str = "/i/v1/analytics/events";
/// The id that stands for a visitor whom the server must recognize by address and user agent.
const COOKIELESS: &str = "$posthog_cookieless";

/// The capture routes of PostHog.
pub(crate) struct PosthogDialect;

/// The protocol in which a request must be answered.
pub(crate) enum PosthogReply {
    Older,
    /// The `uuid` of each event.
    Newer(Vec<String>),
    /// Amplitude also has the path `/batch`.
    Amplitude,
}

#[derive(Serialize)]
struct EventResult {
    result: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    details: Option<&'static str>,
}

impl Dialect for PosthogDialect {
    const NAME: &'static str = "posthog";
    #[rustfmt::skip]
    const PATHS: &'static [&'static str] = &[
        NEWER_PATH, "/i/v1/analytics/events/",
        "/e", "/e/", "/i/v0/e", "/i/v0/e/", "/batch", "/batch/", "/capture", "/capture/",
    ];
    const IS_VENDOR: bool = true;

    type Events = SdkBatch<PosthogReply>;

    fn parse(
        request: &HttpRequest,
        body: &[u8],
        intake: &mut Intake<'_>,
    ) -> Result<Self::Events, CollectError> {
        let (query, body) = (Query::parse(request.query_string()), body_text(body));
        let is_json = body.trim_start().starts_with(['{', '[']);
        let form = Query::parse(if is_json { "" } else { &body });
        let payload = json_payload(form.get("data").or((*body).into()).raw())?;
        let document = Document::parse("body", &payload)?;
        let root = document.root();
        let [batch, events, api_key, token, sent_at] =
            root.pick(["batch", "events", "api_key", "token", "sent_at"]);
        if events.is_present() && !batch.is_present() && request.path().starts_with("/batch") {
            return Ok(amplitude::receive(root, intake)?.with_reply(PosthogReply::Amplitude));
        }
        let events = intake.sdk_elements(batch.or(root).one_or_many())?;
        let is_newer = request.path().starts_with(NEWER_PATH);
        let bearer = Value::from(if is_newer {
            authorization(intake.envelope, "bearer")
        } else {
            ""
        });
        let token = bearer.or(api_key).or(token).or(form.get("api_key"));
        let header =
            Value::from(header_str(request, "posthog-request-timestamp").unwrap_or_default());
        let sent_at = header
            .or(sent_at)
            .or(form.get("sent_at"))
            .or(query.get("sent_at"))
            .or(query.get("_"));
        let sent_at = sent_at.check_size_for_batch("sent_at", events.len())?;
        let batch = intake.sdk_batch(
            Vendor::Posthog,
            &events,
            |event| match token {
                Value::Absent => Credential::token(
                    event
                        .get("api_key")
                        .or(event.get("properties").get("token")),
                ),
                token => Credential::token(token),
            },
            |event, emit| read(*event, sent_at, emit),
        )?;
        let ids = events
            .iter()
            .map(|event| event.get("uuid").text().into_owned());
        Ok(batch.with_reply(if is_newer {
            PosthogReply::Newer(ids.collect())
        } else {
            PosthogReply::Older
        }))
    }

    /// The status must be exactly 200. posthog-js resends its batch after any other.
    fn respond(request: &HttpRequest, outcome: SdkOutcome<PosthogReply>) -> HttpResponse {
        let mut response = response::success(request, StatusCode::OK, &outcome);
        match &outcome.reply {
            PosthogReply::Older => response.json(json!({"status": 1})),
            PosthogReply::Amplitude => amplitude::respond(request, &outcome),
            PosthogReply::Newer(ids) => {
                let mut dropped = outcome.dropped.iter().peekable();
                let results = (0..).zip(ids).map(|(position, id)| {
                    let details = dropped
                        .next_if(|event| event.position == position)
                        .map(|event| event.reason);
                    let result = if details.is_some() { "drop" } else { "ok" };
                    (id, EventResult { result, details })
                });
                response.json(BTreeMap::from([(
                    "results",
                    results.collect::<BTreeMap<_, _>>(),
                )]))
            }
        }
    }
}

/// The properties that decide how an event is counted.
#[derive(Default)]
struct Context<'a> {
    distinct_id: Value<'a>,
    device_id: Value<'a>,
    is_anonymous: bool,
    /// The page that an engagement refers to, if it is not the current one.
    previous_path: Value<'a>,
}

fn read<'a>(json: Value<'a>, sent_at: Value<'a>, emit: Emit<'_>) {
    let [name, uuid, distinct_id, time, offset, properties, options] = json.pick([
        "event",
        "uuid",
        "distinct_id",
        "timestamp",
        "offset",
        "properties",
        "options",
    ]);
    let mut event = SdkEvent {
        id: uuid,
        time,
        sent_at,
        age_ms: offset.number(),
        ..SdkEvent::default()
    };
    let mut context = read_properties(properties, name.raw() == "$pageview", &mut event);
    context.distinct_id = distinct_id.or(context.distinct_id).unless(COOKIELESS);
    context.is_anonymous |= options.get("process_person_profile").flag() == Some(false);
    // Servers send only the distinct id, which may be anonymous or a user's. As both visitor and user, it joins the
    // visit of any id that is linked to it.
    event.visitor = context.device_id.unless(COOKIELESS).or(context.distinct_id);
    if !context.is_anonymous && context.distinct_id.raw() != context.device_id.raw() {
        event.user = context.distinct_id;
    }
    event.kind = match name.raw() {
        "$pageview" => EventKind::PageView,
        "$screen" => EventKind::Screen(properties.get("$screen_name")),
        "$pageleave" | "$web_vitals" => EventKind::Engagement,
        "$identify" | "$create_alias" | "$merge_dangerously" => EventKind::Identify,
        "$autocapture" | "$rageclick" | "$dead_click" | "$copy_autocapture" => {
            EventKind::Action(name)
        }
        "$exception" => EventKind::Passive(name),
        other if is_lifecycle_event(other) => EventKind::Passive(name),
        other if other.starts_with('$') => EventKind::Unmapped,
        _ => EventKind::Action(name),
    };
    let event = event.checked(json);
    match event.kind {
        EventKind::Identify => link(&event, &context, properties, emit),
        // In a single-page app, a page view also ends the previous page.
        EventKind::PageView if context.previous_path.is_present() => {
            let engagement = SdkEvent {
                url: context.previous_path,
                ..event.with_kind(EventKind::Engagement)
            };
            emit(event);
            emit(engagement);
        }
        _ => emit(event),
    }
}

fn link<'a>(event: &SdkEvent<'a>, context: &Context<'a>, properties: Value<'a>, emit: Emit<'_>) {
    let [anonymous_id, alias] = properties.pick(["$anon_distinct_id", "alias"]);
    let (own, device) = (context.distinct_id, context.device_id.unless(COOKIELESS));
    if !alias.is_present() {
        emit(event.link(device.or(anonymous_id.unless(COOKIELESS)), own));
    } else if device.is_present() {
        emit(event.alias(device, own, alias));
    } else {
        // Either id may be the user's. PostHog merges the alias into the distinct id.
        emit(event.link(own, alias));
        emit(event.alias(alias, alias, own));
    }
}

fn read_properties<'a>(
    properties: Value<'a>,
    is_page_view: bool,
    event: &mut SdkEvent<'a>,
) -> Context<'a> {
    let mut context = Context::default();
    let (mut flags, mut is_server, mut library) = (Vec::new(), false, "");
    let percent = |value: Value<'_>| value.number().map(|share| share * 100.0);
    for (key, value) in properties.members().filter(|(_, value)| value.is_present()) {
        let Some(own) = key.strip_prefix('$') else {
            match &*key {
                "distinct_id" => context.distinct_id = value,
                "title" if is_page_view => event.title = value,
                "token" => {}
                _ => event.add_property(key, value),
            }
            continue;
        };
        match own {
            "current_url" => event.url = value,
            "pathname" => event.url = event.url.or(value),
            "referrer" => event.referrer = value.unless("$direct"),
            "screen_name" => event.screen_name = value,
            "lib" => library = value.raw(),
            "device_id" => context.device_id = value,
            "insert_id" => event.id = event.id.or(value),
            "ip" => event.ip = value,
            "raw_user_agent" | "user_agent" | "useragent" => event.user_agent = value,
            "browser_language" | "locale" => event.language = value,
            // A server's SDK sends its own system as `$os`, so only the name that apps use is read.
            "os_name" => event.device.os = value.raw(),
            "os_version" => event.device.os_version = value.raw(),
            "device_type" => event.device.model = value.raw(),
            "screen_width" => {
                event.screen = value;
                event.is_from_device = Some(true);
            }
            "is_server" | "geoip_disable" => is_server |= value.flag() == Some(true),
            "is_identified" | "process_person_profile" => {
                context.is_anonymous |= value.flag() == Some(false)
            }
            "prev_pageview_pathname" => context.previous_path = value,
            "prev_pageview_duration" => {
                event.engaged_ms = value.number().map(|seconds| seconds * 1e3)
            }
            // Ringtail measures the depth at the bottom of the window, as the first of these does.
            "prev_pageview_max_content_percentage" => event.scroll_percent = percent(value),
            "prev_pageview_max_scroll_percentage" => {
                event.scroll_percent = event.scroll_percent.or(percent(value))
            }
            "web_vitals_LCP_value" => event.vitals[0] = value.number(),
            "web_vitals_INP_value" => event.vitals[1] = value.number(),
            "web_vitals_CLS_value" => event.vitals[2] = value.number(),
            _ if own == "event_type" || own.starts_with("feature/") => flags.push((key, value)),
            _ => {}
        }
    }
    event.set_library(library);
    if is_server {
        event.is_from_device = Some(false);
    }
    // The variants of experiments are kept if the application's properties leave room.
    event.properties.append(&mut flags);
    context
}
