//! The only bridge between the cluster and the analytics core. It implements the partitions' site machine on top of a
//! site's state.
//!
//! This crate connects the *aggregate* and *checkpoint* stages: it passes log entries to
//! [`ringtail_analytics::SiteState`] and returns its rows. It deliberately has no logic of its own. Rules are in
//! `ringtail-analytics`, and actors, stores and the log are in `ringtail-partition`.

mod machine;
mod shared_rules;

pub use machine::Aggregator;
