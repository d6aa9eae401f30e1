//! API keys, which grant read, write or admin access.

use std::fmt;

use ringtail_proto::{SiteId, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::ids::KeyId;

/// The permissions of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Scope {
    /// Can read reports.
    Read,
    /// Can send events with fields that only a server is allowed to set.
    Write,
    /// Can do everything.
    Admin,
}

impl Scope {
    /// Returns the name used in commands, responses and secrets.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write",
            Self::Admin => "admin",
        }
    }

    /// Returns the scope with this name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::Read, Self::Write, Self::Admin]
            .into_iter()
            .find(|scope| scope.name() == name)
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}

/// An API key. The secret itself is not stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Key {
    pub id: KeyId,
    /// The display name.
    pub name: String,
    pub scope: Scope,
    /// The site that the key is restricted to, or `None` for all sites.
    pub site: Option<SiteId>,
    /// The BLAKE3 hash of the secret.
    pub secret_hash: SecretHash,
    pub created: UnixMillis,
    /// The expiry time, or `None` if the key does not expire.
    pub expires: Option<UnixMillis>,
    /// The time of the last accepted use, or `None` if it was never used. After a restart, it is accurate only to the
    /// minute.
    pub last_used: Option<UnixMillis>,
    /// True if the key is permanently revoked.
    pub is_revoked: bool,
    /// The key that created this one, if revoking it also revokes this one.
    pub parent: Option<KeyId>,
}

impl Key {
    /// Returns the name of the key in the audit log, such as `key 3 (deploy)`.
    #[must_use]
    pub fn actor_name(&self) -> String {
        if self.name.is_empty() {
            format!("key {}", self.id)
        } else {
            format!("key {} ({})", self.id, self.name)
        }
    }

    /// Returns the id in the result of [`Self::actor_name`], or `None` if the actor is not a key.
    pub(crate) fn id_of_actor(actor: &str) -> Option<KeyId> {
        let id = actor.strip_prefix("key ")?.split(' ').next()?;
        id.parse().ok().map(KeyId)
    }

    /// Returns true if the key has expired.
    #[must_use]
    pub fn is_expired(&self, now: UnixMillis) -> bool {
        self.expires.is_some_and(|expires| expires <= now)
    }

    /// Returns true if the key grants the `needed` scope for `site`, where `None` means all sites.
    #[must_use]
    pub fn permits(&self, needed: Scope, site: Option<SiteId>) -> bool {
        let has_scope = self.scope == needed || self.scope == Scope::Admin;
        let covers_site = self.site.is_none() || (site.is_some() && self.site == site);
        has_scope && covers_site
    }
}

/// The reason why a secret is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyRejection {
    /// No key has this secret.
    #[error("the key is unknown")]
    Unknown,
    /// The key was revoked.
    #[error("key {0} is revoked")]
    Revoked(KeyId),
    /// The key has expired.
    #[error("key {0} has expired")]
    Expired(KeyId),
    /// The shared link was revoked, has expired or never existed.
    #[error("this link was withdrawn or has expired")]
    InvalidLink,
    /// The shared link has a password, which the caller has not entered.
    #[error("this link needs a password")]
    LinkNeedsPassword,
}

/// The BLAKE3 hash of a secret. The timing of a hash table lookup reveals nothing about the secret's bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SecretHash(pub [u8; 32]);

impl SecretHash {
    /// Returns the hash of a secret.
    #[must_use]
    pub fn of(secret: &str) -> Self {
        Self(*blake3::hash(secret.as_bytes()).as_bytes())
    }
}

impl fmt::Debug for SecretHash {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "SecretHash({}…)",
            hex_of(self.0.get(..4).unwrap_or_default())
        )
    }
}

/// The secret of a key, shown once: `rt_<scope>_<64 hex digits>`.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    /// The minimum length in bytes. Shorter secrets could be guessed.
    pub const BYTES_MIN: usize = 16;
    /// The maximum length in bytes. Longer input is rejected before it is hashed.
    pub const BYTES_MAX: usize = 256;

    /// Creates a secret from 256 random bits.
    #[must_use]
    pub fn new(scope: Scope, random: [u8; 32]) -> Self {
        Self(format!("rt_{scope}_{}", hex_of(&random)))
    }

    /// Parses a stored secret. Returns `None` if it is not a single line of printable ASCII, is too long, or is short
    /// enough to guess.
    #[must_use]
    pub fn from_text(text: &str) -> Option<Self> {
        let text = text.trim();
        let is_one_line = text.bytes().all(|byte| matches!(byte, b' '..=b'~'));
        (is_one_line && Self::has_valid_length(text)).then(|| Self(text.to_owned()))
    }

    pub(crate) fn has_valid_length(text: &str) -> bool {
        (Self::BYTES_MIN..=Self::BYTES_MAX).contains(&text.len())
    }

    /// Returns the secret as text, to be shown to the key's creator.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }

    /// Returns the hash that the ring stores.
    #[must_use]
    pub fn hash(&self) -> SecretHash {
        SecretHash::of(&self.0)
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Secret(…)")
    }
}

pub(crate) fn hex_of(bytes: &[u8]) -> String {
    use std::fmt::Write as _;
    bytes
        .iter()
        .fold(String::with_capacity(bytes.len() * 2), |mut text, byte| {
            write!(text, "{byte:02x}").expect("writing to a string cannot fail");
            text
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secret_contains_its_scope_and_is_redacted_in_debug_output() {
        let secret = Secret::new(Scope::Write, [0xab; 32]);
        assert_eq!(secret.expose(), format!("rt_write_{}", "ab".repeat(32)));
        assert_eq!(format!("{secret:?}"), "Secret(…)");
    }

    #[test]
    fn secret_must_be_one_printable_line_of_valid_length() {
        let text = "0123456789abcdef";
        let check = |written: &str, expect: Option<&str>| {
            let secret = Secret::from_text(written);
            let found = secret.as_ref().map(Secret::expose);
            assert_eq!(found, expect, "{written:?}");
        };
        check(&format!(" {text}\n"), Some(text));
        check("", None);
        check("\n", None);
        check(&text[1..], None);
        check(&format!("{text}\n{text}"), None);
        check(&"ü".repeat(16), None);
        let longest = "x".repeat(Secret::BYTES_MAX);
        check(&longest, Some(&longest));
        check(&format!("{longest}x"), None);
    }

    #[test]
    fn key_permits_only_its_scope_and_site() {
        let key = |scope, site| Key {
            id: KeyId(1),
            name: String::new(),
            scope,
            site,
            secret_hash: SecretHash([0; 32]),
            created: UnixMillis(0),
            expires: None,
            last_used: None,
            is_revoked: false,
            parent: None,
        };
        let (here, there) = (Some(SiteId(1)), Some(SiteId(2)));
        let check = |key: &Key, needed, site, expect| {
            assert_eq!(
                key.permits(needed, site),
                expect,
                "{key:?} {needed} {site:?}"
            );
        };
        let reader = key(Scope::Read, here);
        check(&reader, Scope::Read, here, true);
        check(&reader, Scope::Read, there, false);
        check(&reader, Scope::Read, None, false);
        check(&reader, Scope::Write, here, false);
        check(&reader, Scope::Admin, here, false);
        let writer = key(Scope::Write, None);
        check(&writer, Scope::Write, there, true);
        check(&writer, Scope::Read, there, false);
        let admin = key(Scope::Admin, None);
        check(&admin, Scope::Read, here, true);
        check(&admin, Scope::Admin, None, true);
        let site_admin = key(Scope::Admin, here);
        check(&site_admin, Scope::Write, here, true);
        check(&site_admin, Scope::Admin, None, false);
    }
}
