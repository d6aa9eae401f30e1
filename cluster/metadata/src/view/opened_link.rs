//! Resolves the secret of a shared link to its site.

use ringtail_proto::{SiteId, UnixMillis};

use crate::{
    access::key::{KeyRejection, SecretHash},
    records::{record::Stored, shared_link::SharedLink},
    view::MetadataView,
};

/// The prefix of a link's secret. It is followed by the site, the link id and 64 hexadecimal digits.
const PREFIX: &str = "rt_link_";

/// The site and id that identify a shared link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SharedLinkRef {
    /// The site whose dashboard the link shows.
    pub site: SiteId,
    /// The link's id.
    pub id: u64,
}

impl SharedLinkRef {
    /// Returns the link's complete secret.
    #[must_use]
    pub fn secret(self, random: &str) -> String {
        format!("{PREFIX}{}_{}_{random}", self.site, self.id)
    }

    /// Returns the link for a secret that a client sent, or `None` if the secret does not have the format of a link.
    ///
    /// # Errors
    /// Fails with [`KeyRejection::InvalidLink`] if the link was revoked, has expired or never existed.
    pub fn from_secret(
        view: &MetadataView,
        secret: &str,
        now: UnixMillis,
    ) -> Option<Result<Self, KeyRejection>> {
        let mut parts = secret.strip_prefix(PREFIX)?.splitn(3, '_');
        let mut number = || parts.next()?.parse().ok();
        let (site, id) = (number(), number());
        let (site, id, random) = (SiteId(site?), id?, parts.next()?);
        let link = Self { site, id };
        let found = link.record(view, now);
        let found = found.filter(|found| found.record.secret_hash == SecretHash::of(random));
        Some(found.map(|_| link).ok_or(KeyRejection::InvalidLink))
    }

    /// Returns false if the link was revoked or has expired.
    #[must_use]
    pub fn is_valid(self, view: &MetadataView, now: UnixMillis) -> bool {
        self.record(view, now).is_some()
    }

    fn record(self, view: &MetadataView, now: UnixMillis) -> Option<Stored<SharedLink>> {
        let found: Stored<SharedLink> = view.records(self.site).get(self.id).ok()?;
        let is_expired = found.record.expires.is_some_and(|expires| expires <= now);
        (!is_expired).then_some(found)
    }
}
