//! The peer and headers of a request.

use std::{
    borrow::Cow,
    net::{IpAddr, Ipv4Addr, SocketAddr},
};

use crate::PrivacySignals;

/// The peer and headers of an HTTP or gRPC request.
#[derive(Clone, Debug)]
pub struct RequestContext<'a> {
    /// The address at the other end of the connection.
    pub peer: IpAddr,
    /// The addresses that proxies recorded, in the format of `X-Forwarded-For`.
    pub forwarded_for: Option<Cow<'a, str>>,
    /// `User-Agent`.
    pub user_agent: Cow<'a, str>,
    /// `Authorization`.
    pub authorization: Option<&'a str>,
    /// `Origin`.
    pub origin: &'a str,
    /// `Referer`.
    pub referer: Cow<'a, str>,
    /// True for `Sec-Fetch-Site: same-origin`. The requesting page is then on this host, and `Referer` is its full URL.
    pub is_same_origin: bool,
    /// `Accept-Language`.
    pub accept_language: &'a str,
    /// `DNT`, `Sec-GPC`.
    pub signals: PrivacySignals,
}

impl Default for RequestContext<'_> {
    fn default() -> Self {
        Self {
            peer: IpAddr::V4(Ipv4Addr::UNSPECIFIED),
            forwarded_for: None,
            user_agent: Cow::Borrowed(""),
            authorization: None,
            origin: "",
            referer: Cow::Borrowed(""),
            is_same_origin: false,
            accept_language: "",
            signals: PrivacySignals::default(),
        }
    }
}

impl<'a> RequestContext<'a> {
    /// Reads the context of an HTTP request. `values` returns the values of the header with a lowercase name.
    pub(crate) fn from_headers<I: Iterator<Item = &'a [u8]>>(
        peer: Option<SocketAddr>,
        values: impl Fn(&'static str) -> I,
    ) -> Self {
        let first = |name| values(name).next();
        let ascii = |name| str::from_utf8(first(name).filter(|it| it.is_ascii())?).ok();
        let any_text = |name| header_text(first(name).unwrap_or_default());
        let is_set = |name| ascii(name) == Some("1");
        Self {
            peer: peer.map_or(Ipv4Addr::UNSPECIFIED.into(), |peer| peer.ip()),
            forwarded_for: forwarded_for(|name| joined(values(name).map(header_text))),
            user_agent: any_text("user-agent"),
            authorization: ascii("authorization"),
            origin: ascii("origin").unwrap_or_default(),
            referer: any_text("referer"),
            is_same_origin: ascii("sec-fetch-site") == Some("same-origin"),
            accept_language: ascii("accept-language").unwrap_or_default(),
            signals: PrivacySignals {
                do_not_track: is_set("dnt") || is_set("sec-gpc"),
                consent: None,
            },
        }
    }
}

/// Decodes a header value. Some clients send non-ASCII letters, as UTF-8 or as Latin-1.
pub(crate) fn header_text(value: &[u8]) -> Cow<'_, str> {
    match std::str::from_utf8(value) {
        Ok(text) => Cow::Borrowed(text),
        Err(_) => value.iter().copied().map(char::from).collect(),
    }
}

/// Joins the values of a repeated header. A proxy either appends to the list or adds another header.
pub(crate) fn joined<'r>(mut values: impl Iterator<Item = Cow<'r, str>>) -> Option<Cow<'r, str>> {
    let first = values.next()?;
    Some(values.fold(first, |list, value| Cow::Owned(format!("{list},{value}"))))
}

/// Returns the address list from the first forwarding header that is present. `values` returns the joined values of a
/// header.
pub(crate) fn forwarded_for<'r>(
    values: impl Fn(&'static str) -> Option<Cow<'r, str>>,
) -> Option<Cow<'r, str>> {
    let non_empty = |name| values(name).filter(|list| !list.trim().is_empty());
    non_empty("x-forwarded-for")
        .or_else(|| non_empty("forwarded").map(|list| Cow::Owned(parse_forwarded(&list))))
        .or_else(|| non_empty("x-real-ip"))
}

/// Converts `for=192.0.2.60;proto=http, for="[2001:db8::17]:47011"` (RFC 7239) to `192.0.2.60,[2001:db8::17]:47011`. A
/// hop with a hidden address remains in the list.
fn parse_forwarded(list: &str) -> String {
    let address = |hop: &str| {
        let pairs = split_outside_quotes(hop, b';').into_iter();
        let mut pairs = pairs.filter_map(|pair| pair.split_once('='));
        let found = pairs.find(|(name, _)| name.trim().eq_ignore_ascii_case("for"));
        let address = found.map(|(_, address)| address.trim().trim_matches('"'));
        // A comma would add a hop to the list.
        address
            .filter(|address| !address.contains(','))
            .unwrap_or_default()
            .to_owned()
    };
    let hops: Vec<String> = split_outside_quotes(list, b',')
        .into_iter()
        .map(address)
        .collect();
    hops.join(",")
}

/// Splits `text` at each separator that is not in a quoted string. It is scanned from the end, where proxies append, so
/// that an unbalanced quote from the client cannot hide their entries.
fn split_outside_quotes(text: &str, separator: u8) -> Vec<&str> {
    let (mut parts, mut end, mut is_quoted) = (Vec::new(), text.len(), false);
    for (position, byte) in text.bytes().enumerate().rev() {
        if byte == b'"' {
            let is_escaped = is_quoted && text[..position].ends_with('\\');
            is_quoted = !is_quoted || is_escaped;
        } else if byte == separator && !is_quoted {
            parts.push(&text[position + 1..end]);
            end = position;
        }
    }
    parts.push(&text[..end]);
    parts.reverse();
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn non_ascii_header_is_decoded() {
        let check =
            |value: &[u8], expected: &str| assert_eq!(header_text(value), expected, "{value:?}");
        check(b"Firefox/127.0", "Firefox/127.0");
        check("Anna’s iPhone".as_bytes(), "Anna’s iPhone");
        check(b"Caf\xe9/1.0", "Café/1.0");
        check(b"", "");
    }

    #[test]
    fn quoted_strings_in_forwarded_are_not_split() {
        for (header, expected) in [
            (r#"for=192.0.2.1;host="a,for=192.0.2.9""#, "192.0.2.1"),
            (r#"host="a;for=192.0.2.9";for=192.0.2.1"#, "192.0.2.1"),
            (
                r#"for=192.0.2.1;host="a\",for=192.0.2.9;b=\"""#,
                "192.0.2.1",
            ),
            (r#"host="é\\", for=192.0.2.1"#, ",192.0.2.1"),
            (r#"host=", for="[::1]:4""#, ",[::1]:4"),
            (r#"for="192.0.2.1,192.0.2.9""#, ""),
        ] {
            assert_eq!(parse_forwarded(header), expected, "{header}");
        }
    }

    #[test]
    fn addresses_are_read_from_the_first_present_header() {
        let check = |headers: &[(&str, &'static str)], expected: Option<&str>| {
            let values = |name: &'static str| {
                let found = headers.iter().find(|(known, _)| *known == name);
                found.map(|(_, value)| Cow::Borrowed(*value))
            };
            assert_eq!(forwarded_for(values).as_deref(), expected, "{headers:?}");
        };
        check(&[], None);
        check(&[("x-forwarded-for", " ")], None);
        check(&[("x-real-ip", "192.0.2.1")], Some("192.0.2.1"));
        check(
            &[
                ("x-real-ip", "192.0.2.1"),
                ("x-forwarded-for", "192.0.2.2, 192.0.2.3"),
            ],
            Some("192.0.2.2, 192.0.2.3"),
        );
        check(
            &[(
                "forwarded",
                "For=\"[2001:db8::17]:4711\";proto=https, for=192.0.2.43;by=203.0.113.1",
            )],
            Some("[2001:db8::17]:4711,192.0.2.43"),
        );
        check(
            &[("forwarded", "for=_hidden, for=unknown,proto=http")],
            Some("_hidden,unknown,"),
        );
    }
}
