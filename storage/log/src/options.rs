//! Limits of the log.

use std::time::Duration;

use crate::error::LogError;

/// Limits of the log; each has a default that suits a node.
#[derive(Clone, Debug)]
pub struct LogOptions {
    /// The size at which a segment is finalized, in bytes. Default 64 MiB, at most 1 GiB.
    pub segment_bytes_max: u64,
    /// The size at which a group commit stops taking further requests, in bytes. Default 8 MiB.
    pub batch_bytes_max: u64,
    /// Largest payload of one entry, in bytes. Default 32 MiB.
    pub entry_bytes_max: u64,
    /// The size of each group's cache of recent entries, in bytes. Entries not yet on disk may exceed it. Default 2
    /// MiB.
    pub group_cache_bytes_max: u64,
    /// Whether purged segments are moved to `kept/` instead of deleted. Set this if their entries are not archived.
    /// Default true.
    pub keeps_purged: bool,
    /// How long to wait before a write that found the disk full is tried again. Default 250 ms.
    pub space_retry_interval: Duration,
}

impl Default for LogOptions {
    fn default() -> Self {
        Self {
            segment_bytes_max: 64 << 20,
            batch_bytes_max: 8 << 20,
            entry_bytes_max: 32 << 20,
            group_cache_bytes_max: 2 << 20,
            keeps_purged: true,
            space_retry_interval: Duration::from_millis(250),
        }
    }
}

impl LogOptions {
    /// Checks that the maximum size of a segment fits the format's 32-bit offsets.
    pub(crate) fn validate(&self) -> Result<(), LogError> {
        let limits = [
            ("segment_bytes_max", self.segment_bytes_max),
            ("batch_bytes_max", self.batch_bytes_max),
            ("entry_bytes_max", self.entry_bytes_max),
        ];
        for (option, value) in limits {
            if value == 0 || value > 1 << 30 {
                return Err(LogError::InvalidOption {
                    option,
                    value,
                    requirement: "between 1 and 1 GiB",
                });
            }
        }
        Ok(())
    }
}
