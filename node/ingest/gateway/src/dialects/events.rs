//! `POST /api/v1/events`: Ringtail's native format, a batch of events for one site.

use std::borrow::Cow;

use actix_web::{HttpRequest, HttpResponse, http::StatusCode};
use jiff::Timestamp;
use ringtail_fields::{InvalidValue, JsonValue};
use ringtail_proto::UnixMillis;
use serde::Deserialize;
use serde_json::value::RawValue;

use super::{extras::JsonExtras, order_fields};
use crate::{
    batch::EnrichedBatch,
    body,
    dialect::Dialect,
    error::CollectError,
    event_ids::parse_event_id,
    hit::{Hit, PrivacySignals},
    http::cors_response,
    ignored_fields::{IgnoredFields, OptionalField},
    intake::Intake,
    responses::{EventError, EventsResponse},
    sender::BatchSender,
    sender::VisitorClaims,
    settings::GatewaySettings,
};

/// Ringtail's own batch API.
pub(crate) struct EventsDialect;

impl Dialect for EventsDialect {
    const NAME: &'static str = "events";
    const PATHS: &'static [&'static str] = &["/api/v1/events"];

    type Events = EnrichedBatch;

    fn body_bytes_max(settings: &GatewaySettings) -> usize {
        settings.batch_body_bytes_max
    }

    fn parse(
        _: &HttpRequest,
        body: &[u8],
        intake: &mut Intake<'_>,
    ) -> Result<EnrichedBatch, CollectError> {
        let parsed = EventsBody::parse(body::text(body)?)?;
        let domain = parsed.site.as_ref();
        intake.batch(domain, parsed.events.iter(), |event, sender| {
            BodyEvent::parse(event)?.into_hit(domain, sender)
        })
    }

    fn respond(request: &HttpRequest, outcome: EventsResponse) -> HttpResponse {
        let status = if outcome.is_waiting {
            StatusCode::ACCEPTED
        } else {
            StatusCode::OK
        };
        cors_response(request, status).json(outcome)
    }
}

/// The request body. Events are parsed one by one, so that an invalid event does not affect the others.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct EventsBody<'a> {
    #[serde(borrow)]
    pub(crate) site: Cow<'a, str>,
    #[serde(borrow)]
    pub(crate) events: Vec<&'a RawValue>,
}

impl<'a> EventsBody<'a> {
    pub(crate) fn parse(body: &'a str) -> Result<Self, CollectError> {
        serde_json::from_str(body)
            .map_err(|error| CollectError::malformed("body", error.to_string()))
    }
}

/// One event of the request.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct BodyEvent<'a> {
    #[serde(borrow)]
    id: JsonValue<'a>,
    name: JsonValue<'a>,
    url: JsonValue<'a>,
    time: JsonValue<'a>,
    visitor: JsonValue<'a>,
    user_id: JsonValue<'a>,
    referrer: JsonValue<'a>,
    user_agent: JsonValue<'a>,
    ip: JsonValue<'a>,
    props: JsonValue<'a>,
    revenue: JsonValue<'a>,
    interactive: JsonValue<'a>,
    scroll_depth: JsonValue<'a>,
    engaged_ms: JsonValue<'a>,
    screen_width: JsonValue<'a>,
    language: JsonValue<'a>,
    consent: JsonValue<'a>,
    order_id: JsonValue<'a>,
    items: JsonValue<'a>,
    title: JsonValue<'a>,
    search_term: JsonValue<'a>,
    vitals: JsonValue<'a>,
    presence: JsonValue<'a>,
    order: JsonValue<'a>,
}

impl<'a> BodyEvent<'a> {
    /// Removes the time, for a caller that accepts more spellings of it.
    pub(crate) fn take_time(&mut self) -> JsonValue<'a> {
        std::mem::take(&mut self.time)
    }

    pub(crate) fn parse(json: &'a RawValue) -> Result<Self, EventError> {
        serde_json::from_str(json.get()).map_err(|error| EventError::malformed("event", error))
    }

    /// Converts the event to a hit. An invalid field that determines the event's identity, visitor or time rejects the
    /// event; other invalid fields are ignored.
    pub(crate) fn into_hit(
        self,
        domain: &'a str,
        sender: &BatchSender<'a>,
    ) -> Result<Hit<'a>, EventError> {
        let text = |field: &str, value: JsonValue<'a>| {
            let text = value.text();
            text.map_err(|InvalidValue| EventError::malformed(field, "must be a string"))
        };
        let non_empty = |text: Cow<'a, str>| (!text.is_empty()).then_some(text);
        let ip = text("ip", self.ip)?;
        let claims = VisitorClaims {
            visitor: non_empty(text("visitor", self.visitor)?),
            user_agent: text("user_agent", self.user_agent)?,
            ip: &ip,
        };
        let name = text("name", self.name)?;
        let mut ignored_fields = IgnoredFields::default();
        let language =
            ignored_fields.value_or_ignore(OptionalField::Language, self.language.string());
        let is_interactive =
            ignored_fields.value_or_ignore(OptionalField::Interactive, self.interactive.flag());
        let mut hit = Hit {
            id: parse_event_id(&text("id", self.id)?, &name),
            name,
            referrer: ignored_fields
                .value_or_ignore(OptionalField::Referrer, self.referrer.string()),
            time: non_empty(text("time", self.time)?)
                .map(|time| parse_time(&time))
                .transpose()?,
            user_id: non_empty(text("user_id", self.user_id)?),
            language: if language.is_empty() {
                Cow::Borrowed(sender.context.accept_language)
            } else {
                language
            },
            screen_width: ignored_fields
                .value_or_ignore(OptionalField::ScreenWidth, self.screen_width.number())
                .unwrap_or_default(),
            properties: ignored_fields.partial_value(OptionalField::Props, self.props.properties()),
            revenue: ignored_fields.value_or_ignore(OptionalField::Revenue, self.revenue.revenue()),
            signals: PrivacySignals {
                consent: self.consent.consent(),
                ..sender.context.signals
            },
            ..Hit::new(domain, text("url", self.url)?)
        };
        let scroll_depth =
            ignored_fields.value_or_ignore(OptionalField::ScrollDepth, self.scroll_depth.number());
        let engaged_ms =
            ignored_fields.value_or_ignore(OptionalField::EngagedTime, self.engaged_ms.number());
        hit.ignored_fields = ignored_fields;
        hit.set_engagement(scroll_depth, engaged_ms);
        let extras = JsonExtras {
            order_id: self.order_id,
            items: self.items,
            revenue: self.revenue,
            title: self.title,
            search_term: self.search_term,
            vitals: self.vitals,
        };
        extras.add_to(&mut hit);
        order_fields::add_json(self.order, &mut hit);
        hit.set_presence(self.presence.string(), is_interactive);
        sender.attribute(&mut hit, claims)?;
        Ok(hit)
    }
}

/// Parses RFC 3339, or a Unix time in seconds, milliseconds, microseconds or nanoseconds. The magnitude determines the
/// unit unambiguously for 3,000 years.
pub(crate) fn parse_time(text: &str) -> Result<UnixMillis, EventError> {
    let event_error = || {
        let message = "must be a time like 2026-11-21T09:30:00Z or a number of seconds since 1970";
        EventError::malformed("time", message)
    };
    let Ok(number) = text.trim().parse::<f64>() else {
        let time: Timestamp = text.parse().map_err(|_| event_error())?;
        return Ok(UnixMillis(time.as_millisecond()));
    };
    let millis = match number.abs() {
        ..1e11 => number * 1e3,
        ..1e14 => number,
        ..1e17 => number / 1e3,
        ..1e20 => number / 1e6,
        _ => return Err(event_error()),
    };
    Ok(UnixMillis(millis.round() as i64))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request_context::RequestContext;
    use ringtail_proto::{DropReason, Verdict};

    const FULL: &str = r#"{"id":"123e4567-e89b-12d3-a456-426614174000","name":"pageview","url":"https://example.com/","time":"2026-11-21T12:00:00+01:00",
        "visitor":"v","referrer":null,"user_agent":"UA","ip":"8.8.8.8","props":{"a":1},"revenue":{"amount":"12.50","currency":"EUR"}}"#;

    fn hit<'a>(
        json: &'a str,
        context: &'a RequestContext<'a>,
        is_trusted: bool,
    ) -> Result<Hit<'a>, EventError> {
        let raw: &RawValue = serde_json::from_str(json).unwrap();
        let sender = BatchSender {
            context,
            address: "192.0.2.1".parse().ok(),
            supplied_address: None,
            is_trusted,
        };
        BodyEvent::parse(raw)?.into_hit("example.com", &sender)
    }

    #[test]
    fn agent_and_address_are_honoured_only_with_a_key() {
        let context = RequestContext {
            user_agent: "Header".into(),
            ..RequestContext::default()
        };
        let trusted = hit(FULL, &context, true).unwrap();
        assert_eq!(
            (trusted.visitor.as_deref(), trusted.user_agent.as_ref()),
            (Some("v"), "UA")
        );
        assert_eq!(trusted.address.unwrap().to_string(), "8.8.8.8");
        assert_eq!(trusted.time, Some(UnixMillis(1_795_258_800_000)));
        let open = hit(FULL, &context, false).unwrap();
        assert_eq!(open.user_agent, "Header");
        assert_eq!(open.address.unwrap().to_string(), "192.0.2.1");
    }

    #[test]
    fn server_address_and_agent_are_not_used_for_a_named_visitor() {
        let context = RequestContext {
            user_agent: "python-requests/2.31".into(),
            ..RequestContext::default()
        };
        let visitor = r#"{"name":"a","url":"https://a.b/","visitor":12}"#;
        let named = hit(visitor, &context, true).unwrap();
        assert!(named.is_trusted && named.user_agent.is_empty() && named.address.is_none());
        assert_eq!(named.visitor.as_deref(), Some("12"));
        let unnamed = hit(r#"{"name":"a","url":"https://a.b/"}"#, &context, true).unwrap();
        assert!(unnamed.address.is_some() && unnamed.user_agent == "python-requests/2.31");
    }

    #[test]
    fn a_time_may_be_a_number_of_any_usual_unit() {
        let context = RequestContext::default();
        let check = |time: &str, expected: i64| {
            let json = format!(r#"{{"name":"a","url":"https://a.b/","time":{time}}}"#);
            let found = hit(&json, &context, true).unwrap().time;
            assert_eq!(found, Some(UnixMillis(expected)), "{time}");
        };
        check("1773136800", 1_773_136_800_000);
        check("1773136800.25", 1_773_136_800_250);
        check("1773136800123", 1_773_136_800_123);
        check("1773136800123456", 1_773_136_800_123);
        check("1773136800123456789", 1_773_136_800_123);
        check("\"1773136800\"", 1_773_136_800_000);
        check("\"2026-03-10T10:00:00+00:00\"", 1_773_136_800_000);
        check("0", 0);
    }

    #[test]
    fn event_is_accepted_without_its_invalid_fields() {
        let context = RequestContext::default();
        let check = |fields: &str, expected: &str| {
            let json = format!(r#"{{"name":404,"url":"https://a.b/",{fields}}}"#);
            let hit = hit(&json, &context, false).unwrap();
            assert_eq!(hit.ignored_fields.to_string(), expected, "{fields}");
        };
        check(r#""revenue":{},"props":null"#, "");
        check(r#""revenue":{"amount":"1,300.00","currency":"EUR"}"#, "");
        check(
            r#""revenue":{"amount":"1"},"props":{"a":[]}"#,
            "props, revenue",
        );
        check(r#""screen_width":"1920","scroll_depth":140"#, "");
        check(
            r#""scroll_depth":-1,"engaged_ms":2592000000"#,
            "scroll_depth, engaged_time",
        );
    }

    #[test]
    fn invalid_event_error_names_the_field() {
        let context = RequestContext::default();
        let mut messages = Vec::new();
        let mut check = |json: &str, field: &str| {
            let event_error = hit(json, &context, true).map(drop).unwrap_err();
            assert_eq!(event_error.reason, DropReason::Malformed);
            let error = event_error.error;
            assert!(error.starts_with(&format!("{field}: ")), "{json}: {error}");
            messages.push(format!("{json} => {error}"));
        };
        check("1", "event");
        check("null", "event");
        check(r#"{"vistor":1}"#, "event");
        check(r#"{"name":[]}"#, "name");
        check(r#"{"visitor":{}}"#, "visitor");
        check(r#"{"time":"yesterday"}"#, "time");
        check(r#"{"time":"2026-11-21T09:30:00"}"#, "time");
        check(r#"{"time":1e300}"#, "time");
        check(r#"{"ip":"300.1.1.1"}"#, "ip");
        ringtail_testkit::assert_wording("invalid_event_fields", messages.join("\n"));
    }

    #[test]
    fn each_event_is_in_exactly_one_count() {
        let mut response = EventsResponse::default();
        response.add(0, Verdict::Accepted);
        response.add(1, Verdict::Late);
        response.add(2, Verdict::Duplicate);
        response.add(3, Verdict::Dropped(DropReason::TooLate));
        response.add_drop(EventError::malformed("time", "is wrong").at(4));
        let shown = serde_json::to_string(&response).unwrap();
        assert_eq!(
            shown,
            r#"{"accepted":1,"duplicate":1,"pending":1,"dropped":[{"position":3,"reason":"too_late"},{"position":4,"reason":"malformed","error":"time: is wrong"}],"dropped_by_reason":{"malformed":1,"too_late":1}}"#
        );
    }
}
