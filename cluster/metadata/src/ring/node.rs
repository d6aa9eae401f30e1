//! Nodes of the ring.

use std::net::SocketAddr;

use ringtail_proto::{NodeId, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::node_state::NodeState;

/// A node of the ring.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Node {
    /// The node's id, which is never reused.
    pub id: NodeId,
    /// The time at which the node joined.
    pub joined: UnixMillis,
    pub addresses: NodeAddresses,
    /// The failure zone. A group's replicas avoid sharing a zone. An empty string counts as a zone of its own.
    pub zone: String,
    /// The lifecycle state, which determines whether the node can hold groups.
    pub state: NodeState,
    /// The highest feature level that the node's binary supports; see [`crate::MetadataView::feature_level`].
    pub feature_level: u32,
}

impl Node {
    /// Returns true unless the node has left the ring.
    #[must_use]
    pub fn is_member(&self) -> bool {
        self.state != NodeState::Left
    }

    /// Returns true if groups can be placed on the node.
    #[must_use]
    pub fn is_active(&self) -> bool {
        self.state == NodeState::Active
    }
}

/// The suffix of a lost node's placeholder address. RFC 2606 guarantees that `.invalid` names never resolve.
const LOST_ADDRESS_SUFFIX: &str = "lost.invalid:1";

/// A node's addresses, each as `host:port`, or empty if the node does not listen for that purpose.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeAddresses {
    /// The address for beacons, the API and the dashboard.
    pub http: String,
    /// The public gRPC address.
    pub grpc: String,
    /// The address for the other nodes of the ring.
    pub peer: String,
}

impl NodeAddresses {
    /// Returns the addresses with their names.
    #[must_use]
    pub fn named(&self) -> [(&'static str, &str); 3] {
        [
            ("http address", &self.http),
            ("grpc address", &self.grpc),
            ("peer address", &self.peer),
        ]
    }

    /// Returns true if both have the same peer address. The client-facing addresses need not be unique: two machines
    /// can each serve visitors on their own loopback address.
    #[must_use]
    pub fn shares_peer_with(&self, other: &Self) -> bool {
        !self.peer.is_empty() && self.peer == other.peer
    }

    /// Returns the placeholder peer address for a node whose address was taken over by another node.
    #[must_use]
    pub fn lost_peer_address(node: NodeId) -> String {
        format!("node-{node}.{LOST_ADDRESS_SUFFIX}")
    }

    /// Returns true if the node is unreachable because another node has taken over its address.
    #[must_use]
    pub fn is_lost(&self) -> bool {
        self.peer.ends_with(LOST_ADDRESS_SUFFIX)
    }

    /// Returns from where other nodes can reach the peer address.
    #[must_use]
    pub fn peer_reachability(&self) -> PeerReachability {
        let Ok(address) = self.peer.parse::<SocketAddr>() else {
            // Host names are resolved by each machine, and a node without an address will announce one later.
            return PeerReachability::Anywhere;
        };
        match address.ip() {
            ip if ip.is_unspecified() => PeerReachability::Nowhere,
            ip if ip.is_loopback() => PeerReachability::SameMachine,
            _ => PeerReachability::Anywhere,
        }
    }
}

/// The locations from which a peer address is reachable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerReachability {
    /// The address is a wildcard listen address, to which no node can connect.
    Nowhere,
    /// Only nodes on the same machine can connect.
    SameMachine,
    /// Any node with a network route can connect.
    Anywhere,
}

/// Serializes addresses as `RegisterNode` stores them: without the peer address, which the first node reports with
/// `DescribeNode`.
pub(crate) mod without_peer {
    use super::NodeAddresses;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    #[derive(Serialize, Deserialize)]
    struct Addresses {
        http: String,
        grpc: String,
    }

    pub(crate) fn serialize<S: Serializer>(
        addresses: &NodeAddresses,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let NodeAddresses { http, grpc, .. } = addresses.clone();
        Addresses { http, grpc }.serialize(serializer)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<NodeAddresses, D::Error> {
        let Addresses { http, grpc } = Addresses::deserialize(deserializer)?;
        Ok(NodeAddresses {
            http,
            grpc,
            peer: String::new(),
        })
    }
}

/// The information that a node reports about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub struct NodeInfo {
    pub addresses: NodeAddresses,
    /// The node's failure zone.
    pub zone: String,
    /// The highest feature level that the node's binary supports.
    pub feature_level: u32,
}
