//! Opens and closes replicas as the placement says.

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

use crate::RouteLeadership;

/// How often what could not be opened or closed is tried again.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// How a replica's log is shown to the router; a seam, so that tests can put a fault in between.
pub type LogOf = Arc<dyn Fn(RaftLog) -> Arc<dyn ReplicatedLog> + Send + Sync>;

/// Hosts what the placement sends to one node.
pub struct Hosting {
    /// The node.
    pub node: NodeId,
    /// Say what belongs here.
    pub metadata: Metadata,
    /// Has the groups.
    pub raft: Arc<RaftNode>,
    /// Have the state of the groups.
    pub partitions: Arc<Partitions>,
    /// How the router sees a replica.
    pub log_of: LogOf,
    /// What groups that are not here may have left.
    pub left: Leftovers,
}

/// Groups of which a node may have log or rows that it need not keep.
pub struct Leftovers(Mutex<BTreeSet<GroupId>>);

impl Leftovers {
    /// Of any group: the last process may have stopped between leaving one and forgetting it.
    #[must_use]
    pub fn of_any(slots: &SlotTable) -> Self {
        Self(Mutex::new(slots.partitions().into_keys().collect()))
    }
}

impl Hosting {
    /// The way to every partition as it is now, for the router's start, and the tasks that keep the ways true.
    #[must_use]
    pub fn routes(&self) -> (Vec<GroupRoute>, Vec<JoinHandle<()>>) {
        let groups = self.partitions.slots().partitions().into_keys();
        let route = |group| {
            let raft = Arc::clone(&self.raft);
            let (leadership, follower) =
                RouteLeadership::start(self.node, group, raft, self.metadata.clone());
            let route = GroupRoute {
                group,
                leadership: Arc::new(leadership),
                log: self.raft.group(group).map(|replica| self.log(replica)),
            };
            (route, follower)
        };
        groups.map(route).unzip()
    }

    /// True when this node may have log or rows of a group that is not open here.
    #[must_use]
    pub fn has_leftovers(&self, group: GroupId) -> bool {
        self.left.0.lock().contains(&group)
    }

    /// Opens, closes, and tells the router; runs until it is aborted.
    #[boxed]
    pub async fn run(self: Arc<Self>, router: Router) {
        let mut changes = self.metadata.changes();
        loop {
            changes.mark_unchanged();
            self.look(&router).await;
            self.forget().await;
            // Whichever comes first. A closed channel means that the node stops.
            let _ = timeout(RETRY_INTERVAL, changes.changed()).await;
        }
    }

    async fn look(&self, router: &Router) {
        let wanted = self.metadata.view().hosted_by(self.node);
        let hosted = self.partitions.hosted();
        for group in wanted.difference(&hosted) {
            match self.partitions.open_replica(&self.raft, *group).await {
                Ok(opened) => {
                    tracing::info!(%group, "replica opened");
                    set_local(router, *group, Some(self.log(opened)));
                }
                Err(error) => tracing::warn!(%group, %error, "replica cannot be opened"),
            }
        }
        for group in hosted.difference(&wanted) {
            set_local(router, *group, None);
            self.left.0.lock().insert(*group);
            let closing = self.raft.close_group(*group);
            match self.partitions.close_replica(*group, closing).await {
                Ok(()) => tracing::info!(%group, "replica closed"),
                Err(error) => tracing::warn!(%group, %error, "replica cannot be closed"),
            }
        }
    }

    /// Gives up log and rows of groups that have left this node.
    async fn forget(&self) {
        let is_due = |group: &GroupId| {
            let wanted = self.metadata.view().hosted_by(self.node);
            !wanted.contains(group) && !self.partitions.hosted().contains(group)
        };
        let left: Vec<GroupId> = {
            let hosted = self.partitions.hosted();
            let mut left = self.left.0.lock();
            left.retain(|group| !hosted.contains(group));
            left.iter().copied().filter(is_due).collect()
        };
        // Nothing is acknowledged here for a group that is closed. So whoever hears now that it does not belong here may
        // forget it: if it was to come back, this node would hear of that, too.
        if left.is_empty() || self.metadata.read_barrier().await.is_err() {
            return;
        }
        for group in left.into_iter().filter(is_due) {
            match self.forget_group(group).await {
                Ok(()) => drop(self.left.0.lock().remove(&group)),
                Err(error) => {
                    tracing::warn!(%group, %error, "what is left of a replica stays for now");
                }
            }
        }
    }

    async fn forget_group(&self, group: GroupId) -> Result<(), PartitionError> {
        self.raft.forget_group(group).await?;
        self.partitions.remove_replica_data(group).await
    }

    /// A replica's log as the router sees it.
    fn log(&self, replica: Group) -> Arc<dyn ReplicatedLog> {
        let (id, partitions) = (replica.id(), Arc::clone(&self.partitions));
        let stamp = Arc::new(move || partitions.leader_time(id).unwrap_or_default());
        (self.log_of)(RaftLog::new(replica, stamp))
    }
}

fn set_local(router: &Router, group: GroupId, log: Option<Arc<dyn ReplicatedLog>>) {
    if let Err(error) = router.set_local(group, log) {
        tracing::error!(%group, %error, "the router does not know the group");
    }
}
