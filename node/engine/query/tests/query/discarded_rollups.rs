//! Hours whose rollups were discarded by an older version.

use serde_json::{Value, json};

use crate::site::{TestSite, hit};

#[test]
fn discarded_rollups_give_the_same_reports_and_read_visits_once() {
    let mut site = TestSite::new("UTC");
    site.send(&[
        hit("2026-11-21T08:10:00Z", 1, "/").from("Google"),
        hit("2026-11-21T08:40:00Z", 2, "/docs").from("Bing"),
        hit("2026-11-21T09:05:00Z", 1, "/docs").from("Google"),
        hit("2026-11-21T11:00:00Z", 3, "/").from("Bing"),
        hit("2026-11-21T23:30:00Z", 4, "/"),
    ]);
    site.checkpoint();
    let run_queries = |site: &TestSite| {
        let dimension_sets: [Value; 4] = [
            json!([]),
            json!(["time:hour"]),
            json!(["event:page"]),
            json!(["time:hour", "visit:source"]),
        ];
        dimension_sets.map(|dimensions| {
            site.table(json!({
                "site_id": "example.com", "date_range": ["2026-11-21", "2026-11-21"],
                "metrics": ["visitors", "visits", "pageviews"], "dimensions": dimensions,
            }))
        })
    };
    let expected = run_queries(&site);
    assert_eq!(site.discard_rollups(), 3);
    let before = site.hours_read();
    assert_eq!(run_queries(&site), expected);
    let read = site.hours_read();
    assert!(read > before, "the reports are computed from the visits");
    assert_eq!(run_queries(&site), expected);
    assert_eq!(site.hours_read(), read);
}
