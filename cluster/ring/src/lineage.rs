//! The origin of the partitions that splits have created.

use std::{collections::BTreeMap, iter::successors};

use ringtail_proto::GroupId;
use serde::{Deserialize, Serialize};

/// The parent of each partition that a split has created. A child has a higher id than its parent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lineage(pub BTreeMap<GroupId, GroupId>);

impl Lineage {
    /// Returns a group, its parent, and so on.
    pub fn up_from(&self, group: GroupId) -> impl Iterator<Item = GroupId> {
        successors(Some(group), |it| self.0.get(it).copied())
    }

    /// Returns true if `group` is `origin` or one of its descendants.
    #[must_use]
    pub fn comes_from(&self, group: GroupId, origin: GroupId) -> bool {
        self.up_from(group).any(|it| it == origin)
    }

    /// Returns the children of a group, the oldest first.
    pub fn children(&self, group: GroupId) -> impl Iterator<Item = GroupId> {
        self.0
            .iter()
            .filter(move |(_, parent)| **parent == group)
            .map(|(child, _)| *child)
    }
}
