//! Limits the number of concurrent routine checkpoints on a node.
//!
//! Busy sites become due together, and a checkpoint takes time and memory in proportion to the site's size. Without a
//! limit over all partitions, entries and queries would compete with the checkpoints of many large sites.

use tokio::sync::{Semaphore, SemaphorePermit};

/// Writing sites of this total size takes a few milliseconds. A larger site counts as this size, and is encoded on the
/// blocking pool.
pub(super) const LARGE_SITE_BYTES: u32 = 512 << 10;

/// Admits checkpoints in the order of their arrival, weighted by the sizes of their sites.
pub(crate) struct CheckpointPacing(Semaphore);

impl CheckpointPacing {
    /// Creates a limit that admits `large_sites` large sites at a time, or more small ones.
    pub(crate) fn new(large_sites: usize) -> Self {
        Self(Semaphore::new(
            large_sites.max(1) * LARGE_SITE_BYTES as usize,
        ))
    }

    /// Waits until a site of this size may be written. The permit must be held until the checkpoint ends. Returns `None` once
    /// the limit is lifted.
    pub(crate) async fn admit(&self, state_bytes: u64) -> Option<SemaphorePermit<'_>> {
        let permits = self
            .0
            .acquire_many(state_bytes.min(LARGE_SITE_BYTES.into()) as u32);
        permits.await.ok()
    }

    /// Lifts the limit permanently, for a node that is stopping.
    pub(crate) fn lift(&self) {
        self.0.close();
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    fn admitted_at_once(large_sites: usize, state_bytes: u64) -> usize {
        let pacing = CheckpointPacing::new(large_sites);
        let permits = std::iter::from_fn(|| pacing.admit(state_bytes).now_or_never());
        permits.collect::<Vec<_>>().len()
    }

    #[test]
    fn lifted_limit_makes_no_checkpoint_wait() {
        let pacing = CheckpointPacing::new(1);
        let _running = pacing.admit(1 << 40).now_or_never();
        pacing.lift();
        assert!(matches!(pacing.admit(1 << 40).now_or_never(), Some(None)));
    }

    #[test]
    fn limit_is_weighted_by_site_size() {
        assert_eq!(admitted_at_once(1, 1 << 40), 1);
        assert_eq!(admitted_at_once(3, 1 << 20), 3);
        assert_eq!(admitted_at_once(1, 8 << 10), 64);
    }
}
