//! The partitions' interface to the mirror, which copies their rows to an external store.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use ringtail_checkpoint::{GroupBatch, GroupSnapshot, RawRow, SiteReader};
use ringtail_proto::{
    Generation, GroupId, LogIndex, SiteGeneration, UnixMillis,
    stored::{Mirrored, PartitionEntry, partition_entry},
};
use ringtail_raft::LogPosition;
use ringtail_runtime::{boxed, spawn_blocking};

use crate::{
    error::PartitionError,
    partitions::Partitions,
    rows::{
        codec::index_row,
        complete_generations::complete_key,
        generations::Generations,
        ownership::Ownership,
        recorded_since::{RECORDED_SINCE_KEY, recorded_since},
    },
    state::active_generations::ActiveGenerations,
};

/// A snapshot of a group that this node leads, as the input of one mirror round.
#[derive(Clone)]
pub struct MirrorRoundInput {
    /// The term in which this node leads the group.
    pub term: u64,
    /// The last applied entry. It belongs to this term, so no other leader of the group has written beyond it.
    pub applied: LogPosition,
    /// The highest leader timestamp up to `applied`.
    pub leader_time: UnixMillis,
    /// The rows include all changes up to this index. Later changes produce change records with higher indexes.
    pub checkpointed: LogIndex,
    /// The mirror is known to have all changes up to this index.
    pub mirrored: Option<LogIndex>,
    /// The dirty sites, each with the first entry that its rows do not include.
    pub dirty: BTreeMap<SiteGeneration, LogIndex>,
    /// Every change to this replica's rows after this index has a change record. `None` if that is unknown.
    pub recorded_since: Option<LogIndex>,
    /// Generations that no longer receive entries.
    pub ended: Vec<SiteGeneration>,
    /// A snapshot of the group's rows.
    pub rows: Arc<dyn GroupSnapshot>,
    active_generations: ActiveGenerations,
    generations: Generations,
}

impl MirrorRoundInput {
    /// Returns true if the generation receives entries, so that its rows follow the log.
    #[must_use]
    pub fn is_active(&self, site: SiteGeneration) -> bool {
        self.active_generations.contains(site)
    }

    /// Returns the active generations of reprocessed sites.
    pub fn reprocessed(&self) -> impl Iterator<Item = SiteGeneration> {
        self.active_generations.reprocessed()
    }

    /// Returns the index up to which a site's rows include all changes. Any further change comes from a later entry.
    #[must_use]
    pub fn checkpointed_index(&self, site: SiteGeneration) -> LogIndex {
        let dirty = self.dirty.get(&site);
        dirty.map_or(self.applied.index, |since| {
            LogIndex(since.0.saturating_sub(1))
        })
    }

    /// Returns a reader for a site's rows.
    #[must_use]
    pub fn reader(&self, site: SiteGeneration) -> SiteReader {
        SiteReader::new(Arc::clone(&self.rows), site)
    }

    /// Returns the group-level rows that describe the generations of its sites, and its splits.
    #[must_use]
    pub fn group_rows(&self) -> Vec<RawRow> {
        let complete = self
            .reprocessed()
            .filter(|site| site.generation != Generation(0));
        let complete = complete.map(|site| (complete_key(site).encode(), Bytes::new()));
        let ownership = self.ownership();
        let splits = ownership
            .last_child()
            .map(|_| (Ownership::KEY.encode(), ownership.encode()));
        self.generations
            .rows()
            .chain(complete)
            .chain(splits)
            .collect()
    }

    /// Returns the group's splits.
    #[must_use]
    pub fn ownership(&self) -> &Ownership {
        &self.active_generations.ownership
    }
}

impl Partitions {
    /// Returns the input for a mirror round, or `None` unless this node leads the group and has applied an entry of its
    /// term.
    ///
    /// # Errors
    /// Fails if the partition is not on this node or its rows cannot be read.
    #[boxed]
    pub async fn mirror_round_input(
        &self,
        group: GroupId,
    ) -> Result<Option<MirrorRoundInput>, PartitionError> {
        let replica = self.replica(group)?;
        let partition = &replica.partition;
        let _access = partition.acquire_shared().await?;
        let leadership = replica.raft.watch_leadership();
        let before = leadership.current();
        let (applied, leader_time) = partition.applied();
        let Some(applied) = applied.filter(|at| at.term == before.term) else {
            return Ok(None);
        };
        // Read the durable index and the site statuses before the rows, so that the rows are at least as recent.
        let Some(checkpointed) = partition
            .highest_durable_index()
            .map(|durable_index| durable_index.position.index)
        else {
            return Ok(None);
        };
        let statuses = partition.sites.statuses().into_iter();
        let dirty = statuses.filter_map(|(site, status)| Some((site, status.dirty_since?)));
        let dirty = dirty.collect();
        // Read this before the rows, so that a generation reported as complete is complete in them.
        let active_generations = partition.active_generations();
        let rows = partition.rows().snapshot();
        // Check leadership last: a node that still leads has applied no entries of later terms.
        if !before.is_leader || leadership.current() != before {
            return Ok(None);
        }
        let recorded_since = recorded_since(&*rows)?;
        let progress = partition.progress.lock();
        if progress.history.ownership != active_generations.ownership {
            return Ok(None);
        }
        Ok(Some(MirrorRoundInput {
            term: before.term,
            applied,
            leader_time,
            checkpointed,
            mirrored: progress.history.mirrored,
            dirty,
            recorded_since,
            ended: progress
                .history
                .generations
                .ended_by(checkpointed)
                .collect(),
            generations: progress.history.generations.clone(),
            active_generations,
            rows,
        }))
    }

    /// Records that every change on this node from `since` on has a change record. This node must lead the group, and
    /// the entry must belong to its term.
    ///
    /// # Errors
    /// Fails if the partition is not on this node or its rows cannot be written.
    #[boxed]
    pub async fn set_recorded_since(
        &self,
        group: GroupId,
        since: LogIndex,
    ) -> Result<(), PartitionError> {
        let partition = &self.replica(group)?.partition;
        let _access = partition.acquire_shared().await?;
        let rows = partition.rows();
        let written = spawn_blocking(move || {
            let mut batch = GroupBatch::new();
            batch.put(&RECORDED_SINCE_KEY, index_row(since));
            rows.commit(batch)
        });
        Ok(written
            .await
            .map_err(|_| PartitionError::Stopping(group))??)
    }

    /// Returns true if there is a mirror, and it is not known to have all changes up to `index`.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn awaits_mirror(&self, group: GroupId, index: LogIndex) -> Result<bool, PartitionError> {
        let partition = &self.replica(group)?.partition;
        let mirrored = partition.progress.lock().history.mirrored;
        Ok(partition.options.is_mirror_enabled && mirrored < Some(index))
    }

    /// Proposes that the mirror has all changes up to `through` and waits until that is applied locally. Replicas can
    /// then remove the corresponding change records.
    ///
    /// # Errors
    /// Fails if this node does not lead the group or the outcome is unknown.
    #[boxed]
    pub async fn mark_mirrored(
        &self,
        group: GroupId,
        through: LogIndex,
    ) -> Result<(), PartitionError> {
        let replica = self.replica(group)?;
        let entry = PartitionEntry {
            stamp_ms: replica.partition.applied().1.0,
            body: Some(partition_entry::Body::Mirrored(Mirrored {
                index: through.0,
                is_plain: true,
            })),
        };
        let proposal = replica.raft.propose(entry.to_log()).await?;
        proposal.applied().await?;
        Ok(())
    }
}
