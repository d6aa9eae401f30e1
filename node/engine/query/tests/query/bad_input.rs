//! Invalid queries are rejected with a reason and never cause a panic.

use proptest::prelude::*;
use ringtail_query::parse_query;
use serde_json::{Value, json};

use crate::site::{TestSite, hit};

fn site() -> TestSite {
    let mut site = TestSite::new("UTC");
    site.send(&[hit("2026-11-21T12:00:00Z", 1, "/")]);
    site
}

/// Replaces keys of a valid query and asserts that it is rejected with a message containing `expected`.
fn check(changes: Value, expected: &str) {
    let mut query = json!({"site_id": "example.com", "date_range": "day", "metrics": ["visitors"]});
    for (key, value) in changes.as_object().unwrap() {
        query[key] = value.clone();
    }
    let rejection = site().rejection(query);
    assert!(rejection.contains(expected), "{changes}: {rejection}");
}

#[test]
fn errors_name_the_unknown_key_or_value() {
    check(json!({"metric": ["visitors"]}), "unknown field `metric`");
    check(
        json!({"include": {"everything": true}}),
        "unknown field `everything`",
    );
    check(json!({"metrics": []}), "metrics must not be empty");
    check(json!({"metrics": ["vistors"]}), "\"vistors\"");
    check(json!({"metrics": ["visitors", "visitors"]}), "listed twice");
    check(json!({"metrics": "visitors"}), "expected a sequence");
    check(
        json!({"dimensions": ["visit:shoe_size"]}),
        "visit:shoe_size",
    );
    check(json!({"dimensions": ["event:props:"]}), "requires a name");
    check(
        json!({"order_by": [["events", "desc"]]}),
        "order_by \"events\"",
    );
    check(json!({"order_by": [["visitors", "down"]]}), "asc or desc");
    check(
        json!({"order_by": [["visitors", "asc"], ["visitors", "desc"]]}),
        "twice",
    );
}

#[test]
fn invalid_ranges_are_rejected() {
    check(
        json!({"date_range": "yesterday"}),
        "unknown date_range \"yesterday\"",
    );
    for range in ["0d", "5001d", "101mo", "99999999999d", "d", "7w", "-7d"] {
        check(json!({"date_range": range}), "unknown date_range");
    }
    check(json!({"date_range": 7}), "date_range must be a name");
    check(json!({"date_range": ["2026-11-21"]}), "two dates");
    for compare in [json!(7), json!(["2026-11-21"]), json!("yesterday")] {
        check(
            json!({"include": {"compare": compare}}),
            "include.compare must",
        );
    }
    check(
        json!({"date_range": ["2026-11-21", "2026-11-20"]}),
        "before it starts",
    );
    check(
        json!({"date_range": ["2026-02-30", "2026-03-01"]}),
        "neither two dates",
    );
    check(
        json!({"date_range": ["2026-11-21T00:00:00Z", "2026-11-20T00:00:00Z"]}),
        "before it starts",
    );
    check(json!({"date": "21.11.2026"}), "is not a date");
    check(
        json!({"date_range": ["-9999-01-01", "9999-12-31"]}),
        "neither two dates",
    );
    check(
        json!({"date_range": ["0001-01-01", "9999-12-31"]}),
        "out of range",
    );
    check(
        json!({"date_range": ["0001-01-01", "9000-12-30"], "dimensions": ["time:day"]}),
        "more than 10000 buckets",
    );
}

#[test]
fn incompatible_combinations_are_rejected_as_in_plausible() {
    for metric in [
        "bounce_rate",
        "views_per_visit",
        "visit_duration",
        "engaged_visits",
    ] {
        check(
            json!({"metrics": [metric], "dimensions": ["event:name"]}),
            "except event:page",
        );
    }
    check(
        json!({"metrics": ["scroll_depth"]}),
        "requires dimension event:page",
    );
    check(
        json!({"metrics": ["time_on_page"], "dimensions": ["visit:source"]}),
        "requires dimension event:page",
    );
    check(
        json!({"metrics": ["conversion_rate"]}),
        "requires dimension event:goal",
    );
    check(json!({"metrics": ["percentage"]}), "requires a dimension");
    check(
        json!({"dimensions": ["time:day", "time:hour"]}),
        "only one time dimension",
    );
    check(
        json!({"include": {"compare": "previous_period"}, "date_range": "all"}),
        "cannot be used with",
    );
}

#[test]
fn malformed_filters_are_rejected() {
    let assert_rejected =
        |filter: Value, expected: &str| check(json!({"filters": [filter]}), expected);
    assert_rejected(
        json!("DE"),
        "must have the form [operator, dimension, [values]]",
    );
    assert_rejected(
        json!([]),
        "must have the form [operator, dimension, [values]]",
    );
    assert_rejected(
        json!(["is"]),
        "must have the form [\"is\", dimension, [values]]",
    );
    assert_rejected(
        json!(["equals", "visit:country", ["DE"]]),
        "unknown filter operator \"equals\"",
    );
    assert_rejected(
        json!(["is", "visit:country", "DE"]),
        "must have the form [\"is\", dimension, [values]]",
    );
    assert_rejected(json!(["is", "visit:country", []]), "1 to 5000 values");
    assert_rejected(
        json!(["is", "visit:country", [{"code": "DE"}]]),
        "is not a string",
    );
    assert_rejected(json!(["is", "visit:shoe_size", ["44"]]), "visit:shoe_size");
    assert_rejected(
        json!(["is", "time:day", ["2026-11-21"]]),
        "use date_range instead",
    );
    assert_rejected(
        json!(["is", "visit:country", ["DE"], {"case": false}]),
        "case_sensitive",
    );
    assert_rejected(json!(["and", []]), "requires a list of filters");
    assert_rejected(
        json!(["not", ["is", "visit:country", ["DE"]], 1]),
        "requires exactly one filter",
    );
    assert_rejected(
        json!(["has_done", ["is", "visit:country", ["DE"]]]),
        "requires a filter on events",
    );
    assert_rejected(json!(["is", "segment", [7]]), "\"segment\"");
}

#[test]
fn filters_have_limits() {
    let leaf = || json!(["is", "visit:country", ["DE"]]);
    let assert_rejected =
        |filter: Value, expected: &str| check(json!({"filters": [filter]}), expected);
    let deep = (0..30).fold(leaf(), |inner, _| json!(["not", inner]));
    assert_rejected(deep, "nested more than 16 levels deep");
    assert_rejected(json!(["or", vec![leaf(); 1_000]]), "more than 200 filters");
    let many: Vec<String> = (0..10_000).map(|n| n.to_string()).collect();
    assert_rejected(json!(["is", "event:page", many]), "1 to 5000 values");
    assert_rejected(
        json!(["matches", "event:page", ["(".repeat(10)]]),
        "invalid pattern in a filter",
    );
    assert_rejected(
        json!(["matches", "event:page", ["(a{1000}){1000}"]]),
        "invalid pattern in a filter",
    );
    assert_rejected(
        json!(["matches", "event:page", vec!["a"; 101]]),
        "more than 100 patterns",
    );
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
    check(json!({"metrics": ["exit_rate"]}), "not supported yet");
}

#[test]
fn pagination_has_limits() {
    for pagination in [json!({"limit": 0}), json!({"limit": 10_001})] {
        check(json!({"pagination": pagination}), "from 1 to 10000");
    }
    check(json!({"pagination": {"offset": -1}}), "invalid query");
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
    assert_eq!(
        error.to_string(),
        "invalid query: filters are nested more than 16 levels deep"
    );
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
