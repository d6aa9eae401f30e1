//! Pauses ingestion while the disk is nearly full or the store is waiting for free space.

use std::{sync::Arc, time::Duration};

use ringtail_checkpoint::{CheckpointStore, FreeSpace};
use ringtail_raft::RaftNode;
use ringtail_router::IngestGate;
use ringtail_runtime::{JobRunner, ticker};

use crate::exit::{ExitError, ExitKind};

const INTERVAL: Duration = Duration::from_millis(500);
/// The free space that a node needs to start, including a margin.
const START_BYTES: u64 = 16 << 20;

/// Waits until there is enough free space to start. Otherwise, failed writes during startup would be mistaken for
/// damage.
pub(crate) async fn wait_for_startup_space(free_space: &dyn FreeSpace, reserve_bytes: u64) {
    let required_bytes = startup_bytes_required(reserve_bytes);
    let mut ticks = ticker(INTERVAL);
    let mut is_first = true;
    // If the free space is unknown, start anyway; a full disk will then surface as an error.
    while let Ok(free_bytes) = free_space.free_bytes()
        && free_bytes < required_bytes
    {
        if std::mem::take(&mut is_first) {
            tracing::warn!(
                free_bytes,
                required_bytes,
                "the disk is full; waiting for free space before starting"
            );
        }
        ticks.tick().await;
    }
}

const fn startup_bytes_required(reserve_bytes: u64) -> u64 {
    if reserve_bytes < START_BYTES {
        reserve_bytes
    } else {
        START_BYTES
    }
}

/// Reclassifies a disk error as a general failure if the disk is full. That exit code permits a restart, which then
/// waits for free space.
pub(crate) fn classify_full_disk(
    error: ExitError,
    free_space: &dyn FreeSpace,
    reserve_bytes: u64,
) -> ExitError {
    let required_bytes = startup_bytes_required(reserve_bytes);
    let is_full = free_space
        .free_bytes()
        .is_ok_and(|bytes| bytes < required_bytes);
    match error.exit {
        ExitKind::DataDirectory | ExitKind::Disk if is_full => {
            ExitError::failure(format!("the disk is full: {error}"))
        }
        _ => error,
    }
}

/// Polls the free disk space for as long as the node runs.
pub(crate) fn watch(
    jobs: &mut JobRunner,
    free_space: Arc<dyn FreeSpace>,
    gate: Arc<IngestGate>,
    store: Arc<dyn CheckpointStore>,
    raft: Arc<RaftNode>,
    reserve_bytes: u64,
) {
    jobs.call_every("disk watch", INTERVAL, move || {
        let reserve_bytes = reserve_bytes.max(store.required_bytes());
        if let Some(free_bytes) = update_gate(&*free_space, &gate, reserve_bytes) {
            raft.set_spare_bytes(free_bytes.saturating_sub(reserve_bytes));
        }
    });
}

/// Updates the ingest gate from the free disk space, and returns that space if it is known. Reopening requires 10% more
/// than the reserve, so that the gate does not flap.
pub(crate) fn update_gate(
    free_space: &dyn FreeSpace,
    gate: &IngestGate,
    reserve_bytes: u64,
) -> Option<u64> {
    let was_full = gate.is_storage_full();
    let needed = if was_full {
        reserve_bytes + reserve_bytes / 10
    } else {
        reserve_bytes
    };
    let bytes = free_space
        .free_bytes()
        .inspect_err(|error| tracing::error!(%error, "free disk space is unknown"))
        .ok()?;
    let is_full = bytes < needed;
    metrics::gauge!("ringtail_disk_free_bytes").set(bytes as f64);
    if is_full != was_full {
        tracing::warn!(
            bytes,
            reserve_bytes,
            is_full,
            "free disk space crossed the reserve"
        );
        gate.set_storage_full(is_full);
    }
    Some(bytes)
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
    fn failure_on_a_full_disk_permits_a_restart() {
        let failed = |exit, free_bytes| {
            let disk = Disk(AtomicU64::new(free_bytes));
            classify_full_disk(ExitError::new(exit, "a write failed"), &disk, 1_000).exit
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
            update_gate(&disk, &gate, 100);
            assert_eq!(gate.is_storage_full(), is_full, "{bytes}");
        }
    }
}
