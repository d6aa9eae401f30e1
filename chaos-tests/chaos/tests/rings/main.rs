//! Rings of real nodes under faults. The test runner runs these tests one at a time, after all others.

#![allow(clippy::indexing_slicing, clippy::print_stderr, clippy::unwrap_used)]

mod injected_ring_faults;
mod ring_faults;
