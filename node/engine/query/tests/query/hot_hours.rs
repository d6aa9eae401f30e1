//! Busy hot hours are counted differently from stored hours but give the same results.

use serde_json::{Value, json};

use crate::site::{Hit, TestSite, hit};

const TEN: &str = "2026-11-21T10:00:00Z";
const NOON: &str = "2026-11-21T12:00:00Z";

/// Returns hits in which each visitor views one of `pages` pages `views` times.
fn crowd(time: &str, visitors: u64, pages: u64, views: usize) -> Vec<Hit> {
    let hits = (0..visitors).map(|n| hit(time, n, &format!("/{}", n % pages)));
    hits.flat_map(|hit| vec![hit; views]).collect()
}

fn responses(site: &mut TestSite) -> Vec<Value> {
    let mut results = Vec::new();
    for dimensions in [json!([]), json!(["event:page"]), json!(["time:hour"])] {
        let mut metrics = vec!["visitors", "visits", "pageviews", "bounce_rate"];
        metrics.extend((dimensions[0] == "event:page").then_some("percentage"));
        let response = site.at(NOON).query(json!({
            "site_id": "example.com", "date_range": "day", "metrics": metrics, "dimensions": dimensions,
        }));
        results.push(json!([
            response["results"],
            response["meta"]["approximate"]
        ]));
    }
    results
}

#[test]
fn busy_hour_gives_the_same_result_hot_and_stored() {
    // Counts on both sides of the exact-count limits of a page and of the site.
    for (visitors, pages, views) in [(512, 2, 5), (513, 2, 5), (2_048, 10, 1), (2_049, 10, 1)] {
        let mut site = TestSite::new("UTC");
        site.send(&crowd(TEN, visitors, pages, views));
        let hot = responses(&mut site);
        assert_eq!(hot[0][0][0]["metrics"][0], visitors);
        site.send(&[hit("2026-11-24T00:00:00Z", 9, "/")]);
        site.checkpoint_and_roll_up();
        assert_eq!(hot, responses(&mut site), "{visitors} visitors");
    }
}

#[test]
fn stored_and_hot_events_together_decide_whether_visitors_are_estimated() {
    let mut site = TestSite::new("UTC");
    site.send(&crowd("2026-11-21T02:00:00Z", 500, 1, 1));
    site.send(&crowd(TEN, 2_500, 1, 1));
    site.checkpoint_and_roll_up();
    for (exact_events_max, is_exact) in [(2_999, false), (3_000, true)] {
        site.reports.exact_events_max = exact_events_max;
        let response = site.at(NOON).query(json!({
            "site_id": "example.com", "date_range": "day", "metrics": ["visitors", "events"],
        }));
        assert_eq!(response["meta"]["is_exact"], is_exact);
        assert_eq!(response["results"][0]["metrics"][1], 3_000);
    }
}

#[test]
fn every_page_has_a_row_beside_a_busy_hour_although_a_rollup_has_a_remainder() {
    let mut site = TestSite::new("UTC");
    let many = (0..1_200).map(|n| hit("2026-11-21T02:00:00Z", n % 50, &format!("/old/{n}")));
    site.send(&many.collect::<Vec<Hit>>());
    site.send(&crowd(TEN, 500, 2, 5));
    site.checkpoint_and_roll_up();
    let response = site.at(NOON).query(json!({
        "site_id": "example.com", "date_range": "day", "metrics": ["visitors"], "dimensions": ["event:page"],
    }));
    assert_eq!(response["meta"]["is_exact"], true);
    let rows = response["results"].as_array().unwrap().iter();
    assert_eq!(
        rows.filter(|row| row["dimensions"][0].as_str().unwrap().starts_with("/old/"))
            .count(),
        1_200
    );
}
