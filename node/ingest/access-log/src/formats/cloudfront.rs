//! Removes the escapes that CloudFront adds to the values in its W3C, JSON and CSV logs.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;

use crate::Line;

/// Restores the target, the referrer and the user agent as the client sent them.
pub(crate) fn remove_extra_escapes(line: &mut Line<'_>) {
    unescape_percent_signs(&mut line.target);
    if let Some(referrer) = &mut line.referrer {
        unescape_percent_signs(referrer);
    }
    if let Some(agent) = &mut line.user_agent
        && !agent.contains(' ')
    {
        unescape_percent_signs(agent);
        *agent = Cow::Owned(percent_decode_str(agent).decode_utf8_lossy().into_owned());
    }
}

/// Replaces `%25C3` with `%C3`. Other escapes are kept, so that a value that was escaped only once keeps its meaning.
fn unescape_percent_signs(value: &mut Cow<'_, str>) {
    if memchr::memchr(b'%', value.as_bytes()).is_none() {
        return;
    }
    let mut parts = value.split("%25");
    let mut unescaped = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let digits = part.as_bytes().get(..2);
        let is_escape = digits.is_some_and(|digits| digits.iter().all(u8::is_ascii_hexdigit));
        unescaped.push_str(if is_escape { "%" } else { "%25" });
        unescaped.push_str(part);
    }
    *value = Cow::Owned(unescaped);
}

#[cfg(test)]
mod tests {
    use crate::LogReader;

    const NAMES: [&str; 9] = [
        "date",
        "time",
        "c-ip",
        "sc-status",
        "cs-uri-stem",
        "cs-uri-query",
        "cs(Referer)",
        "cs(User-Agent)",
        "x-edge-location",
    ];

    /// Returns the target, the referrer and the user agent of the last line.
    fn read(log: &str) -> [String; 3] {
        let mut reader = LogReader::new(None);
        let lines = log
            .lines()
            .filter_map(|line| reader.read(line.as_bytes()).ok());
        let line = lines.last().unwrap();
        [
            line.target,
            line.referrer.unwrap(),
            line.user_agent.unwrap(),
        ]
        .map(String::from)
    }

    #[test]
    fn one_level_of_escapes_is_removed_from_cloudfront_logs_only() {
        let values = [
            "2026-03-10",
            "10:00:00",
            "192.0.2.1",
            "200",
            "/gr%25C3%25BCn/50%2525",
            "a=tea%2520%2526%2520cake&b=x%26y&c=100%25",
            "https://a.example/?q=th%25C3%25A9",
            "Mozilla/5.0%2520(X11)",
            "FRA2",
        ];
        let expected = [
            "/gr%C3%BCn/50%25?a=tea%20%26%20cake&b=x%26y&c=100%25",
            "https://a.example/?q=th%C3%A9",
            "Mozilla/5.0 (X11)",
        ];
        let w3c = format!("#Fields: {}\n{}", NAMES.join(" "), values.join("\t"));
        assert_eq!(read(&w3c), expected);
        let json = serde_json::Value::from_iter(NAMES.into_iter().zip(values));
        assert_eq!(read(&json.to_string()), expected);
        let [target, ..] = read(&w3c.replace("x-edge-location", "s-sitename"));
        assert!(target.starts_with("/gr%25C3%25BCn/"), "{target}");
    }
}
