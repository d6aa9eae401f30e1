//! Tests of a site's state: arrival order, visits, deduplication, imports, caps, time zones and stored formats.

mod arrival_order;
mod caps;
mod dedup;
mod erasure;
mod exclusion_rows;
mod expiry;
mod golden;
mod imports;
mod input;
mod joined_days;
mod journal;
mod kept_sources;
mod late;
mod ledger;
mod link_index;
mod rule_set;
mod rules;
mod rules_model;
mod scrub;
mod support;
mod time_reset;
mod undo;
mod visits;
mod zones;
