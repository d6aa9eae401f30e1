//! End-to-end report tests: each sends hits, runs a query and checks the resulting table.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

mod bad_input;
mod breakdowns;
mod calendar_comparisons;
mod changes;
mod comparisons;
mod conservation;
mod conversions;
mod discarded_rollups;
mod expired_days;
mod filters;
mod hot_hours;
mod imported_totals;
mod limits;
mod page_details;
mod people;
mod periods;
mod properties;
mod realtime;
mod sales;
mod series;
mod site;
mod stats_v1;
mod text_filters;
