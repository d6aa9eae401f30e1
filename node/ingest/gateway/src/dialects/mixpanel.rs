//! Mixpanel's ingestion API.

use actix_web::{
    HttpRequest, HttpResponse,
    http::{Method, StatusCode, header::ContentType},
};
use ringtail_proto::Vendor;
use serde_json::json;

use crate::{
    CollectError,
    dialect::Dialect,
    intake::Intake,
    sdk::{
        Credential, Document, Emit, EventKind, Query, SdkBatch, SdkEvent, SdkOutcome, Value,
        basic_user, body_text, json_payload, response,
    },
};

/// The prefix of a distinct id that belongs to a device and not to a user.
const DEVICE_PREFIX: &str = "$device:";

/// The routes for events and for profiles. Only the links between devices and users are taken from profiles.
pub(crate) struct MixpanelDialect;

/// The form of response that a request asked for.
pub(crate) enum MixpanelReply {
    Digit,
    Verbose,
    /// Some clients of `/import` also ask for the verbose status.
    Import {
        is_verbose: bool,
    },
    Image,
}

impl Dialect for MixpanelDialect {
    const NAME: &'static str = "mixpanel";
    #[rustfmt::skip]
    const PATHS: &'static [&'static str] = &[
        "/track", "/track/", "/import", "/import/", "/engage", "/engage/", "/groups", "/groups/",
    ];
    const METHODS: &'static [Method] = &[Method::POST, Method::GET];
    const IS_VENDOR: bool = true;

    type Events = SdkBatch<MixpanelReply>;

    fn parse(
        request: &HttpRequest,
        body: &[u8],
        intake: &mut Intake<'_>,
    ) -> Result<Self::Events, CollectError> {
        let (query, body) = (Query::parse(request.query_string()), body_text(body));
        let is_json = body.trim_start().starts_with(['{', '[']);
        let form = Query::parse(if is_json { "" } else { &body });
        let parameter = |name| query.get(name).or(form.get(name));
        let payload = json_payload(if is_json {
            &body
        } else {
            parameter("data").raw()
        })?;
        let documents = parse_documents(&payload, intake)?;
        let roots = documents
            .iter()
            .map(|document| document.as_ref().map_or(Value::Absent, Document::root));
        let records = intake.sdk_elements(roots.flat_map(Value::one_or_many))?;

        let is_import = request.path().starts_with("/import");
        let is_profile = !is_import && !request.path().starts_with("/track");
        let user = basic_user(intake.envelope);
        let secret = Value::from(user.as_str());
        let batch_defaults = SdkEvent {
            // Other clients use this parameter to defeat caches, with any value.
            sent_at: Some(query.get("_"))
                .filter(|time| time.raw().len() == 13)
                .unwrap_or_default(),
            is_from_device: parameter("ip").flag(),
            has_personal_id: true,
            ..SdkEvent::default()
        };
        let batch = intake.sdk_batch(
            Vendor::Mixpanel,
            &records,
            |record| {
                let token = if is_profile {
                    record.get("$token")
                } else {
                    record.get("properties").get("token")
                };
                let token = token.or(parameter("token")).or(secret);
                Credential {
                    secret,
                    ..Credential::token(token)
                }
            },
            |record, emit| {
                if is_profile {
                    emit(read_profile(*record, &batch_defaults))
                } else {
                    read(*record, &batch_defaults, emit)
                }
            },
        )?;
        let is_set = |name| parameter(name).flag() == Some(true);
        Ok(
            batch.with_reply(if is_import && (is_json || is_set("strict")) {
                MixpanelReply::Import {
                    is_verbose: is_set("verbose"),
                }
            } else if is_set("verbose") {
                MixpanelReply::Verbose
            } else if is_set("img") {
                MixpanelReply::Image
            } else {
                MixpanelReply::Digit
            }),
        )
    }

    fn respond(request: &HttpRequest, outcome: SdkOutcome<MixpanelReply>) -> HttpResponse {
        let mut response = response::success(request, StatusCode::OK, &outcome);
        match outcome.reply {
            MixpanelReply::Digit => response.content_type(ContentType::plaintext()).body("1"),
            MixpanelReply::Verbose => response.json(json!({"status": 1, "error": null})),
            MixpanelReply::Image => response::image(request, &outcome),
            MixpanelReply::Import { is_verbose } => {
                let failed = outcome.dropped.iter();
                let failed =
                    failed.map(|event| json!({"index": event.position, "message": event.reason}));
                response.json(json!({
                    "code": 200,
                    "status": if is_verbose { json!(1) } else { json!("OK") },
                    "num_records_imported": outcome.accepted(),
                    "failed_records": failed.collect::<Vec<_>>(),
                }))
            }
        }
    }
}

/// Parses one JSON text, or else one on each line. An invalid line is `None`.
fn parse_documents<'a>(
    payload: &'a str,
    intake: &Intake<'_>,
) -> Result<Vec<Option<Document<'a>>>, CollectError> {
    let error = match Document::parse("data", payload) {
        Ok(document) => return Ok(vec![Some(document)]),
        Err(error) if payload.trim_start().starts_with('{') => error,
        Err(error) => return Err(error),
    };
    let lines = intake.sdk_elements(payload.lines().filter(|line| !line.trim().is_empty()))?;
    let lines: Vec<_> = lines
        .into_iter()
        .map(|line| Document::parse("data", line).ok())
        .collect();
    if lines.iter().any(Option::is_some) {
        Ok(lines)
    } else {
        Err(error)
    }
}

fn read<'a>(json: Value<'a>, batch_defaults: &SdkEvent<'a>, emit: Emit<'_>) {
    let [name, properties] = json.pick(["event", "properties"]);
    let mut event = batch_defaults.clone();
    let mut distinct_id = Value::Absent;
    for (key, value) in properties.members().filter(|(_, value)| value.is_present()) {
        match &*key {
            "distinct_id" => distinct_id = value,
            "$device_id" => event.visitor = value,
            "$user_id" => event.user = value,
            "$insert_id" => event.id = value,
            "time" => event.time = value,
            "ip" | "$ip" => event.ip = value,
            "$user_agent" | "$useragent" => event.user_agent = value,
            "$current_url" => event.url = value,
            "$referrer" => event.referrer = value.unless("$direct"),
            "current_page_title" => event.title = value,
            "$os" => event.device.os = value.raw(),
            "$os_version" => event.device.os_version = value.raw(),
            "$model" => event.device.model = value.raw(),
            "$screen_width" => event.screen = value,
            "$max_scroll_percentage" => event.scroll_percent = value.number(),
            "token"
            | "current_domain"
            | "current_url_path"
            | "current_url_protocol"
            | "current_url_search" => {}
            other if other.starts_with('$') || other.starts_with("mp_") => {}
            _ => event.add_property(key, value),
        }
    }
    event.set_library(properties.get("mp_lib").raw());
    identify(&mut event, distinct_id);
    event.kind = match name.raw() {
        "$mp_web_page_view" | "mp_page_view" => EventKind::PageView,
        "$mp_page_leave" => EventKind::Engagement,
        "$identify" | "$create_alias" | "$merge" => EventKind::Identify,
        "$mp_click" | "$mp_submit" | "$mp_input_change" | "$mp_rage_click" | "$mp_dead_click" => {
            EventKind::Action(name)
        }
        "$experiment_started" => EventKind::Passive(name),
        other if other.starts_with('$') => EventKind::Unmapped,
        _ => EventKind::Action(name),
    };
    let event = event.checked(json);
    match event.kind {
        EventKind::Identify => link(&event, distinct_id, properties, emit),
        _ => emit(event),
    }
}

/// Sets the visitor and the user. A distinct id without a device may be either, so it is taken as both.
fn identify<'a>(event: &mut SdkEvent<'a>, distinct_id: Value<'a>) {
    let device = distinct_id.strip_prefix(DEVICE_PREFIX);
    if device.is_none() && distinct_id.raw() != event.visitor.raw() {
        event.user = event.user.or(distinct_id);
    }
    event.visitor = event.visitor.or(device.unwrap_or(distinct_id));
}

fn link<'a>(event: &SdkEvent<'a>, distinct_id: Value<'a>, properties: Value<'a>, emit: Emit<'_>) {
    let keys = [
        "$device_id",
        "$anon_id",
        "$anon_distinct_id",
        "$identified_id",
        "alias",
        "$distinct_ids",
    ];
    let [device, anonymous, former, identified, alias, merged] = properties.pick(keys);
    let as_visitor = |id: Value<'a>| id.strip_prefix(DEVICE_PREFIX).unwrap_or(id);
    let mut merged = merged.elements();
    if let Some((one, other)) = merged.next().zip(merged.next()) {
        emit(event.link(as_visitor(one), other));
        return emit(event.alias(as_visitor(other), other, one));
    }
    let visitor = as_visitor(device.or(anonymous).or(former).or(distinct_id));
    if alias.is_present() && !identified.is_present() {
        emit(event.alias(visitor, distinct_id, alias));
    } else {
        emit(event.link(visitor, identified.or(event.user)));
    }
}

fn read_profile<'a>(json: Value<'a>, batch_defaults: &SdkEvent<'a>) -> SdkEvent<'a> {
    let event = match json.pick(["$device_id", "$user_id"]) {
        [Value::Absent, _] => batch_defaults.with_kind(EventKind::Unmapped),
        [device, user] => batch_defaults.link(device, user),
    };
    event.checked(json)
}
