//! The effect of draining or removing a node on the number of replicas.

use std::{collections::BTreeSet, sync::Arc};

use ringtail_metadata::{Node, NodeState, PlacementMap, reconcile::desired_replicas};
use ringtail_proto::NodeId;

/// A node that is to be drained or removed, and the state of its ring.
pub(super) struct RemovalCheck<'a> {
    pub(super) node: NodeId,
    pub(super) nodes: &'a [Arc<Node>],
    pub(super) responsive: &'a BTreeSet<NodeId>,
    pub(super) placement: &'a PlacementMap,
    pub(super) replicas_max: usize,
}

impl RemovalCheck<'_> {
    /// Describes how many replicas the groups would keep, or returns `None` if they would lose none.
    pub(super) fn replica_loss(&self) -> Option<String> {
        let active = self.nodes.iter().filter(|node| node.is_active());
        let others: Vec<NodeId> = self.others().collect();
        // An already drained node changes nothing, and the last node cannot be removed anyway.
        if others.is_empty() || others.len() == active.clone().count() {
            return None;
        }
        let voters = self
            .placement
            .values()
            .map(|group_placement| group_placement.voters.len());
        let held = voters.max().unwrap_or_default();
        let left = others.iter().filter(|node| self.responsive.contains(node));
        let left = left.count();
        let before = desired_replicas(active.count(), self.replicas_max, held);
        let after = desired_replicas(left, self.replicas_max, held);
        if after >= before {
            return None;
        }
        let qualifier = if left < others.len() {
            " and responding,"
        } else {
            ""
        };
        let nodes = match left {
            1 => "1 active node".to_owned(),
            more => format!("{more} active nodes"),
        };
        let replicas = match after {
            1 => "only one replica, which is lost if its node fails,".to_owned(),
            more => format!("{more} replicas"),
        };
        Some(format!(
            "with {nodes} left{qualifier} each group keeps {replicas} instead of {before}"
        ))
    }

    /// Returns the error message, with advice on how to proceed.
    pub(super) fn advice(&self, loss: &str, state: NodeState) -> String {
        let unresponsive = self.others().filter(|node| !self.responsive.contains(node));
        let start: String = unresponsive
            .map(|node| format!("start node {node}, or "))
            .collect();
        let instead = format!("{loss}: {start}add another node first");
        let node = self.node;
        match state {
            NodeState::Left => format!("{instead}, then drain node {node} and remove it"),
            _ => format!("{instead}, or force it"),
        }
    }

    fn others(&self) -> impl Iterator<Item = NodeId> {
        let active = self.nodes.iter().filter(|node| node.is_active());
        let others = active.filter(|node| node.id != self.node);
        others.map(|node| node.id)
    }
}

#[cfg(test)]
mod tests {
    use ringtail_metadata::{GroupPlacement, NodeAddresses};
    use ringtail_proto::{GroupId, UnixMillis};

    use super::*;

    /// Returns the advice for draining node 3, given the states of the nodes from 1 on and a group's replica count.
    fn advice(states: &[NodeState], unresponsive: &[u64], replicas: u64) -> Option<String> {
        let node = |(state, id): (&NodeState, u64)| {
            Arc::new(Node {
                id: NodeId(id),
                joined: UnixMillis(0),
                addresses: NodeAddresses::default(),
                zone: String::new(),
                state: *state,
                feature_level: 1,
            })
        };
        let nodes: Vec<_> = states.iter().zip(1..).map(node).collect();
        let responsive = nodes.iter().map(|node| node.id);
        let responsive = responsive
            .filter(|node| !unresponsive.contains(&node.0))
            .collect();
        let group_placement = GroupPlacement {
            voters: (1..=replicas).map(NodeId).collect(),
            ..GroupPlacement::default()
        };
        let removal = RemovalCheck {
            node: NodeId(3),
            nodes: &nodes,
            responsive: &responsive,
            placement: &PlacementMap::from([(GroupId(1), group_placement)]),
            replicas_max: 3,
        };
        let loss = removal.replica_loss();
        loss.map(|loss| removal.advice(&loss, NodeState::Draining))
    }

    #[test]
    fn node_can_leave_if_the_others_can_hold_as_many_replicas() {
        use NodeState::{Active, Draining, Joining};
        let third = advice(&[Active; 3], &[], 3);
        assert_eq!(advice(&[Active; 3], &[3], 3), third);
        assert_eq!(advice(&[Active, Active, Active, Joining], &[4], 3), third);
        assert_eq!(advice(&[Active; 4], &[], 3), None);
        assert_eq!(advice(&[Active; 4], &[3], 3), None);
        let unresponsive = advice(&[Active; 4], &[4], 3);
        assert_eq!(advice(&[Active, Active, Draining], &[], 3), None);
        // A ring that always had two nodes has one replica per group. One that shrank from three has two.
        assert_eq!(advice(&[Draining, Active, Active], &[], 1), None);
        let second = advice(&[Draining, Active, Active], &[], 2);
        let messages = [third, unresponsive, second].map(Option::unwrap);
        ringtail_testkit::assert_wording("removal_advice", messages.join("\n"));
    }
}
