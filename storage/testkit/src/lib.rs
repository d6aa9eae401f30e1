//! Test fixtures that several crates share: real servers on loopback, faulty disks and networks, and skip reports.
//!
//! Only tests and benchmarks depend on this crate. The `archive` feature adds the object store fixtures.

#![allow(
    missing_docs,
    clippy::new_without_default,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a fixture that cannot be set up fails its test by panicking"
)]

pub mod cassandra;
#[cfg(feature = "archive")]
pub mod faults;
#[cfg(feature = "archive")]
pub mod s3;
pub mod shared_server;
mod size;
mod skip;
mod small_disk;
pub mod tools;
pub mod wire;
mod wording;

pub use size::scaled;
pub use skip::{require, require_processes, skip, stop};
pub use small_disk::SmallDisk;
pub use wording::assert_wording;
