//! Resolution of named date ranges.

use ringtail_testkit::assert_wording;
use serde_json::json;

use crate::site::{TestSite, hit};

/// Checks the range of a period at noon UTC on Saturday, 21 November 2026, in Berlin.
fn check(period: serde_json::Value, expected: [&str; 2]) {
    let mut site = TestSite::new("Europe/Berlin");
    site.send(&[hit("2026-08-03T12:00:00Z", 1, "/")]);
    site.at("2026-11-21T12:20:30Z");
    let response = site
        .query(json!({"site_id": "example.com", "date_range": period, "metrics": ["visitors"]}));
    assert_eq!(response["meta"]["date_range"], json!(expected), "{period}");
}

#[test]
fn periods_are_spans_of_the_local_calendar() {
    check(
        json!("day"),
        ["2026-11-21T00:00:00+01:00", "2026-11-22T00:00:00+01:00"],
    );
    check(
        json!("24h"),
        ["2026-11-20T14:00:00+01:00", "2026-11-21T14:00:00+01:00"],
    );
    check(
        json!("7d"),
        ["2026-11-14T00:00:00+01:00", "2026-11-21T00:00:00+01:00"],
    );
    check(
        json!("14d"),
        ["2026-11-07T00:00:00+01:00", "2026-11-21T00:00:00+01:00"],
    );
    check(
        json!("28d"),
        ["2026-10-24T00:00:00+02:00", "2026-11-21T00:00:00+01:00"],
    );
    check(
        json!("30d"),
        ["2026-10-22T00:00:00+02:00", "2026-11-21T00:00:00+01:00"],
    );
    check(
        json!("91d"),
        ["2026-08-22T00:00:00+02:00", "2026-11-21T00:00:00+01:00"],
    );
    check(
        json!("month"),
        ["2026-11-01T00:00:00+01:00", "2026-12-01T00:00:00+01:00"],
    );
    check(
        json!("year"),
        ["2026-01-01T00:00:00+01:00", "2027-01-01T00:00:00+01:00"],
    );
    check(
        json!("6mo"),
        ["2026-05-01T00:00:00+02:00", "2026-11-01T00:00:00+01:00"],
    );
    check(
        json!("1mo"),
        ["2026-10-01T00:00:00+02:00", "2026-11-01T00:00:00+01:00"],
    );
    check(
        json!("12mo"),
        ["2025-11-01T00:00:00+01:00", "2026-11-01T00:00:00+01:00"],
    );
    check(
        json!("all"),
        ["2026-08-03T00:00:00+02:00", "2026-11-22T00:00:00+01:00"],
    );
    check(
        json!(["2026-10-25", "2026-10-25"]),
        ["2026-10-25T00:00:00+02:00", "2026-10-26T00:00:00+01:00"],
    );
    check(
        json!(["2026-11-21T08:00:00Z", "2026-11-21T09:59:59Z"]),
        ["2026-11-21T09:00:00+01:00", "2026-11-21T11:00:00+01:00"],
    );
    check(
        json!("realtime"),
        ["2026-11-21T13:15:00+01:00", "2026-11-21T13:21:00+01:00"],
    );
    check(
        json!("realtime_30m"),
        ["2026-11-21T12:51:00+01:00", "2026-11-21T13:21:00+01:00"],
    );
}

#[test]
fn date_parameter_replaces_today() {
    let mut site = TestSite::new("UTC");
    site.send(&[hit("2026-11-21T12:00:00Z", 1, "/")]);
    let query = |period| {
        json!({
            "site_id": "example.com", "date_range": period, "date": "2026-02-28", "metrics": ["visitors"],
        })
    };
    let range = |period| site.query(query(period))["meta"]["date_range"].clone();
    assert_eq!(
        range("day"),
        json!(["2026-02-28T00:00:00+00:00", "2026-03-01T00:00:00+00:00"])
    );
    assert_eq!(
        range("month"),
        json!(["2026-02-01T00:00:00+00:00", "2026-03-01T00:00:00+00:00"])
    );
    assert_wording("date_with_rolling_range", site.rejection(query("24h")));
}

#[test]
fn time_dimension_picks_an_interval_for_the_range() {
    let mut site = TestSite::new("UTC");
    site.send(&[hit("2026-11-21T12:00:00Z", 1, "/")]);
    for (period, interval) in [
        ("day", "time:hour"),
        ("24h", "time:hour"),
        ("7d", "time:day"),
        ("30d", "time:day"),
        ("91d", "time:week"),
        ("12mo", "time:month"),
        ("realtime_30m", "time:minute"),
    ] {
        let response = site.query(json!({
            "site_id": "example.com", "date_range": period, "metrics": ["visitors"], "dimensions": ["time"],
        }));
        assert_eq!(response["meta"]["interval"], interval, "{period}");
    }
}
