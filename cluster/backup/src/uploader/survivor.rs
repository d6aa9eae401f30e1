//! Upload of the groups of a node whose ring has no majority. The backup restores to the same rows and logs as a
//! recovery from that node.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use ringtail_archive::{Archive, ArchiveError, BackedUpObject, GroupBackup, PartListing};
use ringtail_checkpoint::{GroupSnapshot, RawRow};
use ringtail_metadata::{METADATA_GROUP, row_for_new_ring, skip_lost_entries};
use ringtail_partition::SiteMachine;
use ringtail_proto::SiteGeneration;
use ringtail_runtime::boxed;

use super::{PartWriter, READ_BYTES_MAX, Uploader};
use crate::{
    BackupError, SurvivingMetadata, SurvivingPartition, log_record::to_record, recovery::site_of,
    restorer::blocking,
};

impl Uploader {
    /// Uploads a surviving partition. Also returns the number of archived objects that the archive does not have, which
    /// are omitted.
    ///
    /// # Errors
    /// Fails if a read or an upload fails, or if the log has changed since the partition was found.
    #[boxed]
    pub async fn upload_surviving_partition(
        &self,
        partition: Arc<SurvivingPartition>,
        archive: Option<&Archive>,
        machine: Arc<dyn SiteMachine>,
    ) -> Result<(GroupBackup, usize), BackupError> {
        let replica = &partition.replica;
        // The log goes first, because a checkpoint may purge it.
        let (mut log, mut through) = (PartWriter::new(self), replica.base);
        while through != replica.last {
            let entries = replica.entries_after(through.index).await?;
            through = entries.last().map_or(replica.last, |entry| entry.position);
            log.add(entries.into_iter().map(to_record).collect())
                .await?;
        }
        let objects = self.upload_available_objects(&partition, archive).await?;
        let missing = partition.state.objects().len() - objects.len();

        let (mut rows, mut sites, mut last) = (PartWriter::new(self), Vec::new(), None);
        let mut initial = partition.initial_rows(replica.node)?;
        while let Some(mut read) = next_rows(&replica.rows, &mut last).await? {
            for row in &read {
                sites.extend(site_of(row)?);
            }
            // Parts must contain the rows in key order.
            read.extend(initial.extract_if(.., |(key, _)| Some(&*key) < last.as_ref()));
            read.sort_by(|one, other| one.0.cmp(&other.0));
            rows.add(read).await?;
        }
        rows.add(initial).await?;

        let padded = Arc::clone(&partition);
        let padding = blocking(move || padded.padding(&sites, &*machine)).await?;
        through = padding.last().map_or(through, |entry| entry.position);
        log.add(padding.into_iter().map(to_record).collect())
            .await?;
        let listing = PartListing {
            rows: rows.finish().await?,
            log: log.finish().await?,
            objects,
        };
        let end = (through, partition.state.leader_time());
        let backup = self.upload_listing(partition.group, replica.base, end, &listing);
        Ok((backup.await?, missing))
    }

    /// Uploads surviving metadata, which may be older than the partitions. `live` contains their active generations.
    ///
    /// # Errors
    /// Fails if the rows cannot be read or uploaded.
    #[boxed]
    pub async fn upload_surviving_metadata(
        &self,
        metadata: SurvivingMetadata,
        live: BTreeMap<SiteGeneration, Bytes>,
    ) -> Result<GroupBackup, BackupError> {
        // This store is a private copy.
        let store = metadata.store;
        let snapshot = blocking(move || {
            skip_lost_entries(&*store, &live)?;
            Ok(store.group(METADATA_GROUP)?.snapshot())
        });
        let snapshot = snapshot.await?;
        let (mut rows, mut last) = (PartWriter::new(self), None);
        while let Some(read) = next_rows(&snapshot, &mut last).await? {
            let kept = read.into_iter().map(row_for_new_ring);
            let kept: Result<Vec<RawRow>, _> = kept.filter_map(Result::transpose).collect();
            rows.add(kept?).await?;
        }
        let listing = PartListing {
            rows: rows.finish().await?,
            ..PartListing::default()
        };
        let position = metadata.replica.last;
        self.upload_listing(METADATA_GROUP, position, (position, metadata.at), &listing)
            .await
    }

    /// Uploads the objects that the archive has. A node's own archive may lack those that only a lost node had.
    async fn upload_available_objects(
        &self,
        partition: &SurvivingPartition,
        archive: Option<&Archive>,
    ) -> Result<Vec<BackedUpObject>, BackupError> {
        let (objects, mut stored) = (partition.state.objects(), Vec::new());
        for object in objects.values() {
            let archive = archive.ok_or(BackupError::NoArchive {
                group: partition.group,
                objects: objects.len(),
                missing: "reached",
            })?;
            match self.upload_object(object, archive).await {
                Ok((object, _)) => stored.push(object),
                Err(BackupError::Archive(ArchiveError::Missing { .. })) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(stored)
    }
}

/// Returns the rows that follow the key `last`, and advances it. Returns `None` after the last row.
async fn next_rows(
    rows: &Arc<dyn GroupSnapshot>,
    last: &mut Option<Bytes>,
) -> Result<Option<Vec<RawRow>>, BackupError> {
    let (rows, after) = (Arc::clone(rows), last.take());
    let read = blocking(move || Ok(rows.rows_after(after.as_deref(), READ_BYTES_MAX)?)).await?;
    *last = read.last().map(|(key, _)| key.clone());
    Ok(last.is_some().then_some(read))
}
