//! Validation of the setting `public_url`.

use url::Url;

/// The first segments of the node's own routes, from which a base path could not be distinguished.
const RESERVED_SEGMENTS: [&str; 7] = ["api", "js", "assets", "health", "v1", "v1beta", "-"];

/// Checks the text as it is written, because links, cookies and pages contain it without escaping.
pub(super) fn validate(text: &str) -> Result<(), String> {
    if text.is_empty() {
        return Ok(());
    }
    let rest = text
        .strip_prefix("https://")
        .or_else(|| text.strip_prefix("http://"));
    let rest = rest.ok_or("public_url must start with https:// or http://")?;
    let mut parts = rest.trim_end_matches('/').split('/');
    let host = parts.next().unwrap_or_default();
    // The messages omit the URL, which may contain a password.
    if rest.contains(['?', '#']) || host.contains('@') {
        return Err("public_url must not have a query, a fragment or credentials".to_owned());
    }
    let is_plain = host
        .chars()
        .all(|it| it.is_alphanumeric() || "-_.:[]".contains(it));
    if host.is_empty() || !is_plain || Url::parse(text).is_err() {
        return Err(
            "public_url must have a valid host and port, as in https://stats.example.org"
                .to_owned(),
        );
    }
    if let Some(first) = parts
        .clone()
        .next()
        .filter(|it| RESERVED_SEGMENTS.contains(it))
    {
        return Err(format!(
            "the path of public_url must not start with /{first}, which the node's own routes use"
        ));
    }
    if parts.all(is_path_segment) {
        Ok(())
    } else {
        Err("each path segment of public_url must be a name of ASCII letters, digits, '-', '_', '~' and '.'".to_owned())
    }
}

fn is_path_segment(segment: &str) -> bool {
    !["", ".", ".."].contains(&segment)
        && segment
            .chars()
            .all(|it| it.is_ascii_alphanumeric() || "-_~.".contains(it))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_web_address_with_a_plain_path_is_accepted() {
        for text in [
            "",
            "https://a.test",
            "http://[::1]:8080/",
            "https://a.test/apis/api",
            "https://bücher.test/~a/b-c_1.2/",
        ] {
            assert_eq!(validate(text), Ok(()), "{text}");
        }
        for (text, expected) in [
            ("ftp://a.test", "start with"),
            ("https://a.test?", "query"),
            ("https://a.test/#a", "fragment"),
            ("https://user:secret@a.test", "credentials"),
            ("https:///a", "host"),
            ("https://a.test ", "host"),
            ("https://a.test\\b", "host"),
            ("https://a.test:99999", "port"),
            ("https://a.test/api/b", "own routes"),
            ("https://a.test//b", "segment"),
            ("https://a.test/b/..", "segment"),
            ("https://a.test/b%20c", "segment"),
            ("https://a.test/\"b", "segment"),
        ] {
            let error = validate(text).unwrap_err();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }
}
