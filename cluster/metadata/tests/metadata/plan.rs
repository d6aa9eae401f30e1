//! Tests of the placement planner.

use std::{collections::BTreeSet, sync::Arc};

use ringtail_metadata::{
    GroupPlacement, Limits, METADATA_GROUP, Node, NodeAddresses, NodeState, PlacementMap,
    reconcile::{PlanOptions, ReconcilePlan, groups_stopped_by_zone, plan, under_replicated},
};
use ringtail_proto::{GroupId, NodeId, UnixMillis};
use ringtail_ring::{GroupWeights, PlacementOptions};

use crate::{records::setup_commands, support::Replica};

fn node(id: u64, zone: &str, state: NodeState) -> Arc<Node> {
    Arc::new(Node {
        id: NodeId(id),
        joined: UnixMillis(0),
        addresses: NodeAddresses::default(),
        zone: zone.to_owned(),
        state,
        feature_level: 1,
    })
}

fn active(count: u64) -> Vec<Arc<Node>> {
    (1..=count)
        .map(|id| node(id, "", NodeState::Active))
        .collect()
}

fn zoned(zones: &[&str]) -> Vec<Arc<Node>> {
    let nodes = (1..).zip(zones);
    nodes
        .map(|(id, zone)| node(id, zone, NodeState::Active))
        .collect()
}

fn ids(nodes: &[u64]) -> Vec<NodeId> {
    nodes.iter().copied().map(NodeId).collect()
}

fn converged_on(target: &[u64]) -> GroupPlacement {
    let mut hosts = ids(target);
    hosts.sort();
    GroupPlacement {
        target: ids(target),
        hosts: hosts.clone(),
        voters: hosts,
        revision: 1,
        is_diverted: false,
    }
}

/// Returns a placement with all groups on node 1.
fn all_on_first_node(groups: u32) -> PlacementMap {
    (0..=groups)
        .map(|group| (GroupId(group), converged_on(&[1])))
        .collect()
}

/// Returns the plan when all nodes are reachable.
fn planned(nodes: &[Arc<Node>], placement: &PlacementMap) -> ReconcilePlan {
    planned_with_unreachable(&[], nodes, placement)
}

fn planned_with_unreachable(
    unreachable: &[u64],
    nodes: &[Arc<Node>],
    placement: &PlacementMap,
) -> ReconcilePlan {
    let reachable = nodes.iter().map(|node| node.id);
    let reachable = reachable
        .filter(|node| !unreachable.contains(&node.0))
        .collect();
    plan(
        nodes,
        &reachable,
        placement,
        &PlanOptions::default(),
        &GroupWeights::new(),
    )
}

/// Executes the plan until it is done, and returns the number of rounds.
fn execute_plan(nodes: &[Arc<Node>], placement: &mut PlacementMap) -> usize {
    for round in 0..100 {
        let plan = planned(nodes, placement);
        if plan.is_done() {
            return round;
        }
        assert!(plan.next.len() <= 4, "{plan}");
        for change in plan.next {
            let target: Vec<u64> = change.target.iter().map(|node| node.0).collect();
            placement.insert(change.group, converged_on(&target));
        }
    }
    panic!("the plan does not converge: {}", planned(nodes, placement));
}

#[test]
fn plan_output_lists_current_and_later_moves() {
    let mut placement = all_on_first_node(5);
    let plan = planned(&active(3), &placement);
    assert_eq!(
        plan.to_string(),
        "groups to change: 6, copies: 12\n  group 0: +2 +3 -> 1,2,3\n  group 1: +2 +3 -> 2,1,3\n  group 2: +3 +2 -> 1,3,2\n  group 3: +3 +2 -> 3,1,2\n  group 4: +2 +3 -> 2,3,1\n  group 5: +2 +3 -> 1,2,3\nmoving: none\nstarting now: 0,1,2,3"
    );
    execute_plan(&active(3), &mut placement);
    let plan = planned(&active(3), &placement);
    assert_eq!(
        plan.to_string(),
        "nothing to move\nmoving: none\nstarting now: none"
    );
}

#[test]
fn concurrent_moves_are_limited() {
    let nodes = active(3);
    let mut placement = all_on_first_node(16);
    for group in [3, 4, 5] {
        placement.get_mut(&GroupId(group)).unwrap().target = ids(&[2, 3, 1]);
    }
    let plan = planned(&nodes, &placement);
    assert_eq!(plan.unconverged, [3, 4, 5].map(GroupId));
    assert_eq!(plan.next.len(), 1, "{plan}");
    assert_eq!(plan.next[0].group, METADATA_GROUP);
    assert_eq!(
        execute_plan(&nodes, &mut all_on_first_node(16)),
        17_usize.div_ceil(4)
    );
}

#[test]
fn a_draining_node_is_emptied_first_and_gets_nothing() {
    let mut nodes = active(5);
    let mut placement = all_on_first_node(16);
    execute_plan(&nodes, &mut placement);
    nodes[1] = node(2, "", NodeState::Draining);
    nodes.push(node(6, "", NodeState::Active));
    let holds = |placement: &PlacementMap, id: u64| {
        let placements = placement.values();
        placements
            .filter(|group_placement| group_placement.target.contains(&NodeId(id)))
            .count()
    };
    let plan = planned(&nodes, &placement);
    for change in &plan.next {
        assert!(change.remove.contains(&NodeId(2)), "{plan}");
    }
    execute_plan(&nodes, &mut placement);
    assert_eq!(holds(&placement, 2), 0);
    assert!(holds(&placement, 6) > 0);
}

#[test]
fn moving_group_is_redirected_only_if_it_cannot_reach_its_target() {
    let mut nodes = active(4);
    let mut placement = all_on_first_node(1);
    execute_plan(&nodes, &mut placement);
    let group = GroupId(1);
    let desired = placement[&group].target.clone();
    let others: Vec<NodeId> = desired.iter().rev().copied().collect();
    placement.get_mut(&group).unwrap().target = vec![others[0]];
    // The target is not the desired placement but is reachable, so the move finishes before the next one starts.
    let plan = planned(&nodes, &placement);
    assert_eq!(
        (plan.unconverged.as_slice(), plan.next.len()),
        (&[group][..], 0),
        "{plan}"
    );
    let lost = others[0].0 as usize - 1;
    nodes[lost] = node(others[0].0, "", NodeState::Draining);
    let plan = planned(&nodes, &placement);
    assert!(
        plan.next.iter().any(|change| change.group == group),
        "{plan}"
    );
}

#[test]
fn metadata_group_keeps_three_voters_in_different_zones() {
    let target = |nodes: &[Arc<Node>], placement: &PlacementMap| {
        let plan = planned(nodes, placement);
        let moved = plan
            .all
            .moves
            .into_iter()
            .find(|change| change.group == METADATA_GROUP);
        moved.map(|change| change.target)
    };
    let check = |zones: &[&str], expect: Option<&[u64]>| {
        assert_eq!(
            target(&zoned(zones), &all_on_first_node(1)),
            expect.map(ids),
            "{zones:?}"
        );
    };
    check(&["a"], None);
    check(&["a", "b"], None);
    check(&["a", "a", "b", "c"], Some(&[1, 3, 4]));
    check(&["a", "a", "a", "b"], Some(&[1, 4, 2]));
    check(&["", "", "", ""], Some(&[1, 2, 3]));
    // Additional nodes change nothing, and only a draining voter is replaced.
    let mut placement = all_on_first_node(1);
    placement.insert(METADATA_GROUP, converged_on(&[3, 2, 1]));
    assert_eq!(target(&active(7), &placement), None);
    let mut nodes = active(7);
    nodes[1] = node(2, "", NodeState::Draining);
    assert_eq!(target(&nodes, &placement), Some(ids(&[3, 1, 4])));
}

#[test]
fn two_nodes_share_the_groups_and_a_third_doubles_the_copies() {
    let mut placement = all_on_first_node(16);
    execute_plan(&active(2), &mut placement);
    let holders: BTreeSet<_> = placement
        .values()
        .map(|group_placement| group_placement.target.clone())
        .collect();
    assert_eq!(holders, BTreeSet::from([ids(&[1]), ids(&[2])]));
    let plan = planned(&active(3), &placement);
    assert_eq!(plan.all.copies(), 2 * 17);
    execute_plan(&active(3), &mut placement);
    assert!(
        placement
            .values()
            .all(|group_placement| group_placement.target.len() == 3)
    );
}

/// Checks the move planned for one partition and whether it starts now.
fn check_move(
    nodes: &[Arc<Node>],
    unreachable: &[u64],
    group_placement: GroupPlacement,
    expect: (&str, bool),
) {
    let placement = PlacementMap::from([(GroupId(1), group_placement)]);
    let plan = planned_with_unreachable(unreachable, nodes, &placement);
    let printed = plan.all.to_string();
    let (_, printed) = printed.split_once("\n  ").unwrap_or(("", &printed));
    assert_eq!((printed, !plan.next.is_empty()), expect, "{unreachable:?}");
}

#[test]
fn new_replicas_go_to_reachable_nodes_first() {
    let nothing = ("nothing to move", false);
    let moving_to = |voters: &[u64], target: &[u64]| GroupPlacement {
        target: ids(target),
        ..converged_on(voters)
    };
    // The drain of a dead node was cancelled.
    check_move(
        &active(3),
        &[3],
        converged_on(&[1]),
        ("group 1: +2 -> 1,2", true),
    );
    check_move(&active(3), &[3], converged_on(&[1, 2]), nothing);
    check_move(
        &active(3),
        &[],
        converged_on(&[1, 2]),
        ("group 1: +3 -> 1,2,3", true),
    );
    // Another node substitutes for the unreachable one, but an existing replica on it is kept.
    check_move(
        &active(4),
        &[4],
        converged_on(&[1]),
        ("group 1: +2 +3 -> 1,2,3", true),
    );
    check_move(&active(3), &[3], converged_on(&[1, 2, 3]), nothing);
    // The node died during the move. The group neither stays at one replica nor copies its data again.
    let moving = moving_to(&[1], &[1, 2, 3]);
    check_move(&active(3), &[3], moving, ("group 1: -3 -> 1,2", true));
    let moving = moving_to(&[1, 2], &[1, 2, 3]);
    check_move(&active(3), &[3], moving, ("group 1: -3 -> 1,2", false));
}

#[test]
fn draining_node_keeps_replicas_that_only_an_unreachable_node_could_take() {
    let mut nodes = active(4);
    nodes[2] = node(3, "", NodeState::Draining);
    let moved = "group 1: +4 -3 -> 1,4,2";
    check_move(&nodes, &[4], converged_on(&[1, 2, 3]), (moved, false));
    check_move(&nodes, &[], converged_on(&[1, 2, 3]), (moved, true));
    // An unreachable draining node has no usable replica, so the move starts.
    let group_placement = || converged_on(&[1, 2, 3]);
    check_move(
        &nodes,
        &[3, 4],
        group_placement(),
        ("group 1: -3 -> 1,2", true),
    );
}

#[test]
fn group_waits_if_its_draining_node_and_all_active_nodes_are_unreachable() {
    let nodes = [
        node(1, "", NodeState::Draining),
        node(2, "", NodeState::Active),
    ];
    let moved = "group 1: +2 -1 -> 2";
    check_move(&nodes, &[1, 2], converged_on(&[1]), (moved, false));
    check_move(&nodes, &[], converged_on(&[1]), (moved, true));
}

#[test]
fn two_replicas_stay_two_while_there_are_two_nodes() {
    let mut nodes = active(3);
    let mut placement = all_on_first_node(4);
    execute_plan(&nodes, &mut placement);
    nodes[2] = node(3, "", NodeState::Draining);
    execute_plan(&nodes, &mut placement);
    let replicas = |placement: &PlacementMap| {
        let replicas = placement
            .values()
            .map(|group_placement| group_placement.target.len());
        replicas.collect::<BTreeSet<_>>()
    };
    assert_eq!(replicas(&placement), [2].into());
    // A group shrinks to one replica only if that is configured or only one node is active.
    let mut options = PlanOptions::default();
    options.placement.replicas_max = 1;
    let reachable = [NodeId(1), NodeId(2)].into();
    let plan = plan(
        &nodes,
        &reachable,
        &placement,
        &options,
        &GroupWeights::new(),
    );
    assert_eq!(plan.all.moves.len(), 4, "{plan}");
    nodes[1] = node(2, "", NodeState::Draining);
    execute_plan(&nodes, &mut placement);
    assert_eq!(replicas(&placement), [1].into());
}

#[test]
fn under_replicated_groups_are_reported() {
    let check = |nodes: &[Arc<Node>], unreachable: &[u64], replicas: &[u64], expect: bool| {
        let placement = PlacementMap::from([(GroupId(1), converged_on(replicas))]);
        let reachable = nodes.iter().map(|node| node.id);
        let reachable = reachable
            .filter(|node| !unreachable.contains(&node.0))
            .collect();
        let found = under_replicated(nodes, &reachable, &placement, &PlanOptions::default());
        assert_eq!(
            !found.is_empty(),
            expect,
            "{nodes:?} {unreachable:?} {replicas:?}"
        );
    };
    check(&active(1), &[], &[1], false);
    check(&active(2), &[], &[1], false);
    check(&active(3), &[], &[1, 2, 3], false);
    check(&active(3), &[3], &[1, 2, 3], true);
    check(&active(3), &[], &[1, 2], true);
    check(&active(4), &[4], &[1, 2, 3], false);
    // The third node has left, and two nodes can hold only two replicas.
    check(&active(2), &[], &[1, 2], false);
    check(&active(2), &[2], &[1, 2], true);
    let mut nodes = active(3);
    nodes[2] = node(3, "", NodeState::Joining);
    check(&nodes, &[3], &[1], false);
    nodes[2] = node(3, "", NodeState::Draining);
    check(&nodes, &[], &[1, 2], true);
}

#[test]
fn without_an_active_node_nothing_is_planned() {
    let nodes = vec![
        node(1, "", NodeState::Joining),
        node(2, "", NodeState::Left),
    ];
    assert!(planned(&nodes, &all_on_first_node(4)).is_done());
    assert!(planned(&[], &PlacementMap::new()).is_done());
}

#[test]
fn growing_ring_survives_any_zone_once_it_has_three() {
    // Every order in which six nodes of three zones can join.
    for number in 0..3_usize.pow(5) {
        let zones = [243, 1, 3, 9, 27, 81].map(|unit| ["a", "b", "c"][number / unit % 3]);
        let mut placement = all_on_first_node(4);
        for count in 3..=zones.len() {
            let nodes = zoned(&zones[..count]);
            execute_plan(&nodes, &mut placement);
            let stopped = groups_stopped_by_zone(&nodes, &placement);
            let zone_count = zones[..count].iter().collect::<BTreeSet<_>>().len();
            assert_eq!(
                stopped.is_empty(),
                zone_count != 2,
                "{zones:?} {count}: {stopped:?}"
            );
        }
    }
}

#[test]
fn groups_with_half_of_their_voters_in_one_zone_are_reported() {
    let voters: [&[u64]; 4] = [&[1, 3, 5], &[1, 2, 3], &[3, 5], &[1, 5, 6]];
    let placement = (0..).map(GroupId).zip(voters.map(converged_on)).collect();
    let stopped = groups_stopped_by_zone(&zoned(&["a", "a", "b", "c", "", ""]), &placement);
    let expected =
        [("a", 1), ("b", 2)].map(|(zone, group)| (zone.to_owned(), vec![GroupId(group)]));
    assert_eq!(stopped, expected.into());
}

#[test]
fn substitute_for_an_unreachable_node_is_in_an_unused_zone() {
    let mut nodes = zoned(&["a", "b", "c", "a", "b", "d"]);
    nodes[0] = node(1, "a", NodeState::Draining);
    let placement = PlacementMap::from([(METADATA_GROUP, converged_on(&[1, 2, 3]))]);
    let plan = planned_with_unreachable(&[4], &nodes, &placement);
    assert_eq!(plan.next[0].target, ids(&[2, 3, 6]));
}

#[test]
fn five_voters_shrink_to_the_reachable_ones() {
    let mut options = PlanOptions {
        metadata_voters_max: 5,
        ..PlanOptions::default()
    };
    options.placement.replicas_max = 5;
    let mut nodes = active(5);
    let all = ids(&[1, 2, 3, 4, 5]);
    let grown = plan(
        &nodes,
        &all.iter().copied().collect(),
        &all_on_first_node(0),
        &options,
        &GroupWeights::new(),
    );
    assert_eq!(grown.next[0].target, all);
    // Nodes 1 and 2 are lost, and only the first has been removed so far.
    nodes[0] = node(1, "", NodeState::Left);
    let groups = (0..8).map(|group| (GroupId(group), converged_on(&[1, 2, 3, 4, 5])));
    let reachable = ids(&[3, 4, 5]).into_iter().collect();
    let shrunk = plan(
        &nodes,
        &reachable,
        &groups.collect(),
        &options,
        &GroupWeights::new(),
    );
    assert_eq!(shrunk.all.moves.len(), 8);
    for change in shrunk.all.moves {
        assert_eq!(BTreeSet::from_iter(change.target), reachable);
    }
}

#[test]
fn ring_is_placed_as_by_older_nodes_until_level_7() {
    let mut replica = Replica::initialised(Limits::default());
    let placement = |replica: &Replica| PlanOptions::default().for_ring(&replica.view()).placement;
    assert_eq!(placement(&replica), PlacementOptions::BEFORE_ZONE_PLACEMENT);
    for command in setup_commands() {
        replica.run(command).unwrap();
    }
    assert_eq!(placement(&replica), PlacementOptions::default());
}
