//! Shared links, which give others access to a site's dashboard.

use ringtail_proto::{StoredGuestScope, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::{
    access::key::{SecretHash, hex_of},
    error::MetadataError,
    fields::check_name,
    records::record::{Record, Stored, check_name_unique},
};

/// A link to a site's dashboard. The secret itself is not stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedLink {
    /// A name for the link's audience, which is unique within the site.
    pub name: String,
    /// The BLAKE3 hash of the random part of the secret.
    pub secret_hash: SecretHash,
    /// The expiry time, or `None` if the link does not expire.
    pub expires: Option<UnixMillis>,
    /// The Argon2 hash of the link's password. It needs feature level 7, because older nodes ignore it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_hash: Option<String>,
    /// The limits of the link, or `None` if it was created before there were any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scope: Option<StoredGuestScope>,
}

impl Record for SharedLink {
    const KIND: &'static str = "link";
    const COUNT_MAX: usize = 100;

    fn name(&self) -> &str {
        &self.name
    }

    fn check(&self, others: &[Stored<Self>]) -> Result<(), MetadataError> {
        check_name("link name", &self.name)?;
        check_name_unique(&self.name, others)
    }
}

impl SharedLink {
    /// Creates a link and returns it with the random part of its secret.
    #[must_use]
    pub fn new(name: String, expires: Option<UnixMillis>, random: [u8; 32]) -> (Self, String) {
        let random = hex_of(&random);
        let link = Self {
            name,
            secret_hash: SecretHash::of(&random),
            expires,
            password_hash: None,
            scope: None,
        };
        (link, random)
    }
}
