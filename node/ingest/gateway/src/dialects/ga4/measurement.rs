//! `/mp/collect`: the Measurement Protocol, in which a server sends events of one person.

use std::borrow::Cow;

use actix_web::{HttpRequest, HttpResponse, http::StatusCode};
use ringtail_proto::Vendor;

use super::{kind, set_parameter};
use crate::{
    CollectError, StatedDevice,
    dialect::Dialect,
    intake::Intake,
    sdk::{
        Credential, Document, Query, SdkBatch, SdkEvent, SdkOutcome, Value, body_text, response,
    },
};

/// GA4's protocol for servers.
pub(crate) struct MeasurementDialect;

impl Dialect for MeasurementDialect {
    const NAME: &'static str = "ga4";
    const PATHS: &'static [&'static str] = &["/mp/collect"];
    const HAS_RETRIES: bool = false;
    const IS_VENDOR: bool = true;

    type Events = SdkBatch;

    fn parse(
        request: &HttpRequest,
        body: &[u8],
        intake: &mut Intake<'_>,
    ) -> Result<SdkBatch, CollectError> {
        let (query, body) = (Query::parse(request.query_string()), body_text(body));
        let document = Document::parse("body", &body)?;
        let (person, events) = split(document.root(), intake)?;
        let credential = credential(&query);
        intake.sdk_batch(
            Vendor::Ga4,
            &events,
            |_| credential,
            |event, emit| emit(read(&person, *event)),
        )
    }

    fn respond(request: &HttpRequest, outcome: SdkOutcome) -> HttpResponse {
        response::success(request, StatusCode::NO_CONTENT, &outcome).finish()
    }
}

pub(super) fn credential<'a>(query: &'a Query<'_>) -> Credential<'a> {
    Credential {
        token: query.get("measurement_id").or(query.get("firebase_app_id")),
        secret: query.get("api_secret"),
        url: Value::Absent,
    }
}

/// Returns the fields that all events of a body share, and the events. The protocol accepts names in camel case too.
pub(super) fn split<'a>(
    body: Value<'a>,
    intake: &Intake<'_>,
) -> Result<(SdkEvent<'a>, Vec<Value<'a>>), CollectError> {
    let mut person = SdkEvent {
        is_from_device: Some(false),
        ..SdkEvent::default()
    };
    let events = body.get("events");
    if !events.is_array() && !events.is_object() {
        return Err(CollectError::malformed("events", "must be an array"));
    }
    let events = intake.sdk_elements(events.one_or_many())?;
    for (key, value) in body.members() {
        match &*key {
            "client_id" | "clientId" | "app_instance_id" => {
                person.visitor = value.check_size_for_batch("client_id", events.len())?
            }
            "user_id" | "userId" => {
                person.user = value.check_size_for_batch("user_id", events.len())?
            }
            "timestamp_micros" | "timestampMicros" => {
                person.time = value.check_size_for_batch("timestamp_micros", events.len())?
            }
            "ip_override" | "ipOverride" => {
                person.ip = value.check_size_for_batch("ip_override", events.len())?
            }
            "user_agent" | "userAgent" => {
                person.user_agent = value.check_size_for_batch("user_agent", events.len())?
            }
            "device" => {
                let device = value.check_size_for_batch("device", events.len())?;
                [person.language, person.screen] = device.pick(["language", "screen_resolution"]);
                let [os, os_version, model] = device
                    .pick(["operating_system", "operating_system_version", "category"])
                    .map(Value::raw);
                person.device = StatedDevice {
                    os,
                    os_version,
                    model,
                };
            }
            _ => {}
        }
    }
    Ok((person, events))
}

pub(super) fn read<'a>(person: &SdkEvent<'a>, json: Value<'a>) -> SdkEvent<'a> {
    let [name, parameters, time] = json.pick(["name", "params", "timestamp_micros"]);
    let mut event = SdkEvent {
        time: time.or(person.time),
        ..person.clone()
    };
    let describes_campaign = name.raw() == "campaign_details";
    for (key, value) in parameters.members().filter(|(_, value)| value.is_present()) {
        let key = match &*key {
            "source" | "medium" | "campaign" | "content" | "term" if describes_campaign => {
                Cow::Owned(format!("utm_{key}"))
            }
            _ => key,
        };
        set_parameter(&mut event, key, value);
    }
    event.kind = kind(name, &mut event);
    event.checked(json)
}
