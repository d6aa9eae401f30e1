//! The effect of losing a zone on the groups.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ringtail_proto::GroupId;

use crate::ring::{group_placement::GroupPlacement, node::Node, placement_map::PlacementMap};

/// Returns the groups that would lose their quorum with each named zone, omitting zones without such groups. The result
/// is empty if all members are in one zone, because such a ring is not meant to survive its loss.
#[must_use]
pub fn groups_stopped_by_zone(
    nodes: &[Arc<Node>],
    placements: &PlacementMap,
) -> BTreeMap<String, Vec<GroupId>> {
    let members = nodes.iter().filter(|node| node.is_member());
    let zones: BTreeSet<&str> = members.clone().map(|node| node.zone.as_str()).collect();
    if zones.len() < 2 {
        return BTreeMap::new();
    }
    let named = zones.into_iter().filter(|zone| !zone.is_empty());
    let stopped = named.filter_map(|zone| {
        let is_stopped = |placement: &GroupPlacement| {
            let outside = members.clone().filter(|node| node.zone != zone);
            let remaining = outside.filter(|node| placement.voters.contains(&node.id));
            2 * remaining.count() <= placement.voters.len()
        };
        let groups = placements
            .iter()
            .filter(|(_, placement)| is_stopped(placement));
        let groups: Vec<GroupId> = groups.map(|(group, _)| *group).collect();
        (!groups.is_empty()).then(|| (zone.to_owned(), groups))
    });
    stopped.collect()
}
