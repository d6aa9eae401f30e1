//! `POST /api/event`: Plausible's shape, one event for one or more sites.

use std::borrow::Cow;

use actix_web::{
    HttpRequest, HttpResponse,
    http::{StatusCode, header::ContentType},
    web,
};
use serde::Deserialize;
use serde_json::{Value, json};
use url::Url;

use super::fields::{JsonValue, Properties};
use crate::{
    answers::PlausibleAnswer,
    body,
    dialect::Dialect,
    envelope::Envelope,
    error::CollectError,
    event_ids::sent_as,
    gateway::Gateway,
    hit::{Hit, Signals},
    http::{self, open_to, tell},
    intake::{Beacon, Intake},
    left_out::{LeftOut, Part},
    steps::limits::{NAME_CHARS_MAX, PROPERTY_KEY_CHARS_MAX, PROPERTY_VALUE_CHARS_MAX, is_longer},
};

/// The event API of Plausible, which our own tracker also uses.
pub(crate) struct PlausibleDialect;

impl Dialect for PlausibleDialect {
    const NAME: &'static str = "plausible";
    const PATHS: &'static [&'static str] = &["/api/event"];

    type Events = Beacon;

    /// Returns the visitor's address if the request asks for it, so that a proxy setup can be checked.
    fn intercept(request: &HttpRequest, gateway: &Gateway) -> Option<HttpResponse> {
        let asks_for_address = request.headers().get("x-debug-request")?;
        asks_for_address
            .as_bytes()
            .eq_ignore_ascii_case(b"true")
            .then(|| {
                let address = gateway.visitor_address(&http::envelope(request));
                open_to(request, StatusCode::OK)
                    .content_type(ContentType::plaintext())
                    .body(address.to_string())
            })
    }

    fn parse(
        _: &HttpRequest,
        body: &[u8],
        intake: &mut Intake<'_>,
    ) -> Result<Beacon, CollectError> {
        let parsed = Body::parse(body::text(body)?)?;
        let mut hit = parsed.hit(intake.envelope)?;
        let domains = parsed.domains(&mut hit)?;
        let domains = domains.split(',').map(str::trim);
        let domains: Vec<&str> = domains.filter(|domain| !domain.is_empty()).collect();
        intake.beacon(hit, &domains)
    }

    fn respond(request: &HttpRequest, outcome: PlausibleAnswer) -> HttpResponse {
        let mut response = open_to(request, StatusCode::ACCEPTED);
        tell(&outcome, &mut response);
        response.content_type(ContentType::plaintext()).body("ok")
    }

    fn respond_to_error(
        request: &HttpRequest,
        error: &CollectError,
        unread: web::Payload,
    ) -> HttpResponse {
        http::refusal(request, error, &error_body(error), unread)
    }
}

/// The body, under its long and its short names. Of two names for one field the first one here counts.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Body<'a> {
    #[serde(borrow)]
    d: JsonValue<'a>,
    domain: JsonValue<'a>,
    n: JsonValue<'a>,
    name: JsonValue<'a>,
    u: JsonValue<'a>,
    url: JsonValue<'a>,
    r: JsonValue<'a>,
    referrer: JsonValue<'a>,
    m: JsonValue<'a>,
    meta: JsonValue<'a>,
    p: JsonValue<'a>,
    props: JsonValue<'a>,
    #[serde(rename = "$")]
    money: JsonValue<'a>,
    revenue: JsonValue<'a>,
    i: JsonValue<'a>,
    interactive: JsonValue<'a>,
    h: JsonValue<'a>,
    #[serde(rename = "hashMode")]
    hash_mode: JsonValue<'a>,
    /// Deepest scroll in percent.
    sd: JsonValue<'a>,
    /// Engaged time in milliseconds.
    e: JsonValue<'a>,
    /// Ours: the event's id, so that a repeated beacon counts once.
    id: JsonValue<'a>,
    /// Width of the screen; the long name is that of Plausible's first scripts.
    w: JsonValue<'a>,
    screen_width: JsonValue<'a>,
    /// Ours: language of the browser.
    l: JsonValue<'a>,
    /// Ours: whether the visitor consented.
    consent: JsonValue<'a>,
}

impl<'a> Body<'a> {
    pub(crate) fn parse(body: &'a str) -> Result<Self, CollectError> {
        serde_json::from_str(body)
            .map_err(|error| CollectError::malformed("body", error.to_string()))
    }

    /// The event, for one site at a time: the caller sets domain and address.
    ///
    /// # Errors
    /// Only for what leaves no event, or is over a limit; all else is left out.
    pub(crate) fn hit(&self, envelope: &'a Envelope<'a>) -> Result<Hit<'a>, CollectError> {
        let name = required("name", self.n.or(self.name).text().ok())?;
        if is_longer(&name, NAME_CHARS_MAX) {
            let message = format!("is longer than {NAME_CHARS_MAX} characters");
            return Err(CollectError::malformed("name", message));
        }
        let url = required("url", self.u.or(self.url).string().ok())?;
        let mut left_out = LeftOut::default();
        let id = left_out.unless(Part::Id, self.id.text());
        let props = self.m.or(self.meta).or(self.p).or(self.props);
        let properties = left_out.unless_whole(Part::Props, props.properties());
        check_properties(&properties)?;
        let language = left_out.unless(Part::Language, self.l.string());
        let is_interactive = left_out.unless(Part::Interactive, self.i.or(self.interactive).flag());
        let is_hash_routed = left_out.unless(Part::HashMode, self.h.or(self.hash_mode).flag());
        let mut hit = Hit {
            id: sent_as(&id, &name),
            name,
            referrer: left_out.unless(Part::Referrer, self.r.or(self.referrer).string()),
            user_agent: envelope.user_agent.clone(),
            language: match language.is_empty() {
                true => Cow::Borrowed(envelope.accept_language),
                false => language,
            },
            screen_width: left_out
                .unless(Part::ScreenWidth, self.w.or(self.screen_width).number())
                .unwrap_or_default(),
            properties,
            revenue: left_out.unless(Part::Revenue, self.money.or(self.revenue).revenue()),
            is_interactive: is_interactive.unwrap_or(true),
            is_hash_routed: is_hash_routed.unwrap_or(false),
            origin: envelope.origin,
            signals: Signals {
                consent: self.consent.consent(),
                ..envelope.signals
            },
            ..Hit::new("", url)
        };
        let scroll_depth = left_out.unless(Part::ScrollDepth, self.sd.number());
        let engaged_ms = left_out.unless(Part::EngagedTime, self.e.number());
        hit.left_out = left_out;
        hit.measure(scroll_depth, engaged_ms);
        Ok(hit)
    }

    /// The sites that the event names, with commas between; else the host of its page.
    pub(crate) fn domains(&self, hit: &mut Hit<'_>) -> Result<Cow<'a, str>, CollectError> {
        let named = hit
            .left_out
            .unless(Part::Domain, self.d.or(self.domain).string());
        if !named.trim_matches([',', ' ']).is_empty() {
            return Ok(named);
        }
        let url = Url::parse(&hit.url).ok();
        let host = url.as_ref().and_then(Url::host_str);
        host.map(|host| Cow::Owned(host.to_owned()))
            .ok_or_else(|| CollectError::malformed("domain", "is required"))
    }
}

fn required<'a>(
    field: &'static str,
    text: Option<Cow<'a, str>>,
) -> Result<Cow<'a, str>, CollectError> {
    let text = text.ok_or_else(|| CollectError::malformed(field, "is not a text"))?;
    match text.trim().is_empty() {
        true => Err(CollectError::malformed(field, "is required")),
        false => Ok(text),
    }
}

fn check_properties(properties: &Properties<'_>) -> Result<(), CollectError> {
    let is_too_long = |(key, value): &(Cow<'_, str>, Cow<'_, str>)| {
        is_longer(key, PROPERTY_KEY_CHARS_MAX) || is_longer(value, PROPERTY_VALUE_CHARS_MAX)
    };
    if !properties.iter().any(is_too_long) {
        return Ok(());
    }
    let message = format!(
        "a key is longer than {PROPERTY_KEY_CHARS_MAX} or a value longer than {PROPERTY_VALUE_CHARS_MAX} characters"
    );
    Err(CollectError::malformed("props", message))
}

/// Plausible's body of a 400.
pub(crate) fn error_body(error: &CollectError) -> Value {
    match error {
        CollectError::Malformed { field, message } => json!({"errors": {*field: [message]}}),
        other => json!({"errors": {"request": [other.to_string()]}}),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The event's fields in one line, then what was left out.
    fn shown(body: &str) -> Result<String, CollectError> {
        let envelope = Envelope::default();
        let body = Body::parse(body)?;
        let mut hit = body.hit(&envelope)?;
        let domains = body.domains(&mut hit)?;
        let properties = hit.properties.iter();
        let properties: String = properties
            .map(|(key, value)| format!(" {key}={value}"))
            .collect();
        let revenue = hit.revenue.map_or_else(String::new, |revenue| {
            format!(" {} {}", revenue.amount_micros, revenue.currency)
        });
        Ok(format!(
            "{domains} {}{properties}{revenue} -{}",
            hit.name, hit.left_out
        ))
    }

    fn check(fields: &str, expect: &str) {
        let body = format!(r#"{{"d":"a.b","n":"Buy","u":"https://a.b/",{fields}}}"#);
        assert_eq!(shown(&body).as_deref(), Ok(expect), "{body}");
    }

    #[test]
    fn long_and_short_names_mean_the_same() {
        let long = r#"{"domain":"example.com","name":"Buy","url":"https://example.com/","referrer":"https://t.co/",
            "props":{"size":"XL"},"revenue":{"currency":"EUR","amount":"12.50"},"interactive":false,"hashMode":1}"#;
        let short = r#"{"d":"example.com","n":"Buy","u":"https://example.com/","r":"https://t.co/",
            "p":{"size":"XL"},"$":{"currency":"EUR","amount":12.5},"i":false,"h":1,"v":24}"#;
        let envelope = Envelope::default();
        let bodies = [long, short].map(|text| Body::parse(text).unwrap());
        let [first, second] =
            [&bodies[0], &bodies[1]].map(|body| format!("{:?}", body.hit(&envelope).unwrap()));
        assert_eq!(first, second);
        assert!(first.contains("12500000") && first.contains("is_hash_routed: true"));
    }

    #[test]
    fn an_event_counts_without_what_is_not_understood() {
        check(r#""$":{}"#, "a.b Buy -");
        check(
            r#""$":{"amount":"1,234.56","currency":"EUR"}"#,
            "a.b Buy 1234560000 EUR -",
        );
        check(
            r#""$":{"amount":"$10.29","currency":"USD"}"#,
            "a.b Buy 10290000 USD -",
        );
        check(
            r#""$":{"amount":"much","currency":"USD"}"#,
            "a.b Buy -revenue",
        );
        check(
            r#""$":{"amount":"1","currency":"EURO"}"#,
            "a.b Buy -revenue",
        );
        check(r#""$":7"#, "a.b Buy -revenue");
        check(r#""p":{"a":1,"b":[1,2],"c":{"d":1}}"#, "a.b Buy a=1 -props");
        check(r#""p":[1]"#, "a.b Buy -props");
        check(
            r#""p":{"order":12345678901234567890123}"#,
            "a.b Buy order=12345678901234567890123 -",
        );
        check(r#""r":["https://t.co/"]"#, "a.b Buy -referrer");
        check(r#""r":null,"w":"1920""#, "a.b Buy -");
        check(
            r#""w":"wide","sd":-1,"e":"-5""#,
            "a.b Buy -scroll_depth, engaged_time, screen_width",
        );
        check(
            r#""i":"perhaps","h":{},"l":7"#,
            "a.b Buy -interactive, hash_mode, language",
        );
        check(r#""id":{"order":7}"#, "a.b Buy -id");
    }

    #[test]
    fn of_two_names_for_one_field_one_counts() {
        check(r#""p":{"a":1},"m":"{\"b\":2}""#, "a.b Buy b=2 -");
        check(r#""p":{"a":1},"m":null"#, "a.b Buy a=1 -");
        check(r#""domain":"c.d","name":"Sell""#, "a.b Buy -");
    }

    #[test]
    fn a_name_may_be_a_number_and_the_site_is_the_pages_where_none_is_named() {
        let check = |body: &str, expect: &str| {
            assert_eq!(shown(body).as_deref(), Ok(expect), "{body}");
        };
        check(r#"{"d":"a.b","n":404,"u":"https://a.b/"}"#, "a.b 404 -");
        check(
            r#"{"n":"x","u":"https://shop.example:8443/a"}"#,
            "shop.example x -",
        );
        check(
            r#"{"d":"","n":"x","u":"https://shop.example/"}"#,
            "shop.example x -",
        );
        check(
            r#"{"d":" , ","n":"x","u":"https://shop.example/"}"#,
            "shop.example x -",
        );
        check(
            r#"{"d":7,"n":"x","u":"https://shop.example/"}"#,
            "shop.example x -domain",
        );
    }

    #[test]
    fn what_leaves_no_event_is_refused_by_name() {
        let check = |body: &str, expect: &str| {
            let message = shown(body).unwrap_err().to_string();
            assert!(message.starts_with(expect), "{body}: {message}");
        };
        let url = "\"u\":\"https://example.com/\"";
        check("", "body: EOF");
        check("7", "body: invalid type");
        check("{", "body: EOF");
        check(&format!(r#"{{"d":"a.b",{url}}}"#), "name: is required");
        check(
            &format!(r#"{{"d":"a.b","n":" ",{url}}}"#),
            "name: is required",
        );
        check(
            &format!(r#"{{"d":"a.b","n":["x"],{url}}}"#),
            "name: is not a text",
        );
        check(
            &format!(r#"{{"d":"a.b","n":"{}",{url}}}"#, "n".repeat(121)),
            "name: is longer than 120",
        );
        check(r#"{"d":"a.b","n":"a"}"#, "url: is required");
        check(r#"{"d":"a.b","n":"a","u":7}"#, "url: is not a text");
        check(r#"{"n":"a","u":"/blog"}"#, "domain: is required");
        check(
            &format!(
                r#"{{"d":"a.b","n":"a",{url},"p":{{"k":"{}"}}}}"#,
                "v".repeat(2_001)
            ),
            "props: a key is longer",
        );
    }

    #[test]
    fn an_engagement_carries_depth_and_time() {
        let check = |fields: &str, expect: (Option<u8>, u32)| {
            let body = format!(r#"{{"d":"a.b","n":"engagement","u":"https://a.b/",{fields}}}"#);
            let envelope = Envelope::default();
            let hit = Body::parse(&body).unwrap().hit(&envelope).unwrap();
            assert_eq!((hit.scroll_depth, hit.engaged_ms), expect, "{fields}");
        };
        check(r#""sd":63,"e":4200"#, (Some(63), 4_200));
        check(r#""sd":"63","e":"4200""#, (Some(63), 4_200));
        check(r#""sd":255"#, (Some(100), 0));
        check(r#""sd":-3,"e":2591999999"#, (None, 2_591_999_999));
        check(r#""sd":0,"e":2592000000"#, (Some(0), 0));
        check(r#""e":99999999999999"#, (None, 0));
    }

    #[test]
    fn an_order_number_is_an_id_of_its_kind_of_event() {
        let id = |name: &str, id: &str| {
            let body = format!(r#"{{"d":"a.b","n":"{name}","u":"https://a.b/","id":{id}}}"#);
            let envelope = Envelope::default();
            Body::parse(&body).unwrap().hit(&envelope).unwrap().id
        };
        assert_eq!(id("Purchase", "1001"), id("Purchase", "\"1001\""));
        assert_ne!(id("Purchase", "1001"), id("Purchase", "1002"));
        assert_ne!(id("Purchase", "1001"), id("Refund", "1001"));
        let uuid = "\"123e4567-e89b-12d3-a456-426614174000\"";
        assert_eq!(id("Purchase", uuid), id("Refund", uuid));
        assert_eq!(id("Purchase", "\"\""), None);
    }

    #[test]
    fn a_consent_that_cannot_be_read_is_none_given() {
        let check = |consent: &str, expect: Option<bool>| {
            let body = format!(r#"{{"n":"x","u":"https://a.b/","consent":{consent}}}"#);
            let envelope = Envelope::default();
            let hit = Body::parse(&body).unwrap().hit(&envelope).unwrap();
            assert_eq!(hit.signals.consent, expect, "{consent}");
        };
        check("true", Some(true));
        check("\"granted\"", Some(true));
        check("false", Some(false));
        check("\"later\"", Some(false));
        check("null", None);
    }
}
