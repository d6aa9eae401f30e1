//! The current and target placement of a group's replicas.

use std::collections::BTreeSet;

use ringtail_proto::{GroupId, NodeId};
use serde::{Deserialize, Serialize};

/// The current and target placement of one group's replicas.
///
/// A node hosts the group exactly while it is in `hosts`. During a move, that set errs on the side of too many nodes: a
/// voter that dropped its replica too early would lose entries that it had acknowledged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupPlacement {
    /// The target voters, with the preferred leader first.
    pub target: Vec<NodeId>,
    /// All nodes that may have a replica, sorted.
    pub hosts: Vec<NodeId>,
    /// The voters when the group last converged, sorted.
    pub voters: Vec<NodeId>,
    /// The number of moves so far, which distinguishes the confirmation of an earlier move from that of the current
    /// one.
    pub revision: u64,
    /// True if the target changed before the previous move finished, so that only the leader knows the current voters.
    pub is_diverted: bool,
}

impl GroupPlacement {
    /// Returns the placement of a group with a single replica.
    #[must_use]
    pub fn single_node(node: NodeId) -> Self {
        Self {
            target: vec![node],
            hosts: vec![node],
            voters: vec![node],
            revision: 0,
            is_diverted: false,
        }
    }

    /// Returns true if the voters equal the target and no other node may have a replica. The second condition does not
    /// apply to the metadata group, which every node hosts.
    #[must_use]
    pub fn is_converged(&self, group: GroupId) -> bool {
        let target = set_of(&self.target);
        let has_no_extra_hosts = group == METADATA_GROUP || set_of(&self.hosts) == target;
        set_of(&self.voters) == target && has_no_extra_hosts
    }

    /// Returns the placement with a new target. The nodes of the previous target stay hosts, because they may already
    /// have a replica.
    #[must_use]
    pub(crate) fn moved_to(&self, group: GroupId, target: Vec<NodeId>) -> Self {
        let mut hosts = set_of(&self.hosts);
        hosts.extend(&target);
        Self {
            target,
            hosts: hosts.into_iter().collect(),
            voters: self.voters.clone(),
            revision: self.revision + 1,
            is_diverted: !self.is_converged(group),
        }
    }

    /// Returns the placement after the group has reached its target.
    #[must_use]
    pub(crate) fn converged(&self) -> Self {
        let voters: Vec<NodeId> = set_of(&self.target).into_iter().collect();
        Self {
            target: self.target.clone(),
            hosts: voters.clone(),
            voters,
            revision: self.revision,
            is_diverted: false,
        }
    }

    /// Returns the preferred leader.
    #[must_use]
    pub fn preferred(&self) -> Option<NodeId> {
        self.target.first().copied()
    }
}

pub(crate) fn set_of(nodes: &[NodeId]) -> BTreeSet<NodeId> {
    nodes.iter().copied().collect()
}

/// The metadata group, which every node of the ring hosts.
pub const METADATA_GROUP: GroupId = GroupId(0);

/// The number of voters of the metadata group, unless the ring has more replicas per group. All other nodes are
/// learners.
pub(crate) const METADATA_VOTERS_DEFAULT: usize = 3;
