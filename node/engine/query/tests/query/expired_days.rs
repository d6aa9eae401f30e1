//! Reports on days of which only totals remain.

use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::site::{TestSite, hit, in_march};

/// The start of 20 November in Kolkata.
const KEPT: &str = "2026-11-19T18:30:00Z";

fn site() -> TestSite {
    let mut site = TestSite::new("Asia/Kolkata");
    site.send(&[
        hit("2026-10-05T08:10:00Z", 1, "/").from("Google").at("DE"),
        hit("2026-10-05T08:15:00Z", 1, "/docs/a").from("Google"),
        hit("2026-10-05T14:00:00Z", 2, "/order/3").at("FR"),
        hit("2026-10-21T05:00:00Z", 3, "/")
            .named("signup")
            .with_revenue("EUR", 5_000_000),
        hit("2026-11-19T18:20:00Z", 4, "/").from("Bing"),
        hit("2026-11-19T18:40:00Z", 4, "/pricing"),
        hit("2026-11-21T09:00:00Z", 2, "/").from("Bing").at("FR"),
    ]);
    site.at("2026-11-21T12:10:00Z").checkpoint_and_roll_up();
    site
}

fn query(range: &Value, dimensions: &[&str], filters: &Value) -> Value {
    json!({
        "site_id": "example.com", "date_range": range, "dimensions": dimensions, "filters": filters,
        "metrics": ["visitors", "visits", "pageviews", "events"],
    })
}

#[test]
fn unfiltered_reports_and_reports_on_kept_days_are_unchanged() {
    let (all, none) = (json!("all"), json!([]));
    let dimensions: [&[&str]; 8] = [
        &[],
        &["time:hour"],
        &["time:month"],
        &["event:page"],
        &["event:goal"],
        &["visit:entry_page", "time:day"],
        &["visit:browser", "time:day"],
        &["visit:source", "time:week"],
    ];
    let mut queries = dimensions.map(|by| query(&all, by, &none)).to_vec();
    let from_bing = json!([["is", "visit:source", ["Bing"]]]);
    for range in [["2026-11-20", "2026-11-21"], ["2026-11-01", "2026-11-10"]] {
        queries.push(query(&json!(range), &["event:page"], &from_bing));
    }
    let mut rates = query(&all, &[], &none);
    rates["metrics"] = json!(["bounce_rate", "visit_duration", "total_revenue"]);
    queries.push(rates);
    let mut site = site();
    let tables = |site: &TestSite| -> Vec<String> {
        queries.iter().map(|one| site.table(one.clone())).collect()
    };
    let expected = tables(&site);
    site.expire(KEPT);
    assert_eq!(tables(&site), expected);
    site.checkpoint_and_roll_up();
    assert_eq!(tables(&site), expected);
}

#[test]
fn reports_that_need_expired_visits_are_rejected() {
    let mut site = site();
    site.expire(KEPT);
    let (all, none) = (json!("all"), json!([]));
    let one_order = json!([["is", "event:page", ["/order/3"]]]);
    let hours = json!(["2026-10-05T13:00:00+05:30", "2026-10-05T15:00:00+05:30"]);
    let minutes = json!(["2026-11-19T23:45:00+05:30", "2026-11-19T23:55:00+05:30"]);
    let reports = [
        query(&all, &["visit:country"], &one_order),
        query(&all, &["time:hour"], &one_order),
        query(&all, &["event:page", "visit:country"], &none),
        query(&all, &["event:page", "time:hour"], &none),
        query(&hours, &["event:page"], &none),
        query(&minutes, &[], &none),
    ];
    let reasons = reports.map(|report| {
        let reason = site.rejection(report.clone());
        assert!(reason.contains("2026-11-20"), "{reason}");
        format!(
            "{} by {} => {reason}",
            report["date_range"], report["dimensions"]
        )
    });
    assert_wording("expired_visits", reasons.join("\n"));
}

#[test]
fn response_says_when_totals_replace_visits() {
    let mut site = site();
    site.expire(KEPT);
    let mut notes = Vec::new();
    let mut meta = |range: &str, dimensions: &[&str]| {
        let meta = &site.query(query(&json!(range), dimensions, &json!([])))["meta"];
        assert_eq!(meta["expired_before"], "2026-11-20T00:00:00+05:30");
        notes.push(format!("{range} by {dimensions:?} => {}", meta["notes"]));
        let has_note = meta["notes"].to_string().contains("totals");
        (has_note, meta["is_exact"] == true)
    };
    assert_eq!(meta("day", &["event:page"]), (false, true));
    assert_eq!(meta("all", &[]), (true, true));
    assert_eq!(meta("all", &["event:page", "time:day"]), (true, true));
    assert_eq!(meta("all", &["event:page"]), (true, false));
    assert_wording("notes_on_expired_days", notes.join("\n"));
    // Visitor 2 came from France on an expired day and on a kept day.
    let countries = site.table(query(&json!("all"), &["visit:country"], &json!([])));
    assert!(countries.contains("FR: 2 2 2 2"), "{countries}");
}

#[test]
fn truncated_comparison_extends_to_a_whole_hour_or_day() {
    let mut site = site();
    site.expire(KEPT);
    for (dimensions, end) in [
        (&[][..], "2026-10-21T18:00:00+05:30"),
        (&["event:page"], "2026-10-22T00:00:00+05:30"),
    ] {
        let mut report = query(&json!("month"), dimensions, &json!([]));
        report["include"] = json!({"compare": "previous_period"});
        let report = site.query(report);
        assert_eq!(report["meta"]["comparison_date_range"][1], end);
        assert_ne!(report["results"][0]["comparison"]["metrics"][3], 0);
    }
}

#[test]
fn value_never_has_more_visitors_than_the_site() {
    let mut site = TestSite::new("Asia/Kolkata");
    let days = ["2026-11-10T08:00:00Z", "2026-11-21T08:00:00Z"];
    site.send(&days.map(|time| hit(time, 1, "/")));
    site.expire(KEPT);
    let by_page = query(&json!("all"), &["event:page"], &json!([]));
    assert_eq!(site.table(by_page), "/: 1 2 2 2\n");
}

#[test]
fn a_goal_that_is_newer_than_its_events_keeps_its_conversions() {
    let mut site = TestSite::new("UTC");
    site.send(
        &[2, 20, 21].map(|day| hit(&format!("2026-03-{day:02}T10:00:00Z"), day, "/").named("paid")),
    );
    site.at("2026-04-01T00:00:00Z").add_goal("Paid", "paid");
    site.checkpoint();
    site.expire("2026-03-15T00:00:00Z");
    let query = in_march(&["visitors", "events"], &["event:goal"], json!([]));
    assert_eq!(site.table(query), "Paid: 3 3\n");
}
