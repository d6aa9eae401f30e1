//! `POST /api/v1/events`: our own shape, a batch of events of one site.

use std::borrow::Cow;

use actix_web::{HttpRequest, HttpResponse, http::StatusCode};
use jiff::Timestamp;
use ringtail_proto::UnixMillis;
use serde::Deserialize;
use serde_json::value::RawValue;

use super::fields::{JsonValue, NotUnderstood};
use crate::{
    answers::{EventsAnswer, Fault},
    batch::Batch,
    body,
    dialect::Dialect,
    error::CollectError,
    event_ids::sent_as,
    hit::{Hit, Signals},
    http::open_to,
    intake::Intake,
    left_out::{LeftOut, Part},
    sender::Claims,
    sender::Sender,
    settings::GatewaySettings,
};

/// Ringtail's own batch API.
pub(crate) struct EventsDialect;

impl Dialect for EventsDialect {
    const NAME: &'static str = "events";
    const PATHS: &'static [&'static str] = &["/api/v1/events"];

    type Events = Batch;

    fn body_bytes_max(settings: &GatewaySettings) -> usize {
        settings.batch_body_bytes_max
    }

    fn parse(_: &HttpRequest, body: &[u8], intake: &mut Intake<'_>) -> Result<Batch, CollectError> {
        let parsed = Body::parse(body::text(body)?)?;
        let domain = parsed.site.as_ref();
        intake.batch(domain, parsed.events.iter(), |event, sender| {
            BodyEvent::parse(event)?.into_hit(domain, sender)
        })
    }

    fn respond(request: &HttpRequest, outcome: EventsAnswer) -> HttpResponse {
        let status = match outcome.is_waiting {
            true => StatusCode::ACCEPTED,
            false => StatusCode::OK,
        };
        open_to(request, status).json(outcome)
    }
}

/// The request. Its events are read one by one, so that a wrong one spoils no other.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Body<'a> {
    #[serde(borrow)]
    pub(crate) site: Cow<'a, str>,
    #[serde(borrow)]
    pub(crate) events: Vec<&'a RawValue>,
}

impl<'a> Body<'a> {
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
}

impl<'a> BodyEvent<'a> {
    pub(crate) fn parse(json: &'a RawValue) -> Result<Self, Fault> {
        serde_json::from_str(json.get()).map_err(|error| Fault::malformed("event", error))
    }

    /// What says whose event it is, and when it was, is refused where it is not understood; the rest is left out.
    pub(crate) fn into_hit(self, domain: &'a str, sender: &Sender<'a>) -> Result<Hit<'a>, Fault> {
        let text = |field: &str, value: JsonValue<'a>| {
            let text = value.text();
            text.map_err(|NotUnderstood| Fault::malformed(field, "is not a text"))
        };
        let some = |text: Cow<'a, str>| (!text.is_empty()).then_some(text);
        let ip = text("ip", self.ip)?;
        let claims = Claims {
            visitor: some(text("visitor", self.visitor)?),
            user_agent: text("user_agent", self.user_agent)?,
            ip: &ip,
        };
        let name = text("name", self.name)?;
        let mut left_out = LeftOut::default();
        let language = left_out.unless(Part::Language, self.language.string());
        let is_interactive = left_out.unless(Part::Interactive, self.interactive.flag());
        let mut hit = Hit {
            id: sent_as(&text("id", self.id)?, &name),
            name,
            referrer: left_out.unless(Part::Referrer, self.referrer.string()),
            time: some(text("time", self.time)?)
                .map(|time| parse_time(&time))
                .transpose()?,
            user_id: some(text("user_id", self.user_id)?),
            language: match language.is_empty() {
                true => Cow::Borrowed(sender.envelope.accept_language),
                false => language,
            },
            screen_width: left_out
                .unless(Part::ScreenWidth, self.screen_width.number())
                .unwrap_or_default(),
            properties: left_out.unless_whole(Part::Props, self.props.properties()),
            revenue: left_out.unless(Part::Revenue, self.revenue.revenue()),
            is_interactive: is_interactive.unwrap_or(true),
            signals: Signals {
                consent: self.consent.consent(),
                ..sender.envelope.signals
            },
            ..Hit::new(domain, text("url", self.url)?)
        };
        let scroll_depth = left_out.unless(Part::ScrollDepth, self.scroll_depth.number());
        let engaged_ms = left_out.unless(Part::EngagedTime, self.engaged_ms.number());
        hit.left_out = left_out;
        hit.measure(scroll_depth, engaged_ms);
        sender.attribute(&mut hit, claims)?;
        Ok(hit)
    }
}

/// RFC 3339, or the time since 1970 in seconds, milli-, micro- or nanoseconds: their sizes leave no doubt for 3,000 years.
fn parse_time(text: &str) -> Result<UnixMillis, Fault> {
    let fault = || {
        let message = "is neither like 2026-11-21T09:30:00Z nor a number of seconds since 1970";
        Fault::malformed("time", message)
    };
    let Ok(number) = text.trim().parse::<f64>() else {
        let time: Timestamp = text.parse().map_err(|_| fault())?;
        return Ok(UnixMillis(time.as_millisecond()));
    };
    let millis = match number.abs() {
        ..1e11 => number * 1e3,
        ..1e14 => number,
        ..1e17 => number / 1e3,
        ..1e20 => number / 1e6,
        _ => return Err(fault()),
    };
    Ok(UnixMillis(millis.round() as i64))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::envelope::Envelope;
    use ringtail_proto::{DropReason, Verdict};

    const FULL: &str = r#"{"id":"123e4567-e89b-12d3-a456-426614174000","name":"pageview","url":"https://example.com/","time":"2026-11-21T12:00:00+01:00",
        "visitor":"v","referrer":null,"user_agent":"UA","ip":"8.8.8.8","props":{"a":1},"revenue":{"amount":"12.50","currency":"EUR"}}"#;

    fn hit<'a>(
        json: &'a str,
        envelope: &'a Envelope<'a>,
        is_trusted: bool,
    ) -> Result<Hit<'a>, Fault> {
        let raw: &RawValue = serde_json::from_str(json).unwrap();
        let sender = Sender {
            envelope,
            address: "192.0.2.1".parse().unwrap(),
            named_address: None,
            is_trusted,
        };
        BodyEvent::parse(raw)?.into_hit("example.com", &sender)
    }

    #[test]
    fn visitor_agent_and_address_are_honoured_only_with_a_key() {
        let envelope = Envelope {
            user_agent: "Header".into(),
            ..Envelope::default()
        };
        let trusted = hit(FULL, &envelope, true).unwrap();
        assert_eq!(
            (trusted.visitor.as_deref(), trusted.user_agent.as_ref()),
            (Some("v"), "UA")
        );
        assert_eq!(trusted.address.unwrap().to_string(), "8.8.8.8");
        assert_eq!(trusted.time, Some(UnixMillis(1_795_258_800_000)));
        let open = hit(FULL, &envelope, false).unwrap();
        assert_eq!((open.visitor, open.user_agent.as_ref()), (None, "Header"));
        assert_eq!(open.address.unwrap().to_string(), "192.0.2.1");
    }

    #[test]
    fn a_server_that_names_its_visitor_lends_it_neither_agent_nor_address() {
        let envelope = Envelope {
            user_agent: "python-requests/2.31".into(),
            ..Envelope::default()
        };
        let visitor = r#"{"name":"a","url":"https://a.b/","visitor":12}"#;
        let named = hit(visitor, &envelope, true).unwrap();
        assert!(named.is_trusted && named.user_agent.is_empty() && named.address.is_none());
        assert_eq!(named.visitor.as_deref(), Some("12"));
        let unnamed = hit(r#"{"name":"a","url":"https://a.b/"}"#, &envelope, true).unwrap();
        assert!(unnamed.address.is_some() && unnamed.user_agent == "python-requests/2.31");
    }

    #[test]
    fn a_time_may_be_a_number_of_any_usual_unit() {
        let envelope = Envelope::default();
        let check = |time: &str, expect: i64| {
            let json = format!(r#"{{"name":"a","url":"https://a.b/","time":{time}}}"#);
            let found = hit(&json, &envelope, true).unwrap().time;
            assert_eq!(found, Some(UnixMillis(expect)), "{time}");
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
    fn an_event_counts_without_what_is_not_understood() {
        let envelope = Envelope::default();
        let check = |fields: &str, expect: &str| {
            let json = format!(r#"{{"name":404,"url":"https://a.b/",{fields}}}"#);
            let hit = hit(&json, &envelope, false).unwrap();
            assert_eq!(hit.left_out.to_string(), expect, "{fields}");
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
    fn a_wrong_event_is_malformed_by_its_field() {
        let envelope = Envelope::default();
        let check = |json: &str, expect: &str| {
            let fault = hit(json, &envelope, true).map(drop).unwrap_err();
            assert_eq!(fault.reason, DropReason::Malformed);
            assert!(fault.error.starts_with(expect), "{json}: {}", fault.error);
        };
        check("1", "event: invalid type");
        check("null", "event: invalid type");
        check(r#"{"vistor":1}"#, "event: unknown field `vistor`");
        check(r#"{"name":[]}"#, "name: is not a text");
        check(r#"{"visitor":{}}"#, "visitor: is not a text");
        check(r#"{"time":"yesterday"}"#, "time: is neither");
        check(r#"{"time":"2026-11-21T09:30:00"}"#, "time: is neither");
        check(r#"{"time":1e300}"#, "time: is neither");
        check(r#"{"ip":"300.1.1.1"}"#, "ip: is not an address");
    }

    #[test]
    fn each_event_is_in_exactly_one_count() {
        let mut answer = EventsAnswer::default();
        answer.add(0, Verdict::Accepted);
        answer.add(1, Verdict::Late);
        answer.add(2, Verdict::Duplicate);
        answer.add(3, Verdict::Dropped(DropReason::TooLate));
        answer.add_drop(Fault::malformed("time", "is wrong").at(4));
        let shown = serde_json::to_string(&answer).unwrap();
        assert_eq!(
            shown,
            r#"{"accepted":1,"duplicate":1,"pending":1,"dropped":[{"position":3,"reason":"too_late"},{"position":4,"reason":"malformed","error":"time: is wrong"}],"dropped_by_reason":{"malformed":1,"too_late":1}}"#
        );
    }
}
