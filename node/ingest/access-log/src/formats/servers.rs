//! The formats of load balancers, proxies and storage buckets that a [`LogPattern`] can describe.

use std::{borrow::Cow, sync::LazyLock};

use memchr::{memchr, memmem};

use super::{classic::is_host, pattern::LogPattern};
use crate::{
    Line,
    addresses::{find_client, is_list},
    request_kind::{Header, HeaderEvidence},
    text::text,
};

/// Amazon's Application and Classic Load Balancers.
static BALANCER: LazyLock<[LogPattern; 2]> = LazyLock::new(|| {
    let classic = "$time_iso8601 $name $remote_addr $target $a $b $c $status $d $e $f \"$request\" \"$http_user_agent\"";
    [&format!("$kind {classic}"), classic].map(built_in)
});
/// Amazon's S3.
static BUCKET: LazyLock<LogPattern> = LazyLock::new(|| {
    built_in(
        "$owner $host [$time_local] $remote_addr $requester $id $operation $key \"$request\" $status $error $bytes $size \
         $total $turn \"$http_referer\" \"$http_user_agent\"",
    )
});
/// HAProxy's `option httplog`. Captured headers follow the queues.
static HAPROXY: LazyLock<LogPattern> = LazyLock::new(|| {
    built_in(
        "$remote_addr [$time_local] $frontend $backend $timers $status $bytes $cookie $cookies $flags $connections $queues \
         \"$request\"",
    )
});
/// nginx Proxy Manager, for proxied hosts and for other hosts.
static PROXY_MANAGER: LazyLock<[LogPattern; 2]> = LazyLock::new(|| {
    let begin = "$status - $request_method $scheme $host \"$request_uri\" [Client $remote_addr] [Length $bytes] [Gzip $ratio]";
    let end = "\"$http_user_agent\" \"$http_referer\"";
    [
        format!("[$time_local] $cache $upstream {begin} [Sent-to $upstream] {end}"),
        format!("[$time_local] {begin} {end}"),
    ]
    .map(built_in)
});

fn built_in(format: impl AsRef<str>) -> LogPattern {
    let pattern = format.as_ref().parse();
    pattern.expect("the built-in patterns are valid and tested")
}

pub(crate) fn read_balancer(line: &[u8]) -> Option<Line<'_>> {
    BALANCER.iter().find_map(|pattern| pattern.read(line))
}

pub(crate) fn read_proxy_manager(line: &[u8]) -> Option<Line<'_>> {
    memmem::find(line, b" [Client ")?;
    PROXY_MANAGER.iter().find_map(|pattern| pattern.read(line))
}

/// Parses an S3 line and strips the bucket name from a path-style request.
pub(crate) fn read_bucket(line: &[u8]) -> Option<Line<'_>> {
    let mut read = BUCKET.read(line)?;
    if memmem::find(line, b".GET.OBJECT ").is_none() {
        // This is an operation on the bucket, not a page view.
        read.method = "".into();
    }
    let path = read.target.strip_prefix('/');
    let path = path.and_then(|path| path.strip_prefix(&*read.host));
    if let Some(path) = path.filter(|path| path.starts_with('/')) {
        read.target = path.to_owned().into();
    }
    Some(read)
}

/// Parses an HAProxy line. The client comes just before the time, after any system log prefix.
pub(crate) fn read_haproxy(line: &[u8]) -> Option<Line<'_>> {
    let time = memmem::find(line, b" [")?;
    let head = line.get(..time)?;
    let begin = memchr::memrchr(b' ', head).map_or(0, |blank| blank + 1);
    let mut read = HAPROXY.read(line.get(begin..)?)?;
    // The port follows without brackets, even for an IPv6 address.
    let client = head.get(begin..)?;
    let client = client.get(..memchr::memrchr(b':', client)?)?;
    let mut forwarded: &[u8] = b"";
    let mut headers = HeaderEvidence::default();
    for (is_response, value) in captured_headers(line.get(time..)?) {
        // Captured headers have no names, so they are recognized by their values.
        if let Some(header) = Header::from_value(value) {
            headers.add(header, value);
        } else if is_response {
            continue;
        } else if is_list(value) {
            forwarded = value;
        } else if memmem::find(value, b"://").is_some_and(|scheme| scheme < 6) {
            read.referrer = Some(text(value));
        } else if read.host.is_empty() && is_host(value) {
            let name = value.split(|byte| *byte == b':').next();
            read.host = text(name.unwrap_or(value));
        } else if memchr(b'/', value).is_some() {
            read.user_agent = Some(text(value));
        }
    }
    read.address = find_client([forwarded, client].into_iter());
    read.kind = headers.kind();
    read.name = Cow::Borrowed("");
    read.address.is_some().then_some(read)
}

/// Returns the captured headers in `… 0/0 {shop.example|Mozilla/5.0} {text/html} "GET / HTTP/1.1"`, each with a flag
/// that is true for the second group, which belongs to the response.
fn captured_headers(rest: &[u8]) -> impl Iterator<Item = (bool, &[u8])> {
    let before = memchr(b'"', rest).and_then(|quote| rest.get(..quote));
    let mut rest = before.unwrap_or_default();
    let groups = std::iter::from_fn(move || {
        let inner = rest.get(memchr(b'{', rest)? + 1..)?;
        let (group, after) = inner.split_at_checked(memchr(b'}', inner)?)?;
        rest = after;
        Some(group)
    });
    let values = [false, true]
        .into_iter()
        .zip(groups)
        .flat_map(|(is_response, group)| {
            group
                .split(|byte| *byte == b'|')
                .map(move |value| (is_response, value))
        });
    values.filter(|(_, value)| !value.is_empty())
}

#[cfg(test)]
mod tests {
    use ringtail_proto::UnixMillis;

    use super::*;

    #[test]
    fn load_balancer_and_bucket_formats_are_parsed() {
        let check = |line: Option<Line<'_>>, expected: (&str, &str, &str)| {
            let line = line.unwrap();
            assert_eq!(line.address, "203.0.113.7".parse().ok());
            assert_eq!(line.status, 200);
            assert_eq!(line.user_agent.as_deref(), Some("Mozilla/5.0 (X11)"));
            assert_eq!((&*line.method, &*line.host, &*line.target), expected);
        };
        check(
            read_balancer(br#"h2 2026-03-10T10:00:00.186641Z app/web/50dc6c495c0c9188 203.0.113.7:2817 10.0.0.1:80 0.000 0.001 0.000 200 200 34 366 "GET https://shop.example:443/a?b HTTP/2.0" "Mozilla/5.0 (X11)" ECDHE-RSA TLSv1.2 arn:aws "Root=1-5" "shop.example""#),
            ("GET", "shop.example", "/a?b"),
        );
        check(
            read_balancer(br#"2026-03-10T10:00:00.186641Z web 203.0.113.7:2817 10.0.0.1:80 0.000073 0.001048 0.000057 200 200 0 29 "GET http://shop.example:80/ HTTP/1.1" "Mozilla/5.0 (X11)" - -"#),
            ("GET", "shop.example", "/"),
        );
        let bucket = |operation: &str, target: &str| {
            format!(
                r#"79a59df900b949e5 shop.example [10/Mar/2026:10:00:00 +0000] 203.0.113.7 - 3E57427F3EXAMPLE {operation} index.html "GET {target} HTTP/1.1" 200 - 113 113 7 6 "-" "Mozilla/5.0 (X11)" -"#
            )
        };
        let website = bucket("WEBSITE.GET.OBJECT", "/docs/");
        check(
            read_bucket(website.as_bytes()),
            ("GET", "shop.example", "/docs/"),
        );
        let object = bucket("REST.GET.OBJECT", "/shop.example/index.html");
        check(
            read_bucket(object.as_bytes()),
            ("GET", "shop.example", "/index.html"),
        );
        let bucket_operation = bucket("REST.GET.VERSIONING", "/shop.example?versioning");
        check(
            read_bucket(bucket_operation.as_bytes()),
            ("", "shop.example", "/shop.example?versioning"),
        );
    }

    #[test]
    fn haproxy_is_parsed_with_prefix_and_captured_headers() {
        let check = |line: &str, expected: [&str; 5]| {
            let line = read_haproxy(line.as_bytes()).unwrap();
            assert_eq!(line.time, UnixMillis(1_773_136_800_655));
            assert_eq!((&*line.method, line.status), ("GET", 200));
            let address = line.address.unwrap().to_string();
            let referrer = line.referrer.as_deref().unwrap_or("none");
            let agent = line.user_agent.as_deref().unwrap_or("none");
            let found = [&*address, &*line.host, &*line.target, referrer, agent];
            assert_eq!(found, expected);
        };
        let rest = "[10/Mar/2026:10:00:00.655] http-in static/srv1 10/0/30/69/109 200 2750 - - ---- 1/1/1/1/0 0/0";
        let request = "\"GET /a?b HTTP/1.1\"";
        check(
            &format!("Mar 10 10:00:00 web1 haproxy[14389]: 8.8.8.8:33317 {rest} {request}"),
            ["8.8.8.8", "", "/a?b", "none", "none"],
        );
        check(
            &format!("2001:db8::7:4711 {rest} {{}} {request} 0/0000/0/0/0 TLSv1.3"),
            ["2001:db8::7", "", "/a?b", "none", "none"],
        );
        check(
            &format!(
                "<134>Mar 10 10:00:00 haproxy[9]: 10.0.0.2:1 {rest} {{shop.example:8443|Mozilla/5.0 (X11; Linux)|https://a.example/|8.8.8.8, 10.0.0.3}} {{}} {request}"
            ),
            [
                "8.8.8.8",
                "shop.example",
                "/a?b",
                "https://a.example/",
                "Mozilla/5.0 (X11; Linux)",
            ],
        );
        let bad_request = "8.8.8.8:1 [10/Mar/2026:10:00:00.655] http-in http-in/<NOSRV> -1/-1/-1/-1/0 -1 0 - - PR-- 1/1/0/0/0 0/0 \"<BADREQ>\"";
        assert!(!read_haproxy(bad_request.as_bytes()).unwrap().is_page_view());
    }

    #[test]
    fn proxy_manager_is_read_for_both_kinds_of_host() {
        for upstream in ["- 200 ", "HIT - "] {
            for (before, suffix) in [(upstream, " [Sent-to 10.0.0.2]"), ("", "")] {
                let line = format!(
                    "[10/Mar/2026:10:00:00 +0000] {before}200 - GET https shop.example \"/a?b\" [Client 8.8.8.8] [Length 5] [Gzip -]{suffix} \"Mozilla/5.0 (X11)\" \"-\""
                );
                let read = read_proxy_manager(line.as_bytes()).unwrap();
                assert_eq!(read.time, UnixMillis(1_773_136_800_000), "{line}");
                assert_eq!(read.address, "8.8.8.8".parse().ok());
                assert_eq!((&*read.host, &*read.target), ("shop.example", "/a?b"));
                assert_eq!((&*read.method, read.status), ("GET", 200));
                assert_eq!(read.user_agent.as_deref(), Some("Mozilla/5.0 (X11)"));
                assert_eq!(read.referrer.as_deref(), Some(""));
            }
        }
    }
}
