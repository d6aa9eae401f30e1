//! The growth of the number of partitions, by one split at a time.

use std::{cmp::Reverse, collections::BTreeSet, fmt};

use ringtail_proto::{GroupId, NodeId, Slot};
use ringtail_ring::{Lineage, SlotSet};
use serde::{Deserialize, Serialize};

use super::cluster::Cluster;

/// The past, present and requested splits of a ring.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Growth {
    /// The requested number of partitions, or 0 if there was no request.
    pub target: u32,
    /// The slots that wait for a partition of their own.
    pub to_isolate: BTreeSet<Slot>,
    /// The splits that have changed the slot table.
    pub lineage: Lineage,
    /// The unfinished split.
    pub split: Option<Split>,
}

/// The transfer of some of a partition's slots to a new partition on the same nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Split {
    /// The partition that splits.
    pub parent: GroupId,
    /// The new partition.
    pub child: GroupId,
    /// The slots of the child.
    pub slots: SlotSet,
    /// The progress.
    pub stage: SplitStage,
    /// The nodes that have copied the child's rows. This only shortens the switch, because a node can also copy them then.
    pub prepared: BTreeSet<NodeId>,
}

/// The stages of a split, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum SplitStage {
    /// The request was withdrawn during the copy. The next split reuses the parent, because nodes remember positions of the child's log.
    Cancelled,
    /// The parent's replicas copy the child's rows.
    Copying,
    /// The slot table names the child, which does not have a quorum yet. From here on, the split can only be finished.
    Switching,
    /// Both partitions serve, and the child writes its own archive files.
    Dividing,
    /// The parent removes the child's sites from its archive files.
    Cleaning,
}

/// A change of a ring's [`Growth`]. The log stores the position of each variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GrowthChange {
    /// Requests this number of partitions.
    SetTarget(u32),
    /// Requests a further partition with only this slot.
    Isolate(Slot),
    /// Begins the next split, if one is due.
    Begin,
    /// Records that a node has copied the rows of this child.
    RecordPrepared(GroupId, NodeId),
    /// Ends this stage of the split with this child.
    EndStage(GroupId, SplitStage),
    /// Records that a node has lost its copy.
    RecordUnprepared(NodeId),
}

impl fmt::Display for GrowthChange {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::SetTarget(count) => write!(formatter, "request {count} partitions"),
            Self::Isolate(slot) => write!(formatter, "request a partition for slot {slot}"),
            Self::RecordUnprepared(node) => {
                write!(formatter, "record that node {node} has lost its copy")
            }
            Self::Begin => write!(formatter, "begin a split"),
            Self::RecordPrepared(child, node) => write!(
                formatter,
                "record that node {node} has copied partition {child}"
            ),
            Self::EndStage(child, stage) => {
                write!(formatter, "end the stage {stage:?} of partition {child}")
            }
        }
    }
}

impl Split {
    /// Returns true for the parent and the child.
    #[must_use]
    pub fn involves(&self, group: GroupId) -> bool {
        group == self.parent || group == self.child
    }
}

impl Cluster {
    /// Returns the number of partitions after all requested splits.
    #[must_use]
    pub fn target(&self) -> u32 {
        self.growth.target.max(self.groups)
    }

    /// Returns the split that is under way.
    #[must_use]
    pub fn split(&self) -> Option<&Split> {
        self.growth
            .split
            .as_ref()
            .filter(|it| it.stage != SplitStage::Cancelled)
    }

    /// Returns the split that should begin now. It isolates a slot, or halves the partition with the most slots.
    pub(crate) fn next_split(&self) -> Option<Split> {
        if self.split().is_some() || self.target() == self.groups {
            return None;
        }
        let (parent, slots) = match (&self.growth.split, self.growth.to_isolate.first()) {
            (Some(cancelled), _) => (cancelled.parent, cancelled.slots.clone()),
            (None, Some(slot)) => (
                self.slots.group_of_slot(*slot),
                SlotSet::matching(|it| it == *slot),
            ),
            (None, None) => {
                let (largest, _) = self
                    .slots
                    .partitions()
                    .into_iter()
                    .min_by_key(|(_, slots)| Reverse(*slots))?;
                (largest, self.slots.half_of(largest))
            }
        };
        Some(Split {
            parent,
            child: GroupId(self.groups + 1),
            slots,
            stage: SplitStage::Copying,
            prepared: BTreeSet::new(),
        })
    }

    /// Returns true if a slot has a partition of its own.
    pub(crate) fn is_isolated(&self, slot: Slot) -> bool {
        self.slots.partitions().get(&self.slots.group_of_slot(slot)) == Some(&1)
    }
}
