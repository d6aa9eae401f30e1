//! The correction of a partition's time after a wrong clock has moved it into the future.
//!
//! Each site follows with its next entry, so the cost does not depend on the number of sites.

use ringtail_proto::{
    GroupId, UnixMillis,
    stored::{PartitionEntry, TimeReset, partition_entry::Body},
};
use ringtail_runtime::boxed;

use crate::{error::PartitionError, partitions::Partitions};

impl Partitions {
    /// Returns the lowest leader timestamp that a new entry may have, if there is such a bound.
    #[must_use]
    pub fn leader_time_min(&self, group: GroupId) -> Option<UnixMillis> {
        let partition = &self.replica(group).ok()?.partition;
        // The entries that are proposed during a reset would otherwise undo it.
        let _not_resetting = partition.resetting_time.try_read().ok()?;
        Some(partition.applied().1)
    }

    /// Sets a partition's time to that of this node's clock. An entry that was already on its way can undo this, so the
    /// caller must check again later.
    ///
    /// # Errors
    /// Fails if this node does not lead the group or the outcome is unknown.
    #[boxed]
    pub async fn reset_time(&self, group: GroupId) -> Result<(), PartitionError> {
        let replica = self.replica(group)?;
        let _resetting = replica.partition.resetting_time.write().await;
        let entry = PartitionEntry {
            stamp_ms: self.clock().now().0,
            body: Some(Body::TimeReset(TimeReset {})),
        };
        replica
            .raft
            .propose(entry.to_log())
            .await?
            .applied()
            .await?;
        Ok(())
    }
}
