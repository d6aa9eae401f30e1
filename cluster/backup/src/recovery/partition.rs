//! Recovery of a partition's rows and log.

use std::{collections::BTreeSet, sync::Arc};

use ringtail_checkpoint::{GroupBatch, GroupKey, RawRow, copy_rows};
use ringtail_partition::{SiteMachine, StoredPartition, row_for_new_ring, rows_without_history};
use ringtail_proto::{GroupId, LogIndex, NodeId, SiteGeneration, SiteRow, UnixMillis};
use ringtail_raft::{CommittedEntry, EntryBody, LogPosition, RestoredLog, sole_membership};

use super::replica::{RecoveryTarget, SurvivingNode, SurvivingReplica};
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
        let replica = SurvivingReplica::most_advanced(nodes, group, |rows| {
            Ok(StoredPartition::load(group, Arc::clone(rows))?.durable_index())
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
        copy_rows::<BackupError>(&*self.replica.rows, &*target.store, group, |row| {
            sites.extend(site_of(&row)?);
            Ok(row_for_new_ring(group, row, &membership)?)
        })?;
        let mut batch = GroupBatch::new();
        for (key, value) in self.initial_rows(target.node)? {
            batch.put(&GroupKey::decode(&key)?, value);
        }
        if self.state.durable_index().is_none() {
            target.store.group(group)?.commit(batch)?;
        }
        let mut log = RestoredLog::begin(&target.log, group, target.node, base).await?;
        let append = async |entries| Ok(log.add(entries).await?);
        self.replica.for_each_batch(append).await?;
        log.add(self.padding(&sites, machine)?).await?;
        Ok(log.finish().await?)
    }

    /// Returns the rows that the replica lacks before its first checkpoint, for a ring that consists of `node`.
    pub(crate) fn initial_rows(&self, node: NodeId) -> Result<Vec<RawRow>, BackupError> {
        if self.state.durable_index().is_some() {
            return Ok(Vec::new());
        }
        let (base, time, no_sites) = (self.replica.base, UnixMillis(0), BTreeSet::new());
        let membership = sole_membership(node, base)?;
        Ok(rows_without_history(
            base,
            time,
            &membership,
            &no_sites,
            Vec::new(),
        ))
    }

    /// Returns blank entries that extend the log to the last entry that the rows of these sites include. A site skips
    /// entries up to that index, so new events must not reuse these indexes.
    pub(crate) fn padding(
        &self,
        sites: &[SiteGeneration],
        machine: &dyn SiteMachine,
    ) -> Result<Vec<CommittedEntry>, BackupError> {
        let last = self.replica.last;
        let applied = self.state.highest_applied(sites, machine)?;
        let blanks = (last.index.0 + 1..=applied.0).map(|index| CommittedEntry {
            position: LogPosition {
                index: LogIndex(index),
                ..last
            },
            body: EntryBody::Blank,
        });
        Ok(blanks.collect())
    }
}

/// Returns the site whose main row this is, if any.
pub(crate) fn site_of((key, _): &RawRow) -> Result<Option<SiteGeneration>, BackupError> {
    Ok(match GroupKey::decode(key)? {
        GroupKey::Site(site, SiteRow::Site) => Some(site),
        _ => None,
    })
}
