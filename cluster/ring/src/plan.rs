//! The difference between two placements.

use std::fmt;

use ringtail_proto::{GroupId, NodeId};

use crate::Placement;

/// The changes that turn one placement into another. A plan can be shown before it is executed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlacementPlan {
    /// Groups whose nodes change, by group.
    pub moves: Vec<GroupMove>,
}

/// The change of one group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupMove {
    /// The group.
    pub group: GroupId,
    /// Nodes that get a replica.
    pub add: Vec<NodeId>,
    /// Nodes that lose their replica, after the new replicas have caught up.
    pub remove: Vec<NodeId>,
    /// Nodes that hold the group when the move is done, the preferred leader first.
    pub target: Vec<NodeId>,
}

impl PlacementPlan {
    /// Computes the changes of replicas or preferred leader from `current` to `target`. Groups that are only in
    /// `current` stay unchanged.
    #[must_use]
    pub fn between(current: &Placement, target: &Placement) -> Self {
        let mut moves = Vec::new();
        for (group, desired) in &target.groups {
            let existing = current.groups.get(group).map_or(&[][..], Vec::as_slice);
            let add = difference(desired, existing);
            let remove = difference(existing, desired);
            if !add.is_empty() || !remove.is_empty() || existing.first() != desired.first() {
                moves.push(GroupMove {
                    group: *group,
                    add,
                    remove,
                    target: desired.clone(),
                });
            }
        }
        Self { moves }
    }

    /// Returns true if the plan has no changes.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.moves.is_empty()
    }

    /// Returns the number of replicas that must be copied.
    #[must_use]
    pub fn copies(&self) -> usize {
        self.moves.iter().map(|change| change.add.len()).sum()
    }
}

fn difference(nodes: &[NodeId], others: &[NodeId]) -> Vec<NodeId> {
    nodes
        .iter()
        .filter(|node| !others.contains(node))
        .copied()
        .collect()
}

impl fmt::Display for PlacementPlan {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_empty() {
            return formatter.write_str("nothing to move");
        }
        let (groups, copies) = (self.moves.len(), self.copies());
        write!(formatter, "groups to change: {groups}, copies: {copies}")?;
        for change in &self.moves {
            write!(formatter, "\n  {change}")?;
        }
        Ok(())
    }
}

impl fmt::Display for GroupMove {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "group {}:", self.group)?;
        for node in &self.add {
            write!(formatter, " +{node}")?;
        }
        for node in &self.remove {
            write!(formatter, " -{node}")?;
        }
        if self.add.is_empty() && self.remove.is_empty() {
            formatter.write_str(" another leader")?;
        }
        let target: Vec<String> = self.target.iter().map(ToString::to_string).collect();
        write!(formatter, " -> {}", target.join(","))
    }
}
