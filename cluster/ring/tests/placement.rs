//! Tests of placement: load bounds, stability and the printed plan.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::collections::BTreeSet;

use proptest::prelude::*;
use ringtail_proto::{GroupId, NodeId};
use ringtail_ring::{
    GroupWeight, GroupWeights, Placement, PlacementOptions, PlacementPlan, RingNode,
};

fn groups(count: u32) -> Vec<GroupId> {
    (1..=count).map(GroupId).collect()
}

fn nodes(ids: impl IntoIterator<Item = u64>) -> Vec<RingNode> {
    ids.into_iter()
        .map(|id| RingNode::new(NodeId(id)))
        .collect()
}

fn place(group_count: u32, nodes: &[RingNode]) -> Placement {
    Placement::compute(&groups(group_count), nodes, &PlacementOptions::default())
}

#[test]
fn replicas_are_the_largest_odd_number_up_to_three() {
    for (node_count, expect) in [(1, 1), (2, 1), (3, 3), (4, 3), (9, 3)] {
        let placement = place(16, &nodes(1..=node_count));
        assert!(
            placement
                .groups
                .values()
                .all(|replicas| replicas.len() == expect),
            "{node_count} nodes"
        );
    }
    assert_eq!(place(16, &[]), Placement::default());
}

#[test]
fn five_replicas_can_be_configured() {
    let options = PlacementOptions {
        replicas_max: 5,
        ..PlacementOptions::default()
    };
    let placement = Placement::compute(&groups(8), &nodes(1..=6), &options);
    assert!(placement.groups.values().all(|nodes| nodes.len() == 5));
}

#[test]
fn replicas_are_in_different_zones_if_there_are_enough() {
    let nodes: Vec<RingNode> = (1..=9)
        .map(|id| RingNode::new(NodeId(id)).in_zone(["a", "b", "c"][id as usize % 3]))
        .collect();
    let placement = place(64, &nodes);
    for (group, replicas) in &placement.groups {
        let zones: BTreeSet<u64> = replicas.iter().map(|node| node.0 % 3).collect();
        assert_eq!(zones.len(), 3, "{group}: {replicas:?}");
    }
    let one_zone: Vec<RingNode> = (1..=3)
        .map(|id| RingNode::new(NodeId(id)).in_zone("a"))
        .collect();
    let placement = place(4, &one_zone);
    assert!(placement.groups.values().all(|nodes| nodes.len() == 3));
}

/// Returns nodes in zones of the given sizes.
fn zoned(sizes: &[usize]) -> Vec<RingNode> {
    let zones = sizes.iter().zip(["a", "b", "c", "d"]);
    let zones = zones.flat_map(|(size, zone)| vec![zone; *size]);
    let nodes = zones.zip(1..);
    nodes
        .map(|(zone, id)| RingNode::new(NodeId(id)).in_zone(zone))
        .collect()
}

#[test]
fn groups_are_spread_evenly_over_zones_of_any_size() {
    // All combinations of up to four zones with up to four nodes each.
    for number in 1..5_usize.pow(4) {
        let sizes = [1, 5, 25, 125].map(|unit| number / unit % 5);
        let nodes = zoned(&sizes);
        for replicas_max in [3, 5] {
            let options = PlacementOptions {
                replicas_max,
                points_per_node: 8,
                ..PlacementOptions::default()
            };
            for replicas in Placement::compute(&groups(16), &nodes, &options)
                .groups
                .values()
            {
                let counts = ["a", "b", "c", "d"].map(|zone| {
                    let in_zone = |id: &&NodeId| nodes[id.0 as usize - 1].zone == zone;
                    replicas.iter().filter(in_zone).count()
                });
                let most = *counts.iter().max().unwrap();
                // No replica could move to a zone that has at least two fewer.
                for (count, size) in counts.into_iter().zip(sizes) {
                    assert!(
                        count == size || count + 1 >= most,
                        "{sizes:?}: {replicas:?}"
                    );
                }
            }
        }
    }
}

#[test]
fn nodes_of_a_small_zone_share_its_replicas() {
    let loads = place(64, &zoned(&[2, 2, 10])).loads();
    assert_eq!([1, 2, 3, 4].map(|id| loads[&NodeId(id)]), [32; 4]);
}

#[test]
fn load_limit_holds_if_zones_are_not_preferred() {
    let options = PlacementOptions {
        prefers_zones: false,
        ..PlacementOptions::default()
    };
    let loads = Placement::compute(&groups(16), &zoned(&[2, 2, 1]), &options).loads();
    assert_eq!(loads.values().max(), Some(&11));
}

#[test]
fn a_plan_prints_its_changes() {
    let one = place(3, &nodes([1]));
    let three = place(3, &nodes([1, 2, 3]));
    let plan = PlacementPlan::between(&one, &three);
    assert_eq!(plan.copies(), 6);
    let mut expect = String::from("groups to change: 3, copies: 6");
    for (group, target) in &three.groups {
        let added: Vec<u64> = target
            .iter()
            .map(|node| node.0)
            .filter(|node| *node != 1)
            .collect();
        let target: Vec<String> = target.iter().map(ToString::to_string).collect();
        expect.push_str(&format!(
            "\n  group {group}: +{} +{} -> {}",
            added[0],
            added[1],
            target.join(",")
        ));
    }
    assert_eq!(plan.to_string(), expect);
    let mut other_leader = three.clone();
    other_leader
        .groups
        .get_mut(&GroupId(2))
        .unwrap()
        .rotate_left(1);
    let plan = PlacementPlan::between(&three, &other_leader);
    let target: Vec<String> = other_leader.groups[&GroupId(2)]
        .iter()
        .map(ToString::to_string)
        .collect();
    assert_eq!(
        plan.to_string(),
        format!(
            "groups to change: 1, copies: 0\n  group 2: another leader -> {}",
            target.join(",")
        )
    );
    let back = PlacementPlan::between(&three, &one);
    assert!(back.to_string().contains(" -2"));
    assert_eq!(back.copies(), 0);
    let nothing = PlacementPlan::between(&three, &three);
    assert!(nothing.is_empty());
    assert_eq!(nothing.to_string(), "nothing to move");
}

#[test]
fn the_placement_on_four_nodes_is_stable() {
    let text = |options: PlacementOptions| {
        let placement = Placement::compute(&groups(6), &nodes([1, 2, 3, 4]), &options);
        let groups = placement.groups.iter().map(|(group, replicas)| {
            let replicas: Vec<u64> = replicas.iter().map(|node| node.0).collect();
            format!("{group}:{replicas:?}")
        });
        groups.collect::<Vec<_>>().join(" ")
    };
    assert_eq!(
        text(PlacementOptions::default()),
        "1:[4, 1, 2] 2:[1, 3, 2] 3:[3, 1, 2] 4:[2, 3, 4] 5:[1, 2, 3] 6:[4, 3, 1]"
    );
    assert_eq!(
        text(PlacementOptions::BEFORE_ZONE_PLACEMENT),
        "1:[4, 1, 2] 2:[1, 3, 2] 3:[3, 1, 2] 4:[2, 3, 4] 5:[1, 2, 3] 6:[2, 4, 3]"
    );
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn no_node_has_much_more_than_a_tenth_over_the_mean(
        group_count in 1_u32..200,
        ids in proptest::collection::btree_set(1_u64..1000, 1..20),
    ) {
        let nodes = nodes(ids.iter().copied());
        let placement = place(group_count, &nodes);
        let loads = placement.loads();
        let total: usize = loads.values().sum();
        // The last groups may find too few nodes with room.
        let load_max = (total * 110).div_ceil(100 * nodes.len()) + 1;
        for (node, load) in loads {
            prop_assert!(load <= load_max, "{} holds {}, at most {}", node, load, load_max);
        }
    }

    #[test]
    fn removing_a_node_copies_at_most_twice_its_replicas(
        node_count in 5_u64..12,
        offset in 0_u64..1000,
        leaving in 0_u64..12,
    ) {
        let group_count = 400;
        let leaving = offset + 1 + leaving % node_count;
        let before = place(group_count, &nodes(offset + 1..=offset + node_count));
        let rest = (offset + 1..=offset + node_count).filter(|id| *id != leaving);
        let after = place(group_count, &nodes(rest));
        prop_assert!(!after.loads().contains_key(&NodeId(leaving)));
        let held = before.loads()[&NodeId(leaving)];
        let copies = PlacementPlan::between(&before, &after).copies();
        prop_assert!(copies >= held, "{} copies of {}", copies, held);
        // As when a node is added, bounded loads displace some other groups. Up to twice the node's replicas is
        // acceptable.
        prop_assert!(copies <= 2 * held, "{} copies, it held {}", copies, held);
    }

    #[test]
    fn leaders_are_spread_over_the_nodes(
        group_count in 1_u32..200,
        ids in proptest::collection::btree_set(1_u64..1000, 1..20),
    ) {
        let placement = place(group_count, &nodes(ids.iter().copied()));
        let leaders = placement.leaders();
        let replicas = if ids.len() < 3 { 1 } else { 3 };
        let most = leaders.values().copied().max().unwrap_or_default();
        let even = (group_count as usize).div_ceil(ids.len());
        if replicas == 3 {
            prop_assert!(most <= even + 2, "{} of {} groups on one of {} nodes", most, group_count, ids.len());
        }
    }

    #[test]
    fn every_group_has_distinct_existing_nodes(
        group_count in 1_u32..100,
        ids in proptest::collection::btree_set(1_u64..1000, 1..12),
    ) {
        let placement = place(group_count, &nodes(ids.iter().copied()));
        prop_assert_eq!(placement.groups.len(), group_count as usize);
        for replicas in placement.groups.values() {
            let distinct: BTreeSet<u64> = replicas.iter().map(|node| node.0).collect();
            prop_assert_eq!(distinct.len(), replicas.len());
            prop_assert!(distinct.is_subset(&ids));
        }
    }

    #[test]
    fn the_order_of_the_arguments_does_not_matter(
        mut ids in proptest::collection::vec(1_u64..1000, 1..12),
    ) {
        let forward = place(32, &nodes(ids.iter().copied()));
        ids.reverse();
        let mut reversed_groups = groups(32);
        reversed_groups.reverse();
        let backward = Placement::compute(
            &reversed_groups,
            &nodes(ids.iter().copied()),
            &PlacementOptions::default(),
        );
        prop_assert_eq!(forward, backward);
    }

    #[test]
    fn adding_the_nth_node_moves_about_one_nth_of_the_replicas(
        node_count in 4_u64..12,
        offset in 0_u64..1000,
    ) {
        let group_count = 400;
        let before = place(group_count, &nodes(offset + 1..=offset + node_count - 1));
        let after = place(group_count, &nodes(offset + 1..=offset + node_count));
        let plan = PlacementPlan::between(&before, &after);
        let replicas = group_count as usize * 3;
        let ideal = replicas / node_count as usize;
        // Bounded loads displace some groups to the next node. Up to twice the ideal number is acceptable.
        prop_assert!(plan.copies() <= 2 * ideal, "{} copies, ideal {}", plan.copies(), ideal);
        let gained = after.loads().get(&NodeId(offset + node_count)).copied().unwrap_or_default();
        prop_assert!(gained * 2 >= ideal, "the new node holds {}, ideal {}", gained, ideal);
    }
}

/// Gives this weight to the first `count` groups that have a replica on a node.
fn heavy_groups(
    placement: &Placement,
    node: NodeId,
    count: usize,
    weight: GroupWeight,
) -> GroupWeights {
    let groups = placement
        .groups
        .iter()
        .filter(|(_, hosts)| hosts.contains(&node));
    groups
        .take(count)
        .map(|(group, _)| (*group, weight))
        .collect()
}

#[test]
fn busy_or_large_groups_are_spread_over_the_nodes_and_stay_in_all_zones() {
    let nodes = zoned(&[2, 2, 2]);
    for (events_per_second, bytes) in [(10_000, 0), (0, 1 << 40), (u64::MAX, u64::MAX)] {
        let before = place(32, &nodes);
        let weights = heavy_groups(
            &before,
            nodes[0].id,
            4,
            GroupWeight {
                events_per_second,
                bytes,
            },
        );
        assert!(before.usage_percents(6, &weights)[0] > 180);
        let mut after = before.clone();
        after.balance(&nodes, &weights);
        assert!(after.usage_percents(6, &weights)[0] <= 110, "{after:?}");
        assert!(PlacementPlan::between(&before, &after).copies() <= 12);
        for hosts in after.groups.values() {
            let zones = nodes
                .iter()
                .filter(|node| hosts.contains(&node.id))
                .map(|node| &node.zone);
            assert_eq!(BTreeSet::from_iter(zones).len(), 3);
        }
    }
}

#[test]
fn weights_move_nothing_if_every_node_has_every_group() {
    let nodes = nodes(1..=3);
    let mut placement = place(4, &nodes);
    let weight = GroupWeight {
        events_per_second: 10_000,
        bytes: 1 << 40,
    };
    placement.balance(&nodes, &heavy_groups(&placement, NodeId(1), 1, weight));
    assert_eq!(placement, place(4, &nodes));
}
