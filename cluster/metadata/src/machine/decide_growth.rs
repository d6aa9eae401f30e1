//! The rules for splitting partitions.

use std::sync::Arc;

use ringtail_proto::{SiteId, Slot};
use ringtail_ring::SlotSet;

use super::decision::{Change, CommandRules, Decision};
use crate::{
    CommandOutcome,
    error::MetadataError,
    ring::{
        cluster::Cluster,
        growth::{GrowthChange, Split, SplitStage},
    },
};

/// The cursor of a subscription has room for this many partitions.
const PARTITIONS_MAX: u32 = 256;

impl CommandRules<'_> {
    /// Steps that are outdated or not possible yet have no effect, because several nodes propose and repeat them.
    pub(crate) fn change_growth(&self, change: GrowthChange) -> Result<Decision, MetadataError> {
        let before = self.cluster()?;
        let (mut cluster, mut changes) = (Cluster::clone(&before), Vec::new());
        match change {
            GrowthChange::SetTarget(count) => set_target(&mut cluster, count)?,
            GrowthChange::Isolate(slot) => isolate(&mut cluster, slot)?,
            GrowthChange::Begin => {
                cluster.growth.split = before.next_split().or(cluster.growth.split)
            }
            GrowthChange::RecordPrepared(child, node) => {
                if let Some(split) = cluster.growth.split.as_mut().filter(|it| it.child == child) {
                    split.prepared.insert(self.member(node)?.id);
                }
            }
            GrowthChange::RecordUnprepared(node) => {
                if let Some(split) = &mut cluster.growth.split {
                    split.prepared.remove(&node);
                }
            }
            GrowthChange::EndStage(child, stage) => {
                if let Some(split) = before
                    .split()
                    .filter(|it| (it.child, it.stage) == (child, stage))
                {
                    let next = match stage {
                        SplitStage::Copying => {
                            changes.extend(self.switch(&mut cluster, split)?);
                            Some(if changes.is_empty() {
                                stage
                            } else {
                                SplitStage::Switching
                            })
                        }
                        SplitStage::Switching => Some(SplitStage::Dividing),
                        SplitStage::Dividing => Some(SplitStage::Cleaning),
                        SplitStage::Cleaning | SplitStage::Cancelled => None,
                    };
                    cluster.growth.split = next.map(|stage| Split {
                        stage,
                        ..split.clone()
                    });
                }
            }
        }
        // The cluster comes last, so that no reader sees a partition without its placement.
        changes.extend((cluster != *before).then(|| Change::Cluster(Arc::new(cluster))));
        Ok(Decision {
            outcome: CommandOutcome::Done,
            changes,
        })
    }

    /// Gives the child its slots, and returns its placement. The child inherits the parent's members, so this waits for a move to end.
    fn switch(
        &self,
        cluster: &mut Cluster,
        split: &Split,
    ) -> Result<Option<Change>, MetadataError> {
        let mut placement = self.group_placement(split.parent)?;
        if !placement.is_converged(split.parent) {
            return Ok(None);
        }
        cluster.groups += 1;
        cluster.slots.assign(&split.slots, split.child);
        cluster.growth.lineage.0.insert(split.child, split.parent);
        cluster.growth.to_isolate = cluster
            .growth
            .to_isolate
            .iter()
            .copied()
            .filter(|it| !cluster.is_isolated(*it))
            .collect();
        // The first node initializes a group without a revision as an empty one.
        placement.revision += 1;
        Ok(Some(Change::Placement(split.child, Arc::new(placement))))
    }
}

fn set_target(cluster: &mut Cluster, count: u32) -> Result<(), MetadataError> {
    let groups = cluster.groups;
    if !(groups..=PARTITIONS_MAX).contains(&count) {
        return Err(MetadataError::invalid(
            "partitions",
            format!("{count} is not between the current number, {groups}, and {PARTITIONS_MAX}"),
        ));
    }
    cluster.growth.target = count;
    if count == groups {
        cluster.growth.to_isolate.clear();
        if let Some(split) = cluster
            .growth
            .split
            .as_mut()
            .filter(|it| it.stage == SplitStage::Copying)
        {
            split.stage = SplitStage::Cancelled;
        }
    }
    Ok(())
}

fn isolate(cluster: &mut Cluster, slot: Slot) -> Result<(), MetadataError> {
    if slot.0 >= SiteId::SLOTS {
        return Err(MetadataError::invalid(
            "slot",
            format!("there is no slot {slot}"),
        ));
    }
    if cluster.is_isolated(slot) {
        return Ok(());
    }
    let is_new = cluster.growth.to_isolate.insert(slot);
    // A split that has begun comes first, even if it was cancelled.
    let begun = cluster.growth.split.as_ref().map_or(0, |it| it.child.0);
    let is_begun = |it: &Split| it.slots == SlotSet::matching(|it| it == slot);
    let needs_split = is_new && !cluster.growth.split.as_ref().is_some_and(is_begun);
    set_target(
        cluster,
        cluster.target().max(begun) + u32::from(needs_split),
    )
}
