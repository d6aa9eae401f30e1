//! The desired placement of all groups, and the moves that start next.

use std::{collections::BTreeSet, fmt, sync::Arc};

use ringtail_proto::{Feature, GroupId, NodeId};
use ringtail_ring::{
    GroupMove, GroupWeights, Placement, PlacementOptions, PlacementPlan, RingNode,
    replication_factor,
};

use super::{available_nodes::AvailableNodes, replica_count::desired_replicas};
use crate::{
    ring::{
        group_placement::{GroupPlacement, METADATA_GROUP, METADATA_VOTERS_DEFAULT},
        node::Node,
        placement_map::PlacementMap,
    },
    view::MetadataView,
};

/// The limits of a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlanOptions {
    /// How partitions are placed.
    pub placement: PlacementOptions,
    /// The maximum number of voters of the metadata group. Default 3.
    pub metadata_voters_max: usize,
    /// The maximum number of concurrent moves. Default 4, because copying competes with visitor traffic for disk and
    /// network.
    pub moves_max: usize,
}

impl Default for PlanOptions {
    fn default() -> Self {
        Self {
            placement: PlacementOptions::default(),
            metadata_voters_max: METADATA_VOTERS_DEFAULT,
            moves_max: 4,
        }
    }
}

impl PlanOptions {
    /// Applies the ring's replica count and feature level. Below level 7 the plan equals that of older nodes, because
    /// otherwise each version would report the other's placement as unfinished.
    #[must_use]
    pub fn for_ring(mut self, view: &MetadataView) -> Self {
        if !view.has_feature(Feature::ZonePlacement) {
            self.placement = PlacementOptions::BEFORE_ZONE_PLACEMENT;
        }
        self.placement.replicas_max = view.replicas_max();
        self.metadata_voters_max = if view.has_feature(Feature::FiveMetadataVoters) {
            view.replicas_max().max(METADATA_VOTERS_DEFAULT)
        } else {
            METADATA_VOTERS_DEFAULT
        };
        self
    }

    /// Returns the maximum number of replicas of a group.
    pub(crate) const fn replicas_max(&self, group: GroupId) -> usize {
        match group {
            METADATA_GROUP => self.metadata_voters_max,
            _ => self.placement.replicas_max,
        }
    }
}

/// The changes needed to reach the desired placement.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReconcilePlan {
    /// All required moves.
    pub all: PlacementPlan,
    /// The moves that start now.
    pub next: Vec<GroupMove>,
    /// The groups that are currently moving.
    pub unconverged: Vec<GroupId>,
}

impl ReconcilePlan {
    /// Returns true if every group has its desired placement.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.all.is_empty() && self.unconverged.is_empty()
    }
}

impl fmt::Display for ReconcilePlan {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}", self.all)?;
        write!(formatter, "\nmoving: {}", list(&self.unconverged))?;
        let next: Vec<GroupId> = self.next.iter().map(|change| change.group).collect();
        write!(formatter, "\nstarting now: {}", list(&next))
    }
}

fn list(groups: &[GroupId]) -> String {
    if groups.is_empty() {
        return "none".to_owned();
    }
    let groups: Vec<String> = groups.iter().map(ToString::to_string).collect();
    groups.join(",")
}

/// Computes a plan. Groups are placed only on active nodes, and new replicas only on reachable ones. This is a pure
/// function.
#[must_use]
pub fn plan(
    nodes: &[Arc<Node>],
    reachable: &BTreeSet<NodeId>,
    placements: &PlacementMap,
    options: &PlanOptions,
    weights: &GroupWeights,
) -> ReconcilePlan {
    let active: Vec<&Arc<Node>> = nodes.iter().filter(|node| node.is_active()).collect();
    if active.is_empty() {
        return ReconcilePlan::default();
    }
    let available = AvailableNodes {
        active: active.iter().map(|node| node.id).collect(),
        zones: active
            .iter()
            .filter(|node| options.placement.prefers_zones && !node.zone.is_empty())
            .map(|node| (node.id, node.zone.as_str()))
            .collect(),
        reachable,
    };
    let mut desired = desired_placement(&active, placements, options, weights);
    for (group, target) in &mut desired.groups {
        let Some(placement) = placements.get(group) else {
            continue;
        };
        let replicas_max = options.replicas_max(*group);
        let replicas = desired_replicas(active.len(), replicas_max, placement.voters.len());
        let others = available
            .active
            .iter()
            .filter(|node| !target.contains(node));
        let missing = replicas.saturating_sub(target.len());
        let others: Vec<NodeId> = others.take(missing).copied().collect();
        target.extend(others);
        *target = available.target(target, placement);
    }
    let current = Placement {
        groups: placements
            .iter()
            .map(|(group, placement)| (*group, placement.target.clone()))
            .collect(),
    };
    let all = PlacementPlan::between(&current, &desired);
    let unconverged: Vec<GroupId> = placements
        .iter()
        .filter(|(group, placement)| !placement.is_converged(**group))
        .map(|(group, _)| *group)
        .collect();
    let next = select_moves(
        &all,
        placements,
        &available,
        &unconverged,
        options.moves_max,
    );
    let mut new_hosts = next.iter().flat_map(|change| &change.add);
    assert!(
        new_hosts.all(|node| reachable.contains(node)),
        "a new replica must be on a reachable node"
    );
    ReconcilePlan {
        all,
        next,
        unconverged,
    }
}

pub(super) fn desired_placement(
    active: &[&Arc<Node>],
    placements: &PlacementMap,
    options: &PlanOptions,
    weights: &GroupWeights,
) -> Placement {
    let ring: Vec<RingNode> = active
        .iter()
        .map(|node| RingNode::new(node.id).in_zone(&node.zone))
        .collect();
    let partitions: Vec<GroupId> = placements
        .keys()
        .copied()
        .filter(|group| *group != METADATA_GROUP)
        .collect();
    let mut desired = Placement::compute(&partitions, &ring, &options.placement);
    desired.balance(&ring, weights);
    if let Some(placement) = placements.get(&METADATA_GROUP) {
        let voters = metadata_voters(active, &placement.target, options);
        desired.groups.insert(METADATA_GROUP, voters);
    }
    desired
}

/// Chooses the metadata group's voters. They are spread over the zones; within that rule, current voters are kept and
/// new ones are chosen oldest first.
fn metadata_voters(
    active: &[&Arc<Node>],
    current: &[NodeId],
    options: &PlanOptions,
) -> Vec<NodeId> {
    let mut chosen: Vec<&Arc<Node>> = Vec::new();
    for _ in 0..replication_factor(active.len(), options.metadata_voters_max) {
        let cost = |node: &Node| {
            let shares_zone =
                |other: &&&Arc<Node>| !node.zone.is_empty() && other.zone == node.zone;
            let in_zone = chosen.iter().filter(shares_zone).count();
            let position = current.iter().position(|voter| *voter == node.id);
            let position = position.unwrap_or(usize::MAX);
            if options.placement.prefers_zones {
                (in_zone, position, node.id)
            } else {
                (position, in_zone.min(1), node.id)
            }
        };
        let free = active.iter().filter(|node| !chosen.contains(node));
        let next = free.min_by_key(|node| cost(node));
        chosen.extend(next);
    }
    chosen.iter().map(|node| node.id).collect()
}

/// Selects the moves that start now. Groups that must leave a node come first, then copies before leader changes, then
/// the metadata group before partitions. A moving group is retargeted only if it must leave a target node, or if it is
/// blocked and would gain replicas. A blocked group does not count towards the move limit.
fn select_moves(
    all: &PlacementPlan,
    placements: &PlacementMap,
    available: &AvailableNodes<'_>,
    unconverged: &[GroupId],
    moves_max: usize,
) -> Vec<GroupMove> {
    let can_begin =
        |change: &&GroupMove| available.count_reachable(&change.add) == change.add.len();
    let moves = all.moves.iter().filter(can_begin);
    let moves = moves.filter_map(|change| Some((change, placements.get(&change.group)?)));
    let mut moves: Vec<(&GroupMove, &GroupPlacement)> = moves.collect();
    moves.sort_by_key(|(change, placement)| {
        let is_copy = !change.add.is_empty() || !change.remove.is_empty();
        (
            !available.targets_inactive_node(placement),
            !is_copy,
            change.group,
        )
    });
    // Converged groups are never blocked.
    let waiting = placements
        .values()
        .filter(|placement| available.is_blocked(placement));
    let mut free_slots = (moves_max + waiting.count()).saturating_sub(unconverged.len());
    let mut next = Vec::new();
    for (change, placement) in moves {
        let is_blocked = available.is_blocked(placement);
        let gains_replicas = is_blocked
            && available.count_reachable(&change.target)
                > available.count_reachable(&placement.voters);
        let is_moving = unconverged.contains(&change.group);
        if is_moving && !available.targets_inactive_node(placement) && !gains_replicas {
            continue;
        }
        // A group that is moving and not blocked already occupies a slot.
        if !is_moving || is_blocked {
            if free_slots == 0 {
                continue;
            }
            free_slots -= 1;
        }
        next.push(change.clone());
    }
    next
}
