//! Removal of lost nodes, whose address has been taken over by another node.
//!
//! A lost node keeps its votes and counts as a replica until another node can replace it. It is then drained like any
//! other node and leaves once it holds nothing. The removal therefore never costs more replicas than the loss itself
//! did.

use std::{collections::BTreeMap, sync::Arc};

use ringtail_proto::NodeId;
use ringtail_ring::replication_factor;

use super::drain_progress;
use crate::{
    node_state::NodeState,
    ring::{node::Node, placement_map::PlacementMap},
};

/// Returns the next lost node that can change its state, and the new state. This is a pure function.
#[must_use]
pub fn next_lost_node_transition(
    nodes: &[Arc<Node>],
    placement: &PlacementMap,
    replicas_max: usize,
) -> Option<(NodeId, NodeState)> {
    let active = nodes.iter().filter(|node| node.is_active()).count();
    let is_replaceable = |id: NodeId| {
        let others = |voters: &[NodeId]| voters.iter().filter(|voter| **voter != id).count();
        let remaining_voters = placement
            .values()
            .map(|group_placement| others(&group_placement.voters));
        active > 1
            && replication_factor(active - 1, replicas_max) >= remaining_voters.max().unwrap_or(0)
    };
    let mut lost = nodes
        .iter()
        .filter(|node| node.is_member() && node.addresses.is_lost());
    lost.find_map(|node| {
        let is_empty = || drain_progress(node.id, placement, &BTreeMap::new()).is_done();
        let next = match node.state {
            NodeState::Active if is_replaceable(node.id) => NodeState::Draining,
            // The node never connected and holds nothing.
            NodeState::Joining => NodeState::Left,
            NodeState::Draining if is_empty() => NodeState::Left,
            _ => return None,
        };
        Some((node.id, next))
    })
}

#[cfg(test)]
mod tests {
    use ringtail_proto::{GroupId, UnixMillis};

    use super::*;
    use crate::ring::{group_placement::GroupPlacement, node::NodeAddresses};

    /// Checks the next transition. `nodes` lists, for ids starting at 1, whether each node is lost and its state.
    fn check(nodes: &[(bool, NodeState)], hosts: &[u64], expect: Option<(u64, NodeState)>) {
        let nodes = nodes.iter().zip(1..).map(|((is_lost, state), id)| {
            let id = NodeId(id);
            let peer = if *is_lost {
                NodeAddresses::lost_peer_address(id)
            } else {
                format!("{id}.test:7000")
            };
            Arc::new(Node {
                id,
                joined: UnixMillis(0),
                addresses: NodeAddresses {
                    peer,
                    ..NodeAddresses::default()
                },
                zone: String::new(),
                state: *state,
                feature_level: 1,
            })
        });
        let nodes: Vec<Arc<Node>> = nodes.collect();
        let hosts: Vec<NodeId> = hosts.iter().copied().map(NodeId).collect();
        let group_placement = GroupPlacement {
            voters: hosts.clone(),
            hosts: hosts.clone(),
            ..GroupPlacement::default()
        };
        let placement = PlacementMap::from([(GroupId(1), group_placement)]);
        let found = next_lost_node_transition(&nodes, &placement, 3);
        let expect = expect.map(|(node, state)| (NodeId(node), state));
        assert_eq!(found, expect, "{nodes:?} {hosts:?}");
    }

    #[test]
    fn lost_node_is_drained_once_replaceable_and_leaves_once_empty() {
        use NodeState::{Active, Draining, Joining, Left};
        let (lost, healthy) = (|state| (true, state), |state| (false, state));
        check(
            &[healthy(Active), healthy(Active), healthy(Active)],
            &[1, 2, 3],
            None,
        );
        // Without the lost node, each group would shrink to one replica.
        let three = [healthy(Active), healthy(Active), lost(Active)];
        check(&three, &[1, 2, 3], None);
        let with_joining = [three.as_slice(), &[healthy(Joining)]].concat();
        check(&with_joining, &[1, 2, 3], None);
        let with_replacement = [three.as_slice(), &[healthy(Active)]].concat();
        check(&with_replacement, &[1, 2, 3], Some((3, Draining)));
        let draining = [
            healthy(Active),
            healthy(Active),
            lost(Draining),
            healthy(Active),
        ];
        check(&draining, &[1, 2, 3, 4], None);
        check(&draining, &[1, 2, 4], Some((3, Left)));
        check(&[healthy(Active), lost(Left), healthy(Active)], &[1], None);
        check(&[healthy(Active), lost(Joining)], &[1], Some((2, Left)));
        // Removing one of two nodes does not reduce the number of replicas.
        check(&[healthy(Active), lost(Active)], &[1], Some((2, Draining)));
        // The only node of a ring is never removed.
        check(&[lost(Active)], &[1], None);
    }
}
