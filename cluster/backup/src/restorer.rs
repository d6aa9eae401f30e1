//! Restoration of groups from a backup into a single-node ring.

use std::sync::Arc;

use bytes::Bytes;
use ringtail_archive::{
    Archive, BackedUpObject, BackupPart, BackupPosition, BackupStore, BuiltObject, GroupBackup,
    PartListing,
};
use ringtail_checkpoint::{CheckpointStore, RawRow};
use ringtail_log::SegmentLog;
use ringtail_metadata::{ClusterId, METADATA_GROUP, NewRing, begin_new_ring};
use ringtail_proto::{GroupId, LogIndex, NodeId, UnixMillis, stored::ArchiveObject};
use ringtail_raft::{CommittedEntry, LogPosition, RestoredLog, sole_membership};
use ringtail_runtime::{boxed, spawn_blocking};

use crate::{BackupError, log_record::from_record, part_format::unpack};

/// Fills the empty store, log and archive of a node that has never been started.
pub struct BackupRestorer {
    /// The location of the backup.
    pub location: BackupStore,
    /// The only node of the new ring.
    pub node: NodeId,
    /// The node's checkpoint store.
    pub store: Arc<dyn CheckpointStore>,
    /// The node's log.
    pub log: Arc<SegmentLog>,
    /// The new ring's archive, if it has one.
    pub archive: Option<Archive>,
}

/// Converts a row for the new ring, or returns `None` to drop it.
type RowMapper = Arc<dyn Fn(RawRow) -> Result<Option<RawRow>, BackupError> + Send + Sync>;

impl BackupRestorer {
    /// Restores a partition. Changes that the backed-up rows do not include are in the log and are applied at the first
    /// start.
    ///
    /// # Errors
    /// Fails if a part is missing or damaged, or if a write fails.
    #[boxed]
    pub async fn restore_partition(&self, backup: &GroupBackup) -> Result<(), BackupError> {
        let group = GroupId(backup.group);
        let listing = self.location.listing(backup).await?;
        self.restore_objects(group, &listing.objects).await?;
        let membership = sole_membership(self.node, position(backup.floor))?;
        let map_row: RowMapper = Arc::new(move |row| {
            let row = ringtail_partition::row_for_new_ring(group, row, &membership);
            Ok(row?)
        });
        self.restore_rows(group, &listing, map_row).await?;
        self.log(backup, &listing).await
    }

    /// Restores the metadata for a new ring. Returns the log features that the metadata requires.
    ///
    /// # Errors
    /// See [`Self::restore_partition`].
    #[boxed]
    pub async fn restore_metadata(
        &self,
        backup: &GroupBackup,
        cluster: ClusterId,
        at: UnixMillis,
        description: String,
    ) -> Result<u32, BackupError> {
        let listing = self.location.listing(backup).await?;
        let map_row: RowMapper = Arc::new(|row| Ok(Some(row)));
        self.restore_rows(METADATA_GROUP, &listing, map_row).await?;
        let ring = NewRing {
            cluster,
            membership: sole_membership(self.node, position(backup.through))?,
            at,
            audit_summary: description,
        };
        let store = Arc::clone(&self.store);
        let result = spawn_blocking(move || begin_new_ring(&*store, ring)).await;
        let features = result.map_err(|_| BackupError::Stopping)??;
        self.log(backup, &listing).await?;
        Ok(features)
    }

    async fn restore_rows(
        &self,
        group: GroupId,
        listing: &PartListing,
        map_row: RowMapper,
    ) -> Result<(), BackupError> {
        let store = Arc::clone(&self.store);
        let mut replacement = blocking(move || Ok(store.replace_group(group)?)).await?;
        for part in &listing.rows {
            let (part, packed) = (*part, self.location.get(part).await?);
            let map_row = Arc::clone(&map_row);
            replacement = blocking(move || {
                let rows = unpack(&part, &packed)?.into_iter();
                let rows: Result<Vec<RawRow>, BackupError> =
                    rows.filter_map(|row| map_row(row).transpose()).collect();
                replacement.put(rows?)?;
                Ok(replacement)
            })
            .await?;
        }
        blocking(move || Ok(replacement.finish()?)).await
    }

    async fn log(&self, backup: &GroupBackup, listing: &PartListing) -> Result<(), BackupError> {
        let (group, durable_index) = (GroupId(backup.group), position(backup.floor));
        let mut log = RestoredLog::begin(&self.log, group, self.node, durable_index).await?;
        for part in &listing.log {
            let packed = self.location.get(part).await?;
            log.add(decode_entries(part, &packed)?).await?;
        }
        if log.last() != position(backup.through) {
            return Err(BackupError::Damaged {
                path: backup.listing.path(),
                reason: format!(
                    "the log of group {group} ends at {} instead of {}",
                    log.last(),
                    position(backup.through)
                ),
            });
        }
        Ok(log.finish().await?)
    }

    async fn restore_objects(
        &self,
        group: GroupId,
        objects: &[BackedUpObject],
    ) -> Result<(), BackupError> {
        for stored in objects {
            let archive = self.archive.as_ref().ok_or(BackupError::NoArchive {
                group,
                objects: objects.len(),
                missing: "configured",
            })?;
            let object = ArchiveObject {
                path: stored.path.clone().into(),
                hash: Bytes::copy_from_slice(&stored.part.hash),
                bytes: stored.part.bytes,
                ..ArchiveObject::default()
            };
            let bytes = self.location.get(&stored.part).await?;
            archive.put(&BuiltObject { object, bytes }).await?;
        }
        Ok(())
    }
}

fn decode_entries(part: &BackupPart, packed: &[u8]) -> Result<Vec<CommittedEntry>, BackupError> {
    let records = unpack(part, packed)?.into_iter();
    let entries: Option<Vec<CommittedEntry>> = records.map(from_record).collect();
    entries.ok_or_else(|| BackupError::Damaged {
        path: part.path(),
        reason: "it does not contain log entries".to_owned(),
    })
}

const fn position(stored: BackupPosition) -> LogPosition {
    LogPosition {
        term: stored.term,
        node: NodeId(stored.node),
        index: LogIndex(stored.index),
    }
}

pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, BackupError> + Send + 'static,
) -> Result<T, BackupError> {
    spawn_blocking(work)
        .await
        .map_err(|_| BackupError::Stopping)?
}
