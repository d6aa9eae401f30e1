//! Groups on their way out of a backup, into a node that is a ring of one.

use std::sync::Arc;

use bytes::Bytes;
use ringtail_archive::{
    Archive, BackupStore, BackupPosition, BuiltObject, GroupBackup, PartListing, BackupPart, BackedUpObject,
};
use ringtail_checkpoint::{CheckpointStore, RawRow};
use ringtail_log::SegmentLog;
use ringtail_metadata::{ClusterId, METADATA_GROUP, NewRing, begin_new_ring};
use ringtail_proto::{GroupId, LogIndex, NodeId, UnixMillis, stored::ArchiveObject};
use ringtail_raft::{CommittedEntry, RestoredLog, LogPosition, sole_membership};
use ringtail_runtime::{boxed, spawn_blocking};

use crate::{BackupError, log_record::from_record, packing::unpack};

/// Fills the empty store, log and archive of a node that was never started.
pub struct Restorer {
    /// Where the backup is.
    pub place: BackupStore,
    /// The only node of the new ring.
    pub node: NodeId,
    /// Its store.
    pub store: Arc<dyn CheckpointStore>,
    /// Its log.
    pub log: Arc<SegmentLog>,
    /// The new ring's archive, if it has one.
    pub archive: Option<Archive>,
}

/// Makes of a row what the new ring keeps, if anything.
type Renew = Arc<dyn Fn(RawRow) -> Result<Option<RawRow>, BackupError> + Send + Sync>;

impl Restorer {
    /// Puts a partition back: what the backup's rows lack is in the log, and is applied at the first start.
    ///
    /// # Errors
    /// When a part is missing or damaged, or something cannot be written.
    #[boxed]
    pub async fn partition(&self, backup: &GroupBackup) -> Result<(), BackupError> {
        let group = GroupId(backup.group);
        let listing = self.place.listing(backup).await?;
        self.objects(group, &listing.objects).await?;
        let membership = sole_membership(self.node, position(backup.floor))?;
        let renew: Renew = Arc::new(move |row| {
            let row = ringtail_partition::row_for_new_ring(group, row, &membership);
            Ok(row?)
        });
        self.rows(group, &listing, renew).await?;
        self.log(backup, &listing).await
    }

    /// Puts the metadata back as those of a new ring; tells which features of the log they count on.
    ///
    /// # Errors
    /// As [`Self::partition`].
    #[boxed]
    pub async fn metadata(
        &self,
        backup: &GroupBackup,
        cluster: ClusterId,
        at: UnixMillis,
        what: String,
    ) -> Result<u32, BackupError> {
        let listing = self.place.listing(backup).await?;
        let renew: Renew = Arc::new(|row| Ok(Some(row)));
        self.rows(METADATA_GROUP, &listing, renew).await?;
        let ring = NewRing {
            cluster,
            membership: sole_membership(self.node, position(backup.through))?,
            at,
            audit_summary: what,
        };
        let store = Arc::clone(&self.store);
        let begun = spawn_blocking(move || begin_new_ring(&*store, ring)).await;
        let features = begun.map_err(|_| BackupError::Stopping)??;
        self.log(backup, &listing).await?;
        Ok(features)
    }

    async fn rows(
        &self,
        group: GroupId,
        listing: &PartListing,
        renew: Renew,
    ) -> Result<(), BackupError> {
        let store = Arc::clone(&self.store);
        let mut replacement = blocking(move || Ok(store.replace_group(group)?)).await?;
        for part in &listing.rows {
            let (part, packed) = (*part, self.place.get(part).await?);
            let renew = Arc::clone(&renew);
            replacement = blocking(move || {
                let rows = unpack(&part, &packed)?.into_iter();
                let rows: Result<Vec<RawRow>, BackupError> =
                    rows.filter_map(|row| renew(row).transpose()).collect();
                replacement.put(rows?)?;
                Ok(replacement)
            })
            .await?;
        }
        blocking(move || Ok(replacement.finish()?)).await
    }

    async fn log(&self, backup: &GroupBackup, listing: &PartListing) -> Result<(), BackupError> {
        let (group, floor) = (GroupId(backup.group), position(backup.floor));
        let mut log = RestoredLog::begin(&self.log, group, self.node, floor).await?;
        for part in &listing.log {
            let packed = self.place.get(part).await?;
            log.add(entries(part, &packed)?).await?;
        }
        if log.last() != position(backup.through) {
            return Err(BackupError::Damaged {
                path: backup.listing.path(),
                what: format!(
                    "the log of group {group} ends at {} instead of {}",
                    log.last(),
                    position(backup.through)
                ),
            });
        }
        Ok(log.finish().await?)
    }

    async fn objects(&self, group: GroupId, objects: &[BackedUpObject]) -> Result<(), BackupError> {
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
            let bytes = self.place.get(&stored.part).await?;
            archive.put(&BuiltObject { object, bytes }).await?;
        }
        Ok(())
    }
}

fn entries(part: &BackupPart, packed: &[u8]) -> Result<Vec<CommittedEntry>, BackupError> {
    let records = unpack(part, packed)?.into_iter();
    let entries: Option<Vec<CommittedEntry>> = records.map(from_record).collect();
    entries.ok_or_else(|| BackupError::Damaged {
        path: part.path(),
        what: "it holds no log".to_owned(),
    })
}

const fn position(stored: BackupPosition) -> LogPosition {
    LogPosition {
        term: stored.term,
        node: NodeId(stored.node),
        index: LogIndex(stored.index),
    }
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, BackupError> + Send + 'static,
) -> Result<T, BackupError> {
    spawn_blocking(work)
        .await
        .map_err(|_| BackupError::Stopping)?
}
