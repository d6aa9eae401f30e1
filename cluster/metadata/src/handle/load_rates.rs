//! Writes of exchange rates.

use crate::{
    error::MetadataError,
    handle::metadata::{Actor, Metadata},
    records::{
        cluster_record::ClusterRecord as _,
        rate_month::{RateChanges, RateMonth},
    },
};

impl Metadata {
    /// Merges rates into the stored ones. Only months that change are written, and all are validated first.
    ///
    /// # Errors
    /// Fails if a month would have too many currencies. See also [`Self::execute`]. Each month is one log entry, so a
    /// failed write can leave some months stored. Repeating the call stores the rest.
    pub async fn load_rates(
        &self,
        months: &[RateMonth],
        by: &Actor,
        why: &str,
    ) -> Result<RateChanges, MetadataError> {
        self.read_barrier().await?;
        let (mut changes, mut writes) = (RateChanges::default(), Vec::new());
        for month in months {
            let stored = self
                .view()
                .cluster_records()
                .by_name::<RateMonth>(&month.name())?;
            let (id, before) = stored.map(|stored| (stored.id, stored.record)).unzip();
            let before = before.unwrap_or_else(|| RateMonth::containing(month.start));
            let mut merged = before.clone();
            merged.merge(month, &mut changes);
            merged.validate()?;
            if merged != before {
                writes.push((id, month));
            }
        }
        for (id, month) in writes {
            self.write_rates(id, month, by, why).await?;
        }
        Ok(changes)
    }

    async fn write_rates(
        &self,
        id: Option<u64>,
        month: &RateMonth,
        by: &Actor,
        why: &str,
    ) -> Result<(), MetadataError> {
        let id = match id {
            Some(id) => id,
            None => match self.insert_cluster_record(month.clone(), by, why).await {
                // A concurrent load has added the month.
                Err(MetadataError::RecordExists { id, .. }) => id,
                inserted => return inserted.map(drop),
            },
        };
        let merge = |stored: &mut RateMonth| {
            stored.merge(month, &mut RateChanges::default());
            Ok(())
        };
        self.update_cluster_record(id, merge, by, why)
            .await
            .map(drop)
    }
}
