//! Upload of groups to a backup.

mod rows;
mod survivor;

use std::sync::Arc;

use bytes::Bytes;
use ringtail_archive::{
    Archive, ArchiveError, BackedUpObject, BackupPart, BackupPosition, BackupStore, GroupBackup,
    PartListing,
};
use ringtail_checkpoint::RawRow;
use ringtail_metadata::{METADATA_GROUP, MetadataSnapshotView, row_for_new_ring};
use ringtail_partition::GroupSnapshotView;
use ringtail_proto::{GroupId, UnixMillis, stored::ArchiveObject};
use ringtail_raft::{LogPosition, SnapshotSource};
use ringtail_runtime::{boxed, spawn_blocking};

use crate::{BackupError, UploadProgress, log_record::to_record, part_format::Packer};

pub use rows::KnownParts;

/// The end of the name of a backup that contains only one node's replicas.
pub const SURVIVOR_SUFFIX: &str = "-survivor";
/// The maximum number of bytes of rows or log entries in one read.
const READ_BYTES_MAX: u64 = 1 << 20;

/// Stores groups as parts, skipping parts that are already stored.
#[derive(Clone)]
pub struct Uploader {
    /// The location of the backup.
    pub location: BackupStore,
    /// The progress counters.
    pub progress: Arc<UploadProgress>,
}

impl Uploader {
    /// Uploads a consistent snapshot of a partition. The log goes first, so that it can be purged again. The archived
    /// objects follow, because a merge may delete them within an hour. The rows go last, because their snapshot does
    /// not change.
    ///
    /// # Errors
    /// Fails if a read or an upload fails.
    #[boxed]
    pub async fn upload_partition(
        &self,
        mut snapshot: GroupSnapshotView,
        archive: Option<&Archive>,
        known: &KnownParts,
    ) -> Result<GroupBackup, BackupError> {
        let log = self.upload_log(&snapshot).await?;
        snapshot.release_log();
        let objects = self.upload_objects(&snapshot, archive).await?;
        let rows = self.upload_rows(&snapshot, known).await?;
        let listing = PartListing { rows, log, objects };
        self.upload_listing(
            snapshot.group,
            snapshot.durable_index,
            (snapshot.through, snapshot.leader_time),
            &listing,
        )
        .await
    }

    /// Uploads a consistent snapshot of the metadata.
    ///
    /// # Errors
    /// Fails if the rows cannot be read or uploaded.
    #[boxed]
    pub async fn upload_metadata(
        &self,
        snapshot: MetadataSnapshotView,
        mut source: Box<dyn SnapshotSource>,
    ) -> Result<GroupBackup, BackupError> {
        let mut rows = PartWriter::new(self);
        while let Some(part) = source.next().await? {
            // Rows about nodes and their tokens are not backed up.
            let kept = part.rows.into_iter().map(row_for_new_ring);
            let kept: Result<Vec<RawRow>, _> = kept.filter_map(Result::transpose).collect();
            rows.add(kept?).await?;
        }
        let listing = PartListing {
            rows: rows.finish().await?,
            ..PartListing::default()
        };
        let position = snapshot.position;
        self.upload_listing(METADATA_GROUP, position, (position, snapshot.at), &listing)
            .await
    }

    async fn upload_log(
        &self,
        snapshot: &GroupSnapshotView,
    ) -> Result<Vec<BackupPart>, BackupError> {
        let mut log = PartWriter::new(self);
        let mut last = snapshot.durable_index.index;
        loop {
            let entries = snapshot.entries_after(last, READ_BYTES_MAX).await?;
            let Some(entry) = entries.last() else {
                return log.finish().await;
            };
            last = entry.position.index;
            let entries: Vec<RawRow> = entries.into_iter().map(to_record).collect();
            snapshot.throttle(bytes_of(&entries)).await;
            log.add(entries).await?;
        }
    }

    async fn upload_objects(
        &self,
        snapshot: &GroupSnapshotView,
        archive: Option<&Archive>,
    ) -> Result<Vec<BackedUpObject>, BackupError> {
        let mut stored = Vec::with_capacity(snapshot.objects.len());
        for object in snapshot.objects.values() {
            let archive = archive.ok_or(BackupError::NoArchive {
                group: snapshot.group,
                objects: snapshot.objects.len(),
                missing: "reached",
            })?;
            let (object, is_new) = self.upload_object(object, archive).await?;
            if is_new {
                snapshot.throttle(object.part.bytes).await;
            }
            stored.push(object);
        }
        Ok(stored)
    }

    async fn upload_object(
        &self,
        object: &ArchiveObject,
        archive: &Archive,
    ) -> Result<(BackedUpObject, bool), BackupError> {
        let path = String::from_utf8_lossy(&object.path).into_owned();
        let hash = object.hash.as_ref().try_into();
        let hash = hash.map_err(|_| ArchiveError::Damaged {
            path: path.clone(),
            reason: "its manifest entry has no hash".to_owned(),
        })?;
        let part = BackupPart {
            hash,
            bytes: object.bytes,
        };
        let is_new = !self.location.contains(&part).await?;
        if is_new {
            self.location.put(&archive.get(object).await?).await?;
        }
        self.progress.record_part(part.bytes, is_new);
        Ok((BackedUpObject { path, part }, is_new))
    }

    async fn upload_listing(
        &self,
        group: GroupId,
        durable_index: LogPosition,
        (through, leader_time): (LogPosition, UnixMillis),
        listing: &PartListing,
    ) -> Result<GroupBackup, BackupError> {
        tracing::info!(%group, %through, "backup: group uploaded");
        Ok(GroupBackup {
            group: group.0,
            floor: backup_position(durable_index),
            through: backup_position(through),
            stamp_ms: leader_time.0,
            listing: self.location.put_listing(listing).await?,
            parts: listing.parts().count() as u64,
            bytes: listing.parts().map(|part| part.bytes).sum(),
        })
    }
}

fn bytes_of(records: &[RawRow]) -> u64 {
    let bytes = records.iter().map(|(key, value)| key.len() + value.len());
    bytes.sum::<usize>() as u64
}

const fn backup_position(position: LogPosition) -> BackupPosition {
    BackupPosition {
        term: position.term,
        node: position.node.0,
        index: position.index.0,
    }
}

/// Packs records into parts and uploads each full part.
struct PartWriter<'a> {
    uploader: &'a Uploader,
    packer: Packer,
    parts: Vec<BackupPart>,
}

impl<'a> PartWriter<'a> {
    fn new(uploader: &'a Uploader) -> Self {
        Self {
            uploader,
            packer: Packer::default(),
            parts: Vec::new(),
        }
    }

    async fn add(&mut self, records: Vec<RawRow>) -> Result<(), BackupError> {
        for record in records {
            if self.packer.push(&record) {
                self.store().await?;
            }
        }
        Ok(())
    }

    async fn finish(mut self) -> Result<Vec<BackupPart>, BackupError> {
        self.store().await?;
        Ok(self.parts)
    }

    async fn store(&mut self) -> Result<(), BackupError> {
        let full = std::mem::take(&mut self.packer);
        let packed = spawn_blocking(move || full.finish().transpose()).await;
        let packed: Option<Bytes> =
            packed
                .map_err(|_| BackupError::Stopping)?
                .map_err(|error| ArchiveError::Encode {
                    message: error.to_string(),
                })?;
        let Some(packed) = packed else {
            return Ok(());
        };
        let (part, is_new) = self.uploader.location.put(&packed).await?;
        self.uploader.progress.record_part(part.bytes, is_new);
        self.parts.push(part);
        Ok(())
    }
}
