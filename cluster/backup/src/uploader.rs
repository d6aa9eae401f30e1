//! Groups on their way into a backup.

use std::sync::Arc;

use bytes::Bytes;
use ringtail_archive::{
    Archive, ArchiveError, BackupStore, BackupPosition, GroupBackup, PartListing, BackupPart, BackedUpObject,
};
use ringtail_checkpoint::RawRow;
use ringtail_metadata::{METADATA_GROUP, MetadataSnapshotView, row_for_new_ring};
use ringtail_partition::GroupSnapshotView;
use ringtail_proto::{GroupId, UnixMillis, stored::ArchiveObject};
use ringtail_raft::{LogPosition, SnapshotSource};
use ringtail_runtime::{boxed, spawn_blocking};

use crate::{BackupError, Progress, log_record::to_record, packing::Packer};

/// Bytes of rows or entries that are read at once.
const READ_BYTES_MAX: u64 = 1 << 20;

/// Stores groups as parts: those that are there already are not written again.
#[derive(Clone)]
pub struct Uploader {
    /// Where the backup goes.
    pub place: BackupStore,
    /// Counts what is written.
    pub progress: Arc<Progress>,
}

impl Uploader {
    /// Stores a partition as it was cut. First its log, which then may go; then the objects of the archive, which may be
    /// merged away within the hour; then the rows, which stay as they were.
    ///
    /// # Errors
    /// When something cannot be read or stored.
    #[boxed]
    pub async fn partition(
        &self,
        mut cut: GroupSnapshotView,
        archive: Option<&Archive>,
    ) -> Result<GroupBackup, BackupError> {
        let log = self.log(&cut).await?;
        cut.release_log();
        let objects = self.objects(&cut, archive).await?;
        let mut rows = Packing::new(self);
        let mut last = None;
        loop {
            let read = cut.rows_after(last, READ_BYTES_MAX).await?;
            let Some((key, _)) = read.last() else {
                break;
            };
            last = Some(key.clone());
            // Also for what is there already: to read it takes the disk from ingest.
            cut.throttle(bytes_of(&read)).await;
            rows.add(read).await?;
        }
        let rows = rows.finish().await?;
        let listing = PartListing { rows, log, objects };
        self.group(cut.group, cut.durable_index, (cut.through, cut.leader_time), &listing)
            .await
    }

    /// Stores the metadata as they were cut.
    ///
    /// # Errors
    /// When rows cannot be read or stored.
    #[boxed]
    pub async fn metadata(
        &self,
        cut: MetadataSnapshotView,
        mut source: Box<dyn SnapshotSource>,
    ) -> Result<GroupBackup, BackupError> {
        let mut rows = Packing::new(self);
        while let Some(part) = source.next().await? {
            // What is about nodes and their tokens stays here.
            let kept = part.rows.into_iter().map(row_for_new_ring);
            let kept: Result<Vec<RawRow>, _> = kept.filter_map(Result::transpose).collect();
            rows.add(kept?).await?;
        }
        let listing = PartListing {
            rows: rows.finish().await?,
            ..PartListing::default()
        };
        let position = cut.position;
        self.group(METADATA_GROUP, position, (position, cut.at), &listing)
            .await
    }

    async fn log(&self, cut: &GroupSnapshotView) -> Result<Vec<BackupPart>, BackupError> {
        let mut log = Packing::new(self);
        let mut last = cut.durable_index.index;
        loop {
            let entries = cut.entries_after(last, READ_BYTES_MAX).await?;
            let Some(entry) = entries.last() else {
                return log.finish().await;
            };
            last = entry.position.index;
            let entries: Vec<RawRow> = entries.into_iter().map(to_record).collect();
            cut.throttle(bytes_of(&entries)).await;
            log.add(entries).await?;
        }
    }

    async fn objects(
        &self,
        cut: &GroupSnapshotView,
        archive: Option<&Archive>,
    ) -> Result<Vec<BackedUpObject>, BackupError> {
        let mut stored = Vec::with_capacity(cut.objects.len());
        for object in cut.objects.values() {
            let archive = archive.ok_or(BackupError::NoArchive {
                group: cut.group,
                objects: cut.objects.len(),
                missing: "reached",
            })?;
            let (object, is_new) = self.object(object, archive).await?;
            if is_new {
                cut.throttle(object.part.bytes).await;
            }
            stored.push(object);
        }
        Ok(stored)
    }

    async fn object(
        &self,
        object: &ArchiveObject,
        archive: &Archive,
    ) -> Result<(BackedUpObject, bool), BackupError> {
        let path = String::from_utf8_lossy(&object.path).into_owned();
        let hash = object.hash.as_ref().try_into();
        let hash = hash.map_err(|_| ArchiveError::Damaged {
            path: path.clone(),
            reason: "its manifest has no hash".to_owned(),
        })?;
        let part = BackupPart {
            hash,
            bytes: object.bytes,
        };
        let is_new = !self.place.contains(&part).await?;
        if is_new {
            self.place.put(&archive.get(object).await?).await?;
        }
        self.progress.note(part.bytes, is_new);
        Ok((BackedUpObject { path, part }, is_new))
    }

    async fn group(
        &self,
        group: GroupId,
        floor: LogPosition,
        (through, stamp): (LogPosition, UnixMillis),
        listing: &PartListing,
    ) -> Result<GroupBackup, BackupError> {
        tracing::info!(%group, %through, "backup: a group is stored");
        Ok(GroupBackup {
            group: group.0,
            floor: stored(floor),
            through: stored(through),
            stamp_ms: stamp.0,
            listing: self.place.put_listing(listing).await?,
            parts: listing.parts().count() as u64,
            bytes: listing.parts().map(|part| part.bytes).sum(),
        })
    }
}

fn bytes_of(records: &[RawRow]) -> u64 {
    let bytes = records.iter().map(|(key, value)| key.len() + value.len());
    bytes.sum::<usize>() as u64
}

const fn stored(position: LogPosition) -> BackupPosition {
    BackupPosition {
        term: position.term,
        node: position.node.0,
        index: position.index.0,
    }
}

/// Records on their way into parts.
struct Packing<'a> {
    uploader: &'a Uploader,
    packer: Packer,
    parts: Vec<BackupPart>,
}

impl<'a> Packing<'a> {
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
        let (part, is_new) = self.uploader.place.put(&packed).await?;
        self.uploader.progress.note(part.bytes, is_new);
        self.parts.push(part);
        Ok(())
    }
}
