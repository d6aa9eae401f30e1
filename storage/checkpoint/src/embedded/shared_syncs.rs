//! Lets concurrent callers share a sync.
//!
//! All groups advance their durable indexes together during a purge, and the log's own syncs would queue behind theirs.

use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

#[derive(Default)]
pub(super) struct SharedSyncs {
    started: AtomicU64,
    /// The number of the last sync that succeeded. It is locked during a sync.
    succeeded: Mutex<u64>,
}

impl SharedSyncs {
    /// Runs `sync`, unless another one that starts after this call succeeds first.
    pub(super) fn run<E>(&self, sync: impl FnOnce() -> Result<(), E>) -> Result<(), E> {
        self.run_after(self.started.load(Ordering::SeqCst), sync)
    }

    fn run_after<E>(
        &self,
        started_before: u64,
        sync: impl FnOnce() -> Result<(), E>,
    ) -> Result<(), E> {
        let mut succeeded = self.succeeded.lock();
        if *succeeded <= started_before {
            let number = self.started.fetch_add(1, Ordering::SeqCst) + 1;
            sync()?;
            *succeeded = number;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_later_successful_sync_covers_a_caller() {
        let (syncs, mut started_before) = (SharedSyncs::default(), 0);
        // Several callers arrive while the first sync is running.
        let first = syncs.run(|| {
            started_before = syncs.started.load(Ordering::SeqCst);
            Ok::<_, &str>(())
        });
        assert_eq!(first, Ok(()));
        for (outcome, expected) in [
            (Err("full"), Err("full")),
            (Err("again"), Err("again")),
            (Ok(()), Ok(())),
            (Err("unused"), Ok(())),
        ] {
            assert_eq!(syncs.run_after(started_before, || outcome), expected);
        }
        assert_eq!(syncs.run(|| Err("new")), Err("new"));
    }
}
