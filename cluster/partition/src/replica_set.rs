//! The set of partitions on this node, and the opening and closing of partitions at runtime.

use std::{collections::btree_map, sync::Arc};

use ringtail_proto::GroupId;
use ringtail_raft::{Group, RaftError, RaftNode};
use ringtail_runtime::{boxed, spawn_blocking};

use crate::{
    error::PartitionError,
    partition::Partition,
    partitions::{Partitions, ReplicaEntry},
    replica::Replica,
};

impl Partitions {
    /// Opens a partition: reads its durable index, replays its log and starts its maintenance task. A partition without
    /// rows or log waits for data from its group.
    ///
    /// # Errors
    /// Returns [`PartitionError::Changing`] if the partition is being opened or closed. For other errors, see
    /// [`Self::open`].
    #[boxed]
    pub async fn open_replica(
        &self,
        raft: &RaftNode,
        group: GroupId,
    ) -> Result<Group, PartitionError> {
        self.start_replica(raft, group, None).await
    }

    pub(crate) fn load_partition(&self, group: GroupId) -> Result<Arc<Partition>, PartitionError> {
        Partition::open(
            group,
            self.machine.clone(),
            self.deps.clone(),
            self.options.clone(),
            self.node.clone(),
        )
    }

    /// Like [`Self::open_replica`], for a partition that may be loaded already.
    pub(crate) async fn start_replica(
        &self,
        raft: &RaftNode,
        group: GroupId,
        loaded: Option<Arc<Partition>>,
    ) -> Result<Group, PartitionError> {
        {
            let mut replica_set = self.replica_set.write();
            if replica_set.is_stopping {
                return Err(PartitionError::Stopping(group));
            }
            match replica_set.replicas.entry(group) {
                btree_map::Entry::Vacant(entry) => entry.insert(ReplicaEntry::Changing),
                btree_map::Entry::Occupied(entry) => match entry.get() {
                    ReplicaEntry::Open(replica) => return Ok(replica.raft.clone()),
                    ReplicaEntry::Changing => return Err(PartitionError::Changing(group)),
                },
            };
            self.node.set_replicas(replica_set.replicas.len());
        }
        let mut transition = TransitionGuard::new(self, group);
        self.discard_unfinished_copy(raft, group).await?;
        let replica =
            Replica::open(raft, loaded.map_or_else(|| self.load_partition(group), Ok)?).await?;
        if !transition.open(&replica) {
            drop(replica.stop_maintenance());
            replica.partition.close().await;
            return Err(PartitionError::Stopping(group));
        }
        tracing::debug!(%group, "aggregate: partition opened");
        Ok(replica.raft.clone())
    }

    /// Closes a partition. This stops its maintenance task, checkpoints its dirty sites, closes its group through
    /// `close_group` and stops its actors. Queries are rejected from the start. Do not cancel the future, because that
    /// may leave the group running.
    ///
    /// # Errors
    /// Returns [`PartitionError::NotHere`] if the partition is not open. After any other error, the partition is closed
    /// anyway.
    pub async fn close_replica(
        &self,
        group: GroupId,
        close_group: impl Future<Output = Result<(), RaftError>>,
    ) -> Result<(), PartitionError> {
        let replica = self.begin_closing(group)?;
        let _transition = TransitionGuard::new(self, group);
        if let Some(rounds) = replica.stop_maintenance()
            && let Err(error) = rounds.await
        {
            tracing::error!(%group, %error, "checkpoint: the maintenance task of a partition failed");
        }
        let written = replica.maintenance.run_once(true).await.map(drop);
        let closed = close_group.await;
        replica.partition.close().await;
        tracing::info!(%group, "aggregate: partition closed");
        closed?;
        written
    }

    /// Removes all rows of a partition that has permanently left this node. Its log must be deleted first, because rows
    /// without a log are consistent but a log without rows is not.
    ///
    /// # Errors
    /// Returns [`PartitionError::Changing`] if the partition is still on this node, or a store error if the rows cannot
    /// be removed.
    #[boxed]
    pub async fn remove_replica_data(&self, group: GroupId) -> Result<(), PartitionError> {
        match self.replica_set.write().replicas.entry(group) {
            btree_map::Entry::Vacant(entry) => entry.insert(ReplicaEntry::Changing),
            btree_map::Entry::Occupied(_) => return Err(PartitionError::Changing(group)),
        };
        let _transition = TransitionGuard::new(self, group);
        let store = self.deps.store.clone();
        let removed = spawn_blocking(move || store.remove_group(group)).await;
        Ok(removed.map_err(|_| PartitionError::Stopping(group))??)
    }

    fn begin_closing(&self, group: GroupId) -> Result<Arc<Replica>, PartitionError> {
        let mut replica_set = self.replica_set.write();
        let Some(entry) = replica_set.replicas.get_mut(&group) else {
            return Err(PartitionError::NotHere(group));
        };
        match std::mem::replace(entry, ReplicaEntry::Changing) {
            ReplicaEntry::Open(replica) => Ok(replica),
            ReplicaEntry::Changing => Err(PartitionError::Changing(group)),
        }
    }

    pub(crate) fn replica(&self, group: GroupId) -> Result<Arc<Replica>, PartitionError> {
        match self.replica_set.read().replicas.get(&group) {
            Some(ReplicaEntry::Open(replica)) => Ok(replica.clone()),
            Some(ReplicaEntry::Changing) | None => Err(PartitionError::NotHere(group)),
        }
    }

    pub(crate) fn replicas(&self) -> Vec<Arc<Replica>> {
        let replica_set = self.replica_set.read();
        let open = replica_set
            .replicas
            .values()
            .filter_map(|entry| match entry {
                ReplicaEntry::Open(replica) => Some(replica.clone()),
                ReplicaEntry::Changing => None,
            });
        open.collect()
    }
}

/// Guards a partition that is being opened or closed. On drop, it removes the partition's entry unless the partition is
/// open.
struct TransitionGuard<'a> {
    partitions: &'a Partitions,
    group: GroupId,
    is_open: bool,
}

impl<'a> TransitionGuard<'a> {
    const fn new(partitions: &'a Partitions, group: GroupId) -> Self {
        Self {
            partitions,
            group,
            is_open: false,
        }
    }

    /// Marks the partition as open. Returns false if the node has begun to stop in the meantime.
    fn open(&mut self, replica: &Arc<Replica>) -> bool {
        let mut replica_set = self.partitions.replica_set.write();
        self.is_open = !replica_set.is_stopping;
        if self.is_open {
            let entry = ReplicaEntry::Open(replica.clone());
            replica_set.replicas.insert(self.group, entry);
        }
        self.is_open
    }
}

impl Drop for TransitionGuard<'_> {
    fn drop(&mut self) {
        if self.is_open {
            return;
        }
        let mut replica_set = self.partitions.replica_set.write();
        replica_set.replicas.remove(&self.group);
        self.partitions
            .node
            .set_replicas(replica_set.replicas.len());
    }
}
