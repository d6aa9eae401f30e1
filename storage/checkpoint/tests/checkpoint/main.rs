//! The stores of derived state: one suite for all, and what each keeps on disk.

#![allow(clippy::indexing_slicing, clippy::print_stderr, clippy::unwrap_used)]

mod conformance;
mod embedded;
mod full_disk;
mod keys;
