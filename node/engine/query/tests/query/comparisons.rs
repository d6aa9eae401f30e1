//! Comparisons between two ranges.

use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::site::{TestSite, hit};

fn site() -> TestSite {
    let mut site = TestSite::new("Europe/Berlin");
    site.send(&[
        hit("2025-11-20T10:00:00Z", 1, "/old"),
        hit("2026-11-18T10:00:00Z", 2, "/a"),
        hit("2026-11-19T10:00:00Z", 3, "/a"),
        hit("2026-11-19T10:00:00Z", 4, "/b"),
        hit("2026-11-20T10:00:00Z", 5, "/a"),
        hit("2026-11-20T10:00:00Z", 6, "/a"),
        hit("2026-11-20T10:00:00Z", 7, "/a"),
        hit("2026-11-21T10:00:00Z", 8, "/c"),
    ]);
    site.checkpoint_and_roll_up();
    site.at("2026-11-23T00:00:00Z");
    site
}

fn query(compare: Value, dimensions: Value) -> Value {
    json!({
        "site_id": "example.com", "date_range": ["2026-11-20", "2026-11-21"], "dimensions": dimensions,
        "metrics": ["visitors", "bounce_rate"], "include": {"compare": compare},
    })
}

#[test]
fn the_previous_period_has_as_many_days() {
    let site = site();
    assert_eq!(
        site.table(query(json!("previous_period"), json!([]))),
        ": 4 100 (was 3 100, change 33.0 0.0)\n"
    );
    let response = site.query(query(json!("previous_period"), json!([])));
    assert_eq!(
        response["meta"]["comparison_date_range"],
        json!(["2026-11-18T00:00:00+01:00", "2026-11-20T00:00:00+01:00"])
    );
}

#[test]
fn rows_are_compared_by_value() {
    assert_eq!(
        site().table(query(json!("previous_period"), json!(["event:page"]))),
        "/a: 3 100 (was 2 100, change 50.0 0.0)\n/c: 1 100 (was 0 null, change null null)\n"
    );
}

#[test]
fn days_are_compared_with_the_shifted_days() {
    let response = site().query(query(json!("previous_period"), json!(["time:day"])));
    assert_eq!(
        crate::site::rows(&response),
        "2026-11-20: 3 100 (was 1 100, change 200.0 0.0)\n2026-11-21: 1 100 (was 2 100, change -50.0 0.0)\n"
    );
    assert_eq!(
        response["results"][1]["comparison"]["dimensions"],
        json!(["2026-11-19"])
    );
}

#[test]
fn compares_with_previous_year_and_explicit_dates() {
    let site = site();
    assert_eq!(
        site.table(query(json!("year_over_year"), json!([]))),
        ": 4 100 (was 1 100, change 300.0 0.0)\n"
    );
    assert_eq!(
        site.table(query(json!(["2026-11-19", "2026-11-19"]), json!([]))),
        ": 4 100 (was 2 100, change 100.0 0.0)\n"
    );
    assert_wording(
        "reversed_comparison",
        site.rejection(query(json!(["2026-11-19", "2026-11-18"]), json!([]))),
    );
    assert!(
        site.rejection(query(json!("last_week"), json!([])))
            .contains("include.compare")
    );
}

/// Checks the comparison range at a given instant in Berlin.
fn check(now: &str, range: Value, compare: Value, expected: [&str; 2]) {
    let mut site = TestSite::new("Europe/Berlin");
    site.send(&[hit("2025-01-03T12:00:00Z", 1, "/")]);
    site.at(now);
    let response = site.query(json!({
        "site_id": "example.com", "date_range": range, "metrics": ["visitors"], "include": {"compare": compare},
    }));
    let found = &response["meta"]["comparison_date_range"];
    assert_eq!(found, &json!(expected), "{range} with {compare} at {now}");
}

#[test]
fn current_period_is_compared_up_to_the_same_time() {
    // A Saturday at 13:20 local time.
    let now = "2026-11-21T12:20:30Z";
    let previous = || json!("previous_period");
    check(
        now,
        json!("day"),
        previous(),
        ["2026-11-20T00:00:00+01:00", "2026-11-20T13:21:00+01:00"],
    );
    check(
        now,
        json!("24h"),
        previous(),
        ["2026-11-19T14:00:00+01:00", "2026-11-20T13:21:00+01:00"],
    );
    check(
        now,
        json!("month"),
        previous(),
        ["2026-10-01T00:00:00+02:00", "2026-10-21T13:21:00+02:00"],
    );
    check(
        now,
        json!("year"),
        previous(),
        ["2025-01-01T00:00:00+01:00", "2025-11-21T13:21:00+01:00"],
    );
    check(
        now,
        json!(["2026-11-16", "2026-11-22"]),
        previous(),
        ["2026-11-09T00:00:00+01:00", "2026-11-14T13:21:00+01:00"],
    );
    check(
        now,
        json!(["2026-11-21T08:00:00Z", "2026-11-21T16:00:00Z"]),
        previous(),
        ["2026-11-21T01:00:00+01:00", "2026-11-21T05:21:00+01:00"],
    );
    check(
        now,
        json!("day"),
        json!("year_over_year"),
        ["2025-11-21T00:00:00+01:00", "2025-11-21T13:21:00+01:00"],
    );
    // Explicit dates with the same number of days, as the dashboard sends them.
    check(
        now,
        json!(["2026-11-01", "2026-11-21"]),
        json!(["2026-10-01", "2026-10-21"]),
        ["2026-10-01T00:00:00+02:00", "2026-10-21T13:21:00+02:00"],
    );
}

#[test]
fn completed_period_is_compared_with_whole_days() {
    let now = "2026-11-21T12:20:30Z";
    let previous = || json!("previous_period");
    check(
        now,
        json!("7d"),
        previous(),
        ["2026-11-07T00:00:00+01:00", "2026-11-14T00:00:00+01:00"],
    );
    check(
        now,
        json!(["2026-11-20", "2026-11-20"]),
        previous(),
        ["2026-11-19T00:00:00+01:00", "2026-11-20T00:00:00+01:00"],
    );
    check(
        now,
        json!("day"),
        json!(["2026-11-09", "2026-11-15"]),
        ["2026-11-09T00:00:00+01:00", "2026-11-16T00:00:00+01:00"],
    );
    // On the 31st, a shorter month is included in full.
    check(
        "2026-03-31T10:00:00Z",
        json!("month"),
        previous(),
        ["2026-02-01T00:00:00+01:00", "2026-03-01T00:00:00+01:00"],
    );
    // In the last minute of a day, the other day is included in full.
    check(
        "2026-11-21T22:59:30Z",
        json!("day"),
        previous(),
        ["2026-11-20T00:00:00+01:00", "2026-11-21T00:00:00+01:00"],
    );
}

#[test]
fn identical_days_show_no_change() {
    let mut site = TestSite::new("UTC");
    let mut hits = Vec::new();
    for visitor in 0..10 {
        hits.extend([
            hit("2026-11-20T13:50:00Z", visitor, "/"),
            // Hits in the truncated hour and after it.
            hit("2026-11-20T14:10:00Z", visitor + 100, "/a").from("Google"),
            hit("2026-11-20T14:40:00Z", visitor + 200, "/a").from("Google"),
            hit("2026-11-20T20:00:00Z", visitor + 300, "/"),
            hit("2026-11-21T13:50:00Z", visitor + 400, "/"),
            hit("2026-11-21T14:10:00Z", visitor + 500, "/a").from("Google"),
        ]);
    }
    site.send(&hits);
    site.at("2026-11-21T14:30:00Z");
    let query = |dimensions: Value| {
        json!({
            "site_id": "example.com", "date_range": "day", "dimensions": dimensions,
            "metrics": ["visitors", "visits", "pageviews"], "include": {"compare": "previous_period"},
        })
    };
    for is_stored in [false, true] {
        if is_stored {
            site.checkpoint_and_roll_up();
        }
        assert_eq!(
            site.table(query(json!([]))),
            ": 20 20 20 (was 20 20 20, change 0.0 0.0 0.0)\n"
        );
        assert_eq!(
            site.table(query(json!(["visit:source"]))),
            "Direct / None: 10 10 10 (was 10 10 10, change 0.0 0.0 0.0)\n\
             Google: 10 10 10 (was 10 10 10, change 0.0 0.0 0.0)\n"
        );
        assert_eq!(
            site.table(query(json!(["time:hour"]))),
            "2026-11-21 13:00:00: 10 10 10 (was 10 10 10, change 0.0 0.0 0.0)\n\
             2026-11-21 14:00:00: 10 10 10 (was 10 10 10, change 0.0 0.0 0.0)\n"
        );
    }
}

#[test]
fn page_views_after_the_truncation_are_excluded_for_earlier_visits() {
    let mut site = TestSite::new("UTC");
    site.send(&[
        hit("2026-11-20T14:10:00Z", 1, "/"),
        hit("2026-11-20T14:40:00Z", 1, "/a"),
        hit("2026-11-21T14:10:00Z", 2, "/"),
    ]);
    site.at("2026-11-21T14:30:00Z");
    let query = json!({
        "site_id": "example.com", "date_range": "day", "metrics": ["visitors", "pageviews"],
        "include": {"compare": "previous_period"},
    });
    assert_eq!(site.table(query), ": 1 1 (was 1 1, change 0.0 0.0)\n");
}

#[test]
fn money_is_only_compared_in_the_same_currency() {
    let change = |before: &'static str, now: &'static str| {
        let mut site = TestSite::new("UTC");
        site.send(&[
            hit("2026-11-20T10:00:00Z", 1, "/").with_revenue(before, 10_000_000),
            hit("2026-11-21T10:00:00Z", 1, "/").with_revenue(now, 20_000_000),
        ]);
        let response = site.query(json!({
            "site_id": "example.com", "date_range": ["2026-11-21", "2026-11-21"], "metrics": ["total_revenue"],
            "include": {"compare": ["2026-11-20", "2026-11-20"]},
        }));
        response["results"][0]["comparison"]["change"][0].clone()
    };
    assert_eq!(change("EUR", "EUR"), json!(100.0));
    assert_eq!(change("EUR", "USD"), Value::Null);
}
