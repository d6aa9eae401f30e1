//! Adjusts a group's desired placement to the nodes that are currently available.

use std::collections::{BTreeMap, BTreeSet};

use ringtail_proto::NodeId;

use crate::ring::group_placement::GroupPlacement;

/// The current availability of the nodes.
pub(super) struct AvailableNodes<'a> {
    /// The nodes on which groups can be placed.
    pub(super) active: BTreeSet<NodeId>,
    /// The zone of each active node that has one.
    pub(super) zones: BTreeMap<NodeId, &'a str>,
    /// The nodes that are connected.
    pub(super) reachable: &'a BTreeSet<NodeId>,
}

impl AvailableNodes<'_> {
    /// Returns the target to use now for a group whose desired nodes are `desired`. An unreachable node gets no new
    /// replica, and loses its replica first if the group shrinks. Other nodes substitute for it, preferably those that
    /// already have a replica. If that would cost the group a reachable replica, or leave it without any node, the group
    /// waits for the desired nodes instead.
    pub(super) fn target(&self, desired: &[NodeId], placement: &GroupPlacement) -> Vec<NodeId> {
        let remaining = placement
            .voters
            .iter()
            .filter(|node| self.is_usable(**node));
        if desired.len() < placement.voters.len() && remaining.count() >= desired.len() {
            return self.substitute(desired, placement, |node| self.is_usable(node));
        }
        let target = self.substitute(desired, placement, |node| self.can_hold(placement, node));
        let loses_replica = self.count_reachable(&target) < self.count_reachable(&placement.voters);
        if loses_replica || target.is_empty() {
            desired.to_vec()
        } else {
            target
        }
    }

    /// Replaces the desired nodes that are not eligible with other active nodes.
    fn substitute(
        &self,
        desired: &[NodeId],
        placement: &GroupPlacement,
        is_eligible: impl Fn(NodeId) -> bool,
    ) -> Vec<NodeId> {
        let mut target = desired.to_vec();
        target.retain(|node| is_eligible(*node));
        for _ in target.len()..desired.len() {
            let free = self.active.iter().copied();
            let free = free.filter(|node| is_eligible(*node) && !target.contains(node));
            let next = free.min_by_key(|node| {
                (
                    !placement.voters.contains(node),
                    self.count_in_zone(*node, &target),
                )
            });
            target.extend(next);
        }
        target
    }

    /// Returns how many of `others` are in the same named zone as `node`.
    fn count_in_zone(&self, node: NodeId, others: &[NodeId]) -> usize {
        let zones = others.iter().filter_map(|other| self.zones.get(other));
        zones
            .filter(|zone| self.zones.get(&node) == Some(zone))
            .count()
    }

    fn is_usable(&self, node: NodeId) -> bool {
        self.active.contains(&node) && self.reachable.contains(&node)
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
