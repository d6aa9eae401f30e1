//! State shared by all partitions of a node.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

use parking_lot::RwLock;
use ringtail_ring::{Lineage, SlotTable};

use crate::{
    checkpoint::pacing::CheckpointPacing,
    options::PartitionOptions,
    split::PartitionLayout,
    state::{failure::FatalError, memory_budget::MemoryBudget, throttle::Throttle},
};

/// State shared by all partitions of a node.
pub(crate) struct SharedNodeState {
    pub(crate) layout: RwLock<PartitionLayout>,
    /// The first fatal error. A stopped partition only resumes after a restart.
    pub(crate) failure: FatalError,
    /// The rate limit for outgoing snapshots.
    pub(crate) throttle: Throttle,
    pub(crate) memory: Arc<MemoryBudget>,
    pub(crate) checkpoint_pacing: CheckpointPacing,
    sites_active_max: usize,
    /// The current number of partitions on this node.
    replicas: AtomicUsize,
}

impl SharedNodeState {
    pub(crate) fn new(slots: SlotTable, options: &PartitionOptions) -> Self {
        Self {
            layout: RwLock::new(PartitionLayout {
                slots: Arc::new(slots),
                lineage: Lineage::default(),
                handover: None,
            }),
            failure: FatalError::default(),
            throttle: Throttle::new(options.snapshot_bytes_per_second_max),
            memory: Arc::new(MemoryBudget::new(options.memory_bytes_max)),
            checkpoint_pacing: CheckpointPacing::new(options.large_checkpoints_max),
            sites_active_max: options.sites_active_max,
            replicas: AtomicUsize::new(0),
        }
    }

    pub(crate) fn set_replicas(&self, replicas: usize) {
        self.replicas.store(replicas, Ordering::Relaxed);
    }

    /// Returns the maximum number of active sites per partition. The configured limit is per node, and sites are spread
    /// evenly over the partitions.
    pub(crate) fn sites_active_max(&self) -> usize {
        let replicas = self.replicas.load(Ordering::Relaxed).max(1);
        self.sites_active_max.div_ceil(replicas)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn site_limit_is_divided_among_partitions() {
        let options = PartitionOptions {
            sites_active_max: 100,
            ..PartitionOptions::default()
        };
        let slots = SlotTable::even(4).expect("four groups");
        let node = SharedNodeState::new(slots, &options);
        for (replicas, expected) in [(0, 100), (1, 100), (3, 34), (4, 25), (2, 50)] {
            node.set_replicas(replicas);
            assert_eq!(node.sites_active_max(), expected);
        }
    }
}
