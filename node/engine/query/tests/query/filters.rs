//! Filters and dimension combinations, which are computed by scanning visits.

use ringtail_api_model::StatsFilter;
use ringtail_query::{QueryError, check_segment, parse_query, resolve_segments};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::site::{Hit, TestSite, hit};

/// Creates a site with two visits: one from Google that views the prices and signs up, and one that reads the
/// documentation.
fn site() -> TestSite {
    let mut site = TestSite::new("UTC");
    site.send(&visits());
    site
}

fn visits() -> [Hit; 4] {
    [
        hit("2026-11-21T10:00:00Z", 1, "/pricing")
            .from("Google")
            .with("plan", "pro"),
        hit("2026-11-21T10:01:00Z", 1, "/docs").from("Google"),
        hit("2026-11-21T10:02:00Z", 1, "/docs")
            .from("Google")
            .named("signup")
            .with("plan", "pro"),
        hit("2026-11-21T10:05:00Z", 2, "/docs"),
    ]
}

fn query(metrics: &[&str], dimensions: &[&str], filters: Value) -> Value {
    json!({
        "site_id": "example.com", "date_range": ["2026-11-21", "2026-11-21"], "metrics": metrics,
        "dimensions": dimensions, "filters": filters,
    })
}

/// Checks the result both from memory and from the store.
fn check(metrics: &[&str], dimensions: &[&str], filters: Value, expected: &str) {
    let mut site = site();
    let case = query(metrics, dimensions, filters);
    assert_eq!(site.table(case.clone()), expected, "hot: {case}");
    site.send(&[hit("2026-11-24T00:00:00Z", 9, "/")]);
    site.checkpoint_and_roll_up();
    assert_eq!(site.table(case.clone()), expected, "stored: {case}");
}

#[test]
fn all_conditions_hold_for_the_same_event() {
    check(
        &["visitors"],
        &[],
        json!([
            ["is", "event:page", ["/pricing"]],
            ["is", "event:name", ["signup"]]
        ]),
        ": 0\n",
    );
    check(
        &["visitors"],
        &[],
        json!([
            ["has_done", ["is", "event:page", ["/pricing"]]],
            ["is", "event:name", ["signup"]]
        ]),
        ": 1\n",
    );
}

#[test]
fn response_reports_overflow_events() {
    let mut site = TestSite::new("UTC");
    let mut hits = vec![hit("2026-11-21T10:00:00Z", 1, "/docs"); 1_000];
    hits.resize(1_003, hit("2026-11-21T10:01:00Z", 1, "/docs"));
    site.send(&hits);
    let summary = |case: Value| {
        let response = site.query(case);
        let meta = &response["meta"];
        let overflow = meta
            .get("unlisted_events")
            .unwrap_or(&json!("absent"))
            .clone();
        json!([
            response["results"][0]["metrics"][0],
            overflow,
            meta["is_exact"]
        ])
    };
    let all = query(&["events"], &[], json!([]));
    assert_eq!(summary(all), json!([1_003, "absent", true]));
    let filters = json!([
        ["is", "event:page", ["/docs"]],
        ["is", "event:name", ["pageview"]]
    ]);
    let mut filtered = query(&["events"], &[], filters);
    assert_eq!(summary(filtered.clone()), json!([1_000, 3, false]));
    filtered["include"] = json!({"compare": filtered["date_range"]});
    filtered["date_range"] = json!(["2026-11-19", "2026-11-19"]);
    assert_eq!(summary(filtered), json!([0, 3, false]));
}

#[test]
fn overflow_at_the_start_of_an_hour_is_not_mistaken_for_old_data() {
    let mut site = site();
    site.send(&vec![hit("2026-11-21T10:00:00Z", 7, "/docs"); 1_003]);
    let case = query(&["events"], &[], json!([["is", "event:page", ["/docs"]]]));
    let hot = site.query(case.clone());
    site.send(&[hit("2026-11-24T00:00:00Z", 9, "/")]);
    site.checkpoint_and_roll_up();
    for response in [hot, site.query(case)] {
        assert_eq!(response["results"][0]["metrics"][0], 3);
        assert_eq!(response["meta"]["unlisted_events"], 1_003);
    }
}

#[test]
fn money_is_filtered_and_broken_down_by_amount_and_currency() {
    let mut site = site();
    let sale = |visitor| hit("2026-11-21T11:00:00Z", visitor, "/cart").named("sale");
    site.send(&[
        sale(3).with_revenue("EUR", 19_900_000),
        sale(4).with_revenue("USD", 100_000_000),
        sale(5).with_revenue("EUR", -500_000),
    ]);
    let table = |by, filter: Value| site.table(query(&["events"], &[by], json!([filter])));
    let (amount, currency) = ("event:revenue", "event:currency");
    assert_eq!(
        table(currency, json!(["is_not", amount, ["(none)"]])),
        "EUR: 2\nUSD: 1\n"
    );
    assert_eq!(
        table(amount, json!(["is", amount, ["19.90", "10.0"]])),
        "19.9: 1\n"
    );
    assert_eq!(
        table(amount, json!(["is_not", currency, ["EUR"]])),
        "(none): 4\n100: 1\n"
    );
    assert_eq!(
        table(amount, json!(["matches", amount, ["^-"]])),
        "-0.5: 1\n"
    );
}

#[test]
fn query_too_large_for_the_fast_lane_returns_all_rows() {
    let mut site = TestSite::new("UTC");
    let hits = (0..21_000).map(|number| {
        let time = format!("2026-11-21T{:02}:{:02}:00Z", number / 900, number % 60);
        hit(&time, number / 60, &format!("/{}", number / 60))
    });
    site.send(&hits.collect::<Vec<_>>());
    let mut case = query(
        &["events"],
        &["time:minute", "event:page", "event:name"],
        json!([]),
    );
    case["include"] = json!({"total_rows": true});
    case["pagination"] = json!({"limit": 1});
    assert_eq!(
        site.at("2026-11-22T00:00:00Z").query(case)["meta"]["total_rows"],
        21_000
    );
}

#[test]
fn negated_filter_matches_the_other_events_of_a_visit() {
    let page = json!(["is", "event:page", ["/pricing"]]);
    check(
        &["visitors", "events"],
        &[],
        json!([["is_not", "event:page", ["/pricing"]]]),
        ": 2 3\n",
    );
    check(
        &["visitors", "events"],
        &[],
        json!([["has_not_done", page]]),
        ": 1 1\n",
    );
}

#[test]
fn bounce_rate_under_a_page_filter_uses_the_entry_page() {
    check(
        &["pageviews", "visits", "visit_duration", "bounce_rate"],
        &[],
        json!([["is", "event:page", ["/docs"]]]),
        // Both visits viewed the page, but only the second one entered on it.
        ": 2 2 60 100\n",
    );
}

#[test]
fn visit_without_a_matching_event_is_not_counted() {
    // The visit enters on one page and has the event on another.
    check(
        &["visitors", "visits", "visit_duration"],
        &[],
        json!([
            ["is", "event:page", ["/pricing"]],
            ["is", "event:name", ["signup"]]
        ]),
        ": 0 0 0\n",
    );
}

#[test]
fn an_event_may_lack_a_property() {
    let events = |filter: Value, expected: &str| check(&["events"], &[], json!([filter]), expected);
    events(json!(["is", "event:props:plan", ["pro"]]), ": 2\n");
    events(json!(["is_not", "event:props:plan", ["free"]]), ": 4\n");
    events(
        json!(["contains_not", "event:props:plan", ["free"]]),
        ": 2\n",
    );
    events(json!(["is", "event:props:plan", ["(none)"]]), ": 2\n");
    events(json!(["is_not", "event:props:plan", ["(none)"]]), ": 2\n");
    events(
        json!(["is", "event:props:plan", ["(none)", "pro"]]),
        ": 4\n",
    );
    events(json!(["is", "event:props:never", ["x"]]), ": 0\n");
    check(
        &["events", "visitors"],
        &["event:props:plan"],
        json!([]),
        "(none): 2 2\npro: 2 1\n",
    );
}

#[test]
fn conversion_rates_are_relative_to_all_visitors_or_to_the_group() {
    check(
        &["visitors", "conversion_rate", "group_conversion_rate"],
        &["visit:source"],
        json!([["is", "event:goal", ["Sign up"]]]),
        "Google: 1 50.0 100.0\n",
    );
    check(
        &["visitors", "conversion_rate"],
        &["event:goal"],
        json!([]),
        "Sign up: 1 50.0\n",
    );
}

#[test]
fn text_operators_and_case_modifiers_match() {
    let visitors =
        |filter: Value, expected: &str| check(&["visitors"], &[], json!([filter]), expected);
    visitors(
        json!(["contains", "event:page", ["pric", "nothing"]]),
        ": 1\n",
    );
    visitors(json!(["contains", "event:page", ["PRIC"]]), ": 0\n");
    visitors(
        json!(["contains", "event:page", ["PRIC"], {"case_sensitive": false}]),
        ": 1\n",
    );
    visitors(
        json!(["is", "visit:source", ["google"], {"case_sensitive": false}]),
        ": 1\n",
    );
    visitors(json!(["matches", "event:page", ["^/d.*s$"]]), ": 2\n");
    visitors(json!(["matches_not", "event:page", ["^/d"]]), ": 1\n");
    visitors(json!(["is", "visit:source", ["Direct / None"]]), ": 1\n");
    visitors(
        json!([
            "or",
            [
                ["is", "visit:source", ["Bing"]],
                ["not", ["is", "visit:source", ["Google"]]]
            ]
        ]),
        ": 1\n",
    );
}

#[test]
fn several_dimensions_are_combined() {
    check(
        &["visitors", "events"],
        &["visit:source", "event:page"],
        json!([]),
        "Direct / None | /docs: 1 1\nGoogle | /docs: 1 2\nGoogle | /pricing: 1 1\n",
    );
    check(
        &["events"],
        &["event:page", "time:hour", "event:name"],
        json!([]),
        "/docs | 2026-11-21 10:00:00 | pageview: 2\n/docs | 2026-11-21 10:00:00 | signup: 1\n\
         /pricing | 2026-11-21 10:00:00 | pageview: 1\n",
    );
    check(
        &["visits", "bounce_rate"],
        &["visit:entry_page_hostname", "visit:exit_page"],
        json!([]),
        "example.com | /docs: 2 50\n",
    );
}

#[test]
fn visit_spans_hours_and_midnight() {
    let mut site = TestSite::new("UTC");
    site.send(&[
        hit("2026-11-20T23:50:00Z", 1, "/a").from("Google"),
        hit("2026-11-21T00:10:00Z", 1, "/b").from("Google"),
        hit("2026-11-21T00:35:00Z", 1, "/c").from("Google"),
        hit("2026-11-21T01:01:00Z", 1, "/d").from("Google"),
    ]);
    let metrics = ["visits", "events", "visitors", "visit_duration"];
    let google = json!([["is", "visit:source", ["Google"]]]);
    let run = |date: &str, filters: &Value| {
        let mut case = query(&metrics, &[], filters.clone());
        case["date_range"] = json!([date, date]);
        site.table(case)
    };
    // The visit counts on the day it starts, and its events count when they occur.
    assert_eq!(run("2026-11-20", &google), ": 1 1 1 4260\n");
    assert_eq!(run("2026-11-21", &google), ": 0 3 1 null\n");
    let entered = json!([
        ["is", "visit:entry_page", ["/a"]],
        ["is", "event:page", ["/c", "/d"]]
    ]);
    assert_eq!(run("2026-11-21", &entered), ": 1 2 1 null\n");
}

#[test]
fn ranges_may_begin_anywhere() {
    let site = site();
    let mut case = query(&["visits", "events"], &[], json!([]));
    case["date_range"] = json!(["2026-11-21T10:01:00Z", "2026-11-21T10:05:00Z"]);
    assert_eq!(site.table(case), ": 0 2\n");
}

#[test]
fn data_without_individual_events_supports_only_some_filters() {
    let mut site = TestSite::new("UTC");
    site.send(&visits().map(Hit::with_older_ring));
    let run = |site: &TestSite, filter: Value| {
        site.try_query(&query(
            &["visitors", "events"],
            &[],
            json!([filter, ["is", "visit:country", ["(not set)"]]]),
        ))
    };
    let by_source = run(&site, json!(["is", "visit:source", ["Google"]])).unwrap();
    assert_eq!(by_source["results"][0]["metrics"], json!([1, 3]));
    let by_page = run(&site, json!(["is", "event:page", ["/docs"]])).unwrap_err();
    assert!(
        by_page
            .to_string()
            .contains("before 2026-11-21T11:00:00+00:00"),
        "{by_page}"
    );
    // A filter on a single value can be answered from the sums.
    let single = query(
        &["visitors", "events"],
        &[],
        json!([["is", "event:page", ["/docs"]]]),
    );
    assert_eq!(site.table(single), ": 2 3\n");
}

#[test]
fn segment_expands_to_its_filters() {
    let find = |id: u64| match id {
        1 => Some(StatsFilter::from_stored(&[json!([
            "is",
            "visit:source",
            ["Google"]
        ])])),
        2 => Some(StatsFilter::from_stored(&[
            json!(["is_not", "segment", [1]]),
            json!(["is", "event:page", ["/docs"]]),
        ])),
        3 => Some(StatsFilter::from_stored(&[json!(["is", "segment", [3]])])),
        _ => None,
    };
    let run = |filters: Value| {
        let case = query(&["visitors", "events"], &[], filters);
        let mut request = parse_query(case.to_string().as_bytes()).unwrap();
        resolve_segments(&mut request.filters, &find)?;
        let resolved = serde_json::to_value(&request).unwrap();
        Ok::<_, QueryError>(site().table(resolved))
    };
    let resolved_table = |filters: Value| run(filters).unwrap();
    assert_eq!(resolved_table(json!([["is", "segment", [1]]])), ": 1 3\n");
    assert_eq!(resolved_table(json!([["is", "segment", [2]]])), ": 1 1\n");
    assert_eq!(
        resolved_table(json!([["is", "segment", [1, 2]]])),
        ": 2 4\n"
    );
    assert_eq!(resolved_table(json!([])), ": 2 4\n");
    let cases = [
        json!([["is", "segment", [9]]]),
        json!([["is", "segment", [3]]]),
        json!([["contains", "segment", [1]]]),
    ];
    let messages =
        cases.map(|filters| format!("{filters} => {}", run(filters.clone()).unwrap_err()));
    assert_wording("invalid_segment_references", messages.join("\n"));
}

#[test]
fn segment_conversion_rate_is_relative_to_its_other_filters() {
    let filters = [
        json!(["is", "visit:source", ["Google"]]),
        json!(["is", "event:goal", ["Sign up"]]),
    ];
    let case = query(&["conversion_rate"], &[], json!([["is", "segment", [1]]]));
    let mut request = parse_query(case.to_string().as_bytes()).unwrap();
    resolve_segments(&mut request.filters, &|_| {
        Some(StatsFilter::from_stored(&filters))
    })
    .unwrap();
    let resolved = serde_json::to_value(&request).unwrap();
    assert_eq!(site().table(resolved), ": 100.0\n");
}

#[test]
fn only_filters_on_segments_are_replaced() {
    let deep = (0..16).fold(json!(["is", "event:name", ["a", "segment"]]), |inner, _| {
        json!(["not", inner])
    });
    let case = query(&["events"], &[], json!([deep]));
    let mut request = parse_query(case.to_string().as_bytes()).unwrap();
    resolve_segments(&mut request.filters, &|_| None).unwrap();
    assert_eq!(json!(request.filters), case["filters"]);
    assert_eq!(site().table(case), ": 0\n");
}

#[test]
fn invalid_segment_is_rejected_with_the_filter_path() {
    let find = |id: u64| match id {
        1 => Some(StatsFilter::from_stored(&[json!(["is", "segment", [2]])])),
        2 => Some(StatsFilter::from_stored(&[json!([
            "is",
            "visit:color",
            ["red"]
        ])])),
        3 => Some(StatsFilter::from_stored(&[json!(["is", "segment", [3]])])),
        _ => None,
    };
    let check = |filters: Value| {
        check_segment(
            &StatsFilter::from_stored(filters.as_array().unwrap()),
            &[],
            &find,
        )
    };
    let mut messages = Vec::new();
    let mut rejected = |filters: Value, position: &str| {
        let error = check(filters.clone()).unwrap_err().to_string();
        assert!(error.starts_with(position), "{filters}: {error}");
        messages.push(format!("{filters} => {error}"));
    };
    let google = json!(["is", "visit:source", ["Google"]]);
    let color = json!(["is", "visit:color", ["red"]]);
    check(json!([
        google,
        ["has_done", ["is", "event:props:any", ["x"]]]
    ]))
    .unwrap();
    rejected(
        json!([google, ["and", [google, ["not", color]]]]),
        "filters[1][1][1][1]: ",
    );
    rejected(
        json!([["equals", "visit:source", ["Google"]]]),
        "filters[0]: ",
    );
    rejected(json!([["is", "event:goal", ["Buy"]]]), "filters[0]: ");
    // The error is inside another segment.
    rejected(json!([["not", ["is", "segment", [1]]]]), "filters[0][1]: ");
    for ids in [json!([3]), json!([9]), json!([])] {
        let filters = json!([["is", "segment", ids]]);
        messages.push(format!(
            "{filters} => {}",
            check(filters.clone()).unwrap_err()
        ));
    }
    assert_wording("invalid_segments", messages.join("\n"));
}

#[test]
fn goal_matches_its_name_or_its_plausible_name() {
    let mut site = site();
    site.send(&[hit("2026-11-21T10:10:00Z", 3, "/docs/a")]);
    let run = |filter: Value| query(&["visitors"], &[], json!([filter]));
    for (filter, expected) in [
        (json!(["is", "event:goal", ["Docs"]]), 1),
        (json!(["is", "event:goal", ["Visit /docs/**"]]), 1),
        (json!(["is", "event:goal", ["Docs", "Sign up"]]), 2),
        (
            json!(["is", "event:goal", ["SIGN UP"], {"case_sensitive": false}]),
            1,
        ),
        (json!(["has_not_done", ["is", "event:goal", ["Docs"]]]), 2),
        (json!(["contains", "event:goal", ["Sign", "Buy"]]), 1),
    ] {
        assert_eq!(
            site.table(run(filter.clone())),
            format!(": {expected}\n"),
            "{filter}"
        );
    }
    let unknown = [
        json!(["is", "event:goal", ["Buy"]]),
        json!(["is_not", "event:goal", ["Docs", "Buy"]]),
        json!(["has_not_done", ["is", "event:goal", ["Buy"]]]),
        json!(["is", "event:goal", ["Visit /docs"]]),
    ];
    let messages =
        unknown.map(|filter| format!("{filter} => {}", site.rejection(run(filter.clone()))));
    assert_wording("unknown_goals", messages.join("\n"));
}

#[test]
fn pages_match_in_any_spelling() {
    let mut site = TestSite::new("UTC");
    site.send(&[
        hit("2026-11-21T10:00:00Z", 1, "/über-uns"),
        hit("2026-11-21T10:00:00Z", 2, "/red shoes"),
        hit("2026-11-21T10:00:00Z", 3, "/redshift"),
        hit("2026-11-21T10:00:00Z", 4, "/a%2Fb"),
    ]);
    for (operator, dimension, value, expected) in [
        ("is", "event:page", "/über-uns", 1),
        ("is", "event:page", "/%C3%BCber-uns", 1),
        ("is", "visit:entry_page", "/%c3%bcber-uns", 1),
        ("is_not", "visit:exit_page", "/%C3%BCber-uns", 3),
        ("is", "event:page", "/a%2fb", 1),
        ("contains", "event:page", "/red%20", 1),
        ("contains", "event:page", "%C3%BC", 1),
        ("matches", "event:page", "^/%C3%BCber.*s$", 1),
        ("matches", "event:page", "^/(%C3%BC|red)", 3),
        // Sources are not normalized.
        ("is", "visit:source", "Direct%20/%20None", 0),
    ] {
        let filters = json!([[operator, dimension, [value]]]);
        let table = site.table(query(&["visitors"], &[], filters));
        assert_eq!(
            table,
            format!(": {expected}\n"),
            "{operator} {dimension} {value}"
        );
    }
}

#[test]
fn country_matches_its_code_and_its_names() {
    let mut site = TestSite::new("UTC");
    site.send(&[
        hit("2026-11-21T10:00:00Z", 1, "/").at("US"),
        hit("2026-11-21T10:00:00Z", 2, "/").at("DE"),
        hit("2026-11-21T10:00:00Z", 3, "/"),
    ]);
    for dimension in ["visit:country", "visit:country_name"] {
        for (value, expected) in [
            ("US", 1),
            ("United States", 1),
            ("United States of America", 1),
            ("Germany", 1),
            ("", 1),
            ("Atlantis", 0),
        ] {
            let filters = json!([["is", dimension, [value]]]);
            let table = site.table(query(&["visitors"], &[], filters));
            assert_eq!(table, format!(": {expected}\n"), "{dimension} {value}");
        }
    }
}
