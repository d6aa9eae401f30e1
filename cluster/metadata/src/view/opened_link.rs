//! Resolves the secret of a shared link to its site.

use ringtail_proto::{SiteId, UnixMillis};

use crate::{
    access::key::{KeyRejection, SecretHash, hex_of},
    records::{record::Stored, shared_link::SharedLink},
    view::MetadataView,
};

/// The prefix of a link's secret. It is followed by the site, the link id and 64 hexadecimal digits. The secret of a
/// link with a password works only with a dot and a proof of that password at its end.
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
    /// Fails with [`KeyRejection::InvalidLink`] if the link was revoked, has expired or never existed, and with
    /// [`KeyRejection::LinkNeedsPassword`] if the secret lacks the proof of the link's password.
    pub fn from_secret(
        view: &MetadataView,
        secret: &str,
        now: UnixMillis,
    ) -> Option<Result<Self, KeyRejection>> {
        let (bare, _proof) = secret.split_once('.').unwrap_or((secret, ""));
        Some(Self::find(view, bare, now)?.and_then(|(link, record)| {
            let expected = match &record.password_hash {
                Some(hash) => unlocked_secret(bare, hash),
                None => bare.to_owned(),
            };
            // Comparing hashes takes the same time wherever the texts differ.
            match SecretHash::of(secret) == SecretHash::of(&expected) {
                true => Ok(link),
                false if record.password_hash.is_some() => Err(KeyRejection::LinkNeedsPassword),
                false => Err(KeyRejection::InvalidLink),
            }
        }))
    }

    /// Returns the password hash of the link with this secret, and the secret to hand out once the password is
    /// verified. Returns `None` if there is no such link or it has no password.
    #[must_use]
    pub fn password_check(
        view: &MetadataView,
        secret: &str,
        now: UnixMillis,
    ) -> Option<(String, String)> {
        let hash = Self::find(view, secret, now)?.ok()?.1.password_hash?;
        let unlocked = unlocked_secret(secret, &hash);
        Some((hash, unlocked))
    }

    fn find(
        view: &MetadataView,
        secret: &str,
        now: UnixMillis,
    ) -> Option<Result<(Self, SharedLink), KeyRejection>> {
        let mut parts = secret.strip_prefix(PREFIX)?.splitn(3, '_');
        let mut number = || parts.next()?.parse().ok();
        let (site, id) = (number(), number());
        let (site, id, random) = (SiteId(site?), id?, parts.next()?);
        let link = Self { site, id };
        let found = link.record(view, now);
        let found = found.filter(|found| found.record.secret_hash == SecretHash::of(random));
        Some(
            found
                .map(|found| (link, found.record))
                .ok_or(KeyRejection::InvalidLink),
        )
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

/// Appends the proof of a password. It depends on the salted hash, which clients never see.
fn unlocked_secret(secret: &str, password_hash: &str) -> String {
    let proof = SecretHash::of(&format!("{secret} {password_hash}"));
    format!("{secret}.{}", hex_of(&proof.0))
}
