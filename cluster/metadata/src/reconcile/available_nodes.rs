//! Adjusts a group's desired placement to the nodes that are currently available.

use std::collections::BTreeSet;

use ringtail_proto::NodeId;

use crate::ring::group_placement::GroupPlacement;

/// The current availability of the nodes.
pub(super) struct AvailableNodes<'a> {
    /// The nodes on which groups can be placed.
    pub(super) active: BTreeSet<NodeId>,
    /// The nodes that are connected.
    pub(super) reachable: &'a BTreeSet<NodeId>,
}

impl AvailableNodes<'_> {
    /// Returns the target to use now for a group whose desired nodes are `desired`. An unreachable node gets no new
    /// replica; other nodes substitute for it, preferably those that already have one. If that would cost the group a
    /// reachable replica, the group waits for the node instead.
    pub(super) fn target(&self, desired: &[NodeId], placement: &GroupPlacement) -> Vec<NodeId> {
        let can_hold = |node: &&NodeId| self.can_hold(placement, **node);
        let mut target: Vec<NodeId> = desired.iter().filter(can_hold).copied().collect();
        for node in placement.voters.iter().chain(self.reachable) {
            let is_free = self.active.contains(node) && !target.contains(node);
            if is_free && target.len() < desired.len() {
                target.push(*node);
            }
        }
        match self.count_reachable(&target) < self.count_reachable(&placement.voters) {
            true => desired.to_vec(),
            false => target,
        }
    }

    /// Returns true if the group is moving to an unreachable node.
    pub(super) fn is_blocked(&self, placement: &GroupPlacement) -> bool {
        let mut target = placement.target.iter();
        target.any(|node| !self.can_hold(placement, *node))
    }

    /// Returns true if the group must leave a node of its target.
    pub(super) fn targets_inactive_node(&self, placement: &GroupPlacement) -> bool {
        placement
            .target
            .iter()
            .any(|node| !self.active.contains(node))
    }

    /// Returns how many of these nodes are reachable.
    pub(super) fn count_reachable(&self, nodes: &[NodeId]) -> usize {
        let reachable = nodes.iter().filter(|node| self.reachable.contains(node));
        reachable.count()
    }

    /// Returns true if the node has a replica or can receive one.
    fn can_hold(&self, placement: &GroupPlacement, node: NodeId) -> bool {
        placement.voters.contains(&node) || self.reachable.contains(&node)
    }
}
