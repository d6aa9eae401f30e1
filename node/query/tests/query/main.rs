//! End-to-end report tests: each sends hits, runs a query and checks the resulting table.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

mod bad_input;
mod breakdowns;
mod comparisons;
mod conservation;
mod filters;
mod discarded_rollups;
mod hot_hours;
mod limits;
mod periods;
mod properties;
mod realtime;
mod series;
mod site;
mod stats_v1;
