//! Group 0: commands, plans and steps as values, then over real groups and connections.

#![allow(clippy::indexing_slicing, clippy::unwrap_used)]

mod cluster_records;
mod erasures;
mod forward;
mod golden;
mod group;
mod keeper;
mod machine;
mod nodes;
mod pasts;
mod plan;
mod records;
mod replay;
mod ring;
mod ring_life;
mod site_config;
mod snapshot;
mod steps;
mod support;
