//! A builder that collects the fields of a line in any order.

use std::{borrow::Cow, net::IpAddr};

use ringtail_proto::UnixMillis;

use crate::{
    Line, RequestKind, addresses,
    field::Field,
    formats::{classic::is_host, cloudfront},
    request_kind::HeaderEvidence,
    text::dash_to_empty,
    time::{parse_date_and_time, parse_time},
};

/// The fields of a line that were parsed so far. If a field occurs twice, the first value wins.
#[derive(Default)]
pub(crate) struct LineBuilder<'a> {
    pub(crate) time: Option<UnixMillis>,
    time_of_day: Option<Cow<'a, str>>,
    date: Option<Cow<'a, str>>,
    addresses: [Option<Cow<'a, str>>; 2],
    peer: Option<Cow<'a, str>>,
    forwarded: Option<Cow<'a, str>>,
    pub(crate) host: Option<Cow<'a, str>>,
    request: Option<Cow<'a, str>>,
    method: Option<Cow<'a, str>>,
    target: Option<Cow<'a, str>>,
    query: Option<Cow<'a, str>>,
    status: Option<u16>,
    pub(crate) referrer: Option<Cow<'a, str>>,
    pub(crate) user_agent: Option<Cow<'a, str>>,
    pub(crate) wrapped: Option<Cow<'a, str>>,
    /// The time from the line's prefix, used if the line has no time of its own.
    pub(crate) prefix_time: Option<UnixMillis>,
    headers: HeaderEvidence,
    is_cloudfront: bool,
}

impl<'a> LineBuilder<'a> {
    /// Sets a field to its logged value, with quotes and escapes already removed.
    pub(crate) fn set(&mut self, field: Field, value: Cow<'a, str>) {
        let slot = match field {
            Field::Time => {
                if self.time.is_none() {
                    self.time = parse_time(value.as_bytes());
                }
                &mut self.time_of_day
            }
            Field::Status => {
                // A request without a response has no status, and a log may contain codes other than the HTTP status.
                let has_http_status = self.status.is_some_and(|status| status >= 100);
                if !has_http_status {
                    let found = match value.trim() {
                        "-" | "-1" => Some(0),
                        digits => digits.parse().ok(),
                    };
                    self.status = found.or(self.status);
                }
                return;
            }
            Field::Header(header) => return self.headers.add(header, value.as_bytes()),
            Field::CloudFrontMarker => {
                self.is_cloudfront = true;
                return;
            }
            Field::RequestedHost | Field::RequestedTarget if is_missing(&value) => return,
            Field::RequestedHost => {
                // Only CloudFront logs this field.
                self.is_cloudfront = true;
                self.host = Some(value);
                return;
            }
            Field::RequestedTarget => {
                self.target = Some(value);
                return;
            }
            Field::Address => match &self.addresses {
                [Some(_), _] => &mut self.addresses[1],
                _ => &mut self.addresses[0],
            },
            Field::Peer => &mut self.peer,
            Field::Date => &mut self.date,
            Field::Forwarded => &mut self.forwarded,
            Field::Host => &mut self.host,
            Field::Request => &mut self.request,
            Field::Method => &mut self.method,
            Field::Target => &mut self.target,
            Field::Query => &mut self.query,
            Field::Referrer => &mut self.referrer,
            Field::UserAgent => &mut self.user_agent,
            Field::Wrapped => &mut self.wrapped,
        };
        if slot.as_deref().is_none_or(is_missing) {
            *slot = Some(value);
        }
    }

    /// Builds the line. Returns `None` if the time, the request, the status or an address field is missing.
    pub(crate) fn finish(self) -> Option<Line<'a>> {
        let [first_address, second_address] = &self.addresses;
        let hops = [&self.forwarded, first_address, second_address, &self.peer];
        if hops.iter().all(|hop| hop.is_none()) {
            return None;
        }
        let hops = hops.into_iter().flatten().map(|hop| hop.as_bytes());
        let address = addresses::find_client(hops);
        let time = match (self.time, &self.date, &self.time_of_day) {
            (Some(time), ..) => time,
            (None, Some(date), Some(time)) => {
                parse_date_and_time(date.as_bytes(), time.as_bytes())?
            }
            (None, Some(date), None) => parse_time(date.as_bytes()).or(self.prefix_time)?,
            (None, None, _) => self.prefix_time?,
        };
        let (method, target) = match (self.request, self.target) {
            (Some(request), _) if !is_path(&request) => split_request(request),
            // Some logs use the name `request` for the path.
            (Some(target), _) | (None, Some(target)) => {
                (self.method.unwrap_or(Cow::Borrowed("GET")), target)
            }
            (None, None) => return None,
        };
        let target = match self.query.as_deref() {
            None | Some("" | "-") => target,
            Some(_) if target.contains('?') => target,
            Some(query) => Cow::Owned(format!("{target}?{}", query.trim_start_matches('?'))),
        };
        let name = match address {
            Some(_) => Cow::Borrowed(""),
            None => dash_to_empty(
                self.addresses
                    .into_iter()
                    .chain([self.peer])
                    .flatten()
                    .next()
                    .unwrap_or_default(),
            ),
        };
        let mut line = build_line(
            time,
            (address, name),
            self.host.unwrap_or_default(),
            (method, with_scheme(target)),
            self.status?,
            self.referrer.map(dash_to_empty),
            self.user_agent.map(dash_to_empty),
        );
        line.kind = self.headers.kind();
        if self.is_cloudfront || line.host.ends_with(".cloudfront.net") {
            cloudfront::remove_extra_escapes(&mut line);
        }
        Some(line)
    }
}

/// Turns `shop.example/path`, as Incapsula logs it, into an absolute URL.
fn with_scheme(target: Cow<'_, str>) -> Cow<'_, str> {
    if target.starts_with('/') {
        return target;
    }
    match target.split_once('/') {
        Some((host, _)) if is_host(host.as_bytes()) => Cow::Owned(format!("https://{target}")),
        _ => target,
    }
}

/// Builds a line whose target may be an absolute URL, as proxies and load balancers log it.
pub(crate) fn build_line<'a>(
    time: UnixMillis,
    (address, name): (Option<IpAddr>, Cow<'a, str>),
    host: Cow<'a, str>,
    (method, target): (Cow<'a, str>, Cow<'a, str>),
    status: u16,
    referrer: Option<Cow<'a, str>>,
    user_agent: Option<Cow<'a, str>>,
) -> Line<'a> {
    let (host, target) = if target.starts_with('/') {
        (host, target)
    } else {
        match split_url(&target) {
            Some((url_host, path)) => {
                (Cow::Owned(url_host.to_owned()), Cow::Owned(path.to_owned()))
            }
            None => (host, target),
        }
    };
    Line {
        time,
        address,
        name,
        host: without_port(host),
        method,
        target,
        status,
        referrer,
        user_agent,
        kind: RequestKind::Unknown,
    }
}

/// Returns true for the placeholders that logs write for a missing value.
fn is_missing(value: &str) -> bool {
    matches!(value, "" | "-")
}

/// Returns true if the request is a bare path or URL rather than a request line.
fn is_path(request: &str) -> bool {
    request.starts_with('/') || split_url(request).is_some_and(|_| !request.contains(' '))
}

/// Splits `GET /path HTTP/1.1` into `GET` and `/path`. Both are empty if the text is not a request line.
pub(crate) fn split_request(request: Cow<'_, str>) -> (Cow<'_, str>, Cow<'_, str>) {
    match request {
        Cow::Borrowed(request) => {
            let (method, target) = request_parts(request);
            (Cow::Borrowed(method), Cow::Borrowed(target))
        }
        Cow::Owned(request) => {
            let (method, target) = request_parts(&request);
            (Cow::Owned(method.to_owned()), Cow::Owned(target.to_owned()))
        }
    }
}

fn request_parts(request: &str) -> (&str, &str) {
    // Some tools replace spaces with tabs when they save a log.
    let is_blank = |letter: char| matches!(letter, ' ' | '\t');
    let Some((method, rest)) = request.split_once(is_blank) else {
        return ("", "");
    };
    let target = match rest.trim_end().rsplit_once(is_blank) {
        Some((target, protocol)) if protocol.starts_with("HTTP/") => target,
        _ => rest,
    };
    (method, target.trim())
}

/// `https://www.example.org:443/path` → `www.example.org:443`, `/path`.
fn split_url(target: &str) -> Option<(&str, &str)> {
    let (scheme, rest) = target.split_once("://")?;
    let is_web = scheme.eq_ignore_ascii_case("http") || scheme.eq_ignore_ascii_case("https");
    let end = rest.find(['/', '?', '#']).unwrap_or(rest.len());
    let (host, path) = rest.split_at(end);
    is_web.then_some((host, if path.is_empty() { "/" } else { path }))
}

fn without_port(host: Cow<'_, str>) -> Cow<'_, str> {
    let end = match host.rsplit_once(':') {
        Some((name, port))
            if !port.is_empty() && port.bytes().all(|byte| byte.is_ascii_digit()) =>
        {
            name.len()
        }
        _ => host.len(),
    };
    let host = dash_to_empty(host);
    match host {
        Cow::Borrowed(host) => Cow::Borrowed(host.get(..end).unwrap_or(host)),
        Cow::Owned(mut host) => {
            host.truncate(end);
            Cow::Owned(host)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_line_is_split_into_method_and_target() {
        let check = |request: &str, expected: (&str, &str)| {
            let (method, target) = split_request(request.into());
            assert_eq!((&*method, &*target), expected, "{request}");
        };
        check("GET / HTTP/1.1", ("GET", "/"));
        check("GET /a b HTTP/2.0", ("GET", "/a b"));
        check("GET /", ("GET", "/"));
        check("GET\t/a\tHTTP/1.1", ("GET", "/a"));
        check("GET  /a  HTTP/1.1", ("GET", "/a"));
        check("-", ("", ""));
        check("\u{16}\u{3}", ("", ""));
    }

    #[test]
    fn absolute_url_provides_the_host() {
        let check = |host: &str, target: &str, expected: (&str, &str)| {
            let line = build_line(
                UnixMillis(0),
                (None, "".into()),
                host.into(),
                ("GET".into(), target.into()),
                200,
                None,
                None,
            );
            assert_eq!((&*line.host, &*line.target), expected, "{host} {target}");
        };
        check("a.example:443", "/x", ("a.example", "/x"));
        check("-", "/x", ("", "/x"));
        check("[2001:db8::1]", "/x", ("[2001:db8::1]", "/x"));
        check(
            "a.example",
            "http://b.example:80/x?y",
            ("b.example", "/x?y"),
        );
        check("", "https://b.example", ("b.example", "/"));
        check(
            "a.example",
            "/?u=http://b.example/",
            ("a.example", "/?u=http://b.example/"),
        );
    }
}
