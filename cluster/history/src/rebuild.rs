//! The rebuild of a partition's rows from its archive, for a node to which no peer can send them.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use ringtail_archive::{Archive, ArchiveSelection, Replay, ReplayItem};
use ringtail_checkpoint::{CheckpointStore, GroupSnapshot, RawRow};
use ringtail_log::SegmentLog;
use ringtail_partition::{
    LogSource as _, PartitionError, RebuiltPartition, SharedLog, SiteMachine,
};
use ringtail_proto::{
    GroupId, LogIndex, SiteGeneration, SiteId, UnixMillis,
    stored::{ArchiveObject, SiteErasure, site_command::Change},
};
use ringtail_runtime::{boxed, spawn_blocking};

use crate::{HistoryError, Removal, replay_batch::ReplayBatch};

/// The number of events between two checkpoints of a site.
const BATCH_EVENTS: usize = 50_000;
const LOG_READ_BYTES_MAX: u64 = 8 << 20;

/// The sources from which a closed partition is rebuilt.
pub struct PartitionRebuild {
    /// The partition.
    pub group: GroupId,
    /// Its sites, with the times at which they were created.
    pub sites: Vec<(SiteId, UnixMillis)>,
    /// Its damaged rows, if they can be opened. Sites whose rows are intact are copied from there.
    pub damaged: Option<Arc<dyn GroupSnapshot>>,
    /// The node's log.
    pub log: Arc<SegmentLog>,
    /// The archive, if the node has one.
    pub archive: Option<Arc<Archive>>,
    /// The state machine of the sites.
    pub machine: Arc<dyn SiteMachine>,
}

impl PartitionRebuild {
    /// Writes the partition's named rows and the rows of its sites to `target`, which must be discarded after an error.
    ///
    /// # Errors
    /// Fails unless every site can be restored completely.
    #[boxed]
    pub async fn run(
        &self,
        mut named: Vec<RawRow>,
        target: Arc<dyn CheckpointStore>,
    ) -> Result<(), HistoryError> {
        named.retain(|(key, _)| !ringtail_sealed::is_current_mark(key));
        let (group, machine) = (self.group, Arc::clone(&self.machine));
        let mut partition =
            blocking(move || RebuiltPartition::begin(&*target, group, named, machine)).await?;
        // The log's last entries may never be committed, so a generation that they retire keeps its rows.
        let earlier = Vec::from_iter(self.sites.iter().map(|(id, _)| partition.generations(*id)));
        self.read_log(&mut partition).await?;
        let (objects, partition) = (partition.objects(), Arc::new(partition));
        for (&(id, created), earlier) in self.sites.iter().zip(earlier) {
            let generations = earlier.into_iter().chain(partition.generations(id));
            for (site, rules) in BTreeMap::from_iter(generations) {
                if let Some(damaged) = self.damaged.clone() {
                    let partition = Arc::clone(&partition);
                    if blocking(move || partition.copy_site(site, damaged)).await? {
                        continue;
                    }
                }
                if !partition.is_archived_since(created)
                    || Removal::has_left_gap(partition.removal_progress(), id)
                {
                    return Err(HistoryError::NotArchived { site: id });
                }
                tracing::info!(%group, %site, "rebuild: replaying the archive of a site");
                self.replay_site(&partition, &objects, site, rules).await?;
            }
        }
        Ok(())
    }

    /// Fails if the log does not continue from the named rows, which are then outdated.
    async fn read_log(&self, partition: &mut RebuiltPartition) -> Result<(), PartitionError> {
        let (group, log) = (self.group, SharedLog(Arc::clone(&self.log)));
        let last = self
            .log
            .group(group)
            .last()
            .map(|last| last.index)
            .unwrap_or_default();
        let mut read = partition.durable_index();
        while read < last {
            let entries = log
                .read(group, LogIndex(read.0 + 1), last, LOG_READ_BYTES_MAX)
                .await;
            let entries = entries.map_err(|error| PartitionError::Log {
                group,
                message: error.to_string(),
            })?;
            for entry in entries {
                read = entry.position.index;
                partition.replay(entry)?;
            }
        }
        Ok(())
    }

    async fn replay_site(
        &self,
        partition: &RebuiltPartition,
        objects: &[ArchiveObject],
        site: SiteGeneration,
        rules: Bytes,
    ) -> Result<(), HistoryError> {
        let archive = self
            .archive
            .as_ref()
            .ok_or(HistoryError::ArchiveUnavailable)?;
        let replay_through = |last| {
            let selection = ArchiveSelection::for_site(site.site, LogIndex(0)..=last);
            Replay::new(Arc::clone(archive), objects, selection)
        };
        // An archived erasure counts even beyond the durable index, because its events may have left the archive.
        let mut commands = replay_through(LogIndex(u64::MAX))?.with_event_times(&[]);
        let mut erasures = Vec::new();
        while let Some(item) = commands.next().await? {
            erasures.extend(erasure_of(&item).cloned());
        }
        let mut rebuilt = partition.new_site(site, rules, erasures);
        let mut replay = replay_through(partition.durable_index())?;
        let mut next = replay.next().await?;
        while next.is_some() {
            let mut batch = ReplayBatch::default();
            while let Some(item) = next.take_if(|item| !batch.is_full_before(item, BATCH_EVENTS)) {
                if erasure_of(&item).is_none() {
                    batch.add(item);
                }
                next = replay.next().await?;
            }
            rebuilt = blocking(move || rebuilt.add(&batch.slices).map(|()| rebuilt)).await?;
        }
        Ok(())
    }
}

fn erasure_of(item: &ReplayItem) -> Option<&SiteErasure> {
    if let ReplayItem::Command { command, .. } = item
        && let Some(Change::Erasure(erasure)) = &command.change
    {
        Some(erasure)
    } else {
        None
    }
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, PartitionError> + Send + 'static,
) -> Result<T, HistoryError> {
    Ok(spawn_blocking(work)
        .await
        .map_err(|_| HistoryError::Stopping)??)
}
