//! The manager that opens and closes replicas according to the placement.

mod child_replica;
mod splits;

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use parking_lot::Mutex;
use ringtail_metadata::Metadata;
use ringtail_partition::{PartitionError, Partitions};
use ringtail_proto::{GroupId, NodeId};
use ringtail_raft::{Group, RaftNode};
use ringtail_ring::SlotTable;
use ringtail_router::{GroupRoute, RaftLog, ReplicatedLog, Router};
use ringtail_runtime::boxed;
use tokio::{task::JoinHandle, time::timeout};

use crate::{RouteLeadership, SuspendedReplicas};

/// The interval between retries of a failed open or close.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Wraps a replica's log for the router. Tests use this to inject faults.
pub type LogFactory = Arc<dyn Fn(RaftLog) -> Arc<dyn ReplicatedLog> + Send + Sync>;

/// Opens and closes the replicas that the placement assigns to one node.
pub struct ReplicaManager {
    /// The id of this node.
    pub node: NodeId,
    /// The source of the placement.
    pub metadata: Metadata,
    /// The Raft node that runs the groups.
    pub raft: Arc<RaftNode>,
    /// The state machines of the groups.
    pub partitions: Arc<Partitions>,
    /// Creates the router's view of a replica's log.
    pub log_factory: LogFactory,
    /// Groups that are not hosted here but may still have data on this node.
    pub orphaned: OrphanedGroups,
    /// Groups whose data on this node is to be deleted and received again.
    pub discarded: DiscardedReplicas,
    /// Groups that are closed for a repair.
    pub suspended: SuspendedReplicas,
}

/// The damaged replicas that wait for the deletion of their data.
#[derive(Default)]
pub struct DiscardedReplicas(Mutex<BTreeSet<GroupId>>);

impl DiscardedReplicas {
    pub(crate) fn insert(&self, group: GroupId) {
        if self.0.lock().insert(group) {
            tracing::warn!(%group, "discarding a damaged replica, which its leader will send again");
        }
    }
}

/// Groups for which a node may still store a log or rows that it no longer needs.
pub struct OrphanedGroups(Mutex<BTreeSet<GroupId>>);

impl OrphanedGroups {
    /// Marks every group as possibly orphaned, because the previous process may have stopped between closing a replica
    /// and deleting its data.
    #[must_use]
    pub fn all(slots: &SlotTable) -> Self {
        Self(Mutex::new(slots.partitions().into_keys().collect()))
    }
}

impl ReplicaManager {
    /// Returns the current route to every partition, for starting the router, and the tasks that keep the routes up to
    /// date.
    #[must_use]
    pub fn routes(&self) -> (Vec<GroupRoute>, Vec<JoinHandle<()>>) {
        let groups = self.partitions.slots().partitions().into_keys();
        groups.map(|group| self.route(group)).unzip()
    }

    fn route(&self, group: GroupId) -> (GroupRoute, JoinHandle<()>) {
        let (leadership, follower) = RouteLeadership::start(
            self.node,
            group,
            Arc::clone(&self.raft),
            self.metadata.clone(),
        );
        let route = GroupRoute {
            group,
            leadership: Arc::new(leadership),
            log: self.raft.group(group).and_then(|replica| self.log(replica)),
        };
        (route, follower)
    }

    /// Returns true if this node may store a log or rows of a group that is not open here.
    #[must_use]
    pub fn is_orphaned(&self, group: GroupId) -> bool {
        self.orphaned.0.lock().contains(&group)
    }

    /// Opens, closes and splits replicas, and notifies the router. Runs until it is aborted.
    #[boxed]
    pub async fn run(self: Arc<Self>, router: Router) {
        // The child of which a copy is being made.
        let copying_child = Mutex::new(None);
        tokio::join!(
            self.follow_layout(&router),
            self.follow_placement(&router, &copying_child),
            self.copy_children(&router, &copying_child),
            self.lead_splits(),
            self.remove_foreign_rows(),
        );
    }

    async fn follow_placement(&self, router: &Router, copying_child: &Mutex<Option<GroupId>>) {
        let mut changes = self.metadata.changes();
        loop {
            changes.mark_unchanged();
            self.reconcile(router, copying_child).await;
            self.suspended.confirm_closed(&self.partitions.hosted());
            self.remove_discarded().await;
            self.remove_orphaned().await;
            // Wait for a change or the retry interval. A closed channel means that the node is stopping.
            let _ = timeout(RETRY_INTERVAL, changes.changed()).await;
        }
    }

    async fn reconcile(&self, router: &Router, copying_child: &Mutex<Option<GroupId>>) {
        let desired = &self.metadata.view().hosted_by(self.node) - &*self.discarded.0.lock();
        let desired = &desired - &self.suspended.groups();
        let hosted = self.partitions.hosted();
        let ready = self.metadata.view().ready_to_open(self.node);
        for group in desired.difference(&hosted) {
            if !ready.contains(group)
                || !router.has_route(*group)
                || *copying_child.lock() == Some(*group)
            {
                continue;
            }
            match self.partitions.open_replica(&self.raft, *group).await {
                Ok(opened) => {
                    tracing::info!(%group, "replica opened");
                    set_local(router, *group, self.log(opened));
                }
                Err(error) => tracing::warn!(%group, %error, "failed to open replica"),
            }
        }
        for group in hosted.difference(&desired) {
            set_local(router, *group, None);
            self.orphaned.0.lock().insert(*group);
            let closing = self.raft.close_group(*group);
            match self.partitions.close_replica(*group, closing).await {
                Ok(()) => tracing::info!(%group, "replica closed"),
                Err(error) => tracing::warn!(%group, %error, "failed to close replica"),
            }
        }
    }

    /// Deletes the log and rows of discarded replicas once they are closed. The next round opens them empty.
    async fn remove_discarded(&self) {
        let closed = &*self.discarded.0.lock() - &self.partitions.hosted();
        for group in closed {
            self.remove_listed(group, &self.discarded.0).await;
        }
    }

    /// Deletes the log and rows of groups that were moved off this node.
    async fn remove_orphaned(&self) {
        let is_due = |group: &GroupId| {
            let desired = self.metadata.view().hosted_by(self.node);
            !desired.contains(group) && !self.partitions.hosted().contains(group)
        };
        let orphaned: Vec<GroupId> = {
            let hosted = self.partitions.hosted();
            let mut orphaned = self.orphaned.0.lock();
            orphaned.retain(|group| !hosted.contains(group));
            orphaned.iter().copied().filter(is_due).collect()
        };
        // A closed group acknowledges nothing on this node. Its data can therefore be deleted if, after a read barrier,
        // the group is still placed elsewhere: the barrier would also reveal a move back to this node.
        if orphaned.is_empty() || self.metadata.read_barrier().await.is_err() {
            return;
        }
        for group in orphaned.into_iter().filter(is_due) {
            self.remove_listed(group, &self.orphaned.0).await;
        }
    }

    /// Deletes a replica's log and rows, and then removes the group from `list`.
    async fn remove_listed(&self, group: GroupId, list: &Mutex<BTreeSet<GroupId>>) {
        match self.remove_group(group).await {
            Ok(()) => drop(list.lock().remove(&group)),
            Err(error) => {
                tracing::warn!(%group, %error, "failed to delete the data of a replica; will retry")
            }
        }
    }

    async fn remove_group(&self, group: GroupId) -> Result<(), PartitionError> {
        self.raft.forget_group(group).await?;
        self.partitions.remove_replica_data(group).await
    }

    /// Returns the router's view of a replica's log, or `None` if the replica is closed.
    fn log(&self, replica: Group) -> Option<Arc<dyn ReplicatedLog>> {
        let fence = Arc::new(splits::RouterFence(
            self.partitions.fence(replica.id()).ok()?,
        ));
        let (id, partitions) = (replica.id(), Arc::clone(&self.partitions));
        let leader_time = Arc::new(move || partitions.leader_time_min(id).unwrap_or_default());
        Some((self.log_factory)(
            RaftLog::new(replica, leader_time).with_fence(fence),
        ))
    }
}

fn set_local(router: &Router, group: GroupId, log: Option<Arc<dyn ReplicatedLog>>) {
    if let Err(error) = router.set_local(group, log) {
        tracing::error!(%group, %error, "the router does not know the group");
    }
}
