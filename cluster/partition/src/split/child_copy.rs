//! A replica of a child that is made from the local replica of its parent.
//!
//! It starts from a copy of the parent's rows, and then applies the parent's log as it grows. The switch therefore takes the same
//! time for any amount of data.

use std::{collections::BTreeSet, sync::Arc};

use bytes::Bytes;
use ringtail_checkpoint::{CheckpointStore, GroupBatch, GroupKey, RawRow, StoreError, copy_rows};
use ringtail_proto::{GroupId, LogIndex, SiteGeneration, stored::ArchiveTable};
use ringtail_raft::{Group, RaftNode, RestoredLog};
use ringtail_ring::{SlotSet, SlotTable};
use ringtail_runtime::{boxed, spawn_blocking};

use super::foreign_rows::CLEARED_KEY;
use crate::{
    apply::PartitionMachine,
    error::PartitionError,
    history::snapshot_view::GroupSnapshotView,
    partition::Partition,
    partitions::Partitions,
    rows::{durable_index_row::DurableIndexRow, ownership::Ownership},
    state::log_holds::LogHold,
};

/// The row that marks a copy whose log is incomplete. Such a replica must not take part in the group.
pub(crate) const UNFINISHED_KEY: GroupKey = GroupKey::named("unfinished-copy");
const STEP_BYTES: u64 = 1 << 20;

/// A replica of a child that does not run yet.
pub struct ChildCopy {
    parent: Arc<Partition>,
    child: Arc<Partition>,
    log: RestoredLog,
    /// The sealed files to which the copied rows may point.
    sealed: Vec<Bytes>,
    _log_hold: LogHold,
}

impl Partitions {
    /// Returns true if the store has a replica of a group that can be opened.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    pub fn has_finished_copy(&self, group: GroupId) -> Result<bool, PartitionError> {
        let rows = self.deps.store.group(group)?.snapshot();
        Ok(rows.get(&DurableIndexRow::KEY)?.is_some() && rows.get(&UNFINISHED_KEY)?.is_none())
    }

    /// Deletes the log and the rows of a closed group if they are an unfinished copy.
    ///
    /// # Errors
    /// Fails if the log or the store cannot be written.
    #[boxed]
    pub async fn discard_unfinished_copy(
        &self,
        raft: &RaftNode,
        group: GroupId,
    ) -> Result<(), PartitionError> {
        let store = self.deps.store.clone();
        if store
            .group(group)?
            .snapshot()
            .get(&UNFINISHED_KEY)?
            .is_some()
        {
            raft.forget_group(group).await?;
            blocking(group, move || store.remove_group(group)).await?;
        }
        Ok(())
    }

    /// Copies the rows of some slots for a child that has no finished copy.
    ///
    /// # Errors
    /// Fails if the parent's replica is absent or damaged, or no longer has the state before the split.
    #[boxed]
    pub async fn copy_for_child(
        &self,
        raft: &RaftNode,
        (parent, child): (GroupId, GroupId),
        slots: &SlotSet,
    ) -> Result<ChildCopy, PartitionError> {
        self.discard_unfinished_copy(raft, child).await?;
        let replica = self.replica(parent)?;
        let (view, log_hold) = (
            replica.partition.snapshot_view().await?,
            replica.partition.log_holds.acquire(),
        );
        if self.is_damaged(parent) {
            return Err(PartitionError::Damaged(parent));
        }
        if Ownership::load(&*view.rows)?.children.contains_key(&child) {
            return Err(PartitionError::Split(parent));
        }
        self.copy_rows(&view, child, Ownership::of_child(slots))
            .await?;
        let sealed = view
            .objects
            .values()
            .filter(|it| it.table() == ArchiveTable::Sealed)
            .map(|it| it.path.clone())
            .collect();
        Ok(ChildCopy {
            parent: Arc::clone(&replica.partition),
            log: RestoredLog::begin(raft.log(), child, replica.raft.node(), view.durable_index)
                .await?,
            child: self.load_partition(child)?,
            sealed,
            _log_hold: log_hold,
        })
    }

    async fn copy_rows(
        &self,
        view: &GroupSnapshotView,
        child: GroupId,
        ownership: Ownership,
    ) -> Result<(), PartitionError> {
        let store = self.deps.store.clone();
        let mut replacement = blocking(child, move || store.replace_group(child)).await?;
        let mut added = vec![
            (Ownership::KEY.encode(), ownership.encode()),
            (UNFINISHED_KEY.encode(), Bytes::new()),
        ];
        let omitted = [Ownership::KEY, CLEARED_KEY].map(|it| it.encode());
        let mut after = None;
        loop {
            let read = view.rows_after(after, STEP_BYTES).await?;
            after = read.last().map(|(key, _)| key.clone());
            let mut rows: Vec<RawRow> = added
                .extract_if(.., |(key, _)| {
                    after.as_ref().is_none_or(|last| *key <= *last)
                })
                .collect();
            for row in read {
                if !omitted.contains(&row.0) && !ownership.is_foreign_row(&row.0)? {
                    rows.push(row);
                }
            }
            rows.sort();
            view.throttle(rows.iter().map(|(_, value)| value.len() as u64).sum())
                .await;
            replacement =
                blocking(child, move || replacement.put(rows).map(|()| replacement)).await?;
            if after.is_none() {
                return blocking(child, move || replacement.finish()).await;
            }
        }
    }
}

impl ChildCopy {
    /// Applies the entries that the parent has applied. Returns true once the copy has the last entry that the child inherits.
    ///
    /// # Errors
    /// After an error, the copy must be made again.
    #[boxed]
    pub async fn catch_up(&mut self) -> Result<bool, PartitionError> {
        drop(self.parent.acquire_shared().await?);
        // The applied index is read first, so that it is not beyond a split that is still unknown.
        let applied = self
            .parent
            .applied()
            .0
            .map(|it| it.index)
            .unwrap_or_default();
        let end = self
            .parent
            .ownership()
            .children
            .get(&self.child.group)
            .copied();
        let (through, machine) = (
            end.unwrap_or(applied),
            PartitionMachine::new(Arc::clone(&self.child)),
        );
        while self.log.last().index < through {
            let entries = self
                .parent
                .read_log_limited(LogIndex(self.log.last().index.0 + 1), through, STEP_BYTES)
                .await?;
            let last = entries
                .last()
                .ok_or_else(|| self.outdated("the log has been purged"))?
                .position;
            self.log.copy_from(self.parent.group, last).await?;
            machine.apply_entries(entries).await?;
        }
        self.check_current()?;
        Ok(end.is_some())
    }

    /// Fails if the parent's rows have changed in a way that its log does not repeat.
    fn check_current(&self) -> Result<(), PartitionError> {
        if self.parent.deps.store.is_damaged(self.parent.group) {
            return Err(PartitionError::Damaged(self.parent.group));
        }
        let built: BTreeSet<SiteGeneration> =
            self.parent.active_generations().reprocessed().collect();
        let child = self.child.progress.lock();
        if !self
            .sealed
            .iter()
            .all(|it| child.history.manifest.objects().contains_key(it))
        {
            return Err(self.outdated("a sealed file has been replaced"));
        }
        if child
            .pending_builds()
            .any(|(site, _)| built.contains(&site))
        {
            return Err(self.outdated("a generation has been built"));
        }
        Ok(())
    }

    fn outdated(&self, reason: &str) -> PartitionError {
        self.parent
            .snapshot_error(format!("{reason} since the copy for a split began"))
    }

    /// Writes the copy's sites and durable index, so that opening it reads little of the log.
    ///
    /// # Errors
    /// Fails if the store cannot be written.
    #[boxed]
    pub async fn checkpoint(&self) -> Result<(), PartitionError> {
        let missing = self.parent.progress.lock().missing_objects.clone();
        self.child
            .progress
            .lock()
            .missing_objects
            .retain(|it| missing.contains(it));
        for (site, _) in self.child.sites.statuses() {
            self.child.checkpoint_site(site).await?;
        }
        self.child.store_durable_index().await.map(drop)
    }

    /// Starts the replica, after [`Self::catch_up`] has returned true.
    ///
    /// # Errors
    /// Fails if the log or the store cannot be written, or if the node is stopping.
    #[boxed]
    pub async fn open(
        self,
        partitions: &Partitions,
        raft: &RaftNode,
    ) -> Result<Group, PartitionError> {
        self.log.finish().await?;
        let (group, rows, mut batch) = (self.child.group, self.child.rows(), GroupBatch::new());
        batch.remove(&UNFINISHED_KEY);
        blocking(group, move || rows.commit(batch)).await?;
        self.child.persist().await?;
        partitions
            .start_replica(raft, group, Some(self.child))
            .await
    }
}

/// Turns a group's rows, which were restored from one of its ancestors, into those of a new child.
///
/// # Errors
/// Fails if the store does.
pub fn inherit_rows(
    store: &dyn CheckpointStore,
    group: GroupId,
    table: &SlotTable,
) -> Result<(), StoreError> {
    let slots = &SlotSet::matching(|slot| table.group_of_slot(slot) == group);
    let (ownership, mut batch) = (Ownership::of_child(slots), GroupBatch::new());
    // Removing the other sites' rows would leave them in files that their erasures do not purge.
    copy_rows::<StoreError>(&*store.group(group)?.snapshot(), store, group, |row| {
        Ok((!ownership.is_foreign_row(&row.0)?).then_some(row))
    })?;
    batch.put(&Ownership::KEY, ownership.encode());
    batch.remove(&CLEARED_KEY);
    store.group(group)?.commit(batch)
}

pub(super) async fn blocking<T: Send + 'static>(
    group: GroupId,
    work: impl FnOnce() -> Result<T, StoreError> + Send + 'static,
) -> Result<T, PartitionError> {
    Ok(spawn_blocking(work)
        .await
        .map_err(|_| PartitionError::Stopping(group))??)
}
