//! Filters and combinations, from the visits event by event.

use ringtail_query::{QueryError, QueryRequest, check_segment};
use serde_json::{Value, json};

use crate::site::{Hit, Site, hit};

/// Two visits: one from Google that looks at prices and signs up, one that reads the documentation.
fn site() -> Site {
    let mut site = Site::new("UTC");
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

fn question(metrics: &[&str], dimensions: &[&str], filters: Value) -> Value {
    json!({
        "site_id": "example.com", "date_range": ["2026-11-21", "2026-11-21"], "metrics": metrics,
        "dimensions": dimensions, "filters": filters,
    })
}

/// The same in memory and in the store.
fn check(metrics: &[&str], dimensions: &[&str], filters: Value, expect: &str) {
    let mut site = site();
    let question = question(metrics, dimensions, filters);
    assert_eq!(site.table(question.clone()), expect, "hot: {question}");
    site.send(&[hit("2026-11-24T00:00:00Z", 9, "/")]);
    site.settle();
    assert_eq!(site.table(question.clone()), expect, "stored: {question}");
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
fn an_answer_tells_the_events_that_it_could_not_look_at() {
    let mut site = Site::new("UTC");
    let mut hits = vec![hit("2026-11-21T10:00:00Z", 1, "/docs"); 1_000];
    hits.resize(1_003, hit("2026-11-21T10:01:00Z", 1, "/docs"));
    site.send(&hits);
    let told = |question: Value| {
        let answer = site.ask(question);
        let meta = &answer["meta"];
        let unlisted = meta
            .get("unlisted_events")
            .unwrap_or(&json!("absent"))
            .clone();
        json!([
            answer["results"][0]["metrics"][0],
            unlisted,
            meta["is_exact"]
        ])
    };
    let all = question(&["events"], &[], json!([]));
    assert_eq!(told(all), json!([1_003, "absent", true]));
    let filters = json!([
        ["is", "event:page", ["/docs"]],
        ["is", "event:name", ["pageview"]]
    ]);
    let mut filtered = question(&["events"], &[], filters);
    assert_eq!(told(filtered.clone()), json!([1_000, 3, false]));
    filtered["include"] = json!({"compare": filtered["date_range"]});
    filtered["date_range"] = json!(["2026-11-19", "2026-11-19"]);
    assert_eq!(told(filtered), json!([0, 3, false]));
}

#[test]
fn a_flood_at_the_stroke_of_an_hour_is_not_taken_for_old_data() {
    let mut site = site();
    site.send(&vec![hit("2026-11-21T10:00:00Z", 7, "/docs"); 1_003]);
    let question = question(&["events"], &[], json!([["is", "event:page", ["/docs"]]]));
    let hot = site.ask(question.clone());
    site.send(&[hit("2026-11-24T00:00:00Z", 9, "/")]);
    site.settle();
    for answer in [hot, site.ask(question)] {
        assert_eq!(answer["results"][0]["metrics"][0], 3);
        assert_eq!(answer["meta"]["unlisted_events"], 1_003);
    }
}

#[test]
fn money_is_filtered_and_broken_down_by_amount_and_currency() {
    let mut site = site();
    let sale = |visitor| hit("2026-11-21T11:00:00Z", visitor, "/cart").named("sale");
    site.send(&[
        sale(3).worth("EUR", 19_900_000),
        sale(4).worth("USD", 100_000_000),
        sale(5).worth("EUR", -500_000),
    ]);
    let table = |by, filter: Value| site.table(question(&["events"], &[by], json!([filter])));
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
fn a_question_too_large_for_the_fast_lane_is_answered_whole() {
    let mut site = Site::new("UTC");
    let hits = (0..21_000).map(|number| {
        let time = format!("2026-11-21T{:02}:{:02}:00Z", number / 900, number % 60);
        hit(&time, number / 60, &format!("/{}", number / 60))
    });
    site.send(&hits.collect::<Vec<_>>());
    let mut question = question(
        &["events"],
        &["time:minute", "event:page", "event:name"],
        json!([]),
    );
    question["include"] = json!({"total_rows": true});
    question["pagination"] = json!({"limit": 1});
    assert_eq!(
        site.at("2026-11-22T00:00:00Z").ask(question)["meta"]["total_rows"],
        21_000
    );
}

#[test]
fn a_visit_counts_by_its_other_events() {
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
fn whole_visits_count_where_they_enter() {
    check(
        &["pageviews", "visits", "visit_duration", "bounce_rate"],
        &[],
        json!([["is", "event:page", ["/docs"]]]),
        // Both visits were there; only the second one enters there.
        ": 2 2 60 100\n",
    );
}

#[test]
fn a_visit_without_a_passing_event_counts_for_nothing() {
    // It enters by one page and has the property on another.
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
    let events = |filter: Value, expect: &str| check(&["events"], &[], json!([filter]), expect);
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
fn conversions_are_shares_of_everybody_or_of_their_group() {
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
fn texts_are_compared_as_asked() {
    let visitors = |filter: Value, expect: &str| check(&["visitors"], &[], json!([filter]), expect);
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
fn a_visit_is_whole_over_hours_and_midnight() {
    let mut site = Site::new("UTC");
    site.send(&[
        hit("2026-11-20T23:50:00Z", 1, "/a").from("Google"),
        hit("2026-11-21T00:10:00Z", 1, "/b").from("Google"),
        hit("2026-11-21T00:35:00Z", 1, "/c").from("Google"),
        hit("2026-11-21T01:01:00Z", 1, "/d").from("Google"),
    ]);
    let metrics = ["visits", "events", "visitors", "visit_duration"];
    let google = json!([["is", "visit:source", ["Google"]]]);
    let ask = |date: &str, filters: &Value| {
        let mut question = question(&metrics, &[], filters.clone());
        question["date_range"] = json!([date, date]);
        site.table(question)
    };
    // It counts on the day on which it starts, its events when they happen.
    assert_eq!(ask("2026-11-20", &google), ": 1 1 1 4260\n");
    assert_eq!(ask("2026-11-21", &google), ": 0 3 1 0\n");
    let entered = json!([
        ["is", "visit:entry_page", ["/a"]],
        ["is", "event:page", ["/c", "/d"]]
    ]);
    assert_eq!(ask("2026-11-21", &entered), ": 1 2 1 0\n");
}

#[test]
fn ranges_may_begin_anywhere() {
    let site = site();
    let mut question = question(&["visits", "events"], &[], json!([]));
    question["date_range"] = json!(["2026-11-21T10:01:00Z", "2026-11-21T10:05:00Z"]);
    assert_eq!(site.table(question), ": 0 2\n");
}

#[test]
fn what_was_counted_before_events_were_kept_answers_what_it_can() {
    let mut site = Site::new("UTC");
    site.send(&visits().map(Hit::of_older_ring));
    let ask = |site: &Site, filter: Value| {
        site.try_ask(&question(
            &["visitors", "events"],
            &[],
            json!([filter, ["is", "visit:country", ["(not set)"]]]),
        ))
    };
    let by_source = ask(&site, json!(["is", "visit:source", ["Google"]])).unwrap();
    assert_eq!(by_source["results"][0]["metrics"], json!([1, 3]));
    let by_page = ask(&site, json!(["is", "event:page", ["/docs"]])).unwrap_err();
    assert!(
        by_page
            .to_string()
            .contains("events before 2026-11-21T11:00:00+00:00"),
        "{by_page}"
    );
    // A single value by time is in the sums.
    let single = question(
        &["visitors", "events"],
        &[],
        json!([["is", "event:page", ["/docs"]]]),
    );
    assert_eq!(site.table(single), ": 2 3\n");
}

#[test]
fn a_segment_stands_for_its_filters() {
    let find = |id: u64| match id {
        1 => Some(vec![json!(["is", "visit:source", ["Google"]])]),
        2 => Some(vec![
            json!(["is_not", "segment", [1]]),
            json!(["is", "event:page", ["/docs"]]),
        ]),
        3 => Some(vec![json!(["is", "segment", [3]])]),
        _ => None,
    };
    let ask = |filters: Value| {
        let question = question(&["visitors", "events"], &[], filters);
        let mut request = QueryRequest::parse(question.to_string().as_bytes()).unwrap();
        let has_segments = request.resolve_segments(&find)?;
        let resolved = serde_json::to_value(&request).unwrap();
        Ok::<_, QueryError>((has_segments, site().table(resolved)))
    };
    let numbers = |filters: Value| ask(filters).unwrap();
    assert_eq!(
        numbers(json!([["is", "segment", [1]]])),
        (true, ": 1 3\n".to_owned())
    );
    assert_eq!(
        numbers(json!([["is", "segment", [2]]])),
        (true, ": 1 1\n".to_owned())
    );
    assert_eq!(
        numbers(json!([["is", "segment", [1, 2]]])),
        (true, ": 2 4\n".to_owned())
    );
    assert_eq!(numbers(json!([])), (false, ": 2 4\n".to_owned()));
    let refused = |filters: Value| ask(filters).unwrap_err().to_string();
    assert!(refused(json!([["is", "segment", [9]]])).contains("no segment 9"));
    assert!(refused(json!([["is", "segment", [3]]])).contains("3 stands within itself"));
    assert!(refused(json!([["contains", "segment", [1]]])).contains("chosen with"));
}

#[test]
fn a_segment_with_a_goal_converts_among_those_that_its_other_filters_leave() {
    let filters = vec![
        json!(["is", "visit:source", ["Google"]]),
        json!(["is", "event:goal", ["Sign up"]]),
    ];
    let question = question(&["conversion_rate"], &[], json!([["is", "segment", [1]]]));
    let mut request = QueryRequest::parse(question.to_string().as_bytes()).unwrap();
    request
        .resolve_segments(&|_| Some(filters.clone()))
        .unwrap();
    let resolved = serde_json::to_value(&request).unwrap();
    assert_eq!(site().table(resolved), ": 100.0\n");
}

#[test]
fn only_filters_on_segments_are_replaced() {
    let deep = (0..16).fold(json!(["is", "event:name", ["a", "segment"]]), |inner, _| {
        json!(["not", inner])
    });
    let question = question(&["events"], &[], json!([deep]));
    let mut request = QueryRequest::parse(question.to_string().as_bytes()).unwrap();
    assert!(!request.resolve_segments(&|_| None).unwrap());
    assert_eq!(site().table(question), ": 0\n");
}

#[test]
fn a_segment_that_no_report_could_use_is_refused_with_the_place() {
    let find = |id: u64| match id {
        1 => Some(vec![json!(["is", "segment", [2]])]),
        2 => Some(vec![json!(["is", "visit:color", ["red"]])]),
        3 => Some(vec![json!(["is", "segment", [3]])]),
        _ => None,
    };
    let check = |filters: Value| check_segment(filters.as_array().unwrap(), &[], &find);
    let refused = |filters: Value, expect: &str| {
        let error = check(filters.clone()).unwrap_err().to_string();
        assert!(error.starts_with(expect), "{filters}: {error}");
    };
    let google = json!(["is", "visit:source", ["Google"]]);
    let color = json!(["is", "visit:color", ["red"]]);
    check(json!([
        google,
        ["has_done", ["is", "event:props:any", ["x"]]]
    ]))
    .unwrap();
    refused(
        json!([google, ["and", [google, ["not", color]]]]),
        "filters[1][1][1][1]: dimension \"visit:color\" is not known",
    );
    refused(
        json!([["equals", "visit:source", ["Google"]]]),
        "filters[0]: filter operator \"equals\" is not known",
    );
    refused(
        json!([["is", "event:goal", ["Buy"]]]),
        "filters[0]: there is no goal \"Buy\"",
    );
    // Wrong within another segment.
    refused(
        json!([["not", ["is", "segment", [1]]]]),
        "filters[0][1]: dimension \"visit:color\"",
    );
    refused(
        json!([["is", "segment", [3]]]),
        "segment 3 stands within itself",
    );
    refused(json!([["is", "segment", [9]]]), "there is no segment 9");
    refused(json!([["is", "segment", []]]), "a filter on segments is");
}

#[test]
fn a_goal_goes_by_its_name_or_the_one_that_plausible_gives_it() {
    let mut site = site();
    site.send(&[hit("2026-11-21T10:10:00Z", 3, "/docs/a")]);
    let ask = |filter: Value| question(&["visitors"], &[], json!([filter]));
    for (filter, expect) in [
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
            site.table(ask(filter.clone())),
            format!(": {expect}\n"),
            "{filter}"
        );
    }
    for filter in [
        json!(["is", "event:goal", ["Buy"]]),
        json!(["is_not", "event:goal", ["Docs", "Buy"]]),
        json!(["has_not_done", ["is", "event:goal", ["Buy"]]]),
    ] {
        assert_eq!(site.refusal(ask(filter)), "there is no goal \"Buy\"");
    }
    let page = site.refusal(ask(json!(["is", "event:goal", ["Visit /docs"]])));
    assert_eq!(page, "there is no goal \"Visit /docs\"");
}

#[test]
fn pages_are_asked_for_in_any_spelling() {
    let mut site = Site::new("UTC");
    site.send(&[
        hit("2026-11-21T10:00:00Z", 1, "/über-uns"),
        hit("2026-11-21T10:00:00Z", 2, "/red shoes"),
        hit("2026-11-21T10:00:00Z", 3, "/redshift"),
        hit("2026-11-21T10:00:00Z", 4, "/a%2Fb"),
    ]);
    for (operator, dimension, value, expect) in [
        ("is", "event:page", "/über-uns", 1),
        ("is", "event:page", "/%C3%BCber-uns", 1),
        ("is", "visit:entry_page", "/%c3%bcber-uns", 1),
        ("is_not", "visit:exit_page", "/%C3%BCber-uns", 3),
        ("is", "event:page", "/a%2fb", 1),
        ("contains", "event:page", "/red%20", 1),
        ("contains", "event:page", "%C3%BC", 1),
        ("matches", "event:page", "^/%C3%BCber.*s$", 1),
        ("matches", "event:page", "^/(%C3%BC|red)", 3),
        // Sources have no such spelling.
        ("is", "visit:source", "Direct%20/%20None", 0),
    ] {
        let filters = json!([[operator, dimension, [value]]]);
        let table = site.table(question(&["visitors"], &[], filters));
        assert_eq!(
            table,
            format!(": {expect}\n"),
            "{operator} {dimension} {value}"
        );
    }
}

#[test]
fn a_country_goes_by_its_code_and_its_names() {
    let mut site = Site::new("UTC");
    site.send(&[
        hit("2026-11-21T10:00:00Z", 1, "/").at("US"),
        hit("2026-11-21T10:00:00Z", 2, "/").at("DE"),
        hit("2026-11-21T10:00:00Z", 3, "/"),
    ]);
    for dimension in ["visit:country", "visit:country_name"] {
        for (value, expect) in [
            ("US", 1),
            ("United States", 1),
            ("United States of America", 1),
            ("Germany", 1),
            ("", 1),
            ("Atlantis", 0),
        ] {
            let filters = json!([["is", dimension, [value]]]);
            let table = site.table(question(&["visitors"], &[], filters));
            assert_eq!(table, format!(": {expect}\n"), "{dimension} {value}");
        }
    }
}
