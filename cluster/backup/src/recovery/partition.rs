//! Recovery of a partition's rows and log.

use std::{collections::BTreeSet, sync::Arc};

use ringtail_checkpoint::{GroupBatch, GroupKey};
use ringtail_partition::{SiteMachine, StoredPartition, row_for_new_ring, rows_without_history};
use ringtail_proto::{GroupId, LogIndex, SiteRow, UnixMillis};
use ringtail_raft::{CommittedEntry, EntryBody, LogPosition, RestoredLog, sole_membership};

use super::replica::{RecoveryTarget, SurvivingNode, SurvivingReplica, copy_rows};
use crate::BackupError;

/// The newest state of a partition that the survivors hold.
pub struct SurvivingPartition {
    /// The id of the group.
    pub group: GroupId,
    /// The replica that the state comes from.
    pub replica: SurvivingReplica,
    /// The group-level state as of the replica's last entry.
    pub state: StoredPartition,
}

impl SurvivingPartition {
    /// Finds the most advanced replica and reads its log. Returns `None` if no node has a replica.
    ///
    /// # Errors
    /// Fails if rows or entries cannot be read or were written by a newer binary.
    pub async fn find(
        nodes: &[SurvivingNode],
        group: GroupId,
    ) -> Result<Option<Self>, BackupError> {
        let replica = SurvivingReplica::most_advanced(nodes, group, |node| {
            let rows = node.store.group(group)?.snapshot();
            Ok(StoredPartition::load(group, rows)?.durable_index())
        });
        let Some(replica) = replica? else {
            return Ok(None);
        };
        let mut state = StoredPartition::load(group, Arc::clone(&replica.rows))?;
        let replay = async |entries: Vec<CommittedEntry>| {
            let mut entries = entries.into_iter();
            Ok(entries.try_for_each(|entry| state.replay(entry))?)
        };
        replica.for_each_batch(replay).await?;
        Ok(Some(Self {
            group,
            replica,
            state,
        }))
    }

    /// Writes the rows and the log for a new ring. The log is applied at the first start.
    ///
    /// # Errors
    /// Fails if a read or a write fails.
    pub async fn write(
        &self,
        target: &RecoveryTarget,
        machine: &dyn SiteMachine,
    ) -> Result<(), BackupError> {
        let (group, base) = (self.group, self.replica.base);
        let membership = sole_membership(target.node, base)?;
        let mut sites = Vec::new();
        copy_rows(&*self.replica.rows, &*target.store, group, |row| {
            if let GroupKey::Site(site, SiteRow::Site) = GroupKey::decode(&row.0)? {
                sites.push(site);
            }
            Ok(row_for_new_ring(group, row, &membership)?)
        })?;
        if self.state.durable_index().is_none() {
            let (time, no_sites) = (UnixMillis(0), BTreeSet::new());
            let mut batch = GroupBatch::new();
            for (key, value) in rows_without_history(base, time, &membership, &no_sites, Vec::new())
            {
                batch.put(&GroupKey::decode(&key)?, value);
            }
            target.store.group(group)?.commit(batch)?;
        }
        let mut log = RestoredLog::begin(&target.log, group, target.node, base).await?;
        let append = async |entries| Ok(log.add(entries).await?);
        self.replica.for_each_batch(append).await?;
        // A site skips entries up to the index of its rows, so new events must not reuse these indexes.
        let (last, applied) = (log.last(), self.state.highest_applied(&sites, machine)?);
        let blanks = (last.index.0 + 1..=applied.0).map(|index| CommittedEntry {
            position: LogPosition {
                index: LogIndex(index),
                ..last
            },
            body: EntryBody::Blank,
        });
        log.add(blanks.collect()).await?;
        Ok(log.finish().await?)
    }
}
