//! Changes from zero and from negative values, and metrics without a denominator.

use serde_json::{Value, json};

use crate::site::{Hit, TestSite, hit};

const YESTERDAY: &str = "2026-11-20T10:00:00Z";
const TODAY: &str = "2026-11-21T10:00:00Z";

fn compare(hits: &[Hit], metrics: &[&str], dimensions: &[&str], filters: Value) -> Value {
    let mut site = TestSite::new("UTC");
    site.send(hits);
    site.at("2026-11-21T20:00:00Z").query(json!({
        "site_id": "example.com", "date_range": "day", "metrics": metrics, "dimensions": dimensions,
        "filters": filters, "include": {"compare": "previous_period"},
    }))
}

fn table(hits: &[Hit], metrics: &[&str], dimensions: &[&str], filters: Value) -> String {
    crate::site::rows(&compare(hits, metrics, dimensions, filters))
}

#[test]
fn revenue_changes_have_the_sign_of_the_difference() {
    for (before, after, expected) in [
        (Some(-40), Some(20), json!(150.0)),
        (Some(-40), Some(-60), json!(-50.0)),
        (Some(-40), None, json!(100.0)),
        (Some(40), None, json!(-100.0)),
        (None, Some(40), Value::Null),
        (None, None, json!(0.0)),
    ] {
        let sale = |time, euros: Option<i64>| match euros {
            Some(euros) => hit(time, 1, "/").with_revenue("EUR", euros * 1_000_000),
            None => hit(time, 1, "/"),
        };
        let hits = [sale(YESTERDAY, before), sale(TODAY, after)];
        let response = compare(&hits, &["total_revenue"], &[], json!([]));
        let change = &response["results"][0]["comparison"]["change"][0];
        assert_eq!(*change, expected, "{before:?} to {after:?}");
    }
}

#[test]
fn an_empty_total_shows_zeros_but_its_rates_have_no_change() {
    let metrics = ["visitors", "bounce_rate", "views_per_visit"];
    assert_eq!(
        table(&[hit(TODAY, 1, "/")], &metrics, &[], json!([])),
        ": 1 100 1.0 (was 0 0 0.0, change null null null)\n"
    );
    assert_eq!(
        table(&[hit(YESTERDAY, 1, "/")], &metrics, &[], json!([])),
        ": 0 0 0.0 (was 1 100 1.0, change -100.0 null null)\n"
    );
}

#[test]
fn a_conversion_rate_changes_only_if_it_had_a_denominator() {
    let hits = [
        hit(YESTERDAY, 1, "/").from("Bing"),
        hit(TODAY, 2, "/").from("Bing").named("signup"),
        hit(TODAY, 3, "/").from("Bing"),
        hit(TODAY, 4, "/").from("Ecosia").named("signup"),
        hit(TODAY, 5, "/"),
    ];
    let goal = || json!([["is", "event:goal", ["Sign up"]]]);
    assert_eq!(
        table(&hits, &["conversion_rate"], &[], goal()),
        ": 50.0 (was 0.0, change 50.0)\n"
    );
    assert_eq!(
        table(&hits[1..], &["conversion_rate"], &[], goal()),
        ": 50.0 (was 0.0, change null)\n"
    );
    assert_eq!(
        table(&hits, &["group_conversion_rate"], &["visit:source"], goal()),
        "Ecosia: 100.0 (was null, change null)\nBing: 50.0 (was 0.0, change 50.0)\n"
    );
}

#[test]
fn a_page_on_which_no_visit_began_has_no_visit_metrics() {
    let hits = [hit(TODAY, 1, "/"), hit("2026-11-21T10:01:00Z", 1, "/cart")];
    let metrics = ["bounce_rate", "visit_duration", "views_per_visit"];
    for filters in [json!([]), json!([["is", "visit:browser", ["Firefox"]]])] {
        let rows = &compare(&hits, &metrics, &["event:page"], filters)["results"];
        assert_eq!(rows[0]["metrics"], json!([0, 60, 2.0]));
        assert_eq!(rows[1]["metrics"], json!([null, null, null]));
    }
}
