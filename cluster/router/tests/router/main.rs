//! Tests of the router: on a single node, over fake groups that the test controls, and over real Raft groups.

#![allow(clippy::indexing_slicing, clippy::print_stderr, clippy::unwrap_used)]

mod beacons;
mod breaker;
mod group;
mod hostile;
mod raft_ring;
mod random;
mod ring;
mod router;
mod support;
