//! Leader tracking for a group, with or without a local replica.

use std::{sync::Arc, time::Duration};

use futures::{
    FutureExt as _,
    future::{BoxFuture, pending},
};
use ringtail_metadata::Metadata;
use ringtail_proto::{GroupId, NodeId};
use ringtail_raft::{Group, RaftNode};
use ringtail_router::{GroupLeadership, HintedLeadership, Leader, RaftLeadership};
use tokio::{
    sync::watch,
    task::JoinHandle,
    time::{sleep, timeout},
};

/// How often a node without a replica checks whether one has been opened.
const REPLICA_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The same interval during the switch of a split, for which events wait.
const SWITCH_POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The delay before a stopped group is checked again.
const STOPPED_PAUSE: Duration = Duration::from_millis(100);

/// A group's leader according to the local replica or, if there is none, according to the group's voters.
#[derive(Clone)]
pub struct RouteLeadership {
    /// The leader that the local replica reports, or `None` if there is no local replica.
    replica: watch::Receiver<Option<Leader>>,
    hinted: Arc<HintedLeadership>,
}

impl RouteLeadership {
    /// Returns the leadership for the router and the task that keeps it up to date.
    #[must_use]
    pub fn start(
        node: NodeId,
        group: GroupId,
        raft: Arc<RaftNode>,
        metadata: Metadata,
    ) -> (Self, JoinHandle<()>) {
        let (sender, replica) = watch::channel(None);
        let hinted = Arc::new(HintedLeadership::new(Vec::new()));
        let tracker = LeaderTracker {
            node,
            group,
            raft,
            metadata,
            replica: sender,
            hinted: Arc::clone(&hinted),
        };
        (Self { replica, hinted }, tokio::spawn(tracker.run()))
    }
}

impl GroupLeadership for RouteLeadership {
    fn leader(&self) -> Leader {
        self.replica
            .borrow()
            .unwrap_or_else(|| self.hinted.leader())
    }

    fn changed(&self, seen: Leader) -> BoxFuture<'static, ()> {
        let mut this = self.clone();
        async move {
            loop {
                let is_hinted = this.replica.borrow_and_update().is_none();
                if this.leader() != seen {
                    return;
                }
                tokio::select! {
                    changed = this.replica.changed() => if changed.is_err() {
                        // The node is stopping, so there will be no further changes.
                        pending::<()>().await;
                    },
                    () = this.hinted.changed(seen), if is_hinted => return,
                }
            }
        }
        .boxed()
    }

    fn report_miss(&self, target: NodeId, hint: Option<NodeId>) {
        self.hinted.report_miss(target, hint);
    }
}

/// Tracks the leader of one group.
struct LeaderTracker {
    node: NodeId,
    group: GroupId,
    raft: Arc<RaftNode>,
    metadata: Metadata,
    replica: watch::Sender<Option<Leader>>,
    hinted: Arc<HintedLeadership>,
}

impl LeaderTracker {
    async fn run(self) {
        loop {
            match self.raft.group(self.group) {
                Some(group) => self.follow(&group).await,
                None => self.follow_voters().await,
            }
        }
    }

    /// Publishes the local replica's leader until the replica is closed.
    async fn follow(&self, group: &Group) {
        let leadership = RaftLeadership::new(self.node, group.clone());
        let mut changes = group.watch_leadership();
        while changes.changed().await.is_some() {
            self.publish(Some(leadership.leader()));
            self.metadata.view().reschedule_group(self.group);
        }
        self.publish(Some(Leader::Unknown));
        // A stopped group is removed from the table shortly afterwards, but a failed group stays in it.
        sleep(STOPPED_PAUSE).await;
    }

    /// Uses the voters as leader candidates. A voter that is not the leader responds with a hint.
    async fn follow_voters(&self) {
        let mut changes = self.metadata.changes();
        changes.mark_unchanged();
        let placement = self.metadata.view().placement();
        let voters = placement.get(&self.group).map(|entry| entry.voters.clone());
        let mut others = voters.unwrap_or_default();
        others.retain(|node| *node != self.node);
        self.hinted.set_hosts(others);
        self.publish(None);
        // Wait for a metadata change or the poll interval.
        let is_switching = self
            .metadata
            .view()
            .switching_split()
            .is_some_and(|it| it.child == self.group);
        let _ = timeout(
            if is_switching {
                SWITCH_POLL_INTERVAL
            } else {
                REPLICA_POLL_INTERVAL
            },
            changes.changed(),
        )
        .await;
    }

    fn publish(&self, leader: Option<Leader>) {
        self.replica
            .send_if_modified(|known| std::mem::replace(known, leader) != leader);
    }
}
