//! Links that show a site's page to others.

use ringtail_proto::UnixMillis;
use serde::{Deserialize, Serialize};

use crate::{
    access::key::{SecretHash, hex_of},
    error::MetadataError,
    fields::name_is_given,
    records::record::{Record, Recorded, name_is_free},
};

/// A link to a site's page; the secret itself is nowhere.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedLink {
    /// Whom it is for; unique within the site.
    pub name: String,
    /// BLAKE3 of the random part of its secret.
    pub secret_hash: SecretHash,
    /// From when on it is refused; none when it lasts.
    pub expires: Option<UnixMillis>,
}

impl Record for SharedLink {
    const KIND: &'static str = "link";
    const COUNT_MAX: usize = 100;

    fn name(&self) -> &str {
        &self.name
    }

    fn check(&self, others: &[Recorded<Self>]) -> Result<(), MetadataError> {
        name_is_given("link name", &self.name)?;
        name_is_free(&self.name, others)
    }
}

impl SharedLink {
    /// A new link, and the random part of its secret.
    #[must_use]
    pub fn new(name: String, expires: Option<UnixMillis>, random: [u8; 32]) -> (Self, String) {
        let random = hex_of(&random);
        let link = Self {
            name,
            secret_hash: SecretHash::of(&random),
            expires,
        };
        (link, random)
    }
}
