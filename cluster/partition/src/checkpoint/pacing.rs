//! Limits the number of concurrent checkpoints on a node.
//!
//! Busy sites become due together, and a checkpoint takes time and memory in proportion to the site's size. Without a
//! limit over all partitions, entries and queries would compete with the checkpoints of many large sites.

use tokio::sync::{Semaphore, SemaphorePermit};

/// Writing sites of this total size takes a few milliseconds. A larger site counts as this size.
const LARGE_SITE_BYTES: u64 = 512 << 10;
/// A smaller site counts as this size, because each checkpoint occupies a thread.
const SMALL_SITE_BYTES: u64 = LARGE_SITE_BYTES / 4;

/// Admits checkpoints in the order of their arrival. A permit must be held until its checkpoint ends.
pub(crate) struct CheckpointPacing {
    routine: Semaphore,
    urgent: Semaphore,
}

impl CheckpointPacing {
    /// Creates a limit that admits `large_sites` large sites at a time, or more small ones, and twice as many urgent checkpoints.
    pub(crate) fn new(large_sites: usize) -> Self {
        let large_sites = large_sites.max(1);
        Self {
            routine: Semaphore::new(large_sites * LARGE_SITE_BYTES as usize),
            urgent: Semaphore::new(2 * large_sites),
        }
    }

    /// Waits until a site of this size may be written. Returns `None` once the limit is lifted.
    pub(crate) async fn admit(&self, state_bytes: u64) -> Option<SemaphorePermit<'_>> {
        let permits = state_bytes.clamp(SMALL_SITE_BYTES, LARGE_SITE_BYTES);
        self.routine.acquire_many(permits as u32).await.ok()
    }

    /// Like [`Self::admit`], for a checkpoint that must not wait behind the routine ones.
    pub(crate) async fn admit_urgent(&self) -> Option<SemaphorePermit<'_>> {
        self.urgent.acquire().await.ok()
    }

    /// Lifts the limits permanently, for a node that is stopping.
    pub(crate) fn lift(&self) {
        self.routine.close();
        self.urgent.close();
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
        assert_eq!(admitted_at_once(1, 8 << 10), 4);
    }
}
