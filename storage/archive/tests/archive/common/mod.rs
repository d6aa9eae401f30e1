//! What the tests of the archive share.

#![allow(unreachable_pub)]

pub mod log;

use ringtail_archive::{ArchiveOptions, Location};
pub use ringtail_testkit::{faults, s3, wire};

/// Options that fail fast where waiting is not what a test is about.
pub fn options(location: Location) -> ArchiveOptions {
    ArchiveOptions {
        retry_ms_max: 300,
        ..ArchiveOptions::new(location)
    }
}
