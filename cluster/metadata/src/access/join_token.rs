//! Single-use tokens that let a node join the ring.

use std::{fmt, str::FromStr};

use ringtail_proto::{NodeId, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::{
    access::key::{SecretHash, hex_of},
    error::MetadataError,
    ids::JoinTokenId,
};

/// An idempotency key that a node chooses for one join. If the response is lost, a retry with the same key returns the
/// same node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct JoinAttempt(pub [u8; 16]);

/// A join token. The secret itself is not stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct JoinToken {
    pub id: JoinTokenId,
    /// The creator's description of the token's purpose.
    pub name: String,
    /// The BLAKE3 hash of the secret.
    pub secret_hash: SecretHash,
    pub created: UnixMillis,
    /// The expiry time.
    pub expires: UnixMillis,
    /// The join that consumed the token, or `None` if it is unused.
    pub used: Option<JoinTokenUse>,
}

impl JoinToken {
    /// Returns true if a node can still join with the token.
    #[must_use]
    pub fn is_usable(&self, now: UnixMillis) -> bool {
        self.used.is_none() && now < self.expires
    }
}

/// The join that consumed a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinTokenUse {
    /// The time of the join.
    pub at: UnixMillis,
    /// The idempotency key of the join.
    pub attempt: JoinAttempt,
    /// The node that was added.
    pub node: NodeId,
}

/// The secret that an operator passes to the new node: `<id>.<64 hex digits>`. It is shown only once.
#[derive(Clone, PartialEq, Eq)]
#[allow(missing_docs)]
pub struct JoinSecret {
    pub token: JoinTokenId,
    secret: String,
}

impl JoinSecret {
    /// The maximum length in bytes. Longer input is rejected before it is hashed.
    pub const BYTES_MAX: usize = 128;

    pub(crate) fn secret_of(random: [u8; 32]) -> String {
        hex_of(&random)
    }

    pub(crate) const fn new(token: JoinTokenId, secret: String) -> Self {
        Self { token, secret }
    }

    /// Returns the hash that the ring stores.
    #[must_use]
    pub fn hash(&self) -> SecretHash {
        SecretHash::of(&self.secret)
    }

    /// Returns the secret as text, to be shown to the token's creator.
    #[must_use]
    pub fn expose(&self) -> String {
        format!("{}.{}", self.token, self.secret)
    }
}

impl FromStr for JoinSecret {
    type Err = MetadataError;

    fn from_str(text: &str) -> Result<Self, MetadataError> {
        let invalid =
            || MetadataError::invalid("join token", "it does not have the form `id.secret`");
        let text = text.trim();
        if text.len() > Self::BYTES_MAX {
            return Err(invalid());
        }
        let (token, secret) = text.split_once('.').ok_or_else(invalid)?;
        let token = token.parse().map(JoinTokenId).map_err(|_| invalid())?;
        if secret.is_empty() {
            return Err(invalid());
        }
        Ok(Self::new(token, secret.to_owned()))
    }
}

impl fmt::Debug for JoinSecret {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "JoinSecret({}.…)", self.token)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_round_trips_as_text_and_is_redacted_in_debug_output() {
        let secret = JoinSecret::new(JoinTokenId(7), JoinSecret::secret_of([0xab; 32]));
        assert_eq!(secret.expose(), format!("7.{}", "ab".repeat(32)));
        assert_eq!(
            format!(" {}\n", secret.expose()).parse(),
            Ok(secret.clone())
        );
        assert_eq!(format!("{secret:?}"), "JoinSecret(7.…)");
        assert_eq!(secret.hash(), SecretHash::of(&"ab".repeat(32)));
    }

    #[test]
    fn malformed_tokens_are_rejected() {
        for text in [
            "",
            "7",
            "7.",
            ".ab",
            "x.ab",
            "-1.ab",
            &format!("1.{}", "a".repeat(200)),
        ] {
            assert!(text.parse::<JoinSecret>().is_err(), "{text:?}");
        }
    }
}
