//! Tells pages from background requests by the headers that a log records.

/// The kind of a request, according to its logged headers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RequestKind {
    /// The headers are not logged or not conclusive.
    #[default]
    Unknown,
    /// A browser navigated to the address and received HTML.
    Page,
    /// A prefetch, a request made by a script, or a response that is not HTML.
    Background,
}

/// A header that helps to classify a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Header {
    ContentType,
    /// `Sec-Fetch-Dest`
    Destination,
    /// `Sec-Fetch-Mode`
    Mode,
    /// `Sec-Purpose` and its predecessors.
    Purpose,
    /// `X-Requested-With`
    RequestedWith,
    /// A header that a client-side router adds to its own requests.
    Router,
}

/// The values of `Sec-Fetch-Dest` other than documents and frames. Other text is ignored, because some proxies log a
/// placeholder instead of the value.
#[rustfmt::skip]
const BACKGROUND_DESTINATIONS: [&str; 21] = [
    "empty", "image", "script", "style", "font", "audio", "audioworklet", "embed", "json", "manifest", "object",
    "paintworklet", "report", "serviceworker", "sharedworker", "speculationrules", "track", "video", "webidentity",
    "worker", "xslt",
];
const PURPOSES: [&str; 4] = ["prefetch", "prerender", "preview", "instant"];
const HTML_TYPES: [&str; 2] = ["text/html", "application/xhtml"];
/// These are the types of a request's body, which some browsers repeat when a form is redirected to a page.
const FORM_TYPES: [&str; 2] = ["application/x-www-form", "multipart/form-data"];
#[rustfmt::skip]
const TOP_LEVEL_TYPES: [&str; 9] = [
    "text/", "image/", "application/", "font/", "audio/", "video/", "binary/", "model/", "multipart/",
];

impl Header {
    /// Returns the header for a field name that is reduced to lower-case letters and digits.
    pub(crate) fn from_normalized(letters: &[u8]) -> Option<Self> {
        if letters.ends_with(b"contenttype") || letters.ends_with(b"mimetype") {
            return Some(Self::ContentType);
        }
        let name = match letters {
            [b'c', b's', name @ ..] | [b'h', b't', b't', b'p', name @ ..] => name,
            [b'r', b'e', b'q', rest @ ..] => rest.strip_prefix(b"uest").unwrap_or(rest),
            name => name,
        };
        Some(match name.strip_prefix(b"headers").unwrap_or(name) {
            b"secfetchdest" => Self::Destination,
            b"secfetchmode" => Self::Mode,
            b"secpurpose" | b"xsecpurpose" | b"purpose" | b"xpurpose" | b"xmoz" => Self::Purpose,
            b"xrequestedwith" => Self::RequestedWith,
            b"rsc" | b"nextrouterprefetch" | b"xmiddlewareprefetch" | b"xnextjsdata" => {
                Self::Router
            }
            _ => return None,
        })
    }

    /// Recognizes a header by its value, for logs whose fields have no names.
    pub(crate) fn from_value(value: &[u8]) -> Option<Self> {
        if value == b"prefetch" || value.starts_with(b"prefetch;") {
            return Some(Self::Purpose);
        }
        // A list of types is an `Accept` header.
        let is_type =
            memchr::memchr(b'/', value).is_some() && starts_with_any(value, &TOP_LEVEL_TYPES);
        (is_type && !value.contains(&b',')).then_some(Self::ContentType)
    }
}

/// The evidence from the headers of one request.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct HeaderEvidence {
    is_background: bool,
    is_html: bool,
    is_document: bool,
    is_subresource: bool,
    is_navigation: bool,
}

impl HeaderEvidence {
    pub(crate) fn add(&mut self, header: Header, value: &[u8]) {
        match header {
            Header::ContentType if starts_with_any(value, &HTML_TYPES) => self.is_html = true,
            Header::ContentType => {
                self.is_background |=
                    starts_with_any(value, &TOP_LEVEL_TYPES) && !starts_with_any(value, &FORM_TYPES)
            }
            Header::Destination if value == b"document" => self.is_document = true,
            Header::Destination => {
                self.is_subresource |= starts_with_any(value, &BACKGROUND_DESTINATIONS)
            }
            Header::Mode => self.is_navigation |= value == b"navigate",
            Header::Purpose => self.is_background |= starts_with_any(value, &PURPOSES),
            // Android's web views put the name of the app into this header, also for pages.
            Header::RequestedWith => {
                self.is_background |= value.eq_ignore_ascii_case(b"XMLHttpRequest")
            }
            Header::Router => self.is_background |= matches!(value, [b'1'..=b'9'] | b"true"),
        }
    }

    pub(crate) fn kind(self) -> RequestKind {
        // A navigation that passes through a service worker has the destination `empty`.
        if self.is_background || (self.is_subresource && !self.is_navigation) {
            RequestKind::Background
        } else if self.is_document && self.is_html {
            RequestKind::Page
        } else {
            RequestKind::Unknown
        }
    }
}

fn starts_with_any(value: &[u8], prefixes: &[&str]) -> bool {
    prefixes.iter().any(|prefix| {
        let start = value.get(..prefix.len());
        start.is_some_and(|start| start.eq_ignore_ascii_case(prefix.as_bytes()))
    })
}

#[cfg(test)]
mod tests {
    use crate::LogReader;

    /// Logs one request with these headers in each format that can record them. `Content-Type` belongs to the response.
    fn logs(target: &str, headers: &[(&str, &str)]) -> Vec<(Option<String>, String)> {
        type Write<'a> = &'a dyn Fn(&str, &str) -> String;
        let join = |request: Write<'_>, response: Write<'_>| -> String {
            let write = |(name, value): &(&str, &str)| match *name {
                "Content-Type" => response(name, value),
                _ => request(name, value),
            };
            headers.iter().map(write).collect()
        };
        let all = |write: Write<'_>| join(write, write);
        let variable = |name: &str| name.to_lowercase().replace('-', "_");
        let none = |_: &str, _: &str| String::new();
        let list = |name: &str, value: &str| format!(r#","{name}":["{value}"]"#);
        let lower = |name: &str, value: &str| format!(r#","{}":"{value}""#, name.to_lowercase());
        let classic =
            format!(r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "GET {target} HTTP/1.1" 200 5"#);
        let quoted = all(&|_, value| format!(r#" "{value}""#));
        let columns = join(&|name, _| format!(" cs({name})"), &|_, _| {
            " sc-content-type".to_owned()
        });
        let detected = [
            format!(
                r#"{{"ts":1773136800,"request":{{"client_ip":"192.0.2.1","uri":"{target}","headers":{{"Accept":["*/*"]{}}}}},"status":200,"resp_headers":{{"Server":["Caddy"]{}}}}}"#,
                join(&list, &none),
                join(&none, &list),
            ),
            format!(
                r#"{{"StartUTC":"2026-03-10T10:00:00Z","ClientHost":"192.0.2.1","RequestPath":"{target}","DownstreamStatus":200{}}}"#,
                join(
                    &|name, value| format!(r#","request_{name}":"{value}""#),
                    &|name, value| format!(r#","downstream_{name}":"{value}""#)
                ),
            ),
            format!(
                r#"{{"EdgeStartTimestamp":1773136800,"ClientIP":"192.0.2.1","ClientRequestURI":"{target}","EdgeResponseStatus":200,"RequestHeaders":{{"accept":"*/*"{}}}{}}}"#,
                join(&lower, &none),
                join(&none, &|_, value| format!(
                    r#","EdgeResponseContentType":"{value}""#
                )),
            ),
            format!(
                "#Fields: date time c-ip cs-uri-stem sc-status{columns}\n2026-03-10\t10:00:00\t192.0.2.1\t{target}\t200{}",
                all(&|_, value| format!("\t{}", value.replace(' ', "%20"))),
            ),
            format!(
                r#"{classic} "-" "Firefox"{}"#,
                all(&|name, value| format!(r#" {}="{value}""#, variable(name))),
            ),
        ];
        let patterns = [
            format!(
                r#"%h %l %u %t "%r" %>s %b{}"#,
                join(&|name, _| format!(r#" "%{{{name}}}i""#), &|name, _| {
                    format!(r#" "%{{{name}}}o""#)
                }),
            ),
            format!(
                r#"$remote_addr - - [$time_local] "$request" $status $bytes_sent{}"#,
                join(
                    &|name, _| format!(r#" "$http_{}""#, variable(name)),
                    &|name, _| format!(r#" "$sent_http_{}""#, variable(name))
                ),
            ),
        ];
        let custom = patterns.map(|pattern| (Some(pattern), format!("{classic}{quoted}")));
        let detected = detected.map(|log| (None, log));
        detected.into_iter().chain(custom).collect()
    }

    #[track_caller]
    fn is_page_view(pattern: Option<&str>, log: &str) -> bool {
        let mut reader = LogReader::new(pattern.map(|pattern| pattern.parse().unwrap()));
        let lines: Vec<_> = log
            .lines()
            .map(|line| reader.read(line.as_bytes()))
            .collect();
        lines.last().unwrap().as_ref().expect(log).is_page_view()
    }

    #[track_caller]
    fn check(target: &str, headers: &[(&str, &str)], expected: bool) {
        for (pattern, log) in logs(target, headers) {
            let found = is_page_view(pattern.as_deref(), &log);
            assert_eq!(found, expected, "{pattern:?} {log}");
        }
    }

    const HTML: (&str, &str) = ("Content-Type", "text/html; charset=utf-8");
    const DOCUMENT: (&str, &str) = ("Sec-Fetch-Dest", "document");

    #[test]
    fn headers_identify_background_requests_in_every_format() {
        for header in [
            ("Content-Type", "image/webp"),
            ("Content-Type", "Application/JSON; charset=utf-8"),
            ("Content-Type", "text/x-component"),
            ("Sec-Fetch-Dest", "empty"),
            ("Sec-Fetch-Dest", "image"),
        ] {
            check("/teapots", &[header], false);
        }
        for header in [
            ("Sec-Purpose", "prefetch;prerender"),
            ("Purpose", "prefetch"),
            ("X-Moz", "prefetch"),
            ("Next-Router-Prefetch", "1"),
            ("RSC", "1"),
            ("X-Requested-With", "XMLHttpRequest"),
        ] {
            check("/teapots", &[header, DOCUMENT, HTML], false);
        }
    }

    #[test]
    fn pages_and_inconclusive_headers_are_counted() {
        for headers in [
            &[DOCUMENT, HTML][..],
            &[("Content-Type", "application/xhtml+xml")],
            &[("Content-Type", "application/x-www-form-urlencoded")],
            &[("Content-Type", "-"), ("Sec-Purpose", "-"), ("RSC", "-")],
            &[("Sec-Fetch-Dest", "REDACTED"), ("RSC", "REDACTED")],
            &[("Sec-Fetch-Dest", "iframe"), HTML],
            &[("Sec-Fetch-Dest", "empty"), ("Sec-Fetch-Mode", "navigate")],
            &[("X-Requested-With", "com.example.reader")],
        ] {
            check("/teapots", headers, true);
        }
    }

    #[test]
    fn only_a_navigation_to_html_overrides_the_extension() {
        check("/wiki/Node.js", &[DOCUMENT, HTML], true);
        check("/favicon.ico", &[HTML], false);
        check("/manual.pdf", &[DOCUMENT], false);
    }

    #[test]
    fn headers_without_names_or_quotes_are_recognized() {
        let classic = r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 5"#;
        for (value, expected) in [
            ("image/png", false),
            ("prefetch", false),
            ("text/html; charset=utf-8", true),
        ] {
            let combined = format!(r#"{classic} "-" "Firefox" "-" "{value}""#);
            assert_eq!(is_page_view(None, &combined), expected, "{value}");
            let haproxy = format!(
                r#"192.0.2.1:1 [10/Mar/2026:10:00:00.655] in web/a 1/0/3/6/9 200 5 - - ---- 1/1/1/1/0 0/0 {{Mozilla/5.0}} {{{value}}} "GET /a HTTP/1.1""#
            );
            assert_eq!(is_page_view(None, &haproxy), expected, "{value}");
        }
        let pattern = r#"%h %l %u %t "%r" %>s %b %{Content-Type}o %{Sec-Purpose}i"#;
        let line = format!("{classic} text/html; charset=utf-8 prefetch");
        assert!(!is_page_view(Some(pattern), &line));
    }
}
