//! The ring's signing key, from which webhook secrets and unsubscribe links are derived.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use hmac::{Hmac, KeyInit as _, Mac as _};
use ringtail_metadata::{
    Actor, ClusterRecord, ClusterRecordKey, Metadata, MetadataError, MetadataView, Stored,
};
use ringtail_proto::SiteId;
use serde::{Deserialize, Serialize};
use sha2::Sha256;

use crate::NotifyError;

const KEY_NAME: &str = "notifications";

/// A random key that all nodes share. It exists once an alert or email report has needed it at feature level 7.
#[derive(Clone, Serialize, Deserialize)]
pub struct SigningKey {
    bytes: [u8; 32],
}

/// The secret with which one alert's webhooks are signed, according to the Standard Webhooks specification.
pub struct WebhookSecret(Vec<u8>);

impl ClusterRecord for SigningKey {
    const KIND: &'static str = "signing_key";
    const COUNT_MAX: u32 = 1;
    const IS_AUDITED: bool = false;

    fn key(&self) -> ClusterRecordKey {
        ClusterRecordKey {
            name: KEY_NAME.into(),
            site: None,
            parent: None,
        }
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}

impl SigningKey {
    /// Returns the key if this node has it.
    ///
    /// # Errors
    ///
    /// Fails if the stored key cannot be decoded.
    pub fn load(view: &MetadataView) -> Result<Option<Self>, NotifyError> {
        let stored = view.cluster_records().by_name::<Self>(KEY_NAME)?;
        Ok(stored.map(|stored| stored.record))
    }

    /// Returns the key, creating it if necessary. Returns `None` while a node is too old to store it.
    ///
    /// # Errors
    ///
    /// Fails if the metadata cannot be written.
    pub async fn load_or_create(
        metadata: &Metadata,
        by: &Actor,
    ) -> Result<Option<Self>, NotifyError> {
        let existing = Self::load(&metadata.view())?;
        if existing.is_some() || !metadata.view().has_feature(Self::FEATURE) {
            return Ok(existing);
        }
        let mut bytes = [0; 32];
        getrandom::fill(&mut bytes).map_err(NotifyError::internal)?;
        match metadata.insert_cluster_record(Self { bytes }, by, "").await {
            Ok(stored) => Ok(Some(stored.record)),
            // Another task or node may have created the key first.
            Err(error) => {
                metadata.read_barrier().await?;
                Self::load(&metadata.view())?
                    .map(Some)
                    .ok_or_else(|| error.into())
            }
        }
    }

    /// Returns the secret of an alert's webhook. It depends on the creation time because a restore can reuse ids.
    #[must_use]
    pub fn webhook_secret<T>(&self, site: SiteId, owner: &Stored<T>) -> WebhookSecret {
        let subject = format!("{} {} {}", site.0, owner.id, owner.made_at.0);
        WebhookSecret(
            self.mac("webhook", subject.as_bytes())
                .finalize()
                .into_bytes()
                .to_vec(),
        )
    }

    /// Returns the MAC of `subject`. `purpose` keeps a value from being valid in another role.
    pub(crate) fn mac(&self, purpose: &str, subject: &[u8]) -> Hmac<Sha256> {
        new_mac(&self.bytes)
            .chain_update(purpose)
            .chain_update([0])
            .chain_update(subject)
    }

    #[cfg(test)]
    pub(crate) const fn filled_with(byte: u8) -> Self {
        Self { bytes: [byte; 32] }
    }
}

impl WebhookSecret {
    /// Returns the form that verification libraries accept.
    #[must_use]
    pub fn expose(&self) -> String {
        format!("whsec_{}", STANDARD.encode(&self.0))
    }

    /// Returns the value of the `webhook-signature` header.
    pub(crate) fn sign(&self, id: &str, unix_seconds: i64, body: &str) -> String {
        let mac = new_mac(&self.0).chain_update(format!("{id}.{unix_seconds}.{body}"));
        format!("v1,{}", STANDARD.encode(mac.finalize().into_bytes()))
    }
}

fn new_mac(key: &[u8]) -> Hmac<Sha256> {
    Hmac::new_from_slice(key).expect("HMAC accepts keys of any length")
}

#[cfg(test)]
mod tests {
    use ringtail_proto::UnixMillis;

    use super::*;

    #[test]
    fn signature_matches_the_reference_example_of_standard_webhooks() {
        let secret = WebhookSecret(STANDARD.decode("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw").unwrap());
        assert_eq!(
            secret.sign(
                "msg_p5jXN8AQM9LWM0D4loKWxJek",
                1_614_265_330,
                r#"{"test": 2432232314}"#
            ),
            "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="
        );
    }

    #[test]
    fn each_alert_has_its_own_secret() {
        let secret = |(key, site, id, made_at)| {
            let owner = Stored {
                id,
                made_by: String::new(),
                made_at: UnixMillis(made_at),
                record: (),
            };
            SigningKey::filled_with(key)
                .webhook_secret(SiteId(site), &owner)
                .expose()
        };
        let inputs = [
            (1, 1, 11, 1),
            (2, 1, 11, 1),
            (1, 2, 11, 1),
            (1, 11, 1, 1),
            (1, 1, 12, 1),
            (1, 1, 11, 2),
        ];
        assert_eq!(
            std::collections::BTreeSet::from(inputs.map(secret)).len(),
            inputs.len()
        );
    }
}
