//! How many replicas are left when a node goes.

use std::{collections::BTreeSet, sync::Arc};

use ringtail_metadata::{Node, NodeState, PlacementMap, reconcile::desired_replicas};
use ringtail_proto::NodeId;

/// A node that is to go, and the ring that it leaves.
pub(super) struct Leaving<'a> {
    pub(super) node: NodeId,
    pub(super) nodes: &'a [Arc<Node>],
    pub(super) answering: &'a BTreeSet<NodeId>,
    pub(super) placement: &'a PlacementMap,
    pub(super) replicas_max: usize,
}

impl Leaving<'_> {
    /// How many replicas groups keep; none when they keep all that they have or should have.
    pub(super) fn cost(&self) -> Option<String> {
        let active = self.nodes.iter().filter(|node| node.is_active());
        let others: Vec<NodeId> = self.others().collect();
        // What is drained already gives nothing up, and the last one does not go anyway.
        if others.is_empty() || others.len() == active.clone().count() {
            return None;
        }
        let voters = self.placement.values().map(|place| place.voters.len());
        let held = voters.max().unwrap_or_default();
        let left = others.iter().filter(|node| self.answering.contains(node));
        let left = left.count();
        let before = desired_replicas(active.count(), self.replicas_max, held);
        let after = desired_replicas(left, self.replicas_max, held);
        if after >= before {
            return None;
        }
        let answer = match left < others.len() {
            true => " that answer",
            false => "",
        };
        let nodes = match left {
            1 => "1 active node".to_owned(),
            more => format!("{more} active nodes"),
        };
        let replicas = match after {
            1 => "one replica, which is lost with its node,".to_owned(),
            more => format!("{more} replicas"),
        };
        Some(format!(
            "with {nodes} left{answer} each group keeps {replicas} instead of {before}"
        ))
    }

    /// What to do instead.
    pub(super) fn advice(&self, cost: &str, state: NodeState) -> String {
        let silent = self.others().filter(|node| !self.answering.contains(node));
        let start: String = silent
            .map(|node| format!("start node {node}, or "))
            .collect();
        let instead = format!("{cost}: {start}join another node first");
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

    /// Nodes from 1 on, of which node 3 is to go, and the replicas that a group has.
    fn check(states: &[NodeState], silent: &[u64], replicas: u64, expect: Option<&str>) {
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
        let answering = nodes.iter().map(|node| node.id);
        let answering = answering.filter(|node| !silent.contains(&node.0)).collect();
        let place = GroupPlacement {
            voters: (1..=replicas).map(NodeId).collect(),
            ..GroupPlacement::default()
        };
        let leaving = Leaving {
            node: NodeId(3),
            nodes: &nodes,
            answering: &answering,
            placement: &PlacementMap::from([(GroupId(1), place)]),
            replicas_max: 3,
        };
        let cost = leaving.cost();
        let advice = cost.map(|cost| leaving.advice(&cost, NodeState::Draining));
        assert_eq!(
            advice.as_deref(),
            expect,
            "{states:?} {silent:?} {replicas}"
        );
    }

    #[test]
    fn a_node_goes_when_the_others_can_hold_as_many_replicas() {
        use NodeState::{Active, Draining, Joining};
        let third = "with 2 active nodes left each group keeps 2 replicas instead of 3: join another node first, or force it";
        check(&[Active; 3], &[], 3, Some(third));
        check(&[Active; 3], &[3], 3, Some(third));
        check(&[Active, Active, Active, Joining], &[4], 3, Some(third));
        check(&[Active; 4], &[], 3, None);
        check(&[Active; 4], &[3], 3, None);
        check(
            &[Active; 4],
            &[4],
            3,
            Some(
                "with 2 active nodes left that answer each group keeps 2 replicas instead of 3: start node 4, or join another node first, or force it",
            ),
        );
        check(&[Active, Active, Draining], &[], 3, None);
        // Two nodes that were always two have one replica of each group, two that were three have both.
        check(&[Draining, Active, Active], &[], 1, None);
        check(
            &[Draining, Active, Active],
            &[],
            2,
            Some(
                "with 1 active node left each group keeps one replica, which is lost with its node, instead of 2: join another node first, or force it",
            ),
        );
    }
}
