//! How many replicas a group has, and how many it should have.

use std::{collections::BTreeSet, sync::Arc};

use ringtail_proto::{GroupId, NodeId};
use ringtail_ring::replication_factor;

use crate::{
    node_state::NodeState,
    ring::{
        group_placement::{METADATA_GROUP, METADATA_VOTERS_MAX},
        node::Node,
        placement_map::PlacementMap,
    },
};

/// Replicas of a group that has `held` of them, when there are so many nodes. Two stay two where two nodes are left: one
/// alone would be lost with its node.
#[must_use]
pub const fn replicas_on(nodes: usize, replicas_max: usize, held: usize) -> usize {
    if nodes == 2 && replicas_max > 1 && held > 1 {
        return 2;
    }
    replication_factor(nodes, replicas_max)
}

/// The most replicas of a group; the setting is for partitions.
pub(super) fn replicas_max_of(group: GroupId, replicas_max: usize) -> usize {
    match group {
        METADATA_GROUP => METADATA_VOTERS_MAX,
        _ => replicas_max,
    }
}

/// Groups with fewer replicas on nodes that answer than the ring has nodes for. One that was drained counts as a node
/// until it is removed.
#[must_use]
pub fn under_replicated(
    nodes: &[Arc<Node>],
    answering: &BTreeSet<NodeId>,
    placement: &PlacementMap,
    replicas_max: usize,
) -> Vec<GroupId> {
    let came = |node: &&Arc<Node>| node.is_member() && node.state != NodeState::Joining;
    let count = nodes.iter().filter(came).count();
    let groups = placement.iter().filter(|(group, place)| {
        let held = place.voters.len();
        let answer = place.voters.iter().filter(|node| answering.contains(node));
        answer.count() < replicas_on(count, replicas_max_of(**group, replicas_max), held)
    });
    groups.map(|(group, _)| *group).collect()
}
