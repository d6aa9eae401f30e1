//! Keeps a leader from acknowledging events of sites that have left its group.
//!
//! Beacons are acknowledged before their entry is applied, so the applied state may not show a split that precedes them in the log.

use std::sync::Arc;

use ringtail_proto::{
    GroupId, LogIndex, NodeId,
    stored::{PartitionEntry, partition_entry::Body},
};
use ringtail_raft::{EntryBody, LogPosition};
use ringtail_ring::SlotSet;

use crate::{error::PartitionError, partition::Partition, partitions::Partitions};

/// An upper bound on the size of an entry with a split.
const SPLIT_ENTRY_BYTES_MAX: usize = 1 << 10;

/// A replica's knowledge of splits that it may not have applied.
#[derive(Default)]
pub(crate) struct UnappliedSplits {
    slots: SlotSet,
    /// The term and the leader before whose entries the log has been searched.
    searched_before: Option<(u64, NodeId)>,
}

/// Checks the entries that this node proposes to one group.
#[derive(Clone)]
pub struct SplitFence(pub(crate) Arc<Partition>);

impl Partitions {
    /// Returns the fence of a group.
    ///
    /// # Errors
    /// Fails if the partition is not on this node.
    pub fn fence(&self, group: GroupId) -> Result<SplitFence, PartitionError> {
        Ok(SplitFence(Arc::clone(&self.replica(group)?.partition)))
    }
}

impl SplitFence {
    pub(crate) fn add(&self, slots: &SlotSet) {
        self.0.unapplied_splits.lock().slots.extend(slots);
    }

    /// Checks that no site of an encoded entry is known to have left.
    ///
    /// # Errors
    /// Returns [`PartitionError::Split`] if one has.
    pub fn check(&self, entry: &[u8]) -> Result<(), PartitionError> {
        let (applied, unapplied) = (self.0.ownership(), self.0.unapplied_splits.lock());
        let has_left = |site| applied.is_foreign(site) || unapplied.slots.has_site(site);
        let has_split = !applied.foreign.is_empty() || !unapplied.slots.is_empty();
        if has_split && PartitionEntry::sites_of(entry).is_ok_and(|mut sites| sites.any(has_left)) {
            return Err(PartitionError::Split(self.0.group));
        }
        Ok(())
    }

    /// Checks that all of a committed entry will be applied.
    ///
    /// # Errors
    /// Fails if that is uncertain. The entry must then be sent again.
    pub async fn confirm(
        &self,
        entry: &[u8],
        committed: LogPosition,
    ) -> Result<(), PartitionError> {
        let leader = Some((committed.term, committed.node));
        if self.0.unapplied_splits.lock().searched_before != leader {
            self.search_log(committed.index).await?;
            self.0.unapplied_splits.lock().searched_before = leader;
        }
        self.check(entry)
    }

    /// Finds the splits of earlier leaders in the unapplied entries before `end`.
    async fn search_log(&self, end: LogIndex) -> Result<(), PartitionError> {
        let mut next = self.0.applied().0.map_or(0, |it| it.index.0) + 1;
        while next < end.0 {
            for entry in self.0.read_log(LogIndex(next), end).await? {
                next = entry.position.index.0;
                if let EntryBody::Command(command) = entry.body
                    && command.len() <= SPLIT_ENTRY_BYTES_MAX
                    && let Ok(Some(Body::Split(change))) =
                        PartitionEntry::from_log(command).map(|it| it.body)
                    && change.group == self.0.group.0
                {
                    self.add(&SlotSet(change.slots.to_vec()));
                }
            }
            next += 1;
        }
        Ok(())
    }
}
