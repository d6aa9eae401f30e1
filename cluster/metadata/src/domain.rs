//! A site's validated domain name.

use std::{
    borrow::{Borrow, Cow},
    fmt,
    ops::Deref,
    sync::Arc,
};

use serde::{Deserialize, Serialize};

/// The maximum length of a DNS host name.
pub const DOMAIN_BYTES_MAX: usize = 253;

/// The maximum length of a label, the part between two dots.
const LABEL_BYTES_MAX: usize = 63;

/// A lowercase host name without scheme, port or path. Internationalized names are stored in their `xn--` form.
///
/// A site can be named `www.example.com`. Plausible strips `www.`; Ringtail instead also looks up the [alternative
/// form](Domain::toggle_www).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Domain(pub(crate) Arc<str>);

impl Domain {
    /// Returns the form in which domains are stored and looked up. Allocates only if the text has to change.
    #[must_use]
    pub fn normalise(text: &str) -> Cow<'_, str> {
        let trimmed = text.trim();
        if !trimmed.is_ascii() {
            // An invalid name is returned unchanged, so that validation reports the actual problem.
            idna::domain_to_ascii(trimmed).map_or(Cow::Borrowed(trimmed), Cow::Owned)
        } else if trimmed.bytes().any(|byte| byte.is_ascii_uppercase()) {
            Cow::Owned(trimmed.to_ascii_lowercase())
        } else {
            Cow::Borrowed(trimmed)
        }
    }

    /// Adds the `www.` prefix to a name, or removes it if it is present.
    #[must_use]
    pub fn toggle_www(name: &str) -> Cow<'_, str> {
        match name.strip_prefix("www.") {
            Some(bare) => Cow::Borrowed(bare),
            None => Cow::Owned(format!("www.{name}")),
        }
    }

    /// Returns the domain as a string.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

pub(crate) fn invalid_reason(name: &str) -> Option<&'static str> {
    if name.is_empty() {
        return Some("it is empty");
    }
    if name.contains("://") {
        return Some("leave out the scheme");
    }
    if name.contains('/') {
        return Some("leave out the path");
    }
    if name.contains(':') {
        return Some("leave out the port");
    }
    if !name.is_ascii() {
        return Some("it is not a valid DNS name");
    }
    if name.len() > DOMAIN_BYTES_MAX {
        return Some("it is longer than 253 bytes");
    }
    name.split('.').find_map(invalid_label_reason)
}

fn invalid_label_reason(label: &str) -> Option<&'static str> {
    if label.is_empty() {
        return Some("a part between dots is empty");
    }
    if label.len() > LABEL_BYTES_MAX {
        return Some("a part between dots is longer than 63 bytes");
    }
    if label.starts_with('-') || label.ends_with('-') {
        return Some("a part between dots begins or ends with a hyphen");
    }
    let is_valid = label
        .bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_');
    (!is_valid).then_some("only letters, digits, hyphens, underscores and dots are allowed")
}

impl Deref for Domain {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl Borrow<str> for Domain {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Domain {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0, formatter)
    }
}

impl fmt::Display for Domain {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_domain_is_a_host_name_in_lower_case() {
        let check = |text: &str, expect: Option<&str>| {
            let parsed = Domain::parse(text).ok();
            assert_eq!(parsed.as_deref(), expect, "{text:?}");
        };
        check("example.com", Some("example.com"));
        check(" Example.COM ", Some("example.com"));
        check("www.example.com", Some("www.example.com"));
        check("localhost", Some("localhost"));
        check("xn--mller-kva.de", Some("xn--mller-kva.de"));
        check("dev_box.example.com", Some("dev_box.example.com"));
        check("", None);
        check("https://example.com", None);
        check("example.com/shop", None);
        check("example.com:8080", None);
        check("müller.de", Some("xn--mller-kva.de"));
        check("MÜNCHEN.example", Some("xn--mnchen-3ya.example"));
        check("пример.рф", Some("xn--e1afmkfd.xn--p1ai"));
        check("例え。テスト", Some("xn--r8jz45g.xn--zckzah"));
        check("müller.de/shop", None);
        check("https://müller.de", None);
        check("mü ller.de", None);
        check("example..com", None);
        check("example.com.", None);
        check("-example.com", None);
        check("a b.com", None);
        check("a,b.com", None);
        check(&"a".repeat(64), None);
        check(
            &format!("{}.com", "a".repeat(63)),
            Some(&format!("{}.com", "a".repeat(63))),
        );
        check(&vec!["abc"; 64].join("."), None);
        check("a\0b.com", None);
    }
}
