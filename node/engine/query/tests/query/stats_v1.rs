//! The response formats of Plausible's Stats API v1, as shown in its documentation.

use std::collections::BTreeMap;

use ringtail_query::{QueryError, StatsV1, StatsV1Endpoint};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::site::{TestSite, hit};

fn parameters(text: &str) -> BTreeMap<String, String> {
    let pairs = text.split('&').filter_map(|pair| pair.split_once('='));
    pairs
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

fn try_query_v1(
    site: &TestSite,
    endpoint: StatsV1Endpoint,
    text: &str,
) -> Result<Value, QueryError> {
    let request = StatsV1::parse(endpoint, &parameters(text))?;
    let response = site.try_query(&json!(request.query()))?;
    Ok(request.convert_response(&serde_json::from_value(response).unwrap()))
}

fn check(site: &TestSite, endpoint: StatsV1Endpoint, text: &str, expected: Value) {
    let text = format!("site_id=example.com&{text}");
    let found =
        try_query_v1(site, endpoint, &text).unwrap_or_else(|error| panic!("{text}: {error}"));
    assert_eq!(found, expected, "{text}");
}

fn site() -> TestSite {
    let mut site = TestSite::new("UTC");
    site.send(&[
        hit("2026-11-19T10:00:00Z", 9, "/"),
        hit("2026-11-20T10:00:00Z", 1, "/").from("Google").at("DE"),
        hit("2026-11-20T10:10:00Z", 1, "/docs/a")
            .from("Google")
            .at("DE"),
        hit("2026-11-20T11:00:00Z", 2, "/").from("Google").at("US"),
        hit("2026-11-20T12:00:00Z", 3, "/"),
        hit("2026-11-20T12:01:00Z", 3, "/")
            .named("signup")
            .with("method", "mail"),
    ]);
    site.at("2026-11-21T12:00:00Z");
    site
}

#[test]
fn aggregates_are_an_object_of_metrics() {
    let site = site();
    let aggregate = StatsV1Endpoint::Aggregate;
    check(
        &site,
        aggregate,
        "",
        json!({"results": {"visitors": {"value": 4}}}),
    );
    check(
        &site,
        aggregate,
        "period=day&date=2026-11-20&metrics=visitors,pageviews,bounce_rate,visit_duration,views_per_visit",
        json!({"results": {
            "visitors": {"value": 3}, "pageviews": {"value": 4}, "bounce_rate": {"value": 33},
            "visit_duration": {"value": 220}, "views_per_visit": {"value": 1.33},
        }}),
    );
    check(
        &site,
        aggregate,
        "period=custom&date=2026-11-20, 2026-11-20&metrics=visitors,events&compare=previous_period",
        json!({"results": {
            "visitors": {"value": 3, "change": 200}, "events": {"value": 5, "change": 400},
        }}),
    );
}

#[test]
fn a_series_has_every_bucket() {
    let site = site();
    let series = StatsV1Endpoint::Timeseries;
    check(
        &site,
        series,
        "period=custom&date=2026-11-18,2026-11-20&metrics=visitors,bounce_rate",
        json!({"results": [
            {"date": "2026-11-18", "visitors": 0, "bounce_rate": null},
            {"date": "2026-11-19", "visitors": 1, "bounce_rate": 100},
            {"date": "2026-11-20", "visitors": 3, "bounce_rate": 33},
        ]}),
    );
    let length = |text: &str| {
        let response = try_query_v1(&site, series, &format!("site_id=example.com&{text}")).unwrap();
        let rows = response["results"].as_array().unwrap().clone();
        (rows.len(), rows[0]["date"].as_str().unwrap().to_owned())
    };
    assert_eq!(
        length("period=day&date=2026-11-20"),
        (24, "2026-11-20 00:00:00".to_owned())
    );
    assert_eq!(length("period=6mo"), (6, "2026-05-01".to_owned()));
    assert_eq!(
        length("period=6mo&interval=date"),
        (184, "2026-05-01".to_owned())
    );
    assert_eq!(length("period=30d"), (30, "2026-10-22".to_owned()));
    assert_eq!(length("period=custom&date=2019-01-01,2026-11-21").0, 2_882);
    // Dashboards pass `from` and `to`, and parameters of their own.
    let dashboard = "period=custom&from=2026-11-18&to=2026-11-20&auth=x&with_imported=true";
    assert_eq!(length(dashboard), (3, "2026-11-18".to_owned()));
    assert_eq!(length("period=3mo"), (3, "2026-08-01".to_owned()));
}

#[test]
fn breakdown_values_are_keyed_by_property_name() {
    let site = site();
    let breakdown = StatsV1Endpoint::Breakdown;
    let day = "period=day&date=2026-11-20";
    check(
        &site,
        breakdown,
        &format!("{day}&property=visit:source&metrics=visitors,bounce_rate"),
        json!({"results": [
            {"source": "Google", "visitors": 2, "bounce_rate": 50},
            {"source": "Direct / None", "visitors": 1, "bounce_rate": 0},
        ]}),
    );
    // Visits from an unknown country have no row.
    check(
        &site,
        breakdown,
        &format!("{day}&property=visit:country"),
        json!({"results": [{"country": "DE", "visitors": 1}, {"country": "US", "visitors": 1}]}),
    );
    check(
        &site,
        breakdown,
        &format!("{day}&property=visit:country&limit=1&page=2"),
        json!({"results": [{"country": "US", "visitors": 1}]}),
    );
    check(
        &site,
        breakdown,
        &format!("{day}&property=event:goal&metrics=visitors,events,conversion_rate"),
        json!({"results": [
            {"goal": "Docs", "visitors": 1, "events": 1, "conversion_rate": 33.33},
            {"goal": "Sign up", "visitors": 1, "events": 1, "conversion_rate": 33.33},
        ]}),
    );
    check(
        &site,
        breakdown,
        &format!("{day}&property=event:props:method"),
        json!({"results": [
            {"method": "(none)", "visitors": 3}, {"method": "mail", "visitors": 1},
        ]}),
    );
}

#[test]
fn single_value_filter_is_applied() {
    let site = site();
    let day = "period=day&date=2026-11-20";
    check(
        &site,
        StatsV1Endpoint::Aggregate,
        &format!("{day}&filters=visit:source==Google&metrics=visitors,pageviews,visit_duration"),
        json!({"results": {
            "visitors": {"value": 2}, "pageviews": {"value": 3}, "visit_duration": {"value": 300},
        }}),
    );
    check(
        &site,
        StatsV1Endpoint::Aggregate,
        &format!("{day}&filters=event:goal==Sign up&metrics=visitors,conversion_rate"),
        json!({"results": {"visitors": {"value": 1}, "conversion_rate": {"value": 33.33}}}),
    );
    check(
        &site,
        StatsV1Endpoint::Aggregate,
        &format!("{day}&filters=event:page==/nowhere"),
        json!({"results": {"visitors": {"value": 0}}}),
    );
    check(
        &site,
        StatsV1Endpoint::Timeseries,
        "period=custom&date=2026-11-19,2026-11-20&filters=visit:source==Google",
        json!({"results": [
            {"date": "2026-11-19", "visitors": 0}, {"date": "2026-11-20", "visitors": 2},
        ]}),
    );
}

#[test]
fn conditions_may_be_combined() {
    let site = site();
    let visitors = |filters: &str, expected: u64| {
        check(
            &site,
            StatsV1Endpoint::Aggregate,
            &format!("period=day&date=2026-11-20&filters={filters}"),
            json!({"results": {"visitors": {"value": expected}}}),
        );
    };
    visitors("visit:source!=Google", 1);
    visitors("visit:country==DE|US", 2);
    visitors("visit:source==Google;visit:country==US", 1);
    visitors("event:page==/docs/*", 1);
    visitors("event:page==/*", 3);
    visitors("event:page==/d**", 1);
    // A single `*` also matches slashes.
    visitors("event:page==/d*", 1);
    visitors("event:goal==Visit /docs/**", 1);
    visitors("event:page!=/**", 0);
    visitors("visit:source==a\\|b", 0);
    check(
        &site,
        StatsV1Endpoint::Breakdown,
        "period=day&date=2026-11-20&property=event:page&filters=visit:source==Google",
        json!({"results": [{"page": "/", "visitors": 2}, {"page": "/docs/a", "visitors": 1}]}),
    );
}

#[test]
fn current_visitors_are_one_number() {
    let mut site = site();
    check(&site, StatsV1Endpoint::RealtimeVisitors, "", json!(0));
    site.at("2026-11-20T12:03:00Z");
    check(&site, StatsV1Endpoint::RealtimeVisitors, "", json!(1));
}

#[test]
fn invalid_or_unsupported_parameter_is_named_in_the_error() {
    let site = site();
    let mut messages = Vec::new();
    let mut assert_rejected = |endpoint, text: &str, expected: &str| {
        let error = try_query_v1(&site, endpoint, text).unwrap_err();
        assert_eq!(error.kind().http_status(), 400, "{text}");
        assert!(error.to_string().contains(expected), "{text}: {error}");
        messages.push(format!("{text} => {error}"));
    };
    let aggregate = StatsV1Endpoint::Aggregate;
    assert_rejected(aggregate, "period=day", "site_id");
    for (text, expected) in [
        ("period=yesterday", "\"yesterday\""),
        ("period=custom", "date=2024-01-01,2024-01-31"),
        ("date=tomorrow", "date"),
        ("metrics=led_zeppelin", "led_zeppelin"),
        ("compare=next_period", "next_period"),
        ("filters=visit:source~Google", "invalid filter"),
        ("filters=Google", "invalid filter"),
        ("filters=event:goal==Buy", "\"Buy\""),
        ("filters=event:goal!=Buy*", "\"Buy*\""),
    ] {
        assert_rejected(aggregate, &format!("site_id=example.com&{text}"), expected);
    }
    let breakdown = StatsV1Endpoint::Breakdown;
    for (text, expected) in [
        ("period=day", "property"),
        ("property=badproperty", "badproperty"),
        ("property=event:page&limit=0", "1000"),
        ("property=event:page&limit=1001", "1000"),
        ("property=event:page&page=0", "page"),
    ] {
        assert_rejected(breakdown, &format!("site_id=example.com&{text}"), expected);
    }
    assert_rejected(
        StatsV1Endpoint::Timeseries,
        "site_id=example.com&interval=hourly",
        "month",
    );
    assert_wording("invalid_v1_parameters", messages.join("\n"));
}

#[test]
fn only_browser_and_system_versions_are_split() {
    let mut site = TestSite::new("UTC");
    site.send(&[hit("2026-11-21T10:00:00Z", 1, "/")
        .with_browser_version("133.0")
        .with("sdk_version", "Swift 6")]);
    check(
        &site,
        StatsV1Endpoint::Breakdown,
        "period=day&property=event:props:sdk_version",
        json!({"results": [{"sdk_version": "Swift 6", "visitors": 1}]}),
    );
    for version in ["133.0", "133.*"] {
        check(
            &site,
            StatsV1Endpoint::Breakdown,
            &format!(
                "period=day&property=visit:browser_version&filters=visit:browser_version=={version}"
            ),
            json!({"results": [{"browser": "Firefox", "browser_version": "133.0", "visitors": 1}]}),
        );
    }
}

#[test]
fn wildcards_do_not_match_missing_values() {
    for (filter, visitors) in [
        ("visit:source==*", 2),
        ("visit:source==Direct / None|Goo*", 3),
        ("visit:source!=Direct / None|Bi*", 2),
    ] {
        check(
            &site(),
            StatsV1Endpoint::Aggregate,
            &format!("period=day&date=2026-11-20&filters={filter}"),
            json!({"results": {"visitors": {"value": visitors}}}),
        );
    }
}
