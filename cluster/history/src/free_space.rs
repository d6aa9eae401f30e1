//! Free space checks for an archive that shares a disk with the log.

use std::sync::Arc;

use ringtail_checkpoint::FreeSpace;

use crate::HistoryError;

/// Reserves disk space for the log, which must keep growing while objects are written.
#[derive(Clone)]
pub struct FreeSpaceGuard {
    /// The free space of the archive's disk.
    pub free: Arc<dyn FreeSpace>,
    /// The free space below which deferrable objects are not written. Objects that allow the log to be purged may use
    /// three quarters of it.
    pub reserve_bytes: u64,
}

/// The priority of an object write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WritePriority {
    /// The log cannot be purged until the object is written.
    Critical,
    /// The write can wait.
    Deferrable,
}

impl FreeSpaceGuard {
    /// Fails if the write would leave too little free space.
    pub(crate) fn check(&self, priority: WritePriority, bytes: u64) -> Result<(), HistoryError> {
        let reserved = match priority {
            WritePriority::Critical => self.reserve_bytes / 4,
            WritePriority::Deferrable => self.reserve_bytes,
        };
        // If the free space is unknown, try the write. The disk rejects it if it does not fit.
        let Ok(free_bytes) = self.free.free_bytes() else {
            return Ok(());
        };
        let needed_bytes = bytes.saturating_add(reserved);
        if free_bytes >= needed_bytes {
            Ok(())
        } else {
            Err(HistoryError::DiskFull {
                free_bytes,
                needed_bytes,
            })
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use super::*;

    struct Disk(u64);

    impl FreeSpace for Disk {
        fn free_bytes(&self) -> io::Result<u64> {
            Ok(self.0)
        }
    }

    #[test]
    fn only_critical_writes_may_use_the_reserve() {
        for (free, priority, bytes, has_space) in [
            (1_010, WritePriority::Deferrable, 10, true),
            (1_009, WritePriority::Deferrable, 10, false),
            (1_009, WritePriority::Critical, 10, true),
            (260, WritePriority::Critical, 10, true),
            (259, WritePriority::Critical, 10, false),
            (u64::MAX, WritePriority::Deferrable, u64::MAX, true),
        ] {
            let space_guard = FreeSpaceGuard {
                free: Arc::new(Disk(free)),
                reserve_bytes: 1_000,
            };
            let checked = space_guard.check(priority, bytes);
            assert_eq!(checked.is_ok(), has_space, "{free} {priority:?} {bytes}");
        }
    }
}
