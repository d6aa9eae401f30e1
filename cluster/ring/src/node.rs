//! The description of a node for placement.

use ringtail_proto::NodeId;

/// A node that can hold replicas.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RingNode {
    /// The node id.
    pub id: NodeId,
    /// The node's failure zone. Replicas of a group avoid sharing a zone. A node with an empty zone shares it with no
    /// other.
    pub zone: String,
}

impl RingNode {
    /// Creates a node without a zone.
    #[must_use]
    pub const fn new(id: NodeId) -> Self {
        Self {
            id,
            zone: String::new(),
        }
    }

    /// Sets the node's zone.
    #[must_use]
    pub fn in_zone(mut self, zone: &str) -> Self {
        self.zone = zone.to_owned();
        self
    }

    /// Returns true if both nodes are in the same named zone and could therefore fail together.
    pub(crate) fn shares_zone_with(&self, other: &Self) -> bool {
        !self.zone.is_empty() && self.zone == other.zone
    }
}
