//! Valid requests become the expected queries and responses.

use serde_json::{Value, json};
use tonic::Code;

use super::{ScriptedEngine, named, printed};

fn caveats(report: &Value) -> String {
    report["metadata"]["dataTruncationReasons"].to_string()
}

fn money(value: f64, currency: &str) -> Value {
    json!({"value": value, "currency": currency, "short": "", "long": ""})
}

#[test]
fn relative_dates_use_the_time_zone_of_the_site() {
    let engine = ScriptedEngine::with_rows(json!([[[], [3]]]));
    let ranges = json!([
        {"startDate": "yesterday", "endDate": "today"},
        {"startDate": "2026-01-05", "endDate": "30daysAgo", "name": "winter"},
    ]);
    let report = engine
        .report(json!({"metrics": named(&["sessions"]), "dateRanges": ranges}))
        .unwrap();
    let expected = json!([["2026-02-28", "2026-03-01"], ["2026-01-05", "2026-01-30"]]);
    assert_eq!(engine.queried("date_range"), expected);
    assert_eq!(engine.queried("session"), json!([null, "token"]));
    assert_eq!(report["dimensionHeaders"], named(&["dateRange"]));
    assert_eq!(printed(&report["rows"]), ["date_range_0|3", "winter|3"]);
    assert_eq!(report["metadata"], json!({"timeZone": "Europe/Berlin"}));
}

#[test]
fn time_dimensions_have_the_formats_of_google() {
    for (dimension, interval, label, expected) in [
        ("date", "time:day", "2026-01-04", "20260104"),
        ("dateHour", "time:hour", "2026-01-04 07:00:00", "2026010407"),
        (
            "dateHourMinute",
            "time:minute",
            "2026-01-04 07:05:00",
            "202601040705",
        ),
        ("yearMonth", "time:month", "2026-01-01", "202601"),
        ("isoYearIsoWeek", "time:week", "2025-12-29", "202601"),
        ("dayOfWeek", "time:day", "2026-01-04", "0"),
        ("dayOfWeekName", "time:day", "2026-01-04", "Sunday"),
        ("nthDay", "time:day", "2026-01-04", "0015"),
        ("nthMonth", "time:month", "2026-02-01", "0002"),
    ] {
        let engine = ScriptedEngine::with_rows(json!([[[label], [1]]]));
        let range = json!({"startDate": "2025-12-20", "endDate": "today"});
        let report = engine
            .report(json!({"dimensions": named(&[dimension]), "dateRanges": range}))
            .unwrap();
        assert_eq!(engine.queried("dimensions"), json!([[interval]]));
        assert_eq!(printed(&report["rows"]), [expected]);
    }
}

#[test]
fn weeks_start_on_sunday_and_on_new_year() {
    let engine = ScriptedEngine::with_rows(json!([[[], [2]]]));
    let report = engine.report(json!({
        "dimensions": named(&["yearWeek"]), "metrics": named(&["totalUsers"]),
        "dateRanges": {"startDate": "2025-12-27", "endDate": "2026-01-05"},
    }));
    let expected = json!([
        ["2025-12-27", "2025-12-27"],
        ["2025-12-28", "2025-12-31"],
        ["2026-01-01", "2026-01-03"],
        ["2026-01-04", "2026-01-05"],
    ]);
    assert_eq!(engine.queried("date_range"), expected);
    assert_eq!(
        printed(&report.unwrap()["rows"]),
        ["202552|2", "202553|2", "202601|2", "202602|2"]
    );
}

#[test]
fn summed_users_are_marked_but_summed_sessions_are_not() {
    let engine = ScriptedEngine::with_rows(json!([[["2026-01-04"], [2]], [["2026-01-11"], [3]]]));
    for (metric, is_marked) in [("sessions", false), ("totalUsers", true)] {
        let report = engine
            .report(json!({"dimensions": named(&["dayOfWeek"]), "metrics": named(&[metric])}))
            .unwrap();
        assert_eq!(printed(&report["rows"]), ["0|5"]);
        assert_eq!(caveats(&report).contains("more than once"), is_marked);
    }
}

#[test]
fn a_mean_is_unrounded_only_if_it_agrees_with_the_engine() {
    // The metrics are `bounce_rate`, `bounces` and `visits`.
    let engine = ScriptedEngine::with_rows(json!([
        [["/a"], [13, 1, 8]],
        [["/b"], [50, 1, 8]],
        [["/c"], [null, 0, 0]]
    ]));
    let report = engine
        .report(json!({"dimensions": named(&["pagePath"]), "metrics": named(&["bounceRate"])}))
        .unwrap();
    assert_eq!(printed(&report["rows"]), ["/b|0.5", "/a|0.125"]);
    assert_eq!(
        report["metricHeaders"],
        json!([{"name": "bounceRate", "type": "TYPE_FLOAT"}])
    );
}

#[test]
fn rows_are_filtered_sorted_and_then_paged() {
    let rows = json!([
        [["100"], [1]],
        [["25"], [2]],
        [["b"], [3]],
        [["X"], [4]],
        [["zero"], [0]]
    ]);
    let check = |more: Value, count: usize, expected: &[&str]| {
        let mut request =
            json!({"dimensions": named(&["customEvent:n"]), "metrics": named(&["eventCount"])});
        request
            .as_object_mut()
            .unwrap()
            .extend(more.as_object().unwrap().clone());
        let report = ScriptedEngine::with_rows(rows.clone())
            .report(request)
            .unwrap();
        assert_eq!(printed(&report["rows"]), expected, "{more}");
        assert_eq!(report["rowCount"], count, "{more}");
    };
    let order = |kind: Value| json!({"orderBys": {"dimension": {"dimensionName": "customEvent:n", "orderType": kind}}});
    check(json!({"offset": "1", "limit": 2}), 4, &["b|3", "25|2"]);
    check(
        json!({"keep_empty_rows": true, "offset": 4}),
        5,
        &["zero|0"],
    );
    check(order(json!(1)), 4, &["100|1", "25|2", "X|4", "b|3"]);
    check(
        order(json!("CASE_INSENSITIVE_ALPHANUMERIC")),
        4,
        &["100|1", "25|2", "b|3", "X|4"],
    );
    check(order(json!("numeric")), 4, &["X|4", "b|3", "25|2", "100|1"]);
    let between = json!({"fromValue": {"int64Value": "2"}, "toValue": {"doubleValue": 3}});
    check(
        json!({"metricFilter": {"filter": {"fieldName": "eventCount", "betweenFilter": between}}}),
        2,
        &["b|3", "25|2"],
    );
    let above = json!({"operation": "GREATER_THAN", "value": {"int64_value": 25}});
    check(
        json!({"dimensionFilter": {"filter": {"fieldName": "customEvent:n", "numericFilter": above}}}),
        1,
        &["100|1"],
    );
}

#[test]
fn the_total_of_users_has_its_own_query() {
    let engine = ScriptedEngine::new(|query| {
        if query.dimensions.is_empty() {
            (json!([[[], [4]]]), json!({}))
        } else {
            (json!([[["/a"], [3]], [["/b"], [2]]]), json!({}))
        }
    });
    let report = engine.report(json!({
        "dimensions": named(&["pagePath"]), "metrics": named(&["totalUsers"]), "limit": 1,
        "metricAggregations": ["TOTAL", 5, 6],
    }));
    let report = report.unwrap();
    let aggregates =
        ["totals", "maximums", "minimums"].map(|name| printed(&report[name]).join(" "));
    assert_eq!(
        aggregates,
        ["RESERVED_TOTAL|4", "RESERVED_MAX|3", "RESERVED_MIN|2"]
    );
}

#[test]
fn all_pages_of_the_engine_are_read_once_while_rows_are_added() {
    let engine = ScriptedEngine::new(|query| match query.pagination.offset {
        0 => (
            (0..10_000)
                .map(|page| json!([[format!("/{page}")], [1]]))
                .collect(),
            json!({"total_rows": 10_001}),
        ),
        _ => (
            json!([[["/9999"], [1]], [["/top"], [2]]]),
            json!({"total_rows": 10_002}),
        ),
    });
    let request =
        json!({"dimensions": named(&["pagePath"]), "metrics": named(&["eventCount"]), "limit": 2});
    let report = engine.report(request.clone()).unwrap();
    assert_eq!(printed(&report["rows"]), ["/top|2", "/0|1"]);
    assert_eq!(report["rowCount"], 10_001);

    let engine = ScriptedEngine::new(|_| (json!([]), json!({"total_rows": 250_001})));
    let error = engine.report(request).unwrap_err();
    assert!(error.to_string().contains(" 250000 rows"), "{error}");
}

#[test]
fn amounts_in_different_currencies_are_rejected() {
    let request = |currency| json!({"dimensions": named(&["pagePath"]), "metrics": named(&["totalRevenue"]), "currencyCode": currency});
    let euros = json!([
        [["/"], [money(0.1, "EUR")]],
        [["/"], [[money(0.0, "USD"), money(0.2, "EUR")]]]
    ]);
    let report = ScriptedEngine::with_rows(euros.clone())
        .report(request(""))
        .unwrap();
    assert_eq!(printed(&report["rows"]), ["/|0.3"]);
    assert_eq!(report["metadata"]["currencyCode"], "EUR");
    for (rows, currency) in [
        (euros, "USD"),
        (
            json!([[["/"], [[money(1.0, "EUR"), money(2.0, "USD")]]]]),
            "",
        ),
        (
            json!([[["/a"], [money(1.0, "EUR")]], [["/b"], [money(2.0, "USD")]]]),
            "EUR",
        ),
    ] {
        let error = ScriptedEngine::with_rows(rows)
            .report(request(currency))
            .unwrap_err();
        assert_eq!(error.code, Code::FailedPrecondition, "{error}");
    }
}

#[test]
fn inexact_results_are_marked() {
    let request = json!({"metrics": named(&["totalUsers"])});
    let estimate = json!([{"metric": "visitors", "relative_standard_error": 0.01}]);
    let engine = |meta: Value| ScriptedEngine::new(move |_| (json!([[[], [1]]]), meta.clone()));
    for (meta, expected) in [
        (json!({"is_fresh": false}), "stale"),
        (
            json!({"is_exact": false, "approximate": estimate}),
            "estimates",
        ),
        (
            json!({"is_exact": false, "unlisted_events": 5}),
            "first 1,000 events",
        ),
        (json!({"is_exact": false}), "only totals"),
        (json!({"pending_late": 1}), "late events"),
        (
            json!({"imports_warning": "imports are left out"}),
            "imports are left out",
        ),
    ] {
        let report = engine(meta).report(request.clone()).unwrap();
        assert!(caveats(&report).contains(expected), "{report}");
    }
    let remainder =
        json!({"remainder": {"dimension": "event:page", "label": "(other)", "values_max": 1}});
    assert_eq!(
        engine(remainder).report(request.clone()).unwrap()["metadata"]["dataLossFromOtherRow"],
        true
    );
    let error = engine(json!({"is_fresh": false}))
        .realtime(&request)
        .unwrap_err();
    assert_eq!(error.code, Code::Unavailable);
}

#[test]
fn minute_ranges_include_both_ends() {
    let engine = ScriptedEngine::with_rows(json!([[["2026-02-28 23:58:00"], [1]]]));
    let mut request =
        json!({"dimensions": named(&["minutesAgo"]), "metrics": named(&["activeUsers"])});
    assert_eq!(
        printed(&engine.realtime(&request).unwrap()["rows"]),
        ["12|1"]
    );
    request["minuteRanges"] = json!([{"startMinutesAgo": 12, "endMinutesAgo": 12}]);
    engine.realtime(&request).unwrap();
    let expected = json!([
        ["2026-02-28T22:41:00Z", "2026-02-28T23:11:00Z"],
        ["2026-02-28T22:58:00Z", "2026-02-28T22:59:00Z"]
    ]);
    assert_eq!(engine.queried("date_range"), expected);
}
