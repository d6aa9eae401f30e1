//! Tests of scans over a site's state. The analyses are tested through their requests, in `ringtail-query`.

#![allow(missing_docs, unreachable_pub)]
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

mod joined_days;
mod pass_groups;
mod queries;
mod range_versions;
mod sales;
mod selections;
mod sources;
#[allow(dead_code, reason = "the tests of ringtail-analytics use the rest")]
#[path = "../../../analytics/tests/analytics/state/support/mod.rs"]
mod support;
mod user_links;
mod windows;
