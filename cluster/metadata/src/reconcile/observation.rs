//! The state of a group as observed by its leader at one point in time.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ringtail_proto::{GroupId, LogIndex, NodeId};

use super::LogBounds;
use crate::ring::group_placement::METADATA_GROUP;

/// All inputs that determine the next step for a group.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub struct GroupObservation {
    pub group: GroupId,
    /// The observing node, which is the leader.
    pub node: NodeId,
    /// The nodes that count towards a quorum.
    pub voters: BTreeSet<NodeId>,
    /// The nodes that receive entries but do not vote.
    pub learners: BTreeSet<NodeId>,
    /// The age of a membership change that no local step is waiting for, or `None` if there is no such change.
    pub changing_for: Option<Duration>,
    /// Each member's last matching log index, where it is known.
    pub matched: BTreeMap<NodeId, LogIndex>,
    /// The leader's log.
    pub log: LogBounds,
    /// The target voters, with the preferred leader first.
    pub target: Vec<NodeId>,
    /// All nodes that may have a replica.
    pub hosts: BTreeSet<NodeId>,
    /// True if the metadata records that the group has converged.
    pub is_converged: bool,
    /// True if the connected target nodes were found to have the group's archive since the voters or the target last
    /// changed.
    pub has_checked_archives: bool,
    /// The nodes that should not lead because they are draining or unhealthy.
    pub unfit: BTreeSet<NodeId>,
    /// The connection uptime of each other connected node.
    pub links: BTreeMap<NodeId, Duration>,
    /// The time since this node became the leader or last attempted a leadership transfer.
    pub since_transfer: Duration,
}

impl GroupObservation {
    pub(super) fn target_voters(&self) -> BTreeSet<NodeId> {
        self.target.iter().copied().collect()
    }

    /// Returns the desired learners: all non-voting nodes for the metadata group, and none for a partition.
    pub(super) fn desired_learners(&self) -> BTreeSet<NodeId> {
        match self.group {
            METADATA_GROUP => self
                .hosts
                .difference(&self.target_voters())
                .copied()
                .collect(),
            _ => BTreeSet::new(),
        }
    }

    pub(super) fn is_up(&self, node: NodeId) -> bool {
        node == self.node || self.links.contains_key(&node)
    }

    /// Returns true if the node is initialized and lags by at most `lag_entries_max` entries. A snapshot counts only
    /// once it is complete, because the log does not match before that.
    pub(super) fn is_caught_up(&self, node: NodeId, lag_entries_max: u64) -> bool {
        if node == self.node {
            return true;
        }
        let Some(matched) = self.matched.get(&node) else {
            return false;
        };
        *matched >= self.log.purged && self.log.last.0.saturating_sub(matched.0) <= lag_entries_max
    }
}
