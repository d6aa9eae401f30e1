//! Comparisons across months of different lengths, leap days and clock changes.

use jiff::{ToSpan as _, civil::date};
use serde_json::{Value, json};

use crate::site::{TestSite, hit};

/// Creates a site with one page view on each day from July 2023 to June 2025.
fn site() -> TestSite {
    let mut site = TestSite::new("Europe/Berlin");
    let days = date(2023, 7, 1).series(1.day()).take(731).zip(0..);
    let hits = days.map(|(day, visitor)| hit(&format!("{day}T10:00:00Z"), visitor, "/"));
    site.send(&hits.collect::<Vec<_>>());
    site.checkpoint_and_roll_up();
    site.at("2025-07-01T12:00:00Z");
    site
}

fn query(range: Value, compare: Value, dimensions: &[&str]) -> Value {
    json!({
        "site_id": "example.com", "date_range": range, "metrics": ["pageviews"], "dimensions": dimensions,
        "include": {"compare": compare},
    })
}

/// Returns each row as its label and page views, followed by those of its partner.
fn pairs(site: &TestSite, query: Value) -> Vec<String> {
    let describe = |row: &Value| {
        let label = row["dimensions"][0].as_str().unwrap_or("total");
        format!("{label} {}", row["metrics"][0])
    };
    let response = site.query(query);
    let rows = response["results"].as_array().unwrap().iter();
    rows.map(|row| match row.get("comparison") {
        Some(partner) => format!("{}, {}", describe(row), describe(partner)),
        None => describe(row),
    })
    .collect()
}

#[test]
fn whole_months_are_compared_with_whole_months() {
    let site = site();
    let previous = || json!("previous_period");
    assert_eq!(
        pairs(&site, query(json!("3mo"), previous(), &["time:month"])),
        [
            "2025-04-01 30, 2025-01-01 31",
            "2025-05-01 31, 2025-02-01 28",
            "2025-06-01 30, 2025-03-01 31"
        ]
    );
    let total = |range: Value, compare: Value| pairs(&site, query(range, compare, &[]));
    let february = json!(["2025-02-01", "2025-02-28"]);
    assert_eq!(total(february.clone(), previous()), ["total 28, total 31"]);
    assert_eq!(
        total(february, json!("year_over_year")),
        ["total 28, total 29"]
    );
    // The last 30 days happen to be June.
    assert_eq!(total(json!("30d"), previous()), ["total 30, total 30"]);
}

#[test]
fn days_are_paired_by_date() {
    let site = site();
    let days = |range: Value, compare: Value| pairs(&site, query(range, compare, &["time:day"]));
    assert_eq!(
        days(json!(["2025-02-28", "2025-03-01"]), json!("year_over_year")),
        ["2025-02-28 1, 2024-02-28 1", "2025-03-01 1, 2024-03-01 1"]
    );
    assert_eq!(
        days(json!(["2024-02-29", "2024-03-01"]), json!("year_over_year")),
        ["2024-02-29 1", "2024-03-01 1, 2023-03-01 0"]
    );
    for compare in [
        json!("previous_period"),
        json!(["2025-04-01", "2025-04-30"]),
    ] {
        assert_eq!(
            days(json!(["2025-05-01", "2025-05-31"]), compare)[29..],
            ["2025-05-30 1, 2025-04-30 1", "2025-05-31 1"]
        );
    }
}

#[test]
fn hours_are_paired_by_local_time() {
    let site = site();
    let hours = |day: &str| {
        let mut query = query(json!([day, day]), json!("previous_period"), &["time:hour"]);
        query["include"]["empty_buckets"] = json!(true);
        pairs(&site, query)
    };
    assert_eq!(
        hours("2025-03-31")[2..4],
        [
            "2025-03-31 02:00:00 0",
            "2025-03-31 03:00:00 0, 2025-03-30 03:00:00 0"
        ]
    );
    assert_eq!(
        hours("2024-10-27")[2..5],
        [
            "2024-10-27 02:00:00 0, 2024-10-26 02:00:00 0",
            "2024-10-27 02:00:00 0",
            "2024-10-27 03:00:00 0, 2024-10-26 03:00:00 0"
        ]
    );
}

#[test]
fn weeks_and_partial_months_cover_the_same_span() {
    let site = site();
    let by = |interval: &str, compare: &str| {
        let range = json!(["2025-05-30", "2025-06-10"]);
        pairs(&site, query(range, json!(compare), &[interval]))
    };
    assert_eq!(
        by("time:week", "previous_period"),
        [
            "2025-05-30 3, 2025-05-18 3",
            "2025-06-02 7, 2025-05-21 7",
            "2025-06-09 2, 2025-05-28 2"
        ]
    );
    assert_eq!(
        by("time:month", "previous_period"),
        ["2025-05-01 2, 2025-05-18 2", "2025-06-01 10, 2025-05-20 10"]
    );
    assert_eq!(
        by("time:month", "year_over_year"),
        ["2025-05-01 2, 2024-05-01 2", "2025-06-01 10, 2024-06-01 10"]
    );
}

#[test]
fn shifted_buckets_may_start_within_an_hour() {
    let mut site = TestSite::new("UTC");
    site.send(&[
        hit("2026-11-21T09:10:00Z", 1, "/"),
        hit("2026-11-21T09:40:00Z", 2, "/"),
        hit("2026-11-21T09:41:00Z", 3, "/"),
        hit("2026-11-21T10:40:00Z", 4, "/"),
        hit("2026-11-21T11:20:00Z", 5, "/"),
    ]);
    let range = json!(["2026-11-21T10:30:00Z", "2026-11-21T12:00:00Z"]);
    assert_eq!(
        pairs(
            &site,
            query(range, json!("previous_period"), &["time:hour"])
        ),
        [
            "2026-11-21 10:00:00 1, 2026-11-21 09:00:00 1",
            "2026-11-21 11:00:00 1, 2026-11-21 09:00:00 2"
        ]
    );
}

#[test]
fn current_periods_can_be_trimmed() {
    let mut site = TestSite::new("UTC");
    site.send(&[hit("2026-03-03T05:20:00Z", 1, "/")]);
    for (range, interval, buckets, compared_from) in [
        ("day", "time", 6, "2026-03-02"),
        ("month", "time:day", 3, "2026-02-01"),
        ("year", "time:month", 3, "2025-01-01"),
        ("7d", "time:day", 7, "2026-02-17"),
    ] {
        let mut query = query(json!(range), json!("previous_period"), &[interval]);
        for option in ["trim_relative_date_range", "time_labels", "imports_meta"] {
            query["include"][option] = json!(true);
        }
        let meta = &site.query(query)["meta"];
        assert_eq!(meta["time_labels"].as_array().unwrap().len(), buckets);
        let start = meta["comparison_date_range"][0].as_str().unwrap();
        assert!(start.starts_with(compared_from), "{range}: {start}");
    }
}

#[test]
fn empty_buckets_require_a_time_series() {
    let site = TestSite::new("UTC");
    for dimensions in [&[][..], &["time:day", "event:page"]] {
        let mut query = query(json!("7d"), Value::Null, dimensions);
        query["include"]["empty_buckets"] = json!(true);
        assert!(site.rejection(query).contains("only dimension"));
    }
}
