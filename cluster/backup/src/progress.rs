//! Progress counters of a backup.

use std::sync::atomic::{AtomicU64, Ordering};

/// Counters that an uploader updates while it runs.
#[derive(Debug, Default)]
pub struct UploadProgress {
    parts: AtomicU64,
    bytes: AtomicU64,
    new_parts: AtomicU64,
    new_bytes: AtomicU64,
}

/// The amount of data in a backup so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct UploadTotals {
    /// The number of parts in the backup.
    pub parts: u64,
    /// The total size of all parts.
    pub bytes: u64,
    /// The number of parts that had to be uploaded because they were not stored yet.
    pub new_parts: u64,
    /// The total size of the uploaded parts.
    pub new_bytes: u64,
}

impl UploadProgress {
    pub(crate) fn record_part(&self, bytes: u64, is_new: bool) {
        self.parts.fetch_add(1, Ordering::Relaxed);
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
        if is_new {
            self.new_parts.fetch_add(1, Ordering::Relaxed);
            self.new_bytes.fetch_add(bytes, Ordering::Relaxed);
            metrics::counter!("ringtail_backup_uploaded_bytes_total").increment(bytes);
        }
    }

    /// Returns the current totals.
    #[must_use]
    pub fn totals(&self) -> UploadTotals {
        UploadTotals {
            parts: self.parts.load(Ordering::Relaxed),
            bytes: self.bytes.load(Ordering::Relaxed),
            new_parts: self.new_parts.load(Ordering::Relaxed),
            new_bytes: self.new_bytes.load(Ordering::Relaxed),
        }
    }
}
