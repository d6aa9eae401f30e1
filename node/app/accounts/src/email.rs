//! The email address that identifies an account.

use std::fmt;

use ringtail_metadata::Domain;
use serde::{Deserialize, Serialize};

/// The limits of RFC 5321.
const ADDRESS_BYTES_MAX: usize = 254;
const LOCAL_PART_BYTES_MAX: usize = 64;

/// An email address in lower case, with an internationalized domain in its `xn--` form.
///
/// The part before `@` is limited to ASCII, so that two accounts cannot have addresses that look the same.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct EmailAddress(String);

impl EmailAddress {
    /// Parses an address as a person types it. Returns `None` unless it is one bare address.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let text = Some(text.trim()).filter(|text| text.len() <= ADDRESS_BYTES_MAX)?;
        let (local, domain) = text.split_once('@')?;
        let is_allowed =
            |byte: u8| byte.is_ascii_alphanumeric() || b"!#$%&'*+-/=?^_`{|}~".contains(&byte);
        let is_atom = |atom: &str| !atom.is_empty() && atom.bytes().all(is_allowed);
        let is_valid = local.len() <= LOCAL_PART_BYTES_MAX
            && local.split('.').all(is_atom)
            && domain == domain.trim();
        let domain = Domain::parse(domain).ok().filter(|_| is_valid)?;
        let address = format!("{}@{domain}", local.to_ascii_lowercase());
        (address.len() <= ADDRESS_BYTES_MAX).then_some(Self(address))
    }

    /// Returns the part after `@`.
    #[must_use]
    pub fn domain(&self) -> &str {
        self.0.rsplit('@').next().unwrap_or_default()
    }

    /// Returns the address as text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for EmailAddress {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_one_address_are_equal() {
        for text in [" Jo+Shop@Bücher.Example\n", "jo+shop@xn--bcher-kva.example"] {
            assert_eq!(
                EmailAddress::parse(text).unwrap().as_str(),
                "jo+shop@xn--bcher-kva.example"
            );
        }
    }

    #[test]
    fn only_one_bare_address_is_accepted() {
        let long = format!("{}@example.org", "a".repeat(65));
        for text in [
            "",
            "example.org",
            "@example.org",
            "a@",
            "a@ example.org",
            "a..b@example.org",
            "a@b@example.org",
            "a@example.org, b@example.org",
            "A <a@example.org>",
            "a@example.org\r\nBcc: b@example.org",
            "\"a b\"@example.org",
            "a@[127.0.0.1]",
            "\u{430}@example.org",
            &long,
        ] {
            assert_eq!(EmailAddress::parse(text), None, "{text:?}");
        }
    }
}
