//! Checks, stores and removes the secrets of sources. Callers check permissions first.

use ringtail_metadata::{Actor, MetadataError, SourceSecret, Stored, VendorSource};
use ringtail_proto::{ErrorKind, SecretPlacement, Vendor};

use super::replace_conflict;
use crate::{
    admin::{AUDIT_REASON, AdminService},
    error::ApiError,
};

impl AdminService {
    /// Fails if the secret is invalid, or if another site or source already uses it.
    pub(super) fn check_source_secret(
        &self,
        source: &VendorSource,
        secret: &str,
    ) -> Result<(), ApiError> {
        source.check_secret(secret)?;
        // The copy would stay valid after the key is revoked.
        if secret.starts_with("rt_") {
            return Err(ApiError::invalid(
                "secret is not valid: it looks like a Ringtail key, which servers can use without a source secret",
            ));
        }
        let (records, vendor) = (self.metadata_view.cluster_records(), source.vendor);
        // If requests carry a single token, the id of another source as a secret would divert that source's events.
        let is_an_id = vendor.secret_placement() == SecretPlacement::InsteadOfId
            && records.source(vendor, secret).is_some();
        let owner = records.site_by_source_secret(vendor, &source.public_id, secret);
        if is_an_id || owner.is_some_and(|site| site != source.site) {
            Err(secret_taken(vendor))
        } else {
            Ok(())
        }
    }

    /// Makes `secret` the only secret of a source. The old secret stays valid if this fails.
    pub(super) async fn store_secret(
        &self,
        source: &Stored<VendorSource>,
        secret: &str,
        actor: &Actor,
    ) -> Result<(), ApiError> {
        self.audit_secret(source.id, actor, "set its secret")
            .await?;
        let new = SourceSecret::new(source.id, &source.record, secret);
        let written = match self.secrets_of(source.id)?.last() {
            Some(&old) => {
                let replace = |stored: &mut SourceSecret| {
                    stored.clone_from(&new);
                    Ok(())
                };
                self.metadata
                    .update_cluster_record(old, replace, actor, AUDIT_REASON)
                    .await
            }
            None => {
                self.metadata
                    .insert_cluster_record(new, actor, AUDIT_REASON)
                    .await
            }
        };
        written.map_err(|error| replace_conflict(error, secret_taken(source.record.vendor)))?;
        // Concurrent requests can each insert a first secret. The newest one stays.
        let mut outdated = self.secrets_of(source.id)?;
        outdated.pop();
        self.remove_secrets(&outdated, actor).await
    }

    /// Removes the secret of a source, if it has one.
    pub(super) async fn clear_secret(&self, source: u64, actor: &Actor) -> Result<(), ApiError> {
        self.audit_secret(source, actor, "remove its secret")
            .await?;
        self.remove_secrets(&self.secrets_of(source)?, actor).await
    }

    async fn remove_secrets(&self, ids: &[u64], actor: &Actor) -> Result<(), ApiError> {
        for &id in ids {
            let removal =
                self.metadata
                    .remove_cluster_record::<SourceSecret>(id, actor, AUDIT_REASON);
            match removal.await {
                Ok(()) | Err(MetadataError::UnknownRecord { .. }) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    /// Writes the source unchanged to get an audit entry. Writes of secrets have none, because it would show the hash.
    ///
    /// Call this before the change, so that no change can be missing from the audit log.
    async fn audit_secret(&self, id: u64, actor: &Actor, action: &str) -> Result<(), ApiError> {
        let reason = format!("{AUDIT_REASON} to {action}");
        self.metadata
            .update_cluster_record::<VendorSource>(id, |_| Ok(()), actor, &reason)
            .await?;
        Ok(())
    }

    /// Returns the record ids of a source's secrets, oldest first.
    fn secrets_of(&self, source: u64) -> Result<Vec<u64>, MetadataError> {
        let records = self.metadata_view.cluster_records();
        let secrets = records.of_parent::<SourceSecret>(source, 0, usize::MAX)?;
        Ok(secrets.iter().map(|secret| secret.id).collect())
    }
}

fn secret_taken(vendor: Vendor) -> ApiError {
    let message = format!("the secret already belongs to another {vendor} source on this server");
    ApiError::new(ErrorKind::Conflict, message)
}
