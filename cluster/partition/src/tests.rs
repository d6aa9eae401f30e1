//! Partition tests, using a small state machine that adds numbers and an in-memory log that survives simulated
//! restarts.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

mod adding_machine;
mod archive;
mod bad_snapshots;
mod crashes;
mod snapshot_views;
mod maintenance;
mod generations;
mod convergence;
mod log_range;
mod mirror;
mod poison;
mod sites;
mod snapshots;
mod world;
