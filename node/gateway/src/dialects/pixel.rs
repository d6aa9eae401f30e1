//! `GET /pixel.gif`: a page view without script.

use std::borrow::Cow;

use actix_web::{
    HttpRequest, HttpResponse,
    http::{Method, StatusCode, header},
    web,
};
use url::Url;

use super::fields::{consent_of, number_of};
use crate::{
    answers::PlausibleAnswer,
    dialect::Dialect,
    envelope::Envelope,
    error::CollectError,
    gateway::Gateway,
    hit::{Hit, Signals},
    http::{open_to, tell},
    intake::{Beacon, Intake},
    left_out::{LeftOut, Part},
};

/// A transparent image of one pixel, 43 bytes.
pub const PIXEL: &[u8; 43] = b"GIF89a\x01\x00\x01\x00\x80\x00\x00\x00\x00\x00\xff\xff\xff!\xf9\x04\x01\x00\x00\x00\x00,\x00\x00\x00\x00\x01\x00\x01\x00\x00\x02\x02D\x01\x00;";

/// Parameters looked at; a page's address may bring more.
const PARAMETERS_MAX: usize = 64;

/// Mail services that load the images of an opened mail in place of its reader. Others know them as robots.
const MAIL_PROXIES: [&str; 4] = [
    "GoogleImageProxy",
    "YahooMailProxy",
    "FastmailUA",
    "Shortwave Image Fetcher",
];
/// What Apple's mail programs say when they load images, from an address in the reader's country.
const APPLE_MAIL: &str = "Mozilla/5.0";

/// An image whose query string is the event.
pub(crate) struct PixelDialect;

impl Dialect for PixelDialect {
    const NAME: &'static str = "pixel";
    const PATHS: &'static [&'static str] = &["/pixel.gif"];
    const METHODS: &'static [Method] = &[Method::GET, Method::HEAD];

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
        let envelope = intake.envelope;
        let query = Query::parse(request.query_string(), envelope);
        intake.lenient_beacon(query.hit(envelope))
    }

    fn respond(request: &HttpRequest, outcome: PlausibleAnswer) -> HttpResponse {
        let mut response = open_to(request, StatusCode::OK);
        tell(&outcome, &mut response);
        response
            .insert_header((header::CACHE_CONTROL, "no-store, private"))
            .content_type("image/gif")
            .body(PIXEL.as_slice())
    }

    /// Mail programs and pages without script show what they get, so they always get the image.
    fn respond_to_error(
        request: &HttpRequest,
        error: &CollectError,
        _: web::Payload,
    ) -> HttpResponse {
        tracing::debug!(%error, "pixel not counted");
        Self::respond(request, PlausibleAnswer::default())
    }
}

/// What the query says.
pub(crate) struct Query<'a> {
    pub(crate) domain: Cow<'a, str>,
    url: Cow<'a, str>,
    has_page: bool,
    referrer: Cow<'a, str>,
    name: Cow<'a, str>,
    consent: Option<bool>,
    width: u32,
    left_out: LeftOut,
}

impl<'a> Query<'a> {
    /// Reads `d` domain, `u` address of the page, `r` its referrer, `n` name of the event, `w` width of the screen,
    /// `c` consent. Parameters that we do not know break caches or belong to others.
    pub(crate) fn parse(query: &'a str, envelope: &'a Envelope<'_>) -> Self {
        let mut parsed = Self {
            domain: Cow::Borrowed(""),
            url: Cow::Borrowed(""),
            has_page: true,
            referrer: Cow::Borrowed(""),
            name: Cow::Borrowed("pageview"),
            consent: None,
            width: 0,
            left_out: LeftOut::default(),
        };
        for (name, value) in url::form_urlencoded::parse(query.as_bytes()).take(PARAMETERS_MAX) {
            match name.as_ref() {
                _ if value.is_empty() => {}
                "d" | "domain" => parsed.domain = value,
                "u" | "url" => parsed.url = value,
                "r" | "referrer" => parsed.referrer = value,
                "n" | "name" => parsed.name = value,
                "c" | "consent" => parsed.consent = consent_of(&value),
                "w" => {
                    let width = parsed.left_out.unless(Part::ScreenWidth, number_of(&value));
                    parsed.width = width.unwrap_or_default();
                }
                _ => {}
            }
        }
        parsed.find_page(envelope);
        parsed
    }

    /// Where the query names no page it is the one that shows the image. Browsers tell images of another host no more
    /// than the site's origin, and mails have no address: that is no page, not the front page, and is noted.
    fn find_page(&mut self, envelope: &'a Envelope<'_>) {
        if self.url.is_empty() {
            let referer = envelope.referer.as_ref();
            self.url = Cow::Borrowed(referer);
            let page = referer.split_once("://").map_or("", |(_, page)| page);
            let has_path = page
                .split_once('/')
                .is_some_and(|(_, path)| !path.is_empty());
            self.has_page = has_path || envelope.is_same_origin;
            if !self.has_page {
                self.left_out.add(Part::Url);
            }
        }
        if self.domain.trim().is_empty() {
            let url = Url::parse(&self.url).ok();
            let host = url.as_ref().and_then(Url::host_str).unwrap_or_default();
            self.domain = Cow::Owned(host.to_owned());
        } else if self.url.is_empty() || self.url.starts_with('/') {
            // `u=/path` is enough where the mail or page knows no more.
            self.url = Cow::Owned(format!("https://{}{}", self.domain.trim(), self.url));
        }
    }

    pub(crate) fn hit<'b>(&'b self, envelope: &'b Envelope<'b>) -> Hit<'b> {
        let user_agent = envelope.user_agent.as_ref();
        let is_mail_proxy = MAIL_PROXIES.iter().any(|name| user_agent.contains(name));
        Hit {
            name: Cow::Borrowed(&self.name),
            referrer: Cow::Borrowed(&self.referrer),
            user_agent: Cow::Borrowed(user_agent),
            language: Cow::Borrowed(envelope.accept_language),
            screen_width: self.width,
            origin: envelope.origin,
            signals: Signals {
                consent: self.consent,
                ..envelope.signals
            },
            is_tested_for_bots: !is_mail_proxy && user_agent != APPLE_MAIL,
            has_country: !is_mail_proxy,
            has_page: self.has_page,
            left_out: self.left_out,
            ..Hit::new(self.domain.trim(), Cow::Borrowed(self.url.as_ref()))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_is_the_one_named_or_the_one_that_shows_the_pixel() {
        let check = |query: &str, referer: &str, expect: [&str; 5]| {
            let envelope = Envelope {
                referer: referer.into(),
                ..Envelope::default()
            };
            let query = Query::parse(query, &envelope);
            let hit = query.hit(&envelope);
            let left_out = hit.left_out.to_string();
            assert_eq!(hit.has_page, !left_out.contains("url"));
            let found = [hit.domain, &hit.url, &hit.referrer, &hit.name, &left_out];
            assert_eq!(found, expect);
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
        // The page of another origin, and a mail.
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
    fn the_front_page_is_known_where_it_has_the_pixels_own_host() {
        let envelope = Envelope {
            referer: "https://a.b/".into(),
            is_same_origin: true,
            ..Envelope::default()
        };
        let query = Query::parse("d=a.b", &envelope);
        let hit = query.hit(&envelope);
        assert!(hit.has_page && hit.left_out.is_empty());
        assert_eq!(hit.url, "https://a.b/");
    }

    #[test]
    fn a_proxy_of_mails_is_a_person_from_nowhere() {
        let check = |user_agent: &str, expect: (bool, bool)| {
            let envelope = Envelope {
                user_agent: user_agent.into(),
                ..Envelope::default()
            };
            let query = Query::parse("d=a.b&n=Open", &envelope);
            let hit = query.hit(&envelope);
            assert_eq!((hit.is_tested_for_bots, hit.has_country), expect);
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
    fn only_a_yes_is_a_consent() {
        let check = |query: &str, expect: Option<bool>| {
            let envelope = Envelope::default();
            assert_eq!(Query::parse(query, &envelope).consent, expect, "{query}");
        };
        check("c=1", Some(true));
        check("consent=true", Some(true));
        check("c=0", Some(false));
        check("c=later", Some(false));
        check("c=", None);
    }
}
