//! The leadership of a group, as known to this node.

use openraft::ServerState;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::metrics::RaftServerMetrics;
use openraft::type_config::alias::WatchReceiverOf;
use ringtail_proto::NodeId;
use ringtail_runtime::boxed;

use crate::types::TypeConfig;

/// The leadership of a group, as known to this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leadership {
    /// The term that these values refer to.
    pub term: u64,
    /// The leader, if there is one.
    pub leader: Option<NodeId>,
    /// True if this node is the leader.
    pub is_leader: bool,
}

/// A watcher for the leadership changes of a group.
pub struct LeadershipWatch {
    metrics: WatchReceiverOf<TypeConfig, RaftServerMetrics<TypeConfig>>,
    seen: Option<Leadership>,
}

impl LeadershipWatch {
    pub(crate) fn new(metrics: WatchReceiverOf<TypeConfig, RaftServerMetrics<TypeConfig>>) -> Self {
        Self {
            metrics,
            seen: None,
        }
    }

    /// Returns the current leadership.
    #[must_use]
    pub fn current(&self) -> Leadership {
        let metrics = self.metrics.borrow_watched();
        let is_leader =
            metrics.state == ServerState::Leader && metrics.current_leader == Some(metrics.id);
        Leadership {
            term: metrics.vote.leader_id.term,
            leader: metrics.current_leader.map(NodeId),
            is_leader,
        }
    }

    /// Waits until the leadership differs from the value last returned; the first call returns immediately. Returns
    /// `None` once the group has stopped.
    #[boxed]
    pub async fn changed(&mut self) -> Option<Leadership> {
        loop {
            let current = self.current();
            if self.seen != Some(current) {
                self.seen = Some(current);
                return Some(current);
            }
            self.metrics.changed().await.ok()?;
        }
    }
}
