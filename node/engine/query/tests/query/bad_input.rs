//! Invalid queries are rejected with a reason and never cause a panic.

use proptest::prelude::*;
use ringtail_query::parse_query;
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::site::{TestSite, hit};

fn site() -> TestSite {
    let mut site = TestSite::new("UTC");
    site.send(&[hit("2026-11-21T12:00:00Z", 1, "/")]);
    site
}

/// Replaces keys of a valid query and returns the message with which it is rejected.
fn rejection(changes: &Value) -> String {
    let mut query = json!({"site_id": "example.com", "date_range": "day", "metrics": ["visitors"]});
    for (key, value) in changes.as_object().unwrap() {
        query[key] = value.clone();
    }
    site().rejection(query)
}

/// Asserts that each change to a valid query is rejected, and compares the messages with a snapshot.
fn assert_rejected(snapshot: &str, cases: impl IntoIterator<Item = Value>) {
    let line = |changes: Value| format!("{:.120} => {}", changes.to_string(), rejection(&changes));
    assert_wording(
        snapshot,
        Vec::from_iter(cases.into_iter().map(line)).join("\n"),
    );
}

fn with_filter(filter: Value) -> Value {
    json!({"filters": Value::Array(vec![filter])})
}

#[test]
fn errors_name_the_unknown_key_or_value() {
    for (changes, name) in [
        (json!({"metric": ["visitors"]}), "`metric`"),
        (json!({"include": {"everything": true}}), "`everything`"),
        (json!({"metrics": ["vistors"]}), "\"vistors\""),
        (
            json!({"dimensions": ["visit:shoe_size"]}),
            "visit:shoe_size",
        ),
        (
            json!({"order_by": [["events", "desc"]]}),
            "order_by \"events\"",
        ),
        (
            json!({"date_range": "yesterday"}),
            "date_range \"yesterday\"",
        ),
        (
            with_filter(json!(["equals", "visit:country", ["DE"]])),
            "\"equals\"",
        ),
        (
            with_filter(json!(["is", "visit:shoe_size", ["44"]])),
            "visit:shoe_size",
        ),
        (with_filter(json!(["is", "segment", [7]])), "\"segment\""),
    ] {
        let message = rejection(&changes);
        assert!(message.contains(name), "{changes}: {message}");
    }
}

#[test]
fn invalid_metrics_dimensions_and_orders_are_rejected() {
    let cases = [
        json!({"metric": ["visitors"]}),
        json!({"include": {"everything": true}}),
        json!({"metrics": []}),
        json!({"metrics": ["visitors", "visitors"]}),
        json!({"metrics": "visitors"}),
        json!({"dimensions": ["event:props:"]}),
        json!({"order_by": [["visitors", "down"]]}),
        json!({"order_by": [["visitors", "asc"], ["visitors", "desc"]]}),
    ];
    assert_rejected("invalid_keys", cases);
}

#[test]
fn invalid_ranges_are_rejected() {
    let names = [
        "yesterday",
        "0d",
        "5001d",
        "101mo",
        "99999999999d",
        "d",
        "7w",
        "-7d",
    ];
    assert_rejected(
        "unknown_ranges",
        names.map(|name| json!({"date_range": name})),
    );
    let cases = [
        json!({"date_range": 7}),
        json!({"date_range": ["2026-11-21"]}),
        json!({"include": {"compare": 7}}),
        json!({"include": {"compare": ["2026-11-21"]}}),
        json!({"include": {"compare": "yesterday"}}),
        json!({"date_range": ["2026-11-21", "2026-11-20"]}),
        json!({"date_range": ["2026-02-30", "2026-03-01"]}),
        json!({"date_range": ["2026-11-21T00:00:00Z", "2026-11-20T00:00:00Z"]}),
        json!({"date": "21.11.2026"}),
        json!({"date_range": ["-9999-01-01", "9999-12-31"]}),
        json!({"date_range": ["0001-01-01", "9999-12-31"]}),
        json!({"date_range": ["0001-01-01", "9000-12-30"], "dimensions": ["time:day"]}),
    ];
    assert_rejected("invalid_ranges", cases);
}

#[test]
fn incompatible_combinations_are_rejected_as_in_plausible() {
    let of_visits = [
        "bounce_rate",
        "views_per_visit",
        "visit_duration",
        "engaged_visits",
    ]
    .map(|metric| json!({"metrics": [metric], "dimensions": ["event:name"]}));
    let others = [
        json!({"metrics": ["scroll_depth"]}),
        json!({"metrics": ["time_on_page"], "dimensions": ["visit:source"]}),
        json!({"metrics": ["conversion_rate"]}),
        json!({"metrics": ["percentage"]}),
        json!({"dimensions": ["time:day", "time:hour"]}),
        json!({"include": {"compare": "previous_period"}, "date_range": "all"}),
    ];
    assert_rejected(
        "incompatible_combinations",
        of_visits.into_iter().chain(others),
    );
}

#[test]
fn malformed_filters_are_rejected() {
    let filters = [
        json!("DE"),
        json!([]),
        json!(["is"]),
        json!(["equals", "visit:country", ["DE"]]),
        json!(["is", "visit:country", "DE"]),
        json!(["is", "visit:country", []]),
        json!(["is", "visit:country", [{"code": "DE"}]]),
        json!(["is", "time:day", ["2026-11-21"]]),
        json!(["is", "visit:country", ["DE"], {"case": false}]),
        json!(["and", []]),
        json!(["not", ["is", "visit:country", ["DE"]], 1]),
        json!(["has_done", ["is", "visit:country", ["DE"]]]),
    ];
    assert_rejected("malformed_filters", filters.map(with_filter));
}

#[test]
fn filters_have_limits() {
    let leaf = || json!(["is", "visit:country", ["DE"]]);
    let many: Vec<String> = (0..10_000).map(|n| n.to_string()).collect();
    let filters = [
        (0..30).fold(leaf(), |inner, _| json!(["not", inner])),
        json!(["or", vec![leaf(); 1_000]]),
        json!(["is", "event:page", many]),
        json!(["matches", "event:page", ["(".repeat(10)]]),
        json!(["matches", "event:page", ["(a{1000}){1000}"]]),
        json!(["matches", "event:page", vec!["a"; 101]]),
    ];
    assert_rejected("filter_limits", filters.map(with_filter));
}

#[test]
fn patterns_match_in_linear_time() {
    let mut site = site();
    site.send(&[hit("2026-11-21T12:01:00Z", 2, &"a".repeat(2_000))]);
    let query = json!({
        "site_id": "example.com", "date_range": "day", "metrics": ["visitors"],
        "filters": [["matches", "event:page", ["^(a+)+b$", "^(a|a)*b$"]]],
    });
    assert_eq!(site.table(query), ": 0\n");
}

#[test]
fn unsupported_metric_is_reported() {
    assert_rejected("unsupported_metric", [json!({"metrics": ["exit_rate"]})]);
}

#[test]
fn pagination_has_limits() {
    let cases = [
        json!({"limit": 0}),
        json!({"limit": 10_001}),
        json!({"offset": -1}),
    ];
    assert_rejected(
        "pagination_limits",
        cases.map(|pagination| json!({"pagination": pagination})),
    );
}

#[test]
fn malformed_bodies_are_rejected() {
    let deep = "[".repeat(60_000);
    let bodies: [&[u8]; 6] = [
        b"",
        b"null",
        b"[]",
        b"{\"site_id\":",
        b"\xFF\xFE",
        deep.as_bytes(),
    ];
    for body in bodies {
        let error = parse_query(body).unwrap_err();
        assert!(error.to_string().starts_with("invalid query"), "{error}");
    }
}

#[test]
fn very_deep_filters_report_the_depth_limit() {
    let filters = "[\"not\",".repeat(1_000);
    let query = r#"{"site_id": "example.com", "metrics": ["visitors"], "filters": ["#;
    let error = parse_query(format!("{query}{filters}").as_bytes()).unwrap_err();
    assert_wording("very_deep_filters", error.to_string());
}

fn any_json() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        prop::sample::select(vec![
            "day",
            "time",
            "visitors",
            "event:page",
            "2026-11-21",
            "9999-12-31",
            "-009999-01-01",
            "2026-11-21T12:00:00Z",
            "9999-12-30T22:00:00Z",
            "-009999-01-02T01:59:59Z",
            "desc",
            "",
            "24h",
            "all",
        ])
        .prop_map(Value::from),
    ];
    leaf.prop_recursive(3, 20, 4, |inner| {
        prop::collection::vec(inner, 0..4).prop_map(Value::from)
    })
}

proptest! {
    #[test]
    fn no_query_panics(keys in prop::collection::vec((0_usize..9, any_json()), 0..4)) {
        let names = [
            "site_id", "metrics", "date_range", "date", "dimensions", "order_by", "include", "pagination", "filters",
        ];
        let mut query = json!({"site_id": "example.com", "date_range": "day", "metrics": ["visitors"]});
        for (key, value) in keys {
            query[names[key]] = value;
        }
        if let Err(error) = site().try_query(&query) {
            prop_assert_eq!(error.kind().http_status(), 400);
        }
    }
}
