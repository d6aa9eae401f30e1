//! `GET /pixel.gif`: a page view without JavaScript.

use std::borrow::Cow;

use actix_web::{
    HttpRequest, HttpResponse,
    http::{Method, StatusCode, header},
    web,
};
use ringtail_fields::{parse_consent, parse_number};
use url::Url;

use crate::{
    dialect::Dialect,
    error::CollectError,
    gateway::Gateway,
    hit::{Hit, PrivacySignals},
    http::{add_outcome_headers, cors_response},
    ignored_fields::{IgnoredFields, OptionalField},
    intake::{Beacon, Intake},
    request_context::RequestContext,
    responses::PlausibleResponse,
};

/// A transparent image of one pixel, 43 bytes.
pub const PIXEL: &[u8; 43] = b"GIF89a\x01\x00\x01\x00\x80\x00\x00\x00\x00\x00\xff\xff\xff!\xf9\x04\x01\x00\x00\x00\x00,\x00\x00\x00\x00\x01\x00\x01\x00\x00\x02\x02D\x01\x00;";

/// The maximum number of query parameters that are examined. An embedded page URL may add more.
const PARAMETERS_MAX: usize = 64;

/// Mail services that load the images of an opened email on behalf of its reader. Crawler lists classify them as bots.
const MAIL_PROXIES: [&str; 4] = [
    "GoogleImageProxy",
    "YahooMailProxy",
    "FastmailUA",
    "Shortwave Image Fetcher",
];
/// The user agent with which Apple Mail loads images, from an address in the reader's country.
const APPLE_MAIL: &str = "Mozilla/5.0";

/// An image whose query string is the event.
pub(crate) struct PixelDialect;

impl Dialect for PixelDialect {
    const NAME: &'static str = "pixel";
    const PATHS: &'static [&'static str] = &["/pixel.gif"];
    const METHODS: &'static [Method] = &[Method::GET, Method::HEAD];
    const HAS_RETRIES: bool = false;

    type Events = Beacon;

    /// A `HEAD` request displays no image, so it is not an event.
    fn intercept(request: &HttpRequest, _: &Gateway) -> Option<HttpResponse> {
        (request.method() == Method::HEAD).then(|| {
            HttpResponse::Ok()
                .content_type("image/gif")
                .body(PIXEL.as_slice())
        })
    }

    fn parse(
        request: &HttpRequest,
        _: &[u8],
        intake: &mut Intake<'_>,
    ) -> Result<Beacon, CollectError> {
        let context = intake.envelope;
        let query = PixelQuery::parse(request.query_string(), context);
        intake.lenient_beacon(query.hit(context))
    }

    fn respond(request: &HttpRequest, outcome: PlausibleResponse) -> HttpResponse {
        let mut response = cors_response(request, StatusCode::OK);
        add_outcome_headers(&outcome, &mut response);
        response
            .insert_header((header::CACHE_CONTROL, "no-store, private"))
            .content_type("image/gif")
            .body(PIXEL.as_slice())
    }

    /// Always responds with the image, because mail clients and pages without scripts display the response.
    fn respond_to_error(
        request: &HttpRequest,
        error: &CollectError,
        _: web::Payload,
    ) -> HttpResponse {
        tracing::debug!(%error, "pixel not counted");
        Self::respond(request, PlausibleResponse::default())
    }
}

/// The parsed query string.
pub(crate) struct PixelQuery<'a> {
    pub(crate) domain: Cow<'a, str>,
    url: Cow<'a, str>,
    has_page: bool,
    referrer: Cow<'a, str>,
    name: Cow<'a, str>,
    consent: Option<bool>,
    width: u32,
    ignored_fields: IgnoredFields,
}

impl<'a> PixelQuery<'a> {
    /// Parses `d` (domain), `u` (page URL), `r` (referrer), `n` (event name), `w` (screen width) and `c` (consent).
    /// Unknown parameters are ignored, because they are cache busters or belong to other software.
    pub(crate) fn parse(query: &'a str, context: &'a RequestContext<'_>) -> Self {
        let mut parsed = Self {
            domain: Cow::Borrowed(""),
            url: Cow::Borrowed(""),
            has_page: true,
            referrer: Cow::Borrowed(""),
            name: Cow::Borrowed("pageview"),
            consent: None,
            width: 0,
            ignored_fields: IgnoredFields::default(),
        };
        for (name, value) in url::form_urlencoded::parse(query.as_bytes()).take(PARAMETERS_MAX) {
            match name.as_ref() {
                _ if value.is_empty() => {}
                "d" | "domain" => parsed.domain = value,
                "u" | "url" => parsed.url = value,
                "r" | "referrer" => parsed.referrer = value,
                "n" | "name" => parsed.name = value,
                "c" | "consent" => parsed.consent = parse_consent(&value),
                "w" => {
                    let width = parsed
                        .ignored_fields
                        .value_or_ignore(OptionalField::ScreenWidth, parse_number(&value));
                    parsed.width = width.unwrap_or_default();
                }
                _ => {}
            }
        }
        parsed.find_page(context);
        parsed
    }

    /// Falls back to the `Referer` header if the query has no URL. Browsers send only the origin to other hosts, and
    /// mail clients send nothing. The page is then unknown rather than the front page, and the URL is reported as
    /// ignored.
    fn find_page(&mut self, context: &'a RequestContext<'_>) {
        if self.url.is_empty() {
            let referer = context.referer.as_ref();
            self.url = Cow::Borrowed(referer);
            let page = referer.split_once("://").map_or("", |(_, page)| page);
            let has_path = page
                .split_once('/')
                .is_some_and(|(_, path)| !path.is_empty());
            self.has_page = has_path || context.is_same_origin;
            if !self.has_page {
                self.ignored_fields.add(OptionalField::Url);
            }
        }
        if self.domain.trim().is_empty() {
            let url = Url::parse(&self.url).ok();
            let host = url.as_ref().and_then(Url::host_str).unwrap_or_default();
            self.domain = Cow::Owned(host.to_owned());
        } else if self.url.is_empty() || self.url.starts_with('/') {
            // `u=/path` is enough if the email or page does not know the full URL.
            self.url = Cow::Owned(format!("https://{}{}", self.domain.trim(), self.url));
        }
    }

    pub(crate) fn hit<'b>(&'b self, context: &'b RequestContext<'b>) -> Hit<'b> {
        let user_agent = context.user_agent.as_ref();
        let is_mail_proxy = MAIL_PROXIES.iter().any(|name| user_agent.contains(name));
        Hit {
            name: Cow::Borrowed(&self.name),
            referrer: Cow::Borrowed(&self.referrer),
            user_agent: Cow::Borrowed(user_agent),
            language: Cow::Borrowed(context.accept_language),
            screen_width: self.width,
            origin: context.origin,
            signals: PrivacySignals {
                consent: self.consent,
                ..context.signals
            },
            is_tested_for_bots: !is_mail_proxy && user_agent != APPLE_MAIL,
            has_country: !is_mail_proxy,
            has_page: self.has_page,
            ignored_fields: self.ignored_fields,
            ..Hit::new(self.domain.trim(), Cow::Borrowed(self.url.as_ref()))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_comes_from_the_query_or_the_referer() {
        let check = |query: &str, referer: &str, expected: [&str; 5]| {
            let context = RequestContext {
                referer: referer.into(),
                ..RequestContext::default()
            };
            let query = PixelQuery::parse(query, &context);
            let hit = query.hit(&context);
            let ignored_fields = hit.ignored_fields.to_string();
            assert_eq!(hit.has_page, !ignored_fields.contains("url"));
            let found = [
                hit.domain,
                &hit.url,
                &hit.referrer,
                &hit.name,
                &ignored_fields,
            ];
            assert_eq!(found, expected);
        };
        check(
            "d=a.b&u=https%3A%2F%2Fa.b%2Fx%3Fy%3D1&r=https://t.co/&n=Open",
            "",
            ["a.b", "https://a.b/x?y=1", "https://t.co/", "Open", ""],
        );
        check(
            "d=a.b",
            "https://a.b/page",
            ["a.b", "https://a.b/page", "", "pageview", ""],
        );
        check(
            "d=a.b&u=/mail/7",
            "",
            ["a.b", "https://a.b/mail/7", "", "pageview", ""],
        );
        check(
            "d=a.b&u=&n=&w=wide",
            "https://a.b/page",
            ["a.b", "https://a.b/page", "", "pageview", "screen_width"],
        );
        check(
            "u=https://a.b/page",
            "https://a.b/",
            ["a.b", "https://a.b/page", "", "pageview", ""],
        );
        // A cross-origin page, and an email.
        check(
            "d=a.b",
            "https://a.b/",
            ["a.b", "https://a.b/", "", "pageview", "url"],
        );
        check(
            "d=a.b&n=Open",
            "",
            ["a.b", "https://a.b", "", "Open", "url"],
        );
        check("", "", ["", "", "", "pageview", "url"]);
        check(
            "%FF%FE=1&&&=&d=%C3",
            "",
            ["\u{fffd}", "https://\u{fffd}", "", "pageview", "url"],
        );
    }

    #[test]
    fn same_origin_referer_can_be_the_front_page() {
        let context = RequestContext {
            referer: "https://a.b/".into(),
            is_same_origin: true,
            ..RequestContext::default()
        };
        let query = PixelQuery::parse("d=a.b", &context);
        let hit = query.hit(&context);
        assert!(hit.has_page && hit.ignored_fields.is_empty());
        assert_eq!(hit.url, "https://a.b/");
    }

    #[test]
    fn mail_proxy_is_a_person_without_a_country() {
        let check = |user_agent: &str, expected: (bool, bool)| {
            let context = RequestContext {
                user_agent: user_agent.into(),
                ..RequestContext::default()
            };
            let query = PixelQuery::parse("d=a.b&n=Open", &context);
            let hit = query.hit(&context);
            assert_eq!((hit.is_tested_for_bots, hit.has_country), expected);
        };
        check(
            "Mozilla/5.0 (Windows NT 5.1; rv:11.0) Gecko Firefox/11.0 (via ggpht.com GoogleImageProxy)",
            (false, false),
        );
        check(
            "YahooMailProxy; https://help.yahoo.com/kb/yahoo-mail-proxy-SLN28749.html",
            (false, false),
        );
        check("Mozilla/5.0", (false, true));
        check("Mozilla/5.0 (compatible; Googlebot/2.1)", (true, true));
    }

    #[test]
    fn only_an_affirmative_value_is_consent() {
        let check = |query: &str, expected: Option<bool>| {
            let context = RequestContext::default();
            assert_eq!(
                PixelQuery::parse(query, &context).consent,
                expected,
                "{query}"
            );
        };
        check("c=1", Some(true));
        check("consent=true", Some(true));
        check("c=0", Some(false));
        check("c=later", Some(false));
        check("c=", None);
    }
}
