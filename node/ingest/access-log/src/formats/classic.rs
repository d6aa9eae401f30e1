//! The common and combined log formats, including the additions of servers, containers and daemons.
//!
//! The common format is `address identity user [time] "request" status bytes`, and the combined format adds `"referrer"
//! "user agent"`. The address may be preceded by a virtual host and by the line prefix of a container or system log.
//! The user agent may be followed by [more fields](TrailingFields).

use std::{borrow::Cow, net::IpAddr};

use memchr::memchr;
use ringtail_proto::UnixMillis;

use super::trailing_fields::TrailingFields;
use crate::{
    Line,
    addresses::{find_client, is_list, parse_hop, prefer_public},
    line_builder::{build_line, split_request},
    text::{dash_to_empty, split_quoted, split_word, text, unescaped},
    time::parse_time,
};

/// The maximum number of words before the time. The longest system log prefixes have about a dozen.
const WORDS_MAX: usize = 40;

pub(crate) fn read(line: &[u8]) -> Option<Line<'_>> {
    let (head, time, rest) = split_at_time(line)?;
    let mut head = Head::parse(head)?;
    let rest = rest.trim_ascii_start();
    // Durations and hosts may appear between the time and the request.
    let quote = memchr(b'"', rest)?;
    let (between, rest) = rest.split_at_checked(quote)?;
    if let Some((word, _)) = split_word(between)
        && is_host(word)
    {
        head.host = word;
    }
    let (mut request, mut rest) = split_quoted(rest)?;
    if let Some((second, after)) = split_quoted(rest.trim_ascii_start()) {
        if is_host(request) {
            head.host = request;
        }
        (request, rest) = (second, after);
    }
    let (status, rest) = split_word(rest)?;
    let status = number(status)?;
    let (bytes, rest) = split_word(rest)?;
    if bytes != b"-" {
        number::<u64>(bytes)?;
    }
    let (referrer, user_agent, rest) = match memchr(b'"', rest) {
        None => (None, None, rest),
        Some(quote) => {
            let (between, rest) = rest.split_at_checked(quote)?;
            if let Some((word, _)) = split_word(between).filter(|(word, _)| is_domain(word)) {
                head.host = word;
            }
            let (referrer, rest) = split_quoted(rest)?;
            let (user_agent, rest) = split_quoted(rest.trim_ascii_start())?;
            let read = |text| Some(dash_to_empty(unescaped(text)));
            if user_agent == b"-" && is_traefik_tail(rest) {
                (read(referrer), None, rest)
            } else {
                (read(referrer), read(user_agent), rest)
            }
        }
    };
    let tail = TrailingFields::parse(rest, head.address);
    if head.host.is_empty() {
        head.host = tail.host;
    }
    let address = prefer_public(tail.forwarded, head.address);
    let name = match address {
        Some(_) => Cow::Borrowed(""),
        None => dash_to_empty(text(head.name)),
    };
    let mut line = build_line(
        time,
        (address, name),
        text(head.host),
        split_request(unescaped(request)),
        status,
        referrer,
        user_agent,
    );
    line.kind = tail.headers.kind();
    Some(line)
}

/// Splits a line into the text before the time, the time and the rest.
fn split_at_time(line: &[u8]) -> Option<(&[u8], UnixMillis, &[u8])> {
    let mut from = 0;
    while let Some(found) = memchr(b'[', line.get(from..)?) {
        let open = from + found;
        let inner = line.get(open + 1..)?;
        let Some(close) = memchr(b']', inner) else {
            break;
        };
        let head = line.get(..open)?;
        // Skip the timestamp that a log aggregator puts at the start of each line.
        if !head.trim_ascii().is_empty()
            && let Some(time) = inner.get(..close).and_then(parse_time)
        {
            return Some((head, time, inner.get(close + 1..)?));
        }
        from = open + 1;
    }
    // Without brackets, the time is the last one or two words before the request.
    let (head, rest) = line.split_at_checked(memchr(b'"', line)?)?;
    let head = head.trim_ascii_end();
    let blanks = head
        .iter()
        .enumerate()
        .rev()
        .filter(|(_, byte)| **byte == b' ');
    blanks.take(3).find_map(|(blank, _)| {
        let time = head.get(blank + 1..).and_then(parse_time)?;
        Some((head.get(..blank)?, time, rest))
    })
}

/// The client and the host, parsed from the text before the time.
struct Head<'a> {
    address: Option<IpAddr>,
    /// The text in the address position, if it is not an address.
    name: &'a [u8],
    host: &'a [u8],
}

impl<'a> Head<'a> {
    fn parse(head: &'a [u8]) -> Option<Self> {
        let (first, rest) = split_word(head)?;
        if rest.starts_with(b" - ")
            && let Some(address) = parse_hop(first)
        {
            return Some(Self {
                address: Some(address),
                name: b"",
                host: host_after_address(rest),
            });
        }
        let mut all = [b"".as_slice(); WORDS_MAX];
        let mut count = 0;
        let mut rest = head;
        while let Some((word, after)) = split_word(rest) {
            *all.get_mut(count)? = word;
            count += 1;
            rest = after;
        }
        if let Some(first) = all.first_mut() {
            *first = without_file_name(first);
        }
        let words = all.get(..count)?;
        // The prefix of a container or system log ends with `|` or a word like `nginx:`.
        let is_prefix =
            |word: &[u8]| *word == *b"|" || (word.ends_with(b":") && parse_hop(word).is_none());
        let begin = words.iter().rposition(|word| is_prefix(word));
        let words = words.get(begin.map_or(0, |prefix| prefix + 1)..)?;
        match words.iter().rposition(|word| is_hops(word)) {
            Some(last) => Self::with_address(words, last),
            None => Some(Self::with_name(words)),
        }
    }

    /// Parses the run of addresses that ends at `last` as the request's hops.
    fn with_address(words: &[&'a [u8]], last: usize) -> Option<Self> {
        let before = words.get(..last)?;
        let is_hop = |word: &&[u8]| is_hops(word) || matches!(*word, b"-" | b"-," | b"unknown,");
        let mut first = last - before.iter().rev().take_while(|word| is_hop(word)).count();
        // In `198.51.100.4:443 192.0.2.1`, the first word is the server's own address, logged because its host has no
        // name.
        if first < last && has_port(words.get(first)?) && !has_port(words.get(last)?) {
            first += 1;
        }
        let hops = words.get(first..=last)?;
        let is_named = |word: &&&[u8]| is_host(word);
        let host = first
            .checked_sub(1)
            .and_then(|at| words.get(at))
            .filter(is_named);
        // Lighttpd logs the host in the identity position.
        let host = host.or_else(|| words.get(last + 1).filter(is_named));
        let host = host.or_else(|| match words.get(last + 1..) {
            Some([_, host, _]) if is_domain(host) => Some(host),
            _ => None,
        });
        Some(Self {
            address: find_client(hops.iter().copied()),
            name: b"",
            host: host.copied().unwrap_or_default(),
        })
    }

    /// Parses `[host] name identity user`, as logged by servers that resolve client names.
    fn with_name(words: &[&'a [u8]]) -> Self {
        let is_name = |pair: &[&[u8]]| matches!(pair, [name, b"-"] if *name != b"-");
        let name = words.windows(2).rposition(is_name).unwrap_or(0);
        let host = name.checked_sub(1).and_then(|at| words.get(at));
        Self {
            address: None,
            name: words.get(name).copied().unwrap_or_default(),
            host: host
                .filter(|word| is_host(word))
                .copied()
                .unwrap_or_default(),
        }
    }
}

/// Returns the host in `- host user`, as Virtualmin logs it, or in `- user host`. In `- jane.doe`, the name is the user.
fn host_after_address(rest: &[u8]) -> &[u8] {
    let rest = rest.trim_ascii();
    if rest == b"- -" {
        return b"";
    }
    let mut words = rest.split(|byte| *byte == b' ').skip(1);
    match [words.next(), words.next(), words.next()] {
        [Some(host), Some(_), None] if is_domain(host) => host,
        [Some(b"-"), Some(host), None] if is_domain(host) => host,
        _ => b"",
    }
}

/// Returns true for a single address with a port, such as `198.51.100.4:443`.
pub(super) fn has_port(word: &[u8]) -> bool {
    let colons = word.iter().filter(|byte| **byte == b':').count();
    !word.ends_with(b",") && (colons == 1 || memchr::memmem::find(word, b"]:").is_some())
}

fn is_hops(word: &[u8]) -> bool {
    parse_hop(word).is_some() || (memchr(b',', word).is_some() && is_list(word))
}

/// Returns true for `shop.example` or `localhost:8080`, but not for a number, a time or a daemon name.
pub(crate) fn is_host(word: &[u8]) -> bool {
    let name = match word.iter().rposition(|byte| *byte == b':') {
        Some(colon) => word.get(..colon).unwrap_or_default(),
        None => word,
    };
    let is_host_byte =
        |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'_');
    !word.ends_with(b":")
        && name.iter().all(is_host_byte)
        && name.iter().any(u8::is_ascii_alphabetic)
        && (memchr(b'.', name).is_some() || name == b"localhost")
}

/// Returns true for a public host name. The last label must be alphabetic, which excludes `TLSv1.2`.
pub(super) fn is_domain(word: &[u8]) -> bool {
    let name = word.split(|byte| *byte == b':').next().unwrap_or_default();
    let last = name.rsplit(|byte| *byte == b'.').next().unwrap_or_default();
    is_host(word) && last.len() > 1 && last.iter().all(u8::is_ascii_alphabetic)
}

/// Strips the file name and line number that grep adds, as in `access.log.1:12:192.0.2.1`.
fn without_file_name(word: &[u8]) -> &[u8] {
    if parse_hop(word).is_some() {
        return word;
    }
    let colons = word.iter().enumerate().filter(|(_, byte)| **byte == b':');
    let mut ends = colons.filter_map(|(colon, _)| word.get(colon + 1..));
    let line = ends.find(|rest| parse_hop(rest).is_some() || is_domain(rest));
    line.unwrap_or(word)
}

/// Returns true for Traefik's trailing fields, such as `1 "shop@docker" "http://10.0.0.5:80" 12ms`. Traefik logs `-` as
/// the user agent unless it is configured to keep headers.
fn is_traefik_tail(rest: &[u8]) -> bool {
    let rest = rest.trim_ascii();
    rest.first().is_some_and(u8::is_ascii_digit) && rest.ends_with(b"ms") && rest.contains(&b'"')
}

fn number<N: std::str::FromStr>(digits: &[u8]) -> Option<N> {
    let is_number = digits.iter().all(u8::is_ascii_digit);
    is_number
        .then(|| std::str::from_utf8(digits).ok()?.parse().ok())
        .flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIME: UnixMillis = UnixMillis(1_773_136_800_000);
    const REST: &str = r#"[10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512 "-" "Firefox""#;

    #[track_caller]
    fn check(line: &str, expected: (&str, &str)) {
        let read = read(line.as_bytes()).unwrap();
        assert_eq!(read.time.0 / 1_000, TIME.0 / 1_000, "{line}");
        assert_eq!(
            (&*read.method, &*read.target, read.status),
            ("GET", "/a", 200),
            "{line}"
        );
        let client = read
            .address
            .map_or(read.name.into_owned(), |address| address.to_string());
        assert_eq!((&*client, &*read.host), expected, "{line}");
    }

    #[test]
    fn common_and_combined_lines_are_fully_parsed() {
        let line = |text: &'static str| read(text.as_bytes()).unwrap();
        let combined = line(
            r#"83.149.9.216 - - [17/May/2015:10:05:03 +0000] "GET /p/ HTTP/1.1" 200 203023 "http://a.example/" "Mozilla/5.0 (Macintosh)""#,
        );
        assert_eq!(
            combined,
            Line {
                time: UnixMillis(1_431_857_103_000),
                address: "83.149.9.216".parse().ok(),
                name: "".into(),
                host: "".into(),
                method: "GET".into(),
                target: "/p/".into(),
                status: 200,
                referrer: Some("http://a.example/".into()),
                user_agent: Some("Mozilla/5.0 (Macintosh)".into()),
                kind: crate::RequestKind::Unknown,
            }
        );
        let common =
            line(r#"192.0.2.1 - jane doe [10/Mar/2026:10:00:00 +0000] "GET / HTTP/1.0" 304 -"#);
        assert_eq!(
            (common.referrer, common.user_agent, common.status),
            (None, None, 304)
        );
        let dashes = line(r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "-" 408 0 "-" "-""#);
        assert_eq!(
            (&*dashes.method, dashes.user_agent.as_deref()),
            ("", Some(""))
        );
        let escaped = line(
            r#"::1 - - [10/Mar/2026:10:00:00 +0000] "GET /\"a\" HTTP/1.1" 200 1 "x\"y" "a\\" 1"#,
        );
        assert_eq!(
            (&*escaped.target, escaped.user_agent.as_deref()),
            ("/\"a\"", Some("a\\"))
        );
    }

    #[test]
    fn prefix_is_not_mistaken_for_the_visitor() {
        for (before, host) in [
            ("", ""),
            ("shop.example ", "shop.example"),
            ("shop.example:443 ", "shop.example"),
            ("localhost:8080 ", "localhost"),
            ("web-1  | ", ""),
            ("web-1  | shop.example:443 ", "shop.example"),
            ("Mar 10 10:00:00 web1 nginx: ", ""),
            ("Mar 10 10:00:00 10.0.0.5 nginx[812]: ", ""),
            (
                "<190>Mar 10 10:00:00 web1 nginx: shop.example ",
                "shop.example",
            ),
            (
                "<134>1 2026-03-10T10:00:00Z web1.example nginx 123 - - ",
                "",
            ),
            ("2026-03-10T10:00:00.123456789Z ", ""),
            ("2026-03-10T10:00:00.123456789Z stdout F ", ""),
            ("[pod/web-1/nginx] ", ""),
        ] {
            check(
                &format!("{before}192.0.2.1 - - {REST}"),
                ("192.0.2.1", host),
            );
            check(
                &format!("{before}a.isp.example - - {REST}"),
                ("a.isp.example", host),
            );
        }
    }

    #[test]
    fn the_client_is_found_among_its_proxies() {
        for (hops, suffix) in [
            ("198.51.100.4:443 8.8.8.8", ""),
            ("8.8.8.8", ""),
            ("8.8.8.8:50000", ""),
            ("8.8.8.8, 10.0.0.2", ""),
            ("8.8.8.8,10.0.0.2", ""),
            ("8.8.8.8 10.0.0.2", ""),
            ("8.8.8.8 2001:db8::1", ""),
            ("\"8.8.8.8, 10.0.0.3\" 10.0.0.2", ""),
            ("- 8.8.8.8", ""),
            ("10.0.0.2", " \"8.8.8.8\""),
            ("10.0.0.2", " \"8.8.8.8, 10.0.0.9\""),
            ("10.0.0.2", " 8.8.8.8"),
            ("10.0.0.2", " 8.8.8.8, 10.0.0.9"),
            ("unix:", " \"8.8.8.8\""),
            ("8.8.8.8", " \"-\""),
            ("8.8.8.8", " \"192.168.1.4\""),
            ("8.8.8.8", " 0.005 0.004 [web-80] 10.1.0.5:8080"),
            ("8.8.8.8", " \"198.51.100.4:80\""),
            ("8.8.8.8", " 198.51.100.4:8080"),
            (
                "8.8.8.8",
                " \"SITE\" rt=0.01 ua=\"198.51.100.4:443\" us=\"200\"",
            ),
            ("8.8.8.8", " ua=\"198.51.100.4\""),
            ("10.0.0.2", " ua=\"10.0.0.9:443\" xff=\"8.8.8.8\""),
            ("8.8.8.8", " 203.0.113.80"),
            ("8.8.8.8", " 0.004 2001:db8::80 443"),
            ("8.8.8.8", " \"-\" \"203.0.113.80\""),
            ("8.8.8.8", " server=203.0.113.80"),
            ("8.8.8.8", " \"203.0.113.80:80, 203.0.113.81:80\""),
            ("8.8.8.8", " 203.0.113.80:31080"),
            ("203.0.113.9", " \"8.8.8.8\" 203.0.113.80"),
            ("203.0.113.9", " 8.8.8.8, 203.0.113.10"),
            ("203.0.113.9", " xff=8.8.8.8"),
            ("172.70.1.2", " 8.8.8.8"),
            ("10.0.0.2", " \"203.0.113.80:8443\" \"8.8.8.8\""),
            ("10.0.0.2", " \"203.0.113.80:31080\" 8.8.8.8"),
            ("10.0.0.2", " 203.0.113.80 \"8.8.8.8\""),
            ("10.0.0.2", " \"10.0.0.9\" \"8.8.8.8\""),
            ("10.0.0.2", " \"8.8.8.8\" \"203.0.113.80\""),
            ("10.0.0.2", " \"8.8.8.8:51234\""),
            ("10.0.0.2", " 0.004 8.8.8.8 web.internal"),
            ("access.log.1:8.8.8.8", ""),
            ("access.log:12:8.8.8.8", ""),
            ("12:8.8.8.8", ""),
        ] {
            check(&format!("{hops} - - {REST}{suffix}"), ("8.8.8.8", ""));
        }
    }

    #[test]
    fn extra_fields_of_other_servers_are_accepted() {
        for line in [
            r#"192.0.2.1 - - [10/Mar/2026:10:00:00.123 +0000] "GET /a HTTP/1.1" 200 512"#,
            r#"192.0.2.1 - - [2026-03-10T10:00:00+00:00] "GET /a HTTP/1.1" 200 512"#,
            r#"192.0.2.1 - jane.doe [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512"#,
            r#"192.0.2.1 - - [1773136800.123] "GET /a HTTP/1.1" 200 512"#,
            r#"[2026-03-10T10:00:01] 192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512"#,
            r#"192.0.2.1 - - 2026-03-10T10:00:00+00:00 "GET /a HTTP/1.1" 200 512"#,
            r#"192.0.2.1 - - 10/Mar/2026:10:00:00 +0000 "GET /a HTTP/1.1" 200 512"#,
            r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] 0.085 "GET /a HTTP/1.1" 200 512"#,
            r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512 0.085 "-" "Firefox""#,
        ] {
            check(line, ("192.0.2.1", ""));
        }
        for line in [
            r#"192.0.2.1 - shop.example - [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512"#,
            r#"192.0.2.1 - shop.example jane [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512"#,
            r#"192.0.2.1 - - shop.example [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512"#,
            r#"web-1  | 192.0.2.1 - shop.example - [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512"#,
            r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512 "-" "Firefox" shop.example 0.004"#,
            r#"192.0.2.1 shop.example - [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512"#,
            r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] shop.example "GET /a HTTP/1.1" 200 512"#,
            r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "shop.example" "GET /a HTTP/1.1" 200 512"#,
            r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "GET http://shop.example/a HTTP/1.1" 200 512"#,
            r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512 shop.example "-" "Firefox" "-""#,
            r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512 "-" "Firefox" "shop.example""#,
            r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512 "-" "Firefox" TLSv1.2 shop.example:443"#,
            r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512 "-" "Firefox" tls="TLSv1.2" host="shop.example""#,
            r#"access.log.1:shop.example:443 192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 512"#,
        ] {
            check(line, ("192.0.2.1", "shop.example"));
        }
    }

    #[test]
    fn broken_lines_are_not_read() {
        let begin = "192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] ";
        for rest in [
            "",
            "\"GET / HTTP/1.1",
            "\"GET / HTTP/1.1\" 200",
            "\"GET / HTTP/1.1\" abc 1",
            "\"GET / HTTP/1.1\" 200 -1",
            "\"GET / HTTP/1.1\" 200 1 \"open",
            "\"GET / HTTP/1.1\" 200 1 \"one\"",
        ] {
            let line = format!("{begin}{rest}");
            assert_eq!(read(line.as_bytes()), None, "{line}");
        }
        for line in [
            "hello world",
            "[",
            "\"",
            " [10/Mar/2026:10:00:00 +0000] \"GET / HTTP/1.1\" 200 1",
        ] {
            assert_eq!(read(line.as_bytes()), None, "{line}");
        }
    }
}
