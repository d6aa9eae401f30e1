//! Node reachability for the reconcilers.

use std::{sync::Arc, time::Duration};

use ringtail_metadata::reconcile::NodeHealthSource;
use ringtail_peers::Peers;
use ringtail_proto::NodeId;

use crate::node_health::NodeHealthMonitor;

/// Reports the health of other nodes from the state of the peer connections.
#[derive(Clone)]
pub struct PeerHealth {
    /// The id of this node.
    pub node: NodeId,
    /// The connections to the other nodes.
    pub peers: Peers,
    /// The health of all nodes, as last polled.
    pub node_health: Arc<NodeHealthMonitor>,
}

impl NodeHealthSource for PeerHealth {
    fn connected_for(&self, node: NodeId) -> Option<Duration> {
        if node == self.node {
            Some(Duration::MAX)
        } else {
            self.peers.reached_for(node)
        }
    }

    fn may_lead(&self, node: NodeId) -> bool {
        self.node_health.may_lead(node)
    }
}
