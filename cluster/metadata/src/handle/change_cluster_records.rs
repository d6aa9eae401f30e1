//! Writes of cluster records, from any node.

use tokio::time::Instant;

use crate::{
    error::MetadataError,
    handle::metadata::{Actor, Metadata, unexpected_outcome},
    machine::command::{CommandOutcome, MetadataCommand},
    records::{
        cluster_record::{ClusterRecord, ClusterRecordWrite},
        record::Stored,
    },
};

impl Metadata {
    /// Adds a cluster record.
    ///
    /// # Errors
    /// Fails if the record is invalid, its name is taken ([`MetadataError::RecordExists`]), its site or parent does not
    /// exist, or its kind is at its limit. See also [`Self::execute`].
    pub async fn insert_cluster_record<T: ClusterRecord>(
        &self,
        record: T,
        by: &Actor,
        why: &str,
    ) -> Result<Stored<T>, MetadataError> {
        record.validate()?;
        let stored = Stored {
            id: 0,
            made_by: by.who.clone(),
            made_at: self.deps.now(),
            record,
        };
        let write = ClusterRecordWrite::Insert {
            key: stored.record.key(),
            count_max: T::COUNT_MAX,
            value: stored.encode().into(),
        };
        let id = self.write_cluster_record::<T>(write, by, why).await?;
        Ok(Stored { id, ..stored })
    }

    /// Applies `change` to the newest version of a cluster record. If another update commits first, `change` is called
    /// again with its result.
    ///
    /// # Errors
    /// Fails if the record does not exist, `change` fails, or the result is invalid or has the name of another record.
    /// See also [`Self::execute`].
    pub async fn update_cluster_record<T: ClusterRecord>(
        &self,
        id: u64,
        change: impl Fn(&mut T) -> Result<(), MetadataError>,
        by: &Actor,
        why: &str,
    ) -> Result<Stored<T>, MetadataError> {
        let deadline = Instant::now() + self.deadline;
        loop {
            self.read_barrier().await?;
            let row = self.view().cluster_records().row(T::KIND, id)?;
            let mut stored = row.parse::<T>()?;
            change(&mut stored.record)?;
            stored.record.validate()?;
            let write = ClusterRecordWrite::Update {
                id,
                version: row.version,
                key: stored.record.key(),
                value: stored.encode().into(),
            };
            match self.write_cluster_record::<T>(write, by, why).await {
                Err(MetadataError::ClusterRecordChanged { .. }) if Instant::now() < deadline => {}
                written => return written.map(|_| stored),
            }
        }
    }

    /// Applies `change` to the only record of its kind, or to the default if there is none yet.
    ///
    /// # Errors
    /// Fails like [`Self::insert_cluster_record`] and [`Self::update_cluster_record`].
    pub async fn change_single_record<T: ClusterRecord + Default>(
        &self,
        change: impl Fn(&mut T),
        by: &Actor,
        why: &str,
    ) -> Result<T, MetadataError> {
        self.read_barrier().await?;
        let existing = self.view().cluster_records().single::<T>()?;
        let stored = if let Some(id) = existing.map(|stored| stored.id) {
            let change = |record: &mut T| {
                change(record);
                Ok(())
            };
            self.update_cluster_record(id, change, by, why).await?
        } else {
            let mut record = T::default();
            change(&mut record);
            self.insert_cluster_record(record, by, why).await?
        };
        Ok(stored.record)
    }

    /// Removes a cluster record together with its descendants.
    ///
    /// # Errors
    /// Fails if the record does not exist. See also [`Self::execute`].
    pub async fn remove_cluster_record<T: ClusterRecord>(
        &self,
        id: u64,
        by: &Actor,
        why: &str,
    ) -> Result<(), MetadataError> {
        let write = ClusterRecordWrite::Remove { id };
        self.write_cluster_record::<T>(write, by, why)
            .await
            .map(drop)
    }

    async fn write_cluster_record<T: ClusterRecord>(
        &self,
        write: ClusterRecordWrite,
        by: &Actor,
        why: &str,
    ) -> Result<u64, MetadataError> {
        self.view().check_feature(T::FEATURE)?;
        let command = MetadataCommand::WriteClusterRecord {
            kind: T::KIND.to_owned(),
            write,
            is_audited: T::IS_AUDITED,
        };
        match self.execute(command, by, why).await? {
            CommandOutcome::ClusterRecord(id) => Ok(id),
            other => Err(unexpected_outcome(other)),
        }
    }
}
