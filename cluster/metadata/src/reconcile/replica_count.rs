//! The actual and desired number of replicas of a group.

use std::{collections::BTreeSet, sync::Arc};

use ringtail_proto::{GroupId, NodeId};
use ringtail_ring::replication_factor;

use super::PlanOptions;
use crate::{
    node_state::NodeState,
    ring::{node::Node, placement_map::PlacementMap},
};

/// Returns the desired number of replicas for a group that has `current` of them, given the number of nodes. A
/// replicated group keeps two replicas when only two nodes remain, because a single one would be lost with its node.
#[must_use]
pub const fn desired_replicas(nodes: usize, replicas_max: usize, current: usize) -> usize {
    if nodes == 2 && replicas_max > 1 && current > 1 {
        return 2;
    }
    replication_factor(nodes, replicas_max)
}

/// Returns the groups that have fewer reachable replicas than the ring's size allows. A drained node counts towards the
/// size until it is removed.
#[must_use]
pub fn under_replicated(
    nodes: &[Arc<Node>],
    reachable: &BTreeSet<NodeId>,
    placements: &PlacementMap,
    options: &PlanOptions,
) -> Vec<GroupId> {
    let has_joined = |node: &&Arc<Node>| node.is_member() && node.state != NodeState::Joining;
    let count = nodes.iter().filter(has_joined).count();
    let groups = placements.iter().filter(|(group, placement)| {
        let current = placement.voters.len();
        let reachable_voters = placement
            .voters
            .iter()
            .filter(|node| reachable.contains(node));
        reachable_voters.count() < desired_replicas(count, options.replicas_max(**group), current)
    });
    groups.map(|(group, _)| *group).collect()
}
