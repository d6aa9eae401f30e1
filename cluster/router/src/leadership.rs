//! The abstraction that tracks a group's leader.

mod hinted;

use futures::{
    FutureExt as _,
    future::{BoxFuture, pending},
};
use ringtail_proto::NodeId;
use ringtail_raft::Group;
use tokio::sync::watch;

pub use hinted::HintedLeadership;

/// The leader of a group, as far as this node knows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Leader {
    /// This node.
    Here,
    /// Another node.
    Peer(NodeId),
    /// The leader is not known.
    #[default]
    Unknown,
}

impl Leader {
    /// Returns the leader if it is another node.
    #[must_use]
    pub const fn peer(self) -> Option<NodeId> {
        match self {
            Self::Peer(node) => Some(node),
            Self::Here | Self::Unknown => None,
        }
    }
}

/// Tracks the leader of one group, using the local replica or, if there is none, hints from other nodes.
pub trait GroupLeadership: Send + Sync + 'static {
    /// Returns the current leader.
    fn leader(&self) -> Leader;

    /// Completes when the leader differs from `seen`, immediately if it already does.
    fn changed(&self, seen: Leader) -> BoxFuture<'static, ()>;

    /// Reports that a node that was tried as the leader is not the leader or did not respond. The hint is the leader
    /// that the node named, if any.
    fn report_miss(&self, _tried: NodeId, _hint: Option<NodeId>) {}
}

/// A fixed leader.
impl GroupLeadership for Leader {
    fn leader(&self) -> Leader {
        *self
    }

    fn changed(&self, seen: Leader) -> BoxFuture<'static, ()> {
        if *self == seen {
            pending().boxed()
        } else {
            futures::future::ready(()).boxed()
        }
    }
}

/// A leader that is set through the channel's sender.
impl GroupLeadership for watch::Receiver<Leader> {
    fn leader(&self) -> Leader {
        *self.borrow()
    }

    fn changed(&self, seen: Leader) -> BoxFuture<'static, ()> {
        let mut leader = self.clone();
        async move {
            let is_changed = leader.wait_for(|leader| *leader != seen).await.is_ok();
            // The sender is gone, so the leader never changes again.
            if !is_changed {
                pending::<()>().await;
            }
        }
        .boxed()
    }
}

/// The leadership of a group that has a replica on this node.
pub struct RaftLeadership {
    node: NodeId,
    group: Group,
}

impl RaftLeadership {
    /// Creates a view of the group's leadership from the given node.
    #[must_use]
    pub const fn new(node: NodeId, group: Group) -> Self {
        Self { node, group }
    }
}

impl GroupLeadership for RaftLeadership {
    fn leader(&self) -> Leader {
        leader_of(self.node, &self.group.watch_leadership().current())
    }

    fn changed(&self, seen: Leader) -> BoxFuture<'static, ()> {
        let (node, mut watch) = (self.node, self.group.watch_leadership());
        async move {
            while let Some(current) = watch.changed().await {
                if leader_of(node, &current) != seen {
                    return;
                }
            }
            // The group has stopped.
            pending::<()>().await;
        }
        .boxed()
    }
}

fn leader_of(node: NodeId, leadership: &ringtail_raft::Leadership) -> Leader {
    match leadership.leader {
        _ if leadership.is_leader => Leader::Here,
        Some(leader) if leader != node => Leader::Peer(leader),
        Some(_) | None => Leader::Unknown,
    }
}
