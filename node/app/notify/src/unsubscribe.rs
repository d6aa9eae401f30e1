//! Signed links with which a recipient removes their own address from an alert or email report.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use hmac::Mac as _;
use ringtail_metadata::{Actor, Alert, MailedReport, Metadata, MetadataError, Notifier, Stored};
use ringtail_proto::{ErrorKind, SiteId};

use crate::{NotifyError, SigningKey};

/// The route of the links, without the token.
pub(crate) const PATH: &str = "/api/v1/unsubscribe";
const SIGNATURE_BYTES: usize = 16;

/// The content of a link: one recipient of one record. It does not reveal the address, and it does not expire.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Claim {
    site: SiteId,
    record: u64,
    /// A keyed hash of the address.
    recipient: [u8; 8],
}

/// A verified unsubscribe link.
pub struct UnsubscribeLink {
    claim: Claim,
    key: SigningKey,
}

/// Returns the last segment of the link for one recipient.
pub(crate) fn token<T>(key: &SigningKey, site: SiteId, owner: &Stored<T>, address: &str) -> String {
    let claim = [
        site.0.to_be_bytes(),
        owner.id.to_be_bytes(),
        recipient_hash(key, owner, address),
    ]
    .concat();
    let signature = key.mac("unsubscribe", &claim).finalize().into_bytes();
    let signature = signature.into_iter().take(SIGNATURE_BYTES);
    URL_SAFE_NO_PAD.encode(claim.into_iter().chain(signature).collect::<Vec<u8>>())
}

fn recipient_hash<T>(key: &SigningKey, owner: &Stored<T>, address: &str) -> [u8; 8] {
    let subject = format!("{} {address}", owner.made_at.0);
    let hash = key
        .mac("recipient", subject.as_bytes())
        .finalize()
        .into_bytes();
    *hash.first_chunk().expect("SHA-256 has 32 bytes")
}

fn parse(key: &SigningKey, token: &str) -> Option<Claim> {
    let bytes = URL_SAFE_NO_PAD.decode(token).ok()?;
    let (claim, signature) = bytes.split_last_chunk::<SIGNATURE_BYTES>()?;
    key.mac("unsubscribe", claim)
        .verify_truncated_left(signature)
        .ok()?;
    let ([site, record, recipient], []) = claim.as_chunks() else {
        return None;
    };
    Some(Claim {
        site: SiteId(u64::from_be_bytes(*site)),
        record: u64::from_be_bytes(*record),
        recipient: *recipient,
    })
}

impl UnsubscribeLink {
    /// Verifies the token of a link.
    ///
    /// # Errors
    ///
    /// Fails if this ring did not sign the token, or if the metadata is unavailable.
    pub async fn verify(metadata: &Metadata, token: &str) -> Result<Self, NotifyError> {
        // The key may have been created just before the email was sent.
        if SigningKey::load(&metadata.view())?.is_none() {
            metadata.read_barrier().await?;
        }
        let key = SigningKey::load(&metadata.view())?;
        let link = key.and_then(|key| {
            Some(Self {
                claim: parse(&key, token)?,
                key,
            })
        });
        link.ok_or_else(|| {
            NotifyError::new(ErrorKind::NotFound, "the link is incomplete or not valid")
        })
    }

    /// Removes the recipient. Succeeds without a change if the recipient, the record or the site is already gone.
    ///
    /// # Errors
    ///
    /// Fails if the metadata cannot be written.
    pub async fn unsubscribe(&self, metadata: &Metadata) -> Result<(), NotifyError> {
        metadata.read_barrier().await?;
        self.remove_from::<Alert>(metadata).await?;
        self.remove_from::<MailedReport>(metadata).await
    }

    async fn remove_from<T: Notifier>(&self, metadata: &Metadata) -> Result<(), NotifyError> {
        let Claim {
            site,
            record,
            recipient,
        } = self.claim;
        let owner = match metadata.view().records(site).get::<T>(record) {
            Err(MetadataError::UnknownRecord { .. }) => return Ok(()),
            owner => owner?,
        };
        let mut addresses = owner.record.mail().iter();
        let Some(address) =
            addresses.find(|address| recipient_hash(&self.key, &owner, address) == recipient)
        else {
            return Ok(());
        };
        let remove = |mut record: T| {
            record.mail_mut().retain(|other| other != address);
            record
        };
        let actor = Actor::new("email recipient");
        metadata
            .update_record(site, record, remove, &actor, "unsubscribed")
            .await?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use ringtail_proto::UnixMillis;

    use super::*;

    #[test]
    fn only_an_unchanged_token_of_this_ring_is_accepted() {
        let key = SigningKey::filled_with(1);
        let owner = Stored {
            id: 5,
            made_by: String::new(),
            made_at: UnixMillis(9),
            record: (),
        };
        let token = token(&key, SiteId(3), &owner, "a@example.org");
        let claim = parse(&key, &token).unwrap();
        assert_eq!((claim.site, claim.record), (SiteId(3), 5));
        assert_eq!(
            claim.recipient,
            recipient_hash(&key, &owner, "a@example.org")
        );
        assert_ne!(
            claim.recipient,
            recipient_hash(&key, &owner, "b@example.org")
        );
        assert_eq!(parse(&SigningKey::filled_with(2), &token), None);
        for (index, letter) in token.char_indices() {
            let mut changed = token.clone();
            changed.replace_range(index..=index, if letter == 'A' { "B" } else { "A" });
            assert_eq!(parse(&key, &changed), None, "{changed}");
            assert_eq!(parse(&key, &token[..index]), None);
        }
    }
}
