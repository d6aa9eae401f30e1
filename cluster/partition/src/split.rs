//! A partition's part in a split.
//!
//! The child's log is the parent's log up to one entry, and each group ignores the sites of the other. Log positions therefore keep
//! their meaning in consistency tokens, cursors, the archive and the mirror.

pub(crate) mod child_copy;
pub(crate) mod fence;
pub(crate) mod foreign_rows;

use std::{sync::Arc, time::Duration};

use ringtail_proto::{
    GroupId, SiteId,
    stored::{SplitChange, SplitPhase, partition_entry::Body},
};
use ringtail_ring::{Lineage, SlotSet, SlotTable};
use ringtail_runtime::boxed;
use tokio::time::{Instant, sleep};

use crate::{
    error::PartitionError, partition::Partition, partitions::Partitions, rows::ownership::Ownership,
};

/// How long a read waits for a child to get its first leader.
const SWITCH_WAIT_MAX: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The ring's partitions according to the metadata.
pub struct PartitionLayout {
    /// The mapping from sites to partitions.
    pub slots: Arc<SlotTable>,
    /// The parents of the partitions.
    pub lineage: Lineage,
    /// The parent and the child of a split that is copying or switching.
    pub handover: Option<(GroupId, GroupId)>,
}

impl Partitions {
    /// Replaces the layout after a change of the metadata.
    pub fn set_layout(&self, layout: PartitionLayout) {
        *self.node.layout.write() = layout;
    }

    /// Returns the partition from which a group was split.
    #[must_use]
    pub fn parent_of(&self, group: GroupId) -> Option<GroupId> {
        self.node.layout.read().lineage.0.get(&group).copied()
    }

    /// Returns the splits that a group's replica has applied.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn ownership(&self, group: GroupId) -> Result<Arc<Ownership>, PartitionError> {
        Ok(self.replica(group)?.partition.ownership())
    }

    /// Checks that none of these sites has left a group. Call this after reading the group's log or manifest.
    ///
    /// # Errors
    /// Returns [`PartitionError::Split`] if one has.
    pub fn check_sites(
        &self,
        group: GroupId,
        sites: impl IntoIterator<Item = SiteId>,
    ) -> Result<(), PartitionError> {
        let ownership = self.ownership(group)?;
        if !ownership.foreign.is_empty() && sites.into_iter().any(|it| ownership.is_foreign(it)) {
            return Err(PartitionError::Split(group));
        }
        Ok(())
    }

    /// Returns true if a group's rows are being copied for a child, or still have the sites of one.
    #[must_use]
    pub fn is_handing_over(&self, group: GroupId) -> bool {
        let is_parent = self
            .node
            .layout
            .read()
            .handover
            .is_some_and(|(parent, _)| parent == group);
        is_parent || self.has_foreign_rows(group)
    }

    /// Returns true if a group takes part in a split.
    #[must_use]
    pub fn is_splitting(&self, group: GroupId) -> bool {
        self.is_handing_over(group)
            || self
                .ownership(group)
                .is_ok_and(|it| it.phase() != SplitPhase::Idle)
    }

    /// Waits briefly if a group is a child that is about to serve on this node.
    pub async fn wait_for_switch(&self, group: GroupId) {
        let is_switching = || {
            let handover = self.node.layout.read().handover;
            handover.is_some_and(|(parent, child)| child == group && self.replica(parent).is_ok())
                && !self
                    .group(group)
                    .is_ok_and(|it| it.leader_contact_age().is_some())
        };
        let deadline = Instant::now() + SWITCH_WAIT_MAX;
        while is_switching() && Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Proposes the last entry that a child inherits. The slot table must name the child already.
    ///
    /// # Errors
    /// Fails if this node does not lead the parent or the outcome is unknown.
    #[boxed]
    pub async fn hand_over(
        &self,
        parent: GroupId,
        child: GroupId,
        slots: SlotSet,
    ) -> Result<(), PartitionError> {
        self.fence(parent)?.add(&slots);
        let change = SplitChange {
            group: parent.0,
            phase: SplitPhase::HandingOver.into(),
            child: child.0,
            slots: slots.0.into(),
        };
        self.change_history(parent, Body::Split(change))
            .await
            .map(drop)
    }

    /// Proposes the phase that follows that of `current`.
    ///
    /// # Errors
    /// Fails if this node does not lead the group or the outcome is unknown.
    #[boxed]
    pub async fn end_phase(
        &self,
        group: GroupId,
        current: &Ownership,
    ) -> Result<(), PartitionError> {
        let change = SplitChange {
            group: group.0,
            phase: current.next_phase().into(),
            child: current.last_child().map_or(0, |it| it.0),
            ..SplitChange::default()
        };
        self.change_history(group, Body::Split(change))
            .await
            .map(drop)
    }

    /// Returns true if a group has no archive to divide.
    #[must_use]
    pub fn lacks_archive(&self, group: GroupId) -> bool {
        !self.options.is_archive_enabled
            && self
                .archive_manifest(group)
                .is_ok_and(|it| it.objects.is_empty())
    }
}

impl Partition {
    pub(crate) fn ownership(&self) -> Arc<Ownership> {
        Arc::clone(&self.progress.lock().history.ownership)
    }

    /// Stops the actors of the sites that have left. The child gets their unwritten changes from the log.
    pub(crate) fn stop_foreign_sites(&self) {
        let ownership = self.ownership();
        for (site, _) in self.sites.statuses() {
            if ownership.is_foreign(site.site) {
                self.sites.remove(site);
            }
        }
    }
}
