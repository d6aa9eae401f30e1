//! Helpers shared by the archive's tests.

#![allow(unreachable_pub)]

pub mod log;

use ringtail_archive::{ArchiveOptions, StoreLocation};
pub use ringtail_testkit::{faults, s3, wire};

/// Returns options with short retries, for tests that are not about retrying.
pub fn options(location: StoreLocation) -> ArchiveOptions {
    ArchiveOptions {
        retry_ms_max: 300,
        ..ArchiveOptions::new(location)
    }
}
