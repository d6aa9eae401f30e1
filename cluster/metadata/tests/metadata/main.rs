//! Tests of group 0: commands, plans and steps in isolation, and with real groups and connections.

#![allow(clippy::indexing_slicing, clippy::unwrap_used)]

mod cluster_records;
mod erasures;
mod forward;
mod generation_sets;
mod golden;
mod group;
mod group_reconciler;
mod growth;
mod kept_data;
mod levels;
mod machine;
mod nodes;
mod plan;
mod records;
mod replay;
mod ring;
mod ring_lifecycle;
mod site_config;
mod site_schedule;
mod snapshot;
mod steps;
mod support;
