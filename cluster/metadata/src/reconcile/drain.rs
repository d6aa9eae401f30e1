//! The progress of draining a node.

use std::{collections::BTreeMap, fmt};

use ringtail_proto::{GroupId, NodeId};

use crate::ring::{group_placement::METADATA_GROUP, placement_map::PlacementMap};

/// The replicas and leaderships that remain on a draining node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DrainProgress {
    /// The groups of which the node has or may have a replica. The metadata group counts only if the node is a voter,
    /// because every node has a copy.
    pub replicas: Vec<GroupId>,
    /// The groups that the node leads.
    pub leads: Vec<GroupId>,
}

impl DrainProgress {
    /// Returns true if the node can be stopped without affecting any group.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.replicas.is_empty() && self.leads.is_empty()
    }
}

impl fmt::Display for DrainProgress {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (replicas, leads) = (self.replicas.len(), self.leads.len());
        write!(
            formatter,
            "replicas left: {replicas}, leaders left: {leads}"
        )
    }
}

/// Returns the replicas and leaderships that remain on `node`.
#[must_use]
pub fn drain_progress(
    node: NodeId,
    placements: &PlacementMap,
    leaders: &BTreeMap<GroupId, NodeId>,
) -> DrainProgress {
    let holds = |group: GroupId| {
        placements.get(&group).is_some_and(|placement| match group {
            METADATA_GROUP => placement.voters.contains(&node) || placement.target.contains(&node),
            _ => placement.hosts.contains(&node),
        })
    };
    let replicas = placements.keys().copied().filter(|group| holds(*group));
    let leads = leaders.iter().filter(|(_, leader)| **leader == node);
    DrainProgress {
        replicas: replicas.collect(),
        leads: leads.map(|(group, _)| *group).collect(),
    }
}
