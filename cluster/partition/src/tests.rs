//! Partition tests, using a small state machine that adds numbers and an in-memory log that survives simulated
//! restarts.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

mod adding_machine;
mod archive;
mod bad_snapshots;
mod convergence;
mod copies;
mod crashes;
mod generations;
mod log_range;
mod maintenance;
mod mirror;
mod poison;
mod pooled_checkpoints;
mod sites;
mod snapshot_views;
mod snapshots;
mod world;
