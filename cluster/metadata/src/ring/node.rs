//! Nodes of the ring.

use std::net::SocketAddr;

use ringtail_proto::{NodeId, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::node_state::NodeState;

/// A node of the ring.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    /// Its id, never used again.
    pub id: NodeId,
    /// When it joined.
    pub joined: UnixMillis,
    /// Where it answers.
    pub addresses: NodeAddresses,
    /// Where it stands; replicas of a group avoid sharing a zone. Empty: a zone of its own.
    pub zone: String,
    /// Whether it may hold groups.
    pub state: NodeState,
    /// The newest feature that its binary knows; see [`crate::Directory::feature_level`].
    pub feature_level: u32,
}

impl Node {
    /// True for all but those that left.
    #[must_use]
    pub fn is_member(&self) -> bool {
        self.state != NodeState::Left
    }

    /// True when groups may be placed on it.
    #[must_use]
    pub fn is_active(&self) -> bool {
        self.state == NodeState::Active
    }
}

/// RFC 2606 keeps names that end so from ever meaning a machine.
const NOWHERE: &str = "lost.invalid:1";

/// Where a node answers, each as `host:port`; empty when it does not.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeAddresses {
    /// Beacons, API, dashboard.
    pub http: String,
    /// Public gRPC.
    pub grpc: String,
    /// The other nodes of the ring.
    pub peer: String,
}

impl NodeAddresses {
    /// The addresses with their names.
    #[must_use]
    pub fn named(&self) -> [(&'static str, &str); 3] {
        [
            ("http address", &self.http),
            ("grpc address", &self.grpc),
            ("peer address", &self.peer),
        ]
    }

    /// True when both would be reached at the same place by their peers. The other addresses are for those outside: two
    /// machines may well serve visitors on the loopback address of their own.
    #[must_use]
    pub fn shares_peer_with(&self, other: &Self) -> bool {
        !self.peer.is_empty() && self.peer == other.peer
    }

    /// The peer address of a node that has none any more, because another one has come to it.
    #[must_use]
    pub fn nowhere(node: NodeId) -> String {
        format!("node-{node}.{NOWHERE}")
    }

    /// True when nobody can reach the node: its address has become another's.
    #[must_use]
    pub fn is_nowhere(&self) -> bool {
        self.peer.ends_with(NOWHERE)
    }

    /// How far off another node may stand to reach this one.
    #[must_use]
    pub fn peer_reach(&self) -> PeerReach {
        let Ok(address) = self.peer.parse::<SocketAddr>() else {
            // Names are for the machines to resolve, and one that has said nothing yet will.
            return PeerReach::Anywhere;
        };
        match address.ip() {
            ip if ip.is_unspecified() => PeerReach::Nowhere,
            ip if ip.is_loopback() => PeerReach::SameMachine,
            _ => PeerReach::Anywhere,
        }
    }
}

/// Who reaches an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerReach {
    /// Nobody: it says where to listen, not where to call.
    Nowhere,
    /// Nodes on the same machine.
    SameMachine,
    /// Whoever has a way there.
    Anywhere,
}

/// Addresses as `RegisterNode` has them in the log: without the peer's, which the first node tells when it describes itself.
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

/// What a node says of itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Description {
    /// Where it answers.
    pub addresses: NodeAddresses,
    /// Where it stands.
    pub zone: String,
    /// The newest feature that its binary knows.
    pub feature_level: u32,
}
