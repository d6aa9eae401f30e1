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

/// Adds one field to a valid request, and expects an error with this text.
fn check(field: &str, value: Value, expected: &str) {
    let engine = ScriptedEngine::with_rows(json!([]));
    let mut request = json!({"metrics": named(&["sessions", "bounceRate"])});
    request[field] = value;
    let error = engine.report(request).unwrap_err();
    assert_eq!(error.code, Code::InvalidArgument);
    assert!(error.to_string().contains(expected), "{field}: {error}");
    assert!(error.to_string().len() < 2_000);
    assert_eq!(engine.queried("metrics"), json!([]));
}

fn filter(field: &str, kind: &str, test: Value) -> Value {
    json!({"filter": {"fieldName": field, kind: test}})
}

#[test]
#[rustfmt::skip]
fn unsupported_parts_are_named() {
    check("cohortSpec", json!({"cohorts": []}), "cohortSpec is not supported");
    check("comparisons", json!([{"name": "a"}]), "comparisons is not supported");
    check("samplingLevel", json!("LOW"), "\"samplingLevel\" of RunReportRequest");
    check("dimensions", named(&["userGender"]), "dimension \"userGender\"");
    check("dimensions", named(&["minutesAgo"]), "dimension \"minutesAgo\"");
    check("dimensions", named(&["customUser:plan"]), "dimension \"customUser:plan\"");
    check("dimensions", named(&[&"x".repeat(9_000)]), "dimension \"xxx");
    check("dimensions", named(&["eventName"]), "\"bounceRate\" is incompatible with dimension \"eventName\"");
    check("dimensions", json!([{"name": "a", "dimensionExpression": {}}]), "dimensionExpression is not supported");
    check("metrics", named(&["adClicks"]), "metric \"adClicks\"");
    check("metrics", json!([{"name": "sessions", "expression": "1"}]), "expression of metric \"sessions\"");
    check("metricAggregations", json!(["COUNT"]), "COUNT is not supported");
    check("orderBys", json!([{"pivot": {}}]), "pivot is not supported");
    check("dimensionFilter", filter("fullPageUrl", "stringFilter", json!({})), "only if that is a dimension");
}

#[test]
#[rustfmt::skip]
fn invalid_values_are_rejected() {
    let range = |start: &str, name: &str| json!({"startDate": start, "endDate": "yesterday", "name": name});
    for start in ["", "2026-02-30", "20260101", "-1daysAgo", "99999999daysAgo", "1969-12-31"] {
        check("dateRanges", range(start, ""), "startDate must be YYYY-MM-DD");
    }
    check("dateRanges", range("today", ""), "is after endDate");
    check("dateRanges", range("7daysAgo", "date_range_1"), "reserved prefix");
    check("dateRanges", json!([range("7daysAgo", "a"), range("7daysAgo", "a")]), "used twice");
    check("dateRanges", json!([]), "must contain a date range");
    check("metrics", json!([]), "needs a dimension or a metric");
    check("metrics", named(&["sessions", "sessions"]), "listed twice");
    check("limit", json!(-1), "limit is -1");
    check("limit", json!("ten"), "limit: ");
    check("offset", json!("-1"), "offset is -1");
    check("currencyCode", json!("euro"), "ISO 4217");
    check("metricAggregations", json!([77]), "77 is unknown");
    check("orderBys", json!({"metric": {"metricName": "eventCount"}}), "not a metric of the request");
    check("orderBys", json!({"desc": true}), "needs a metric or a dimension");
    check("metricFilter", filter("sessions", "stringFilter", json!({})), "needs a numericFilter");
    check("metricFilter", filter("country", "emptyFilter", json!({})), "metric \"country\"");
    check("metricFilter", filter("sessions", "numericFilter", json!({"value": {"int64Value": 1}})), "known operation");
    check("metricFilter", filter("sessions", "betweenFilter", json!({})), "needs a fromValue");
    check("dimensionFilter", filter("sessions", "emptyFilter", json!({})), "dimension \"sessions\"");
    check("dimensionFilter", filter("city", "inListFilter", json!({})), "has no values");
    check("dimensionFilter", filter("city", "stringFilter", json!({"matchType": 9})), "unknown matchType 9");
    check("dimensionFilter", filter("city", "stringFilter", json!({"matchType": 5, "value": "a)|(b"})), "invalid pattern");
    check("dimensionFilter", json!({"filter": {"fieldName": "city"}}), "needs a stringFilter");
    check("dimensionFilter", json!({"notExpression": {}}), "needs an andGroup");
    check("dimensionFilter", json!({"orGroup": {}}), "has no expressions");
    check("dimensionFilter", json!({"orGroup": {}, "filter": {}}), "oneof");
    check("dimensionFilter", json!({"orGroup": {}, "or_group": {}}), "orGroup is given twice");
}

#[test]
#[rustfmt::skip]
fn sizes_and_nesting_are_limited() {
    let leaf = filter("city", "emptyFilter", json!({}));
    let nested = |depth| (1..depth).fold(leaf.clone(), |inner, _| json!({"notExpression": inner}));
    let engine = ScriptedEngine::with_rows(json!([]));
    engine.report(json!({"metrics": named(&["sessions"]), "dimensionFilter": nested(10)})).unwrap();
    for depth in [11, 110, 200] {
        check("dimensionFilter", nested(depth), "nested more than 10 levels");
    }
    let any = |expression: &Value, count| json!({"orGroup": {"expressions": vec![expression; count]}});
    let pattern = |value| filter("city", "stringFilter", json!({"matchType": "PARTIAL_REGEXP", "value": value}));
    check("dimensionFilter", any(&leaf, 100), "more than 100 expressions");
    check("dimensionFilter", any(&pattern("a"), 21), "more than 20 patterns");
    check("dimensionFilter", pattern("((a{100}){100}){100}"), "invalid pattern");
    check("dimensions", named(&["date"; 10]), "more than 9 dimensions");
    check("metrics", named(&["sessions"; 11]), "more than 10 metrics");
    check("orderBys", json!(vec![json!({}); 21]), "more than 20 orderBys");
    let range = json!({"startDate": "1000daysAgo", "endDate": "today"});
    check("dateRanges", json!(vec![&range; 5]), "more than 4 date ranges");
    let error = engine.report(json!({"dimensions": named(&["week"]), "dateRanges": range})).unwrap_err();
    assert!(error.to_string().contains("more than 120 weeks"), "{error}");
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
        (
            "minuteRanges",
            json!([{"startMinutesAgo": 60}]),
            "from 0 to 59",
        ),
        (
            "minuteRanges",
            json!([{"endMinutesAgo": 30}]),
            "from 0 to 59",
        ),
        (
            "minuteRanges",
            json!([{}, {}, {}]),
            "more than 2 minute ranges",
        ),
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
    assert_eq!(error(&batch(cohorts)), "cohortSpec is not supported");
    // A request in which field 16 has the value 1.
    assert_eq!(
        error(&[0x12, 3, 0x80, 0x01, 1]),
        "field 16 of RunReportRequest is not supported"
    );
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
