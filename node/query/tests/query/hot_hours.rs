//! Busy hours in memory are counted another way than stored ones, and say the same.

use serde_json::{Value, json};

use crate::site::{Hit, Site, hit};

const TEN: &str = "2026-11-21T10:00:00Z";
const NOON: &str = "2026-11-21T12:00:00Z";

/// Each visitor sees one of so many pages, some times.
fn crowd(time: &str, visitors: u64, pages: u64, views: usize) -> Vec<Hit> {
    let hits = (0..visitors).map(|n| hit(time, n, &format!("/{}", n % pages)));
    hits.flat_map(|hit| vec![hit; views]).collect()
}

fn answers(site: &mut Site) -> Vec<Value> {
    let mut answers = Vec::new();
    for dimensions in [json!([]), json!(["event:page"]), json!(["time:hour"])] {
        let mut metrics = vec!["visitors", "visits", "pageviews", "bounce_rate"];
        metrics.extend((dimensions[0] == "event:page").then_some("percentage"));
        let answer = site.at(NOON).ask(json!({
            "site_id": "example.com", "date_range": "day", "metrics": metrics, "dimensions": dimensions,
        }));
        answers.push(json!([answer["results"], answer["meta"]["approximate"]]));
    }
    answers
}

#[test]
fn a_busy_hour_says_the_same_in_memory_and_in_the_store() {
    // On both sides of what sums count exactly, of a page and of the site.
    for (visitors, pages, views) in [(512, 2, 5), (513, 2, 5), (2_048, 10, 1), (2_049, 10, 1)] {
        let mut site = Site::new("UTC");
        site.send(&crowd(TEN, visitors, pages, views));
        let hot = answers(&mut site);
        assert_eq!(hot[0][0][0]["metrics"][0], visitors);
        site.send(&[hit("2026-11-24T00:00:00Z", 9, "/")]);
        site.settle();
        assert_eq!(hot, answers(&mut site), "{visitors} visitors");
    }
}

#[test]
fn stored_and_hot_events_together_decide_whether_visitors_are_estimated() {
    let mut site = Site::new("UTC");
    site.send(&crowd("2026-11-21T02:00:00Z", 500, 1, 1));
    site.send(&crowd(TEN, 2_500, 1, 1));
    site.settle();
    for (exact_events_max, is_exact) in [(2_999, false), (3_000, true)] {
        site.reports.exact_events_max = exact_events_max;
        let answer = site.at(NOON).ask(json!({
            "site_id": "example.com", "date_range": "day", "metrics": ["visitors", "events"],
        }));
        assert_eq!(answer["meta"]["is_exact"], is_exact);
        assert_eq!(answer["results"][0]["metrics"][1], 3_000);
    }
}

#[test]
fn the_remainder_of_stored_pages_stays_beside_a_busy_hour_that_sums_count_exactly() {
    let mut site = Site::new("UTC");
    let many = (0..1_200).map(|n| hit("2026-11-21T02:00:00Z", n % 50, &format!("/old/{n}")));
    site.send(&many.collect::<Vec<Hit>>());
    site.send(&crowd(TEN, 500, 2, 5));
    site.settle();
    let answer = site.at(NOON).ask(json!({
        "site_id": "example.com", "date_range": "day", "metrics": ["visitors"], "dimensions": ["event:page"],
    }));
    assert_eq!(answer["meta"]["is_exact"], true);
    assert_eq!(answer["meta"]["remainder"]["label"], "(other)");
}
