//! Detects the first moment at which this node is an up-to-date voter of all its groups and has their archives. From
//! then on, stopping another node does not cost a group its majority or its history.

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use futures::future::join_all;
use ringtail_metadata::{
    METADATA_GROUP, Metadata, NodeState,
    reconcile::{PlacementReconciler, PlanOptions, ReplicaArchives},
};
use ringtail_proto::{GroupId, NodeId};
use ringtail_raft::{Group, RaftNode};
use ringtail_runtime::JobRunner;
use tokio::time::{sleep, timeout};

use super::RunningNode;

const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// A replica that has not heard from its leader for this long does not know how far behind it is.
const LEADER_CONTACT_AGE_MAX: Duration = Duration::from_secs(2);
/// A replica counts as current if it applies all committed entries within this time.
const APPLY_WAIT_MAX: Duration = Duration::from_secs(2);

impl RunningNode {
    /// Starts the job that sets `HealthView::has_caught_up`. The flag is never cleared, because a lost majority would
    /// otherwise take the remaining nodes out of service.
    pub(crate) fn watch_catch_up(&self, jobs: &mut JobRunner) {
        let (node, metadata) = (self.identity.node, self.metadata.clone().fail_fast());
        let raft = Arc::clone(&self.raft);
        let flag = Arc::clone(&self.health_view.has_caught_up);
        let archives = self.services.ring.replica_archives();
        jobs.spawn("catch-up", async move {
            while !has_caught_up(node, &metadata, &raft).await {
                sleep(CHECK_INTERVAL).await;
            }
            for group in metadata.view().hosted_by(node) {
                wait_for_archive(node, group, &raft, &*archives).await;
            }
            tracing::debug!("all replicas have caught up");
            flag.store(true, Ordering::Relaxed);
        });
    }
}

async fn has_caught_up(node: NodeId, metadata: &Metadata, raft: &RaftNode) -> bool {
    if metadata.read_barrier().await.is_err() || awaits_replicas(node, metadata) {
        return false;
    }
    let groups = metadata.view().hosted_by(node).into_iter();
    let groups = groups.chain([METADATA_GROUP]);
    let current = join_all(groups.map(|group| is_current(raft.group(group)))).await;
    current.into_iter().all(|is_current| is_current)
}

/// Returns `true` if the ring has yet to make this node a voter of a group, or to replace the voter of a lost node.
fn awaits_replicas(node: NodeId, metadata: &Metadata) -> bool {
    let view = metadata.view();
    let nodes = view.nodes();
    let own = view.node(node);
    if own.is_none_or(|own| own.state == NodeState::Joining) {
        return true;
    }
    let is_lost = |id: &NodeId| {
        view.node(*id)
            .is_some_and(|voter| voter.addresses.is_lost())
    };
    let is_moving = view.placement().values().any(|group| {
        let is_learner = group.target.contains(&node) && !group.voters.contains(&node);
        is_learner || group.voters.iter().any(is_lost)
    });
    let present = nodes.iter().map(|node| node.id).filter(|id| !is_lost(id));
    let plan = PlacementReconciler::plan(metadata, &present.collect(), PlanOptions::default());
    is_moving
        || plan
            .all
            .moves
            .iter()
            .any(|change| change.add.contains(&node))
}

async fn is_current(group: Option<Group>) -> bool {
    let Some(group) = group else {
        return false;
    };
    let age = group.leader_contact_age();
    if age.is_none_or(|age| age > LEADER_CONTACT_AGE_MAX) {
        return false;
    }
    let committed = group.committed().map(|position| position.index);
    let mut applied = group.watch_applied();
    let reached = applied.wait_for(|applied| applied.map(|position| position.index) >= committed);
    matches!(timeout(APPLY_WAIT_MAX, reached).await, Ok(Ok(_)))
}

/// Waits until the local replica has the archive files that it knows of now, or has moved to another node.
async fn wait_for_archive(
    node: NodeId,
    group: GroupId,
    raft: &RaftNode,
    archives: &dyn ReplicaArchives,
) {
    let applied = raft.group(group).and_then(|replica| replica.applied());
    let index = applied.map(|position| position.index).unwrap_or_default();
    while raft.group(group).is_some() && !archives.is_complete(node, group, index).await {
        sleep(CHECK_INTERVAL).await;
    }
}
