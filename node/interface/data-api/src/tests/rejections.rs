//! Invalid and unsupported requests are rejected by name, before any query runs.

use prost::Message as _;
use serde_json::{Value, json};
use tonic::Code;

use super::{ScriptedEngine, named};
use crate::{
    EnumEncoding, codec, parse_json_request,
    wire::{
        BatchRunReportsRequest, FilterExpression, RunReportRequest, Unsupported,
        filter_expression::Expr,
    },
};

/// Adds one field to a valid request, and returns the message of the error.
fn rejection(field: &str, value: Value) -> String {
    let engine = ScriptedEngine::with_rows(json!([]));
    let mut request = json!({"metrics": named(&["sessions", "bounceRate"])});
    request[field] = value;
    let error = engine.report(request).unwrap_err();
    assert_eq!(error.code, Code::InvalidArgument);
    assert!(error.to_string().len() < 2_000);
    assert_eq!(engine.queried("metrics"), json!([]));
    error.to_string()
}

/// Expects a rejection whose message contains this value.
fn check(field: &str, value: Value, expected: &str) {
    let error = rejection(field, value);
    assert!(error.contains(expected), "{field}: {error}");
}

fn filter(field: &str, kind: &str, test: Value) -> Value {
    json!({"filter": {"fieldName": field, kind: test}})
}

#[test]
#[rustfmt::skip]
fn unsupported_parts_are_named() {
    let mut messages = Vec::new();
    let mut record = |field: &str, value| messages.push(format!("{field} => {}", rejection(field, value)));
    record("cohortSpec", json!({"cohorts": []}));
    record("comparisons", json!([{"name": "a"}]));
    record("samplingLevel", json!("LOW"));
    record("dimensions", named(&["userGender"]));
    record("dimensions", named(&["minutesAgo"]));
    record("dimensions", named(&["customUser:plan"]));
    record("dimensions", named(&[&"x".repeat(9_000)]));
    record("dimensions", named(&["eventName"]));
    record("dimensions", json!([{"name": "a", "dimensionExpression": {}}]));
    record("metrics", named(&["adClicks"]));
    record("metrics", json!([{"name": "sessions", "expression": "1"}]));
    record("metricAggregations", json!(["COUNT"]));
    record("orderBys", json!([{"pivot": {}}]));
    record("dimensionFilter", filter("fullPageUrl", "stringFilter", json!({})));
    ringtail_testkit::assert_wording("unsupported_parts", messages.join("\n"));
}

#[test]
#[rustfmt::skip]
fn invalid_values_are_rejected() {
    let range = |start: &str, name: &str| json!({"startDate": start, "endDate": "yesterday", "name": name});
    for start in ["", "2026-02-30", "20260101", "-1daysAgo", "99999999daysAgo", "1969-12-31"] {
        check("dateRanges", range(start, ""), "YYYY-MM-DD");
    }
    check("dateRanges", range("today", ""), "after endDate");
    let mut messages = Vec::new();
    let mut record = |field: &str, value| messages.push(format!("{field} => {}", rejection(field, value)));
    record("dateRanges", range("7daysAgo", "date_range_1"));
    record("dateRanges", json!([range("7daysAgo", "a"), range("7daysAgo", "a")]));
    record("dateRanges", json!([]));
    record("metrics", json!([]));
    record("metrics", named(&["sessions", "sessions"]));
    record("limit", json!(-1));
    record("limit", json!("ten"));
    record("offset", json!("-1"));
    record("currencyCode", json!("euro"));
    record("metricAggregations", json!([77]));
    record("orderBys", json!({"metric": {"metricName": "eventCount"}}));
    record("orderBys", json!({"desc": true}));
    record("metricFilter", filter("sessions", "stringFilter", json!({})));
    record("metricFilter", filter("country", "emptyFilter", json!({})));
    record("metricFilter", filter("sessions", "numericFilter", json!({"value": {"int64Value": 1}})));
    record("metricFilter", filter("sessions", "betweenFilter", json!({})));
    record("dimensionFilter", filter("sessions", "emptyFilter", json!({})));
    record("dimensionFilter", filter("city", "inListFilter", json!({})));
    record("dimensionFilter", filter("city", "stringFilter", json!({"matchType": 9})));
    record("dimensionFilter", filter("city", "stringFilter", json!({"matchType": 5, "value": "a)|(b"})));
    record("dimensionFilter", json!({"filter": {"fieldName": "city"}}));
    record("dimensionFilter", json!({"notExpression": {}}));
    record("dimensionFilter", json!({"orGroup": {}}));
    record("dimensionFilter", json!({"orGroup": {}, "filter": {}}));
    record("dimensionFilter", json!({"orGroup": {}, "or_group": {}}));
    ringtail_testkit::assert_wording("invalid_values", messages.join("\n"));
}

#[test]
#[rustfmt::skip]
fn sizes_and_nesting_are_limited() {
    let leaf = filter("city", "emptyFilter", json!({}));
    let nested = |depth| (1..depth).fold(leaf.clone(), |inner, _| json!({"notExpression": inner}));
    let engine = ScriptedEngine::with_rows(json!([]));
    engine.report(json!({"metrics": named(&["sessions"]), "dimensionFilter": nested(10)})).unwrap();
    for depth in [11, 110, 200] {
        check("dimensionFilter", nested(depth), " 10 levels");
    }
    let any = |expression: &Value, count| json!({"orGroup": {"expressions": vec![expression; count]}});
    let pattern = |value| filter("city", "stringFilter", json!({"matchType": "PARTIAL_REGEXP", "value": value}));
    check("dimensionFilter", any(&leaf, 100), " 100 expressions");
    check("dimensionFilter", any(&pattern("a"), 21), " 20 patterns");
    check("dimensionFilter", pattern("((a{100}){100}){100}"), "invalid pattern");
    check("dimensions", named(&["date"; 10]), " 9 dimensions");
    check("metrics", named(&["sessions"; 11]), " 10 metrics");
    check("orderBys", json!(vec![json!({}); 21]), " 20 orderBys");
    let range = json!({"startDate": "1000daysAgo", "endDate": "today"});
    check("dateRanges", json!(vec![&range; 5]), " 4 date ranges");
    let error = engine.report(json!({"dimensions": named(&["week"]), "dateRanges": range})).unwrap_err();
    assert!(error.to_string().contains(" 120 weeks"), "{error}");
}

#[test]
fn realtime_reports_have_their_own_rules() {
    for (field, value, expected) in [
        ("dimensions", named(&["date"]), "use minutesAgo"),
        (
            "dateRanges",
            json!([{}]),
            "\"dateRanges\" of RunRealtimeReportRequest",
        ),
        ("minuteRanges", json!([{"startMinutesAgo": 60}]), "0 to 59"),
        ("minuteRanges", json!([{"endMinutesAgo": 30}]), "0 to 59"),
        ("minuteRanges", json!([{}, {}, {}]), " 2 minute ranges"),
    ] {
        let request = json!({"metrics": named(&["activeUsers"]), field: value});
        let error = ScriptedEngine::with_rows(json!([]))
            .realtime(&request)
            .unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
    }
}

#[test]
fn protobuf_requests_have_no_unknown_or_unsupported_fields() {
    let error = |bytes: &[u8]| {
        codec::decode::<BatchRunReportsRequest>(bytes)
            .unwrap_err()
            .to_string()
    };
    let batch = |request| {
        BatchRunReportsRequest {
            property: String::new(),
            requests: vec![request],
        }
        .encode_to_vec()
    };
    let cohorts = RunReportRequest {
        cohort_spec: Some(Unsupported {}),
        ..RunReportRequest::default()
    };
    ringtail_testkit::assert_wording("unsupported_protobuf_field", error(&batch(cohorts)));
    // A request in which field 16 has the value 1.
    ringtail_testkit::assert_wording("unknown_protobuf_field", error(&[0x12, 3, 0x80, 0x01, 1]));
    let negate = |inner, _| FilterExpression {
        expr: Some(Expr::NotExpression(Box::new(inner))),
    };
    let dimension_filter = Some((0..200).fold(FilterExpression::default(), negate));
    let deep = RunReportRequest {
        dimension_filter,
        ..RunReportRequest::default()
    };
    assert!(error(&batch(deep)).contains("recursion limit"));
}

#[test]
fn defaults_that_clients_write_out_are_accepted() {
    let body =
        br#"{"comparisons": [], "cohortSpec": null, "limit": "0", "returnPropertyQuota": false}"#;
    assert_eq!(
        parse_json_request::<RunReportRequest>(body).unwrap(),
        RunReportRequest::default()
    );
}

#[test]
fn only_harmless_url_parameters_are_accepted() {
    let parse = |name: &str, value: &str| {
        EnumEncoding::from_parameters(&[(name.to_owned(), value.to_owned())]).ok()
    };
    assert_eq!(
        parse("$alt", "json;enum-encoding=int"),
        Some(EnumEncoding::Numbers)
    );
    assert_eq!(parse("alt", "json"), Some(EnumEncoding::Names));
    assert_eq!(parse("prettyPrint", "false"), Some(EnumEncoding::Names));
    assert_eq!(parse("alt", "proto"), None);
    assert_eq!(parse("limit", "5"), None);
}
