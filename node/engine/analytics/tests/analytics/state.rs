//! Tests of a site's state: arrival order, visits, deduplication, imports, caps, time zones, stored formats and scans.

mod arrival_order;
mod caps;
mod dedup;
mod erasure;
mod expiry;
mod golden;
mod imports;
mod input;
mod journal;
mod kept_sources;
mod late;
mod ledger;
mod range_versions;
mod rule_set;
mod rules;
mod rules_model;
mod scans;
mod support;
mod visits;
mod zones;
