//! Integration tests of partitions with real Raft groups, the real log and the embedded store.

#![allow(clippy::indexing_slicing, clippy::unwrap_used)]

mod partitions;
mod ring;
mod split_fence;
