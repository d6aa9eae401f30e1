//! All partitions of one node.

use std::{
    any::Any,
    collections::{BTreeMap, BTreeSet},
    num::NonZeroUsize,
    sync::Arc,
    thread::available_parallelism,
};

use futures::{
    StreamExt as _, TryStreamExt as _,
    future::{join_all, try_join_all},
    stream,
};
use parking_lot::RwLock;
use ringtail_proto::{GroupId, SiteGeneration, SiteId, UnixMillis};
use ringtail_raft::{Group, RaftNode};
use ringtail_ring::SlotTable;
use ringtail_runtime::{BlockingTask, Clock, boxed, spawn_blocking};
use tokio::task::JoinHandle;

use crate::{
    MemoryBudget,
    checkpoint::maintenance::MaintenanceReport,
    error::PartitionError,
    machine::SiteMachine,
    options::PartitionOptions,
    replica::Replica,
    site::site_actor::{CheckpointSummary, Hash, View, ViewAt},
    site_hashes::SiteHashes,
    state::{context::PartitionDeps, node_state::SharedNodeState},
    status::PartitionStatus,
};

/// All partitions of one node. They can be opened and closed at runtime, are addressed by site, and shut down together.
pub struct Partitions {
    pub(crate) machine: Arc<dyn SiteMachine>,
    pub(crate) deps: PartitionDeps,
    pub(crate) options: PartitionOptions,
    pub(crate) node: Arc<SharedNodeState>,
    pub(crate) replica_set: RwLock<ReplicaSet>,
}

impl Partitions {
    /// Returns the node's clock.
    #[must_use]
    pub fn clock(&self) -> &dyn Clock {
        &*self.deps.clock
    }

    /// Opens the partitions that this node hosts. Each reads its durable index, replays the log after it and starts its
    /// maintenance task.
    ///
    /// # Errors
    /// Fails if a durable index, a row or an entry cannot be read, or if Raft cannot open a group.
    #[boxed]
    pub async fn open(
        raft: &RaftNode,
        slots: SlotTable,
        hosted: BTreeSet<GroupId>,
        machine: Arc<dyn SiteMachine>,
        deps: PartitionDeps,
        options: PartitionOptions,
    ) -> Result<Arc<Self>, PartitionError> {
        let node = Arc::new(SharedNodeState::new(slots, &options));
        let partitions = Arc::new(Self {
            machine,
            deps,
            options,
            node,
            replica_set: RwLock::default(),
        });
        let opening = hosted
            .into_iter()
            .map(|group| partitions.open_replica(raft, group))
            .collect();
        let concurrency = available_parallelism().map_or(1, NonZeroUsize::get);
        open_all(opening, concurrency).await?;
        Ok(partitions)
    }

    /// Returns the memory budget of the node's sites.
    #[must_use]
    pub fn memory(&self) -> &MemoryBudget {
        &self.node.memory
    }

    /// Returns the partitions that are open on this node.
    #[must_use]
    pub fn hosted(&self) -> BTreeSet<GroupId> {
        let replicas = self.replicas();
        replicas
            .iter()
            .map(|replica| replica.partition.group)
            .collect()
    }

    /// Returns the groups that this node leads.
    #[must_use]
    pub fn led(&self) -> BTreeSet<GroupId> {
        let mut groups = self.hosted();
        groups.retain(|group| self.is_leader(*group));
        groups
    }

    /// Returns the sites that have received events since the last call, in arbitrary order.
    #[must_use]
    pub fn take_written_sites(&self) -> Vec<SiteId> {
        let replicas = self.replicas();
        replicas
            .iter()
            .flat_map(|replica| std::mem::take(&mut *replica.partition.sites.written.lock()))
            .collect()
    }

    /// Returns true if a read has found damage in a group's rows on this node.
    #[must_use]
    pub fn is_damaged(&self, group: GroupId) -> bool {
        self.deps.store.is_damaged(group)
    }

    /// Returns the mapping from sites to partitions.
    #[must_use]
    pub fn slots(&self) -> Arc<SlotTable> {
        Arc::clone(&self.node.layout.read().slots)
    }

    /// Returns the Raft group of a partition.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn group(&self, group: GroupId) -> Result<Group, PartitionError> {
        Ok(self.replica(group)?.raft.clone())
    }

    /// Returns the highest leader timestamp that a partition has applied.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn leader_time(&self, group: GroupId) -> Result<UnixMillis, PartitionError> {
        Ok(self.replica(group)?.partition.applied().1)
    }

    /// Bootstraps a single-node ring by making this node the only member of each given group that has no members yet.
    ///
    /// # Errors
    /// Fails if a partition is not on this node or its group has stopped.
    #[boxed]
    pub async fn initialize_single(&self, groups: BTreeSet<GroupId>) -> Result<(), PartitionError> {
        for group in groups {
            self.group(group)?.initialize_single().await?;
        }
        Ok(())
    }

    /// Waits until every open group has a leader and has applied all previously committed entries.
    ///
    /// # Errors
    /// Fails if a group has stopped.
    #[boxed]
    pub async fn ready(&self) -> Result<(), PartitionError> {
        let replicas = self.replicas();
        try_join_all(replicas.iter().map(|replica| replica.raft.ready())).await?;
        Ok(())
    }

    /// Returns a consistent view of the in-memory state and the rows of a site's generation.
    ///
    /// # Errors
    /// Returns [`PartitionError::NotHere`], [`PartitionError::NotInitialized`], [`PartitionError::NotBuilt`] or
    /// [`PartitionError::Damaged`] if the query must go to another node, and [`PartitionError::Overloaded`] if too many
    /// queries are waiting. Other errors mean that the site cannot be loaded.
    ///
    /// # Panics
    /// Panics if the site machine's views are not of type `V`.
    pub async fn view<V: 'static>(
        &self,
        site: SiteGeneration,
    ) -> Result<ViewAt<V>, PartitionError> {
        Ok(self.untyped_view(site).await?.typed())
    }

    #[boxed]
    async fn untyped_view(
        &self,
        site: SiteGeneration,
    ) -> Result<ViewAt<Box<dyn Any + Send + Sync>>, PartitionError> {
        let replica = self.replica_for_site(site.site)?;
        let partition = &replica.partition;
        // The only replica keeps serving the rows that it can read.
        if self.is_damaged(partition.group) && replica.raft.members().voters.len() > 1 {
            return Err(PartitionError::Damaged(partition.group));
        }
        let _permit = replica.permit()?;
        let _access = partition.acquire_shared().await?;
        partition.check_initialized()?;
        partition.check_active(site)?;
        let view = partition.sites.request(site, || View).await?;
        // A split in the meantime has discarded the site's unwritten changes.
        self.check_sites(partition.group, [site.site])?;
        view.map_err(|error| partition.site_error(site, error))
    }

    /// Checkpoints a site now and merges its late events. Afterwards, the rows and rollups include every entry applied
    /// before the call.
    ///
    /// # Errors
    /// Fails if the store rejects the write. No state is lost.
    #[boxed]
    pub async fn checkpoint_site(&self, site: SiteId) -> Result<CheckpointSummary, PartitionError> {
        let partition = &self.replica_for_site(site)?.partition;
        let _access = partition.acquire_shared().await?;
        let mut all = CheckpointSummary::default();
        for site in partition.active_generations().for_site(site) {
            all.add(partition.checkpoint_site(site).await?);
        }
        Ok(all)
    }

    /// Returns the canonical hash of the state of a site's generation.
    ///
    /// # Errors
    /// Fails if the site cannot be loaded.
    #[boxed]
    pub async fn state_hash(&self, site: SiteGeneration) -> Result<[u8; 32], PartitionError> {
        let partition = &self.replica_for_site(site.site)?.partition;
        let _access = partition.acquire_shared().await?;
        partition.check_initialized()?;
        partition.check_active(site)?;
        let hash = partition.sites.request(site, || Hash).await?;
        let hash = hash.map_err(|error| partition.site_error(site, error))?;
        Ok(hash.hash)
    }

    /// Returns the canonical hashes of all sites of a partition at one index, pausing apply in the meantime. Replicas
    /// at the same index return the same hashes.
    ///
    /// # Errors
    /// Fails if the partition is not on this node or not initialized, or if a site cannot be loaded.
    #[boxed]
    pub async fn site_hashes(&self, group: GroupId) -> Result<SiteHashes, PartitionError> {
        self.replica(group)?.partition.site_hashes().await
    }

    /// Runs one maintenance round for every partition now.
    ///
    /// # Errors
    /// Fails if the store or a group has failed.
    #[boxed]
    pub async fn run_maintenance(&self) -> Result<Vec<MaintenanceReport>, PartitionError> {
        run_maintenance_rounds(&self.replicas(), false).await
    }

    /// Checkpoints every dirty site and advances all durable indexes as far as possible, even if that is not due yet.
    /// The logs can then be purged up to those indexes.
    ///
    /// # Errors
    /// Fails if the store or a group has failed.
    #[boxed]
    pub async fn checkpoint_all(&self) -> Result<Vec<MaintenanceReport>, PartitionError> {
        run_maintenance_rounds(&self.replicas(), true).await
    }

    /// Like [`Self::checkpoint_all`], for one group.
    ///
    /// # Errors
    /// Fails if the partition is not on this node, or if the store or the group has failed.
    #[boxed]
    pub async fn checkpoint_group(
        &self,
        group: GroupId,
    ) -> Result<MaintenanceReport, PartitionError> {
        self.replica(group)?.maintenance.run_once(true).await
    }

    /// Advances a group's durable index as far as its existing checkpoints allow.
    ///
    /// # Errors
    /// See [`Self::checkpoint_group`].
    #[boxed]
    pub async fn advance_durable_index(&self, group: GroupId) -> Result<(), PartitionError> {
        self.replica(group)?
            .maintenance
            .advance_durable_index(true)
            .await
            .map(drop)
    }

    /// Returns the status of each partition, sorted by group.
    #[must_use]
    pub fn status(&self) -> Vec<PartitionStatus> {
        let replicas = self.replicas();
        replicas.iter().map(|replica| replica.status()).collect()
    }

    /// Waits until a partition stops or the store rejects all writes, and returns the reason. Both require a restart.
    /// Never resolves while the node is healthy.
    #[boxed]
    pub async fn failed(&self) -> String {
        self.node.failure.wait().await
    }

    /// Stops maintenance, checkpoints every dirty site, advances all durable indexes and stops all actors. Call this
    /// after the last proposal and before Raft is shut down.
    ///
    /// The future can be dropped at a deadline. Maintenance and actors then stop without writing the remaining sites.
    ///
    /// # Errors
    /// Fails if a write fails. The unwritten changes are still in the log.
    #[boxed]
    pub async fn shutdown(&self) -> Result<(), PartitionError> {
        self.replica_set.write().is_stopping = true;
        self.node.checkpoint_pacing.lift();
        let replicas = self.replicas();
        let stopped = replicas
            .iter()
            .filter_map(|replica| replica.stop_maintenance());
        let mut shutdown_guard = ShutdownGuard {
            partitions: Some(self),
            loops: stopped.collect(),
        };
        for running in &mut shutdown_guard.loops {
            if let Err(error) = running.await {
                tracing::error!(%error, "checkpoint: the maintenance task of a partition failed");
            }
        }
        let result = run_maintenance_rounds(&replicas, true).await;
        shutdown_guard.partitions = None;
        if self.stop_actors().await.is_err() {
            tracing::error!("aggregate: failed to stop the actor threads");
        }
        result.map(drop)
    }

    /// Stops all actors. The result is ready once their threads have exited.
    fn stop_actors(&self) -> BlockingTask<()> {
        for replica in self.replicas() {
            replica.partition.sites.clear();
        }
        let spawner = self.deps.spawner.clone();
        spawn_blocking(move || spawner.stop())
    }

    pub(crate) fn replica_for_site(&self, site: SiteId) -> Result<Arc<Replica>, PartitionError> {
        let group = self.slots().group_of(site);
        self.check_sites(group, [site])?;
        self.replica(group)
    }
}

async fn run_maintenance_rounds(
    replicas: &[Arc<Replica>],
    is_forced: bool,
) -> Result<Vec<MaintenanceReport>, PartitionError> {
    let rounds = replicas
        .iter()
        .map(|replica| replica.maintenance.run_once(is_forced));
    // Let every round finish, even if another one fails.
    join_all(rounds).await.into_iter().collect()
}

/// Opens a limited number of groups at a time, to bound the memory used for replaying their logs.
async fn open_all<T, E>(
    opening: Vec<impl Future<Output = Result<T, E>>>,
    concurrency: usize,
) -> Result<Vec<T>, E> {
    let opened = stream::iter(opening).buffer_unordered(concurrency);
    opened.try_collect().await
}

/// Stops maintenance and actors if the graceful shutdown is cancelled.
struct ShutdownGuard<'a> {
    /// `None` once the graceful shutdown has completed.
    partitions: Option<&'a Partitions>,
    loops: Vec<JoinHandle<()>>,
}

impl Drop for ShutdownGuard<'_> {
    fn drop(&mut self) {
        let Some(partitions) = self.partitions else {
            return;
        };
        tracing::warn!(
            "checkpoint: stopping without writing all sites; their changes remain in the log"
        );
        for running in &self.loops {
            running.abort();
        }
        // The threads exit on their own, so there is no need to wait for them.
        drop(partitions.stop_actors());
    }
}

/// The partitions on this node.
#[derive(Default)]
pub(crate) struct ReplicaSet {
    pub(crate) replicas: BTreeMap<GroupId, ReplicaEntry>,
    /// Set when the node is stopping, after which no partition is opened.
    pub(crate) is_stopping: bool,
}

pub(crate) enum ReplicaEntry {
    Open(Arc<Replica>),
    /// The partition is being opened or closed.
    Changing,
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[tokio::test]
    async fn open_all_limits_concurrency_and_fails_on_any_error() {
        let (open, max) = (AtomicUsize::new(0), AtomicUsize::new(0));
        let (open, max) = (&open, &max);
        let opening = |number: usize| async move {
            max.fetch_max(open.fetch_add(1, Ordering::Relaxed) + 1, Ordering::Relaxed);
            tokio::task::yield_now().await;
            open.fetch_sub(1, Ordering::Relaxed);
            if number == 16 {
                Err(number)
            } else {
                Ok(number)
            }
        };
        let mut opened = open_all((0..16).map(opening).collect(), 3).await;
        if let Ok(opened) = &mut opened {
            opened.sort_unstable();
        }
        assert_eq!(opened, Ok((0..16).collect()));
        assert_eq!(max.load(Ordering::Relaxed), 3);
        assert_eq!(open_all(vec![opening(16)], 3).await, Err(16));
    }
}
