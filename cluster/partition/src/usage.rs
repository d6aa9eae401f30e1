//! The measurements of a replica by which partitions are placed.

use std::sync::atomic::Ordering::Relaxed;

use ringtail_proto::GroupId;

use crate::partitions::Partitions;

impl Partitions {
    /// Returns the number of events that a replica has applied since it was opened, or 0 if this node has none.
    #[must_use]
    pub fn applied_events(&self, group: GroupId) -> u64 {
        self.replica(group)
            .map_or(0, |it| it.partition.applied_events.load(Relaxed))
    }

    /// Returns the size of a replica's rows and local archive, or 0 if this node has none.
    #[must_use]
    pub fn disk_bytes(&self, group: GroupId) -> u64 {
        let Ok(replica) = self.replica(group) else {
            return 0;
        };
        let archived = replica
            .partition
            .progress
            .lock()
            .history
            .manifest
            .object_bytes();
        replica.partition.rows().disk_bytes()
            + if self.options.has_local_archive {
                archived
            } else {
                0
            }
    }
}
