//! One JSON object per line: Caddy, Traefik, nginx with a custom format, CloudFront and load balancers.

use std::{borrow::Cow, fmt};

use ringtail_proto::UnixMillis;
use serde::{
    Deserialize,
    de::{self, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor},
};

use crate::{
    Line,
    field::{Field, describe_missing},
    line_builder::LineBuilder,
    request_kind::Header,
};

/// The maximum nesting depth. Caddy's objects are three levels deep.
const DEPTH_MAX: usize = 5;

/// Objects that describe the machine, the log file or the upstream. Their addresses and paths are not those of the
/// request.
const IGNORED_OBJECTS: [&str; 7] = [
    "agent",
    "destination",
    "file",
    "host",
    "observer",
    "server",
    "upstream",
];

/// The content of a JSON line.
pub(crate) enum JsonLine<'a> {
    Line(Line<'a>),
    /// A line in another format, wrapped by a container log.
    Wrapped(Cow<'a, str>),
}

/// Parses an object. `prefix_time` is the time in the line's prefix.
pub(crate) fn read(line: &[u8], prefix_time: Option<UnixMillis>) -> Option<JsonLine<'_>> {
    let mut builder = LineBuilder::default();
    builder.prefix_time = prefix_time;
    let mut json = serde_json::Deserializer::from_slice(line);
    let object = FieldVisitor {
        builder: &mut builder,
        name: "",
        field: None,
        depth: 0,
    };
    object.deserialize(&mut json).ok()?;
    json.end().ok()?;
    let wrapped = builder.wrapped.take();
    match builder.finish() {
        Some(line) => Some(JsonLine::Line(line)),
        None => wrapped.map(JsonLine::Wrapped),
    }
}

/// Describes the required fields that an object does not have.
pub(crate) fn missing_fields(object: &[u8]) -> Option<String> {
    let object: serde_json::Value = serde_json::from_slice(object).ok()?;
    let mut names = Vec::new();
    add_names(&object, &mut names);
    describe_missing(names.iter().copied())
}

fn add_names<'v>(value: &'v serde_json::Value, names: &mut Vec<&'v str>) {
    for (name, value) in value.as_object().into_iter().flatten() {
        names.push(name);
        add_names(value, names);
    }
}

/// A key that is borrowed from the line unless it contains escapes.
#[derive(Deserialize)]
struct Key<'a>(#[serde(borrow)] Cow<'a, str>);

/// A visitor that stores a value in the builder if its name is known.
struct FieldVisitor<'d, 'n, 'a> {
    builder: &'d mut LineBuilder<'a>,
    name: &'n str,
    field: Option<Field>,
    depth: usize,
}

impl<'a> FieldVisitor<'_, '_, 'a> {
    fn set<E>(self, value: Cow<'a, str>) -> Result<(), E> {
        if let Some(field) = self.field {
            self.builder.set(field, value);
        }
        Ok(())
    }

    /// Stores a value that cannot be borrowed. It is only converted if its name is known.
    fn set_owned<E>(self, value: impl ToString) -> Result<(), E> {
        match self.field {
            Some(_) => self.set(Cow::Owned(value.to_string())),
            None => Ok(()),
        }
    }
}

impl<'a> DeserializeSeed<'a> for FieldVisitor<'_, '_, 'a> {
    type Value = ();

    fn deserialize<D: Deserializer<'a>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'a> Visitor<'a> for FieldVisitor<'_, '_, 'a> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a log object")
    }

    fn visit_borrowed_str<E: de::Error>(self, value: &'a str) -> Result<(), E> {
        self.set(Cow::Borrowed(value))
    }

    fn visit_str<E: de::Error>(self, value: &str) -> Result<(), E> {
        self.set_owned(value)
    }

    fn visit_u64<E: de::Error>(self, value: u64) -> Result<(), E> {
        self.set_owned(value)
    }

    fn visit_i64<E: de::Error>(self, _: i64) -> Result<(), E> {
        Ok(())
    }

    fn visit_f64<E: de::Error>(self, value: f64) -> Result<(), E> {
        self.set_owned(value)
    }

    fn visit_bool<E: de::Error>(self, _: bool) -> Result<(), E> {
        Ok(())
    }

    fn visit_unit<E: de::Error>(self) -> Result<(), E> {
        Ok(())
    }

    /// Caddy logs each header as a list of values; the first is used.
    fn visit_seq<S: SeqAccess<'a>>(self, mut values: S) -> Result<(), S::Error> {
        while values
            .next_element_seed(FieldVisitor {
                builder: &mut *self.builder,
                depth: self.depth + 1,
                ..self
            })?
            .is_some()
        {}
        Ok(())
    }

    fn visit_map<M: MapAccess<'a>>(self, mut map: M) -> Result<(), M::Error> {
        if self.depth > DEPTH_MAX {
            return Err(de::Error::custom("nested too deeply"));
        }
        // The response headers also have a date and a host, so only their content type is used.
        let is_response_headers = self.name.starts_with("resp") && self.name.ends_with("headers");
        let is_ignored = IGNORED_OBJECTS.contains(&self.name);
        while let Some(Key(name)) = map.next_key()? {
            if is_ignored || (is_response_headers && !name.eq_ignore_ascii_case("content-type")) {
                map.next_value::<de::IgnoredAny>()?;
                continue;
            }
            let field = match (is_response_headers, self.name) {
                (true, _) => Some(Field::Header(Header::ContentType)),
                (false, "") => Field::from_name(&name),
                (false, parent) => {
                    Field::from_name(&name).or_else(|| Field::from_nested_name(parent, &name))
                }
            };
            map.next_value_seed(FieldVisitor {
                builder: &mut *self.builder,
                name: &name,
                field,
                depth: self.depth + 1,
            })?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(json: &str, host: &str, agent: &str) {
        let Some(JsonLine::Line(line)) = read(json.as_bytes(), None) else {
            panic!("not understood: {json}");
        };
        assert_eq!(line.time, UnixMillis(1_773_136_800_127), "{json}");
        assert_eq!(line.address, "203.0.113.7".parse().ok(), "{json}");
        assert_eq!((&*line.host, &*line.target), (host, "/a?b=c"), "{json}");
        assert_eq!((&*line.method, line.status), ("GET", 200), "{json}");
        assert_eq!(line.user_agent.as_deref(), Some(agent), "{json}");
        assert_eq!(
            line.referrer.as_deref(),
            Some("https://friend.example/"),
            "{json}"
        );
    }

    #[test]
    fn field_names_of_each_server_are_recognized() {
        check(
            r#"{"level":"info","ts":1773136800.1276934,"logger":"http.log.access","msg":"handled request","request":{"remote_ip":"203.0.113.7","remote_port":"41342","client_ip":"203.0.113.7","proto":"HTTP/2.0","method":"GET","host":"shop.example:8443","uri":"/a?b=c","headers":{"User-Agent":["Mozilla/5.0 \"x\""],"Referer":["https://friend.example/"]},"tls":{"resumed":false,"version":772}},"bytes_read":0,"duration":0.000929675,"size":10900,"status":200,"resp_headers":{"Server":["Caddy"],"Date":["Mon, 01 Jan 2024 00:00:00 GMT"]}}"#,
            "shop.example",
            "Mozilla/5.0 \"x\"",
        );
        check(
            r#"{"ClientAddr":"203.0.113.7:41342","ClientHost":"203.0.113.7","ClientPort":"41342","DownstreamStatus":200,"Duration":1200,"OriginStatus":200,"RequestAddr":"shop.example","RequestHost":"shop.example","RequestMethod":"GET","RequestPath":"/a?b=c","RequestProtocol":"HTTP/2.0","StartUTC":"2026-03-10T10:00:00.127693411Z","level":"info","msg":"","request_Referer":"https://friend.example/","request_User-Agent":"Mozilla/5.0","time":"2026-03-10T10:00:01Z"}"#,
            "shop.example",
            "Mozilla/5.0",
        );
        check(
            r#"{"time_iso8601":"2026-03-10T10:00:00.127+00:00","remote_addr":"10.0.0.2","request":"GET /a?b=c HTTP/1.1","uri":"/index.html","status":"200","body_bytes_sent":"512","request_time":"0.005","http_referrer":"https://friend.example/","http_user_agent":"Mozilla/5.0","http_x_forwarded_for":"203.0.113.7"}"#,
            "",
            "Mozilla/5.0",
        );
        check(
            r#"{"timestamp":"2026-03-10T10:00:00.127Z","severity":"INFO","httpRequest":{"requestMethod":"GET","requestUrl":"https://shop.example/a?b=c","status":200,"userAgent":"Mozilla/5.0","remoteIp":"203.0.113.7","referer":"https://friend.example/","latency":"0.1s"}}"#,
            "shop.example",
            "Mozilla/5.0",
        );
        check(
            r#"{"ClientIP":"203.0.113.7","ClientRequestHost":"shop.example","ClientRequestMethod":"GET","ClientRequestURI":"/a?b=c","ClientRequestReferer":"https://friend.example/","ClientRequestUserAgent":"Mozilla/5.0","EdgeEndTimestamp":"2026-03-10T10:00:01Z","EdgeResponseStatus":200,"EdgeStartTimestamp":"2026-03-10T10:00:00.127Z"}"#,
            "shop.example",
            "Mozilla/5.0",
        );
        check(
            r#"{"time":"2026-03-10T10:00:00.1270000Z","category":"FrontDoorAccessLog","properties":{"httpMethod":"GET","requestUri":"https://shop.example:443/a?b=c","userAgent":"Mozilla/5.0","clientIp":"203.0.113.7","socketIp":"203.0.113.7","httpStatusCode":"200","hostName":"shop.example","referer":"https://friend.example/"}}"#,
            "shop.example",
            "Mozilla/5.0",
        );
        check(
            r#"{"@timestamp":"2026-03-10T10:00:00.127Z","destination":{"ip":"10.0.0.9"},"host":{"ip":["10.0.0.5","fe80::1"],"name":"web-1"},"log":{"file":{"path":"/var/log/access.log"}},"source":{"ip":"203.0.113.7"},"http":{"request":{"method":"GET","referrer":"https://friend.example/"},"response":{"status_code":200}},"url":{"path":"/a","query":"b=c","domain":"shop.example"},"user_agent":{"original":"Mozilla/5.0"}}"#,
            "shop.example",
            "Mozilla/5.0",
        );
    }

    #[test]
    fn client_address_takes_precedence_over_the_peer() {
        for addresses in [
            r#""remote_ip":"198.51.100.9","client_ip":"203.0.113.7""#,
            r#""client_ip":"203.0.113.7","remote_ip":"198.51.100.9""#,
            r#""realip_remote_addr":"198.51.100.9","remote_addr":"203.0.113.7""#,
        ] {
            let json =
                format!(r#"{{"ts":1773136800,{addresses},"method":"GET","uri":"/","status":200}}"#);
            let Some(JsonLine::Line(line)) = read(json.as_bytes(), None) else {
                panic!("not understood: {json}");
            };
            assert_eq!(line.address, "203.0.113.7".parse().ok(), "{json}");
        }
    }

    #[test]
    fn requested_target_takes_precedence_over_the_rewritten_one() {
        for target_fields in [
            r#""uri":"/index.php","request_uri":"/blog/1?x""#,
            r#""request_uri":"/blog/1?x","uri":"/index.php""#,
            r#""request":"/blog/1","args":"x""#,
            r#""request":"GET /blog/1?x HTTP/2.0","uri":"/index.php""#,
        ] {
            let json = format!(
                r#"{{"date":"2026-03-10T10:00:00Z","remote_addr":"203.0.113.7","request_method":"GET",{target_fields},"status":"200"}}"#
            );
            let Some(JsonLine::Line(line)) = read(json.as_bytes(), None) else {
                panic!("not understood: {json}");
            };
            assert_eq!(
                (&*line.method, &*line.target),
                ("GET", "/blog/1?x"),
                "{json}"
            );
        }
    }

    #[test]
    fn custom_field_names_are_recognized() {
        for json in [
            r#"{"time":"[10/Mar/2026:10:00:00.127 +0000]","real_ip":"203.0.113.7","method":"GET","uri":"/a?b=c","code":200,"ua":"Mozilla/5.0","referer":"https://friend.example/"}"#,
            r#"{"start_time":"2026-03-10T10:00:00.127Z","downstream_remote_address":"203.0.113.7:4711","upstream":{"address":"10.0.0.9"},"method":"GET","path":"/a?b=c","response_code":200,"user_agent":"Mozilla/5.0","referer":"https://friend.example/"}"#,
            r#"{"level":30,"time":1773136800127,"req":{"method":"GET","url":"/a?b=c","headers":{"user-agent":"Mozilla/5.0","referer":"https://friend.example/"},"remoteAddress":"203.0.113.7"},"res":{"statusCode":200}}"#,
            r#"{"ts":1773136800.127,"error":{"code":7},"remote":"203.0.113.7","request":"GET /a?b=c HTTP/1.1","http_status":"200","http_agent":"Mozilla/5.0","referer":"https://friend.example/"}"#,
        ] {
            check(json, "", "Mozilla/5.0");
        }
    }

    #[test]
    fn object_without_an_address_is_rejected_with_a_reason() {
        let json = br#"{"request":{"method":"GET","uri":"/"},"status":200,"ts":1773136800,"who":"203.0.113.7"}"#;
        assert!(read(json, None).is_none());
        let reason = missing_fields(json).unwrap();
        let names = " request, method, uri, status, ts, who";
        assert!(
            reason.contains("address") && reason.ends_with(names),
            "{reason}"
        );
        assert_eq!(missing_fields(br#"{"ts":"#), None);
    }

    #[test]
    fn container_log_wraps_a_line() {
        let json =
            r#"{"log":"192.0.2.1 - - [\"x\"\n","stream":"stdout","time":"2026-03-10T10:00:00Z"}"#;
        let Some(JsonLine::Wrapped(line)) = read(json.as_bytes(), None) else {
            panic!("expected a wrapped line");
        };
        assert_eq!(line, "192.0.2.1 - - [\"x\"\n");
    }

    #[test]
    fn other_objects_are_rejected() {
        for json in [
            "{}",
            "[]",
            "1",
            "{",
            r#"{"level":"info"}"#,
            r#"{"a":1} {"b":2}"#,
        ] {
            assert!(read(json.as_bytes(), None).is_none(), "{json}");
        }
        let deep = format!("{}1{}", "{\"a\":".repeat(200), "}".repeat(200));
        assert!(read(deep.as_bytes(), None).is_none());
    }
}
