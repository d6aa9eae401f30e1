//! The placement of all groups, with defaults for groups that have no row.

use std::{collections::BTreeMap, sync::Arc};

use ringtail_proto::{GroupId, NodeId};

use crate::ring::{
    group_placement::{GroupPlacement, METADATA_GROUP},
    node::Node,
};

/// The placement of each group.
pub type PlacementMap = BTreeMap<GroupId, GroupPlacement>;

/// Builds the placement map. A group without a row is on the ring's first node only. The metadata group is hosted on
/// every node.
pub(crate) fn placement_of<'a>(
    groups: Option<u32>,
    nodes: impl Iterator<Item = &'a Arc<Node>> + Clone,
    rows: &BTreeMap<GroupId, Arc<GroupPlacement>>,
) -> PlacementMap {
    let (Some(groups), Some(first)) = (groups, nodes.clone().map(|node| node.id).min()) else {
        return PlacementMap::new();
    };
    let entry = |group: GroupId| {
        let row = rows.get(&group).map(|row| GroupPlacement::clone(row));
        let mut placement = row.unwrap_or_else(|| GroupPlacement::single_node(first));
        if group == METADATA_GROUP {
            placement.hosts = members(nodes.clone());
        }
        (group, placement)
    };
    (0..=groups).map(GroupId).map(entry).collect()
}

fn members<'a>(nodes: impl Iterator<Item = &'a Arc<Node>>) -> Vec<NodeId> {
    let members = nodes.filter(|node| node.is_member());
    members.map(|node| node.id).collect()
}
