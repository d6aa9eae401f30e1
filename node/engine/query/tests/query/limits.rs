//! Queries that exceed limits or are cancelled.

use std::{
    sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    thread,
    time::{Duration, Instant},
};

use ringtail_proto::Tenant;
use ringtail_query::QueryError;
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::site::{TestSite, engine, hit, rows};

fn site() -> TestSite {
    let mut site = TestSite::new("UTC");
    site.send(&[
        hit("2026-11-21T08:10:00Z", 1, "/").from("Google"),
        hit("2026-11-21T08:40:00Z", 2, "/docs").from("Bing"),
        hit("2026-11-21T09:05:00Z", 3, "/docs").from("Google"),
    ]);
    site
}

fn pages_by_source() -> Value {
    json!({
        "site_id": "example.com", "date_range": ["2026-11-21", "2026-11-21"],
        "metrics": ["visitors"], "dimensions": ["event:page", "visit:source"],
    })
}

#[test]
fn oversized_query_is_rejected_with_advice() {
    let error = |bytes_max, rows_max| {
        let mut site = site();
        site.reports = engine(bytes_max);
        site.reports.limit_rows(rows_max);
        let error = site.try_query(&pages_by_source()).unwrap_err();
        assert_eq!(error.kind().http_status(), 400, "{error}");
        error
    };
    let (rows, events) = (error(1 << 30, 2), error(10, usize::MAX));
    assert!(matches!(rows, QueryError::TooManyRows(2)), "{rows}");
    assert!(matches!(events, QueryError::TooManyEvents), "{events}");
    assert_wording("oversized_queries", format!("{rows}\n{events}"));
}

#[test]
fn report_can_be_cancelled_at_every_step_without_affecting_later_ones() {
    let (expected, mut site) = (site().table(pages_by_source()), site());
    for polls_max in 0.. {
        // A cancelled report can leave its finished scan in the cache.
        site.reports = crate::site::engine(1 << 30);
        let polls = AtomicUsize::new(0);
        let is_cancelled = || polls.fetch_add(1, Relaxed) >= polls_max;
        match site.try_query_cancellable(&pages_by_source(), &is_cancelled) {
            Err(QueryError::TimedOut) => assert_eq!(site.table(pages_by_source()), expected),
            response => {
                assert_eq!(
                    polls.into_inner(),
                    polls_max,
                    "every poll could cancel the report"
                );
                assert_eq!(rows(&response.unwrap()), expected);
                assert!(polls_max > 6, "a report can be cancelled at several steps");
                break;
            }
        }
    }
}

#[test]
fn a_report_waits_for_the_memory_that_other_queries_use() {
    let (expected, site) = (site().table(pages_by_source()), site());
    let other = site.reports.memory().reservation();
    other.grow(site.reports.memory().bytes_max()).unwrap();
    let polls = AtomicUsize::new(0);
    let refused = site
        .try_query_cancellable(&pages_by_source(), &|| polls.fetch_add(1, Relaxed) >= 5)
        .unwrap_err();
    assert!(matches!(refused, QueryError::MemoryInUse), "{refused}");
    assert_eq!(refused.kind().http_status(), 503);
    let release_soon = || {
        if polls.fetch_add(1, Relaxed) == 12 {
            other.shrink_to(0);
        }
        false
    };
    assert_eq!(
        rows(
            &site
                .try_query_cancellable(&pages_by_source(), &release_soon)
                .unwrap()
        ),
        expected
    );
}

#[test]
fn the_patterns_of_a_query_share_one_limit_and_count_against_the_memory() {
    let with = |pattern: &str, count| {
        let mut query = pages_by_source();
        query["filters"] = (0..count)
            .map(|number| json!(["matches_not", "event:page", [format!("{pattern}{number}")]]))
            .collect();
        query
    };
    let mut site = site();
    assert_eq!(
        site.table(with("^/blog/.*", 200)),
        site.table(pages_by_source())
    );
    assert_wording("oversized_patterns", site.rejection(with(r"\pL{8}", 17)));
    site.reports = engine(1 << 20);
    assert!(matches!(
        site.try_query(&with(r"\pL{8}", 1)),
        Err(QueryError::MemoryInUse)
    ));
}

/// Runs a report, and returns true if the engine has moved it to a thread with a low priority.
fn runs_in_background(site: &TestSite) -> bool {
    static REPORTS: AtomicUsize = AtomicUsize::new(0);
    let (caller, has_moved, mut report) = (
        thread::current().id(),
        AtomicBool::new(false),
        pages_by_source(),
    );
    // The new value keeps the result out of the cache.
    report["filters"] = json!([[
        "is_not",
        "event:page",
        [REPORTS.fetch_add(1, Relaxed).to_string()]
    ]]);
    let is_cancelled = || {
        has_moved.fetch_or(thread::current().id() != caller, Relaxed);
        false
    };
    site.try_query_cancellable(&report, &is_cancelled).unwrap();
    has_moved.into_inner()
}

#[test]
fn only_the_reports_of_a_busy_tenant_lose_their_priority() {
    let (mut site, deadline) = (site(), Instant::now() + Duration::from_secs(120));
    assert!(!runs_in_background(&site));
    let quiet = std::mem::replace(&mut site.info.tenant, Tenant::Team(1));
    thread::scope(|scope| {
        for _ in 0..48 {
            scope.spawn(|| {
                while !runs_in_background(&site) {
                    assert!(Instant::now() < deadline, "the tenant keeps its priority");
                }
            });
        }
    });
    site.info.tenant = quiet;
    assert!(!runs_in_background(&site));
}
