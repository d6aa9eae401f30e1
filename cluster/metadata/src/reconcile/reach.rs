//! What a group can get now of the replicas that it should have.

use std::collections::BTreeSet;

use ringtail_proto::NodeId;

use crate::ring::group_placement::GroupPlacement;

/// The nodes as they are now.
pub(super) struct Reach<'a> {
    /// Those that groups may be placed on.
    pub(super) active: BTreeSet<NodeId>,
    /// Those that answer.
    pub(super) answering: &'a BTreeSet<NodeId>,
}

impl Reach<'_> {
    /// Where a group goes now that should be at `wanted`. A node that does not answer gets no new replica: others stand in
    /// for it, those first that have one. If that cost the group a replica that answers, it waits for the node instead.
    pub(super) fn target(&self, wanted: &[NodeId], place: &GroupPlacement) -> Vec<NodeId> {
        let can_hold = |node: &&NodeId| self.can_hold(place, **node);
        let mut target: Vec<NodeId> = wanted.iter().filter(can_hold).copied().collect();
        for node in place.voters.iter().chain(self.answering) {
            let is_free = self.active.contains(node) && !target.contains(node);
            if is_free && target.len() < wanted.len() {
                target.push(*node);
            }
        }
        match self.count(&target) < self.count(&place.voters) {
            true => wanted.to_vec(),
            false => target,
        }
    }

    /// True for a group on its way to a node that does not answer.
    pub(super) fn waits(&self, place: &GroupPlacement) -> bool {
        let mut target = place.target.iter();
        target.any(|node| !self.can_hold(place, *node))
    }

    /// True when the group is to leave a node.
    pub(super) fn is_stranded(&self, place: &GroupPlacement) -> bool {
        place.target.iter().any(|node| !self.active.contains(node))
    }

    /// The nodes among these that answer.
    pub(super) fn count(&self, nodes: &[NodeId]) -> usize {
        let answering = nodes.iter().filter(|node| self.answering.contains(node));
        answering.count()
    }

    /// True for a node that has a replica or can get one.
    fn can_hold(&self, place: &GroupPlacement, node: NodeId) -> bool {
        place.voters.contains(&node) || self.answering.contains(&node)
    }
}
