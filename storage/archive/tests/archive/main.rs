//! Tests of the archive on directories and S3 buckets, with store and network faults.

#![allow(clippy::indexing_slicing, clippy::print_stderr, clippy::unwrap_used)]

mod backups;
mod common;
mod damage;
mod duckdb;
mod extras;
mod faults;
mod full_disk;
mod maintenance;
mod network_faults;
mod replay;
mod schema;
mod stores;
mod subject_index;
