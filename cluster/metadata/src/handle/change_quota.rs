//! Changes of quotas.

use ringtail_proto::{Feature, Quota};
use serde_json::{Map, Value};

use crate::{
    error::MetadataError,
    handle::metadata::{Actor, Metadata},
    records::{
        quota::{QuotaLevel, QuotaRecord},
        stored_config::StoredConfig,
    },
};

impl Metadata {
    /// Sets the limits named in `patch` at one level. A null value restores the default.
    ///
    /// # Errors
    /// Fails if a name is unknown or a value is invalid. See also [`Self::execute`].
    pub async fn change_quota(
        &self,
        level: QuotaLevel,
        patch: &Map<String, Value>,
        by: &Actor,
        why: &str,
    ) -> Result<(), MetadataError> {
        if matches!(level, QuotaLevel::Team(_)) {
            self.view().check_feature(Feature::Tenants)?;
        }
        let change = |record: &mut QuotaRecord| record.limits.patch::<Quota>(patch);
        loop {
            self.read_barrier().await?;
            if let Some(stored) = self.view().quota_record(level) {
                let updated = self.update_cluster_record(stored.id, change, by, why);
                return updated.await.map(drop);
            }
            let mut record = QuotaRecord::new(level, StoredConfig::default());
            change(&mut record)?;
            match self.insert_cluster_record(record, by, why).await {
                // Another request has just created the record.
                Err(MetadataError::RecordExists { .. }) => {}
                inserted => return inserted.map(drop),
            }
        }
    }
}
