//! Resolves the secret of a shared link to its site.

use ringtail_proto::{SiteId, UnixMillis};

use crate::{
    access::key::{KeyRefusal, SecretHash},
    directory::Directory,
    records::{record::Recorded, shared_link::SharedLink},
};

/// What the secret of a link begins with: site, id and 64 hexadecimal digits follow.
const PREFIX: &str = "rt_link_";

/// What a link opens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenedLink {
    /// The site whose page it shows.
    pub site: SiteId,
    /// The link's id.
    pub id: u64,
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
