//! The local replica's view of the objects in a group's archive.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use bytes::Bytes;
use ringtail_proto::{GroupId, LogIndex, stored::ArchiveObject};
use ringtail_runtime::{boxed, spawn_blocking};

use crate::{
    ChangedFolders, ManifestRevision,
    error::PartitionError,
    history::ArchiveBatchLimits,
    partition::Partition,
    partitions::Partitions,
    rows::{change_record::recorded_verdicts, manifest::RemovalProgressMap},
    site::entry::ArchivableEntry,
};

/// A snapshot of the list of objects in a group's archive.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ArchiveManifest {
    /// The objects, keyed by path.
    pub objects: Arc<BTreeMap<Bytes, ArchiveObject>>,
    /// The last applied entry. The list can be ahead of it after a restart, but never behind.
    pub applied: LogIndex,
    /// The entry after which a restart would replay the log.
    pub durable: LogIndex,
    /// The index up to which the objects contain every entry, or `None` if nothing has been archived yet.
    pub archived: Option<LogIndex>,
    /// An object that was prepared in this term or an earlier one and is not in `objects` will never be added. `None`
    /// if that is unknown. On a leader, this never includes the current term.
    pub decided_term: Option<u64>,
    /// The progress of row removals.
    pub removal_progress: Arc<RemovalProgressMap>,
    /// The number of changes that required replaced objects to be deleted immediately.
    pub purges: u64,
    /// The index up to which changes to visits are archived, or `None` before the first full export of visits.
    pub visits: Option<LogIndex>,
}

/// Entries that are already archived but still in this node's log.
#[derive(Clone, Debug, PartialEq)]
pub struct ArchivedEntries {
    /// The entries in log order. Entries without site data are omitted.
    pub entries: Vec<ArchivableEntry>,
    /// The verdicts of slices in which at least one event has a verdict other than `Accepted`.
    pub verdicts: BTreeMap<(LogIndex, u32), Vec<u8>>,
}

impl Partitions {
    /// Returns a group's archived objects, sorted by path.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn archive_objects(&self, group: GroupId) -> Result<Vec<ArchiveObject>, PartitionError> {
        let manifest = self.archive_manifest(group)?;
        Ok(manifest.objects.values().cloned().collect())
    }

    /// Returns a group's archive manifest without copying the objects.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn archive_manifest(&self, group: GroupId) -> Result<ArchiveManifest, PartitionError> {
        let replica = self.replica(group)?;
        let leadership = replica.raft.watch_leadership().current();
        let committed = replica.raft.committed();
        let progress = replica.partition.progress.lock();
        let manifest = &progress.history.manifest;
        let decided_term = progress.applied.map(|applied| {
            let leader = leadership
                .leader
                .filter(|leader| *leader != replica.raft.node() && leadership.term == applied.term);
            // Applying another leader's entry decides all proposals of earlier leaders, including those of the same
            // term. This node learns of that leader's own proposals through the commit index.
            let is_caught_up = committed.is_some_and(|committed| committed <= applied);
            let is_decided = is_caught_up && leader == Some(applied.node);
            if is_decided {
                applied.term
            } else {
                applied.term.saturating_sub(1)
            }
        });
        Ok(ArchiveManifest {
            objects: Arc::clone(manifest.objects()),
            archived: manifest.archived().map(|row| row.position.index),
            applied: progress.applied.map(|it| it.index).unwrap_or_default(),
            durable: progress
                .durable_index
                .as_ref()
                .map(|it| it.position.index)
                .unwrap_or_default(),
            decided_term,
            removal_progress: Arc::clone(manifest.removal_progress()),
            purges: manifest.purges(),
            visits: manifest.visits(),
        })
    }

    /// Returns the folders in which a group's manifest has changed after a revision.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn changed_folders(
        &self,
        group: GroupId,
        after: ManifestRevision,
    ) -> Result<ChangedFolders, PartitionError> {
        Ok(self
            .replica(group)?
            .partition
            .progress
            .lock()
            .folder_changes
            .after(after))
    }

    /// Returns the objects of some folders, and those that lie between a folder's objects in the log, sorted by path.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn objects_spanned_by(
        &self,
        group: GroupId,
        folders: &BTreeSet<String>,
    ) -> Result<Vec<ArchiveObject>, PartitionError> {
        let (replica, mut objects) = (self.replica(group)?, BTreeMap::new());
        for folder in folders {
            let progress = replica.partition.progress.lock();
            let spanned = progress.history.manifest.spanned_by(folder);
            objects.extend(spanned.map(|it| (it.path.clone(), it.clone())));
        }
        Ok(objects.into_values().collect())
    }

    /// Returns the objects of a group that this node must store but is not known to have, newest first. See
    /// [`Self::mark_objects_present`].
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn missing_objects(&self, group: GroupId) -> Result<Vec<ArchiveObject>, PartitionError> {
        let partition = &self.replica(group)?.partition;
        if !partition.options.has_local_archive {
            return Ok(Vec::new());
        }
        let (objects, missing_objects) = {
            let progress = partition.progress.lock();
            let objects = Arc::clone(progress.history.manifest.objects());
            (objects, progress.missing_objects.clone())
        };
        let missing_objects = missing_objects.iter().filter_map(|path| objects.get(path));
        let mut missing_objects: Vec<ArchiveObject> = missing_objects.cloned().collect();
        missing_objects.sort_by_key(|object| std::cmp::Reverse(object.last_index));
        Ok(missing_objects)
    }

    /// Records that this node can read these objects, so the log entries they contain can be purged. This is only
    /// required if [`PartitionOptions::has_local_archive`](crate::PartitionOptions::has_local_archive) is set, and is
    /// harmless otherwise.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn mark_objects_present(
        &self,
        group: GroupId,
        paths: &[Bytes],
    ) -> Result<(), PartitionError> {
        let partition = &self.replica(group)?.partition;
        let mut progress = partition.progress.lock();
        for path in paths {
            progress.missing_objects.remove(path);
        }
        Ok(())
    }

    /// Records that an object is missing or damaged and must be fetched again. Returns false if the object is not in
    /// the manifest.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn mark_object_missing(
        &self,
        group: GroupId,
        path: &Bytes,
    ) -> Result<bool, PartitionError> {
        let partition = &self.replica(group)?.partition;
        let mut progress = partition.progress.lock();
        let is_in_manifest = progress.history.manifest.objects().contains_key(path);
        if is_in_manifest {
            progress.missing_objects.insert(path.clone());
        }
        Ok(is_in_manifest)
    }

    /// Reads the entries from which an object was built from this node's own log.
    ///
    /// # Errors
    /// Fails if the partition is not on this node or the entries have been purged.
    #[boxed]
    pub async fn archived_entries(
        &self,
        group: GroupId,
        first: LogIndex,
        last: LogIndex,
        limits: ArchiveBatchLimits,
    ) -> Result<ArchivedEntries, PartitionError> {
        let partition = self.replica(group)?.partition.clone();
        let _access = partition.acquire_shared().await?;
        partition.archived_entries(first, last, limits).await
    }
}

impl Partition {
    async fn archived_entries(
        &self,
        first: LogIndex,
        last: LogIndex,
        limits: ArchiveBatchLimits,
    ) -> Result<ArchivedEntries, PartitionError> {
        let durable_index = self
            .durable_index()
            .map(|durable_index| durable_index.position.index);
        if durable_index.is_some_and(|durable_index| first <= durable_index) {
            return Err(PartitionError::Log {
                group: self.group,
                message: format!("entries from {first} on have been purged on this node"),
            });
        }
        let entries = self.read_day(first, last, limits).await?;
        let rows = self.rows().snapshot();
        let recorded = spawn_blocking(move || recorded_verdicts(&*rows, first, last)).await;
        let recorded = recorded.map_err(|_| PartitionError::Stopping(self.group))??;
        Ok(ArchivedEntries {
            entries,
            verdicts: recorded.verdicts,
        })
    }
}
