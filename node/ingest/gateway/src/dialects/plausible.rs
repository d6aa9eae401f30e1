//! `POST /api/event`: Plausible's format, one event for one or more sites. As an extension, the body can be a list of events.

use std::borrow::Cow;

use actix_web::{
    HttpRequest, HttpResponse,
    http::{
        StatusCode,
        header::{ContentType, HeaderValue},
    },
    web,
};
use ringtail_fields::{JsonValue, Properties};
use serde::Deserialize;
use serde_json::{Value, json, value::RawValue};
use url::Url;

use super::{extras::JsonExtras, order_fields};
use crate::{
    body,
    dialect::Dialect,
    error::CollectError,
    event_ids::parse_event_id,
    gateway::Gateway,
    hit::{Hit, PrivacySignals},
    http::{self, add_outcome_headers, cors_response},
    ignored_fields::{IgnoredFields, OptionalField},
    intake::{Beacon, Intake},
    request_context::RequestContext,
    responses::PlausibleResponse,
    steps::limits::{NAME_CHARS_MAX, PROPERTY_KEY_CHARS_MAX, PROPERTY_VALUE_CHARS_MAX, is_longer},
};

/// The maximum number of events in a list.
const LIST_EVENTS_MAX: usize = 20;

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
                let address = gateway.visitor_address(&http::request_context(request));
                cors_response(request, StatusCode::OK)
                    .content_type(ContentType::plaintext())
                    .body(address.to_string())
            })
    }

    fn parse(
        _: &HttpRequest,
        body: &[u8],
        intake: &mut Intake<'_>,
    ) -> Result<Beacon, CollectError> {
        parse_beacon(body, intake)
    }

    fn respond(request: &HttpRequest, outcome: PlausibleResponse) -> HttpResponse {
        accepted(http::origin(request), &outcome)
    }

    fn respond_to_error(
        request: &HttpRequest,
        error: &CollectError,
        unread: web::Payload,
    ) -> HttpResponse {
        http::error_response(
            request,
            error,
            error.http_status(),
            &error_body(error),
            unread,
        )
    }
}

pub(crate) fn parse_beacon(body: &[u8], intake: &mut Intake<'_>) -> Result<Beacon, CollectError> {
    let text = body::text(body)?;
    if !text
        .trim_start()
        .strip_prefix('[')
        .is_some_and(|rest| rest.trim_start().starts_with('{'))
    {
        return parse_event(text, intake);
    }
    let events: Vec<&RawValue> = serde_json::from_str(text)
        .map_err(|error| CollectError::malformed("body", error.to_string()))?;
    if events.len() > LIST_EVENTS_MAX {
        return Err(CollectError::TooManyEvents {
            found: events.len(),
            events_max: LIST_EVENTS_MAX,
        });
    }
    intake.beacons(events, |event, intake| parse_event(event.get(), intake))
}

fn parse_event(text: &str, intake: &mut Intake<'_>) -> Result<Beacon, CollectError> {
    let parsed = PlausibleBody::parse(text)?;
    let mut hit = parsed.hit(intake.envelope)?;
    let domains = parsed.domains(&mut hit)?;
    let domains = domains.split(',').map(str::trim);
    let domains: Vec<&str> = domains.filter(|domain| !domain.is_empty()).collect();
    intake.beacon(hit, &domains)
}

pub(crate) fn accepted(origin: Option<HeaderValue>, outcome: &PlausibleResponse) -> HttpResponse {
    let mut response = http::response_for_origin(origin, StatusCode::ACCEPTED);
    add_outcome_headers(outcome, &mut response);
    response
        .content_type(const { HeaderValue::from_static("text/plain; charset=utf-8") })
        .body("ok")
}

/// The request body, with long and short field names. If a field has two names, the one listed first here wins.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct PlausibleBody<'a> {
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
    /// Ringtail extension: the event's id, so that a repeated beacon counts once.
    id: JsonValue<'a>,
    /// The screen width. The long name comes from Plausible's early scripts.
    w: JsonValue<'a>,
    screen_width: JsonValue<'a>,
    /// Ringtail extension: the browser's language.
    l: JsonValue<'a>,
    /// Ringtail extension: whether the visitor consented.
    consent: JsonValue<'a>,
    // The remaining fields are Ringtail extensions with the same meaning as in a batch.
    visitor: JsonValue<'a>,
    user_id: JsonValue<'a>,
    order_id: JsonValue<'a>,
    items: JsonValue<'a>,
    title: JsonValue<'a>,
    search_term: JsonValue<'a>,
    vitals: JsonValue<'a>,
    presence: JsonValue<'a>,
    order: JsonValue<'a>,
}

impl<'a> PlausibleBody<'a> {
    pub(crate) fn parse(body: &'a str) -> Result<Self, CollectError> {
        serde_json::from_str(body)
            .map_err(|error| CollectError::malformed("body", error.to_string()))
    }

    /// Converts the body to a hit. The caller sets the address, and the domain for each site.
    ///
    /// # Errors
    ///
    /// Fails only if a required field is invalid or a limit is exceeded. Other invalid fields are ignored.
    pub(crate) fn hit(&self, context: &'a RequestContext<'a>) -> Result<Hit<'a>, CollectError> {
        let name = required("name", self.n.or(self.name).text().ok())?;
        if is_longer(&name, NAME_CHARS_MAX) {
            let message = format!("is longer than {NAME_CHARS_MAX} characters");
            return Err(CollectError::malformed("name", message));
        }
        let url = required("url", self.u.or(self.url).string().ok())?;
        let mut ignored_fields = IgnoredFields::default();
        let id = ignored_fields.value_or_ignore(OptionalField::Id, self.id.text());
        let props = self.m.or(self.meta).or(self.p).or(self.props);
        let properties = ignored_fields.partial_value(OptionalField::Props, props.properties());
        check_properties(&properties)?;
        let language = ignored_fields.value_or_ignore(OptionalField::Language, self.l.string());
        let is_interactive = ignored_fields.value_or_ignore(
            OptionalField::Interactive,
            self.i.or(self.interactive).flag(),
        );
        let is_hash_routed = ignored_fields
            .value_or_ignore(OptionalField::HashMode, self.h.or(self.hash_mode).flag());
        let mut hit = Hit {
            id: parse_event_id(&id, &name),
            name,
            referrer: ignored_fields
                .value_or_ignore(OptionalField::Referrer, self.r.or(self.referrer).string()),
            user_agent: context.user_agent.clone(),
            language: if language.is_empty() {
                Cow::Borrowed(context.accept_language)
            } else {
                language
            },
            screen_width: ignored_fields
                .value_or_ignore(
                    OptionalField::ScreenWidth,
                    self.w.or(self.screen_width).number(),
                )
                .unwrap_or_default(),
            properties,
            revenue: ignored_fields.value_or_ignore(
                OptionalField::Revenue,
                self.money.or(self.revenue).revenue(),
            ),
            is_hash_routed: is_hash_routed.unwrap_or(false),
            origin: context.origin,
            signals: PrivacySignals {
                consent: self.consent.consent(),
                ..context.signals
            },
            ..Hit::new("", url)
        };
        let scroll_depth =
            ignored_fields.value_or_ignore(OptionalField::ScrollDepth, self.sd.number());
        let engaged_ms =
            ignored_fields.value_or_ignore(OptionalField::EngagedTime, self.e.number());
        hit.ignored_fields = ignored_fields;
        hit.set_engagement(scroll_depth, engaged_ms);
        hit.visitor = hit.id_or_ignore(OptionalField::Visitor, self.visitor.text());
        hit.user_id = hit.id_or_ignore(OptionalField::UserId, self.user_id.text());
        let extras = JsonExtras {
            order_id: self.order_id,
            items: self.items,
            revenue: self.money.or(self.revenue),
            title: self.title,
            search_term: self.search_term,
            vitals: self.vitals,
        };
        extras.add_to(&mut hit);
        order_fields::add_json(self.order, &mut hit);
        hit.set_presence(self.presence.string(), is_interactive);
        Ok(hit)
    }

    /// Returns the event's comma-separated domains, or else the host of its page.
    pub(crate) fn domains(&self, hit: &mut Hit<'_>) -> Result<Cow<'a, str>, CollectError> {
        let named = hit
            .ignored_fields
            .value_or_ignore(OptionalField::Domain, self.d.or(self.domain).string());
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
    let text = text.ok_or_else(|| CollectError::malformed(field, "must be a string"))?;
    if text.trim().is_empty() {
        Err(CollectError::malformed(field, "is required"))
    } else {
        Ok(text)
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

/// Returns the body of a 400 response in Plausible's format.
pub(crate) fn error_body(error: &CollectError) -> Value {
    match error {
        CollectError::Malformed { field, message } => json!({"errors": {*field: [message]}}),
        other => json!({"errors": {"request": [other.to_string()]}}),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Formats the event's fields on one line, followed by the ignored fields.
    fn summary(body: &str) -> Result<String, CollectError> {
        let context = RequestContext::default();
        let body = PlausibleBody::parse(body)?;
        let mut hit = body.hit(&context)?;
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
            hit.name, hit.ignored_fields
        ))
    }

    fn check(fields: &str, expected: &str) {
        let body = format!(r#"{{"d":"a.b","n":"Buy","u":"https://a.b/",{fields}}}"#);
        assert_eq!(summary(&body).as_deref(), Ok(expected), "{body}");
    }

    #[test]
    fn long_and_short_names_mean_the_same() {
        let long = r#"{"domain":"example.com","name":"Buy","url":"https://example.com/","referrer":"https://t.co/",
            "props":{"size":"XL"},"revenue":{"currency":"EUR","amount":"12.50"},"interactive":false,"hashMode":1}"#;
        let short = r#"{"d":"example.com","n":"Buy","u":"https://example.com/","r":"https://t.co/",
            "p":{"size":"XL"},"$":{"currency":"EUR","amount":12.5},"i":false,"h":1,"v":24}"#;
        let context = RequestContext::default();
        let bodies = [long, short].map(|text| PlausibleBody::parse(text).unwrap());
        let [first, second] =
            [&bodies[0], &bodies[1]].map(|body| format!("{:?}", body.hit(&context).unwrap()));
        assert_eq!(first, second);
        assert!(first.contains("12500000") && first.contains("is_hash_routed: true"));
    }

    #[test]
    fn event_is_accepted_without_its_invalid_fields() {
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
    fn first_of_two_names_for_a_field_wins() {
        check(r#""p":{"a":1},"m":"{\"b\":2}""#, "a.b Buy b=2 -");
        check(r#""p":{"a":1},"m":null"#, "a.b Buy a=1 -");
        check(r#""domain":"c.d","name":"Sell""#, "a.b Buy -");
    }

    #[test]
    fn name_may_be_a_number_and_domain_defaults_to_the_page_host() {
        let check = |body: &str, expected: &str| {
            assert_eq!(summary(body).as_deref(), Ok(expected), "{body}");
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
    fn invalid_required_field_is_named_in_the_error() {
        let check = |body: &str, expected: &str| {
            let message = summary(body).unwrap_err().to_string();
            assert!(message.starts_with(expected), "{body}: {message}");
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
            "name: must be a string",
        );
        check(
            &format!(r#"{{"d":"a.b","n":"{}",{url}}}"#, "n".repeat(121)),
            "name: is longer than 120",
        );
        check(r#"{"d":"a.b","n":"a"}"#, "url: is required");
        check(r#"{"d":"a.b","n":"a","u":7}"#, "url: must be a string");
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
        let check = |fields: &str, expected: (Option<u8>, u32)| {
            let body = format!(r#"{{"d":"a.b","n":"engagement","u":"https://a.b/",{fields}}}"#);
            let context = RequestContext::default();
            let hit = PlausibleBody::parse(&body).unwrap().hit(&context).unwrap();
            assert_eq!((hit.scroll_depth, hit.engaged_ms), expected, "{fields}");
        };
        check(r#""sd":63,"e":4200"#, (Some(63), 4_200));
        check(r#""sd":"63","e":"4200""#, (Some(63), 4_200));
        check(r#""sd":255"#, (Some(100), 0));
        check(r#""sd":-3,"e":2591999999"#, (None, 2_591_999_999));
        check(r#""sd":0,"e":2592000000"#, (Some(0), 0));
        check(r#""e":99999999999999"#, (None, 0));
    }

    #[test]
    fn non_uuid_id_is_scoped_to_the_event_name() {
        let id = |name: &str, id: &str| {
            let body = format!(r#"{{"d":"a.b","n":"{name}","u":"https://a.b/","id":{id}}}"#);
            let context = RequestContext::default();
            PlausibleBody::parse(&body)
                .unwrap()
                .hit(&context)
                .unwrap()
                .id
        };
        assert_eq!(id("Purchase", "1001"), id("Purchase", "\"1001\""));
        assert_ne!(id("Purchase", "1001"), id("Purchase", "1002"));
        assert_ne!(id("Purchase", "1001"), id("Refund", "1001"));
        let uuid = "\"123e4567-e89b-12d3-a456-426614174000\"";
        assert_eq!(id("Purchase", uuid), id("Refund", uuid));
        assert_eq!(id("Purchase", "\"\""), None);
    }

    #[test]
    fn invalid_consent_counts_as_declined() {
        let check = |consent: &str, expected: Option<bool>| {
            let body = format!(r#"{{"n":"x","u":"https://a.b/","consent":{consent}}}"#);
            let context = RequestContext::default();
            let hit = PlausibleBody::parse(&body).unwrap().hit(&context).unwrap();
            assert_eq!(hit.signals.consent, expected, "{consent}");
        };
        check("true", Some(true));
        check("\"granted\"", Some(true));
        check("false", Some(false));
        check("\"later\"", Some(false));
        check("null", None);
    }
}
