//! Questions that ask too much, and readers that leave.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use ringtail_query::QueryError;
use serde_json::{Value, json};

use crate::site::{Site, hit, rows};

fn site() -> Site {
    let mut site = Site::new("UTC");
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
fn what_takes_too_much_memory_is_refused_with_advice() {
    let check = |bytes_max, rows_max, expect: &str| {
        let mut site = site();
        site.reports.limit_scans(bytes_max, rows_max);
        let said = site.refusal(pages_by_source());
        assert!(said.contains(expect), "{said}");
    };
    check(usize::MAX, 2, "more than 2 rows: narrow the range");
    check(
        10,
        usize::MAX,
        "than can be looked at one by one: narrow it",
    );
}

#[test]
fn a_report_ends_at_whichever_step_its_reader_leaves_and_spoils_no_later_one() {
    let (expect, site) = (site().table(pages_by_source()), site());
    for looks_max in 0.. {
        let looks = AtomicUsize::new(0);
        let is_over = || looks.fetch_add(1, Relaxed) >= looks_max;
        match site.try_ask_until(&pages_by_source(), &is_over) {
            Err(QueryError::TooLong) => {}
            answer => {
                assert_eq!(looks.into_inner(), looks_max, "no look was in vain");
                assert_eq!(rows(&answer.unwrap()), expect);
                assert!(looks_max > 6, "it looks for each of three rows, twice");
                break;
            }
        }
    }
}
