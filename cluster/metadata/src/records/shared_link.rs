//! Links that show a site's page to others.

use ringtail_proto::{SiteId, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::{
    Directory, KeyRefusal, MetadataError, Record, Recorded, SecretHash, key::hex_of,
    record::name_is_free, validate::name_is_given,
};

/// What the secret of a link begins with: site, id and 64 hexadecimal digits follow.
const PREFIX: &str = "rt_link_";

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

/// What a link opens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenedLink {
    /// The site whose page it shows.
    pub site: SiteId,
    /// The link's id.
    pub id: u64,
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

impl OpenedLink {
    /// The whole secret of a link.
    #[must_use]
    pub fn secret(self, random: &str) -> String {
        format!("{PREFIX}{}_{}_{random}", self.site, self.id)
    }

    /// The link of a secret that a client sent; none when it is not one of a link at all.
    ///
    /// # Errors
    /// [`KeyRefusal::LinkEnded`] when the link was withdrawn, has expired, or never was.
    pub fn of(
        directory: &Directory,
        secret: &str,
        now: UnixMillis,
    ) -> Option<Result<Self, KeyRefusal>> {
        let mut parts = secret.strip_prefix(PREFIX)?.splitn(3, '_');
        let mut number = || parts.next()?.parse().ok();
        let (site, id) = (number(), number());
        let (site, id, random) = (SiteId(site?), id?, parts.next()?);
        let link = Self { site, id };
        let found = link.record(directory, now);
        let found = found.filter(|found| found.record.secret_hash == SecretHash::of(random));
        Some(found.map(|_| link).ok_or(KeyRefusal::LinkEnded))
    }

    /// False once the link was withdrawn or has expired.
    #[must_use]
    pub fn is_good(self, directory: &Directory, now: UnixMillis) -> bool {
        self.record(directory, now).is_some()
    }

    fn record(self, directory: &Directory, now: UnixMillis) -> Option<Recorded<SharedLink>> {
        let found: Recorded<SharedLink> = directory.records(self.site).get(self.id).ok()?;
        let is_expired = found.record.expires.is_some_and(|expires| expires <= now);
        (!is_expired).then_some(found)
    }
}
