//! Closes ingest while the disk is near its limit or the store waits for room, and opens it again.

use std::{sync::Arc, time::Duration};

use ringtail_checkpoint::{CheckpointStore, FreeSpace};
use ringtail_router::IngestGate;
use ringtail_runtime::{JobRunner, ticker};

use crate::exit::{ExitKind, ExitError};

const INTERVAL: Duration = Duration::from_millis(500);
/// What a node writes while it starts, and some more.
const START_BYTES: u64 = 16 << 20;

/// A node that starts on a full disk waits for room: what it cannot write it would take for damage.
pub(crate) async fn wait_to_start(free: &dyn FreeSpace, reserve_bytes: u64) {
    let wanted_bytes = wanted_to_start(reserve_bytes);
    let mut ticks = ticker(INTERVAL);
    let mut is_first = true;
    // Where the system does not tell, the start will.
    while let Ok(free_bytes) = free.free_bytes()
        && free_bytes < wanted_bytes
    {
        if std::mem::take(&mut is_first) {
            tracing::warn!(
                free_bytes,
                wanted_bytes,
                "the disk is full, the start waits for room"
            );
        }
        ticks.tick().await;
    }
}

const fn wanted_to_start(reserve_bytes: u64) -> u64 {
    match reserve_bytes < START_BYTES {
        true => reserve_bytes,
        false => START_BYTES,
    }
}

/// On a full disk a node ends for want of room, whatever it says: the next start waits for that, so there should be one.
pub(crate) fn blame(error: ExitError, free: &dyn FreeSpace, reserve_bytes: u64) -> ExitError {
    let wanted_bytes = wanted_to_start(reserve_bytes);
    let is_full = free.free_bytes().is_ok_and(|bytes| bytes < wanted_bytes);
    match error.exit {
        ExitKind::DataDirectory | ExitKind::Disk if is_full => {
            ExitError::failure(format!("the disk is full: {error}"))
        }
        _ => error,
    }
}

/// Looks at the disk for as long as the node runs.
pub(crate) fn watch(
    jobs: &mut JobRunner,
    free: Arc<dyn FreeSpace>,
    gate: Arc<IngestGate>,
    store: Arc<dyn CheckpointStore>,
    reserve_bytes: u64,
) {
    jobs.call_every("disk watch", INTERVAL, move || {
        look(&*free, &gate, reserve_bytes.max(store.required_bytes()));
    });
}

/// Looks at the disk once. To open again it takes a tenth more than to stay open, so that the gate does not flap.
pub(crate) fn look(free: &dyn FreeSpace, gate: &IngestGate, reserve_bytes: u64) {
    let was_full = gate.is_storage_full();
    let needed = if was_full {
        reserve_bytes + reserve_bytes / 10
    } else {
        reserve_bytes
    };
    match free.free_bytes() {
        Ok(bytes) => {
            let is_full = bytes < needed;
            metrics::gauge!("ringtail_disk_free_bytes").set(bytes as f64);
            if is_full != was_full {
                tracing::warn!(bytes, reserve_bytes, is_full, "disk reserve");
                gate.set_storage_full(is_full);
            }
        }
        Err(error) => tracing::error!(%error, "free disk space is unknown"),
    }
}

#[cfg(test)]
mod tests {
    use std::{
        io,
        sync::atomic::{AtomicU64, Ordering},
    };

    use super::*;

    struct Disk(AtomicU64);

    impl FreeSpace for Disk {
        fn free_bytes(&self) -> io::Result<u64> {
            Ok(self.0.load(Ordering::Relaxed))
        }
    }

    #[test]
    fn whoever_ends_on_a_full_disk_may_start_again() {
        let failed = |exit, free_bytes| {
            let disk = Disk(AtomicU64::new(free_bytes));
            blame(ExitError::new(exit, "a write failed"), &disk, 1_000).exit
        };
        assert_eq!(failed(ExitKind::DataDirectory, 999), ExitKind::Failure);
        assert_eq!(failed(ExitKind::Disk, 0), ExitKind::Failure);
        assert_eq!(failed(ExitKind::Disk, 1_000), ExitKind::Disk);
        assert_eq!(failed(ExitKind::Removed, 0), ExitKind::Removed);
    }

    #[test]
    fn ingest_closes_below_the_reserve_and_opens_a_tenth_above_it() {
        let (disk, gate) = (Disk(AtomicU64::new(100)), IngestGate::default());
        for (bytes, is_full) in [
            (100, false),
            (99, true),
            (105, true),
            (110, false),
            (100, false),
        ] {
            disk.0.store(bytes, Ordering::Relaxed);
            look(&disk, &gate, 100);
            assert_eq!(gate.is_storage_full(), is_full, "{bytes}");
        }
    }
}
