//! Breakdowns by dimension value.

use ringtail_testkit::assert_wording;
use serde_json::json;

use crate::site::{TestSite, hit, rows};

fn busy_site() -> TestSite {
    let mut site = TestSite::new("UTC");
    site.send(&[
        hit("2026-11-21T10:00:00Z", 1, "/").from("Google").at("DE"),
        hit("2026-11-21T10:01:00Z", 1, "/docs/a")
            .from("Google")
            .at("DE"),
        hit("2026-11-21T10:01:30Z", 1, "/docs/a").engaged(80, 42_000),
        hit("2026-11-21T10:02:00Z", 2, "/").from("Bing").at("US"),
        hit("2026-11-21T10:03:00Z", 3, "/docs/a"),
        hit("2026-11-21T10:04:00Z", 3, "/docs/a")
            .named("signup")
            .with("plan", "team"),
        hit("2026-11-21T10:05:00Z", 4, "/docs/b")
            .from("Bing")
            .at("DE"),
    ]);
    site
}

fn breakdown_query(dimension: &str, metrics: &[&str]) -> serde_json::Value {
    json!({
        "site_id": "example.com", "date_range": "day", "metrics": metrics, "dimensions": [dimension],
    })
}

#[test]
fn every_metric_of_the_whole_site() {
    let query = json!({
        "site_id": "example.com", "date_range": "day",
        "metrics": ["visitors", "visits", "pageviews", "events", "views_per_visit", "bounce_rate",
                    "visit_duration", "engaged_visits", "total_revenue"],
    });
    // Visitors 2 and 4 bounce. The visits last 90, 0, 60 and 0 s. Visitor 1 is engaged, and 3 and 4 meet goals.
    assert_eq!(busy_site().table(query), ": 4 4 5 6 1.25 50 38 3 null\n");
}

#[test]
fn page_breakdown_has_all_page_metrics() {
    let metrics = [
        "visitors",
        "visits",
        "pageviews",
        "bounce_rate",
        "scroll_depth",
        "time_on_page",
    ];
    assert_eq!(
        busy_site().table(breakdown_query("event:page", &metrics)),
        "/: 2 2 2 50 null null\n/docs/a: 2 2 2 0 80 42\n/docs/b: 1 1 1 100 null null\n"
    );
}

#[test]
fn ties_are_ordered_by_value() {
    let site = busy_site();
    assert_eq!(
        site.table(breakdown_query("visit:source", &["visitors"])),
        "Bing: 2\nDirect / None: 1\nGoogle: 1\n"
    );
    let mut ascending = breakdown_query("visit:source", &["visitors"]);
    ascending["order_by"] = json!([["visitors", "asc"]]);
    assert_eq!(
        site.table(ascending),
        "Direct / None: 1\nGoogle: 1\nBing: 2\n"
    );
    let mut by_name = breakdown_query("visit:source", &["visitors"]);
    by_name["order_by"] = json!([["visit:source", "desc"]]);
    assert_eq!(
        site.table(by_name),
        "Google: 1\nDirect / None: 1\nBing: 2\n"
    );
}

#[test]
fn countries_have_codes_and_names() {
    let site = busy_site();
    assert_eq!(
        site.table(breakdown_query(
            "visit:country",
            &["visitors", "percentage"]
        )),
        "DE: 2 50.0\n(not set): 1 25.0\nUS: 1 25.0\n"
    );
    assert_eq!(
        site.table(breakdown_query("visit:country_name", &["visitors"])),
        "Germany: 2\n(not set): 1\nUnited States: 1\n"
    );
}

#[test]
fn goals_report_conversions_and_creation_time() {
    let response = busy_site().query(breakdown_query(
        "event:goal",
        &["visitors", "events", "conversion_rate"],
    ));
    assert_eq!(rows(&response), "Docs: 3 3 75.0\nSign up: 1 1 25.0\n");
    assert_eq!(
        response["meta"]["goals"],
        json!([
            {"name": "Sign up", "since": "2020-01-01T00:00:00+00:00"},
            {"name": "Docs", "since": "2020-01-01T00:00:00+00:00"},
        ])
    );
}

#[test]
fn breakdowns_by_event_and_property() {
    let site = busy_site();
    assert_eq!(
        site.table(breakdown_query("event:name", &["events", "visitors"])),
        "pageview: 5 4\nsignup: 1 1\n"
    );
    assert_eq!(
        site.table(breakdown_query("event:props:plan", &["events"])),
        "(none): 5\nteam: 1\n"
    );
    assert_eq!(
        site.table(breakdown_query("event:hostname", &["events"])),
        "example.com: 6\n"
    );
    assert_eq!(
        site.table(breakdown_query(
            "visit:entry_page",
            &["visits", "views_per_visit"]
        )),
        "/: 2 1.5\n/docs/a: 1 1.0\n/docs/b: 1 1.0\n"
    );
    assert_eq!(
        site.table(breakdown_query("visit:exit_page", &["visits"])),
        "/docs/a: 2\n/: 1\n/docs/b: 1\n"
    );
}

#[test]
fn every_dimension_returns_rows() {
    let mut site = busy_site();
    for is_stored in [false, true] {
        if is_stored {
            site.send(&[hit("2026-11-24T00:00:00Z", 9, "/")]);
            site.checkpoint_and_roll_up();
            site.at("2026-11-21T12:00:00Z");
        }
        for name in [
            "event:goal",
            "event:page",
            "event:hostname",
            "event:name",
            "event:props:plan",
            "visit:entry_page",
            "visit:exit_page",
            "visit:source",
            "visit:referrer",
            "visit:channel",
            "visit:utm_medium",
            "visit:utm_source",
            "visit:utm_campaign",
            "visit:utm_content",
            "visit:utm_term",
            "visit:device",
            "visit:browser",
            "visit:browser_version",
            "visit:os",
            "visit:os_version",
            "visit:country",
            "visit:region",
            "visit:city",
            "visit:country_name",
            "visit:region_name",
            "visit:city_name",
            "visit:screen",
            "visit:language",
        ] {
            let response = site.query(breakdown_query(name, &["visitors", "events"]));
            assert!(
                !response["results"].as_array().unwrap().is_empty(),
                "{name}"
            );
        }
    }
}

#[test]
fn paginated_results_add_up_to_the_full_list() {
    let mut site = TestSite::new("UTC");
    let hits: Vec<_> = (0..25)
        .map(|n| hit("2026-11-21T10:00:00Z", n, &format!("/{n:02}")))
        .collect();
    site.send(&hits);
    let mut listed = String::new();
    for offset in [0, 10, 20, 30] {
        let mut query = breakdown_query("event:page", &["visitors"]);
        query["pagination"] = json!({"limit": 10, "offset": offset});
        query["include"] = json!({"total_rows": true});
        let response = site.query(query);
        assert_eq!(response["meta"]["total_rows"], 25);
        listed += &rows(&response);
    }
    assert_eq!(
        listed,
        site.table(breakdown_query("event:page", &["visitors"]))
    );
}

#[test]
fn currencies_are_reported_separately() {
    let mut site = TestSite::new("UTC");
    site.send(&[
        hit("2026-11-21T10:00:00Z", 1, "/")
            .named("signup")
            .with_revenue("EUR", 12_500_000),
        hit("2026-11-21T10:01:00Z", 1, "/")
            .named("signup")
            .with_revenue("EUR", 7_500_000),
    ]);
    let query = breakdown_query("event:goal", &["total_revenue", "average_revenue"]);
    let one = site.query(query.clone());
    assert_eq!(
        one["results"][0]["metrics"],
        json!([
            {"value": 20.0, "currency": "EUR", "short": "€20.00", "long": "€20.00"},
            {"value": 10.0, "currency": "EUR", "short": "€10.00", "long": "€10.00"},
        ])
    );
    site.send(&[hit("2026-11-21T10:02:00Z", 2, "/")
        .named("signup")
        .with_revenue("USD", 1_000_000)]);
    let two = site.query(query);
    let total = &two["results"][0]["metrics"][0];
    assert_eq!(total[0]["currency"], "EUR");
    assert_eq!(
        total[1],
        json!({"value": 1.0, "currency": "USD", "short": "$1.00", "long": "$1.00"})
    );
    let average = &two["results"][0]["metrics"][1];
    assert_eq!(
        (&average[0]["long"], &average[1]["long"]),
        (&json!("€10.00"), &json!("$1.00"))
    );
    assert!(
        two["meta"]["notes"]
            .to_string()
            .contains("set a reporting currency")
    );
}

/// The visitor, the minute and an optional amount.
type Sale = (u64, u32, Option<(&'static str, i64)>);

/// Checks the averages by currency.
fn check_average(sales: &[Sale], expected: &[&str]) {
    let mut site = TestSite::new("UTC");
    let hits: Vec<_> = sales
        .iter()
        .map(|(visitor, minute, amount)| {
            let sale = hit(&format!("2026-11-21T10:{minute:02}:00Z"), *visitor, "/");
            match *amount {
                Some((currency, units)) => sale.with_revenue(currency, units * 1_000_000),
                None => sale,
            }
            .named("signup")
        })
        .collect();
    site.send(&hits);
    for is_stored in [false, true] {
        if is_stored {
            site.send(&[hit("2026-11-24T00:00:00Z", 99, "/")]);
            site.checkpoint_and_roll_up();
        }
        let response = site.query(json!({
            "site_id": "example.com", "date_range": ["2026-11-21", "2026-11-21"], "dimensions": ["event:goal"],
            "metrics": ["average_revenue"],
        }));
        let average = &response["results"][0]["metrics"][0];
        let several = average.as_array().cloned();
        let found: Vec<String> = several
            .unwrap_or_else(|| vec![average.clone()])
            .iter()
            .map(|money| money["long"].as_str().unwrap_or("-").to_owned())
            .collect();
        assert_eq!(found, expected, "{sales:?}, stored: {is_stored}");
    }
}

#[test]
fn an_average_is_over_the_events_that_have_an_amount() {
    check_average(
        &[(1, 0, Some(("EUR", 100))), (2, 1, Some(("USD", 100)))],
        &["€100.00", "$100.00"],
    );
    // The same person in one visit.
    check_average(
        &[
            (1, 0, Some(("EUR", 100))),
            (1, 1, Some(("USD", 30))),
            (1, 2, None),
            (1, 3, Some(("USD", 10))),
        ],
        &["€100.00", "$20.00"],
    );
    check_average(&[(1, 0, None), (2, 1, Some(("EUR", 9)))], &["€9.00"]);
    // A refund is an amount.
    check_average(
        &[(1, 0, Some(("EUR", 10))), (1, 1, Some(("EUR", -10)))],
        &["€0.00"],
    );
    check_average(&[(1, 0, None)], &["-"]);
}

#[test]
fn data_without_sale_counts_keeps_its_average() {
    let mut site = TestSite::new("UTC");
    let sale = |time, amount| {
        hit(time, 1, "/")
            .named("signup")
            .with_revenue("EUR", amount)
    };
    site.send(&[
        sale("2026-11-21T10:00:00Z", 10_000_000).with_older_ring(),
        sale("2026-11-21T10:01:00Z", 20_000_000).with_older_ring(),
    ]);
    let query = breakdown_query("event:goal", &["total_revenue", "average_revenue"]);
    let formatted_amounts = |site: &TestSite| {
        let metrics = site.query(query.clone())["results"][0]["metrics"].clone();
        [0, 1].map(|index| metrics[index]["long"].as_str().unwrap().to_owned())
    };
    assert_eq!(formatted_amounts(&site), ["€30.00", "€15.00"]);
    // Once there are counted sales, only they contribute to the average.
    site.send(&[sale("2026-11-21T10:02:00Z", 50_000_000)]);
    assert_eq!(formatted_amounts(&site), ["€80.00", "€50.00"]);
}

#[test]
fn estimates_report_their_error() {
    let mut site = TestSite::new("UTC");
    // These events are not stored individually.
    let few: Vec<_> = (0..200)
        .map(|n| hit("2026-11-21T10:00:00Z", n, "/").with_older_ring())
        .collect();
    site.send(&few);
    let exact = site.query(breakdown_query("event:page", &["visitors", "events"]));
    assert_eq!(exact["meta"]["is_exact"], true);
    assert_eq!(exact["meta"]["approximate"], json!([]));
    let more: Vec<_> = (200..400)
        .map(|n| hit("2026-11-21T10:00:00Z", n, "/").with_older_ring())
        .collect();
    site.send(&more);
    let estimated = site.query(breakdown_query("event:page", &["visitors", "events"]));
    assert_eq!(estimated["meta"]["is_exact"], false);
    assert_eq!(
        estimated["meta"]["approximate"],
        json!([{"metric": "visitors", "relative_standard_error": 0.0325}])
    );
    assert_eq!(estimated["results"][0]["metrics"][1], 400);
}

#[test]
fn large_range_is_exact_on_request_or_when_visits_are_scanned() {
    let mut site = TestSite::new("UTC");
    site.reports.exact_events_max = 399;
    let hits: Vec<_> = (0..400)
        .map(|n| hit("2026-11-21T10:00:00Z", n, "/"))
        .collect();
    site.send(&hits);
    let mut request_body = breakdown_query("event:page", &["visitors"]);
    assert_eq!(site.query(request_body.clone())["meta"]["is_exact"], false);
    request_body["include"] = json!({"exact": true});
    for query in [
        request_body,
        breakdown_query("event:page", &["visitors", "time_on_page"]),
    ] {
        let response = site.query(query);
        assert_eq!(response["meta"]["is_exact"], true);
        assert_eq!(response["results"][0]["metrics"][0], 400);
    }
}

#[test]
fn small_site_has_exact_visitors_in_every_breakdown() {
    let mut site = TestSite::new("UTC");
    let hits: Vec<_> = (0..3_000)
        .map(|n| hit("2026-11-21T10:00:00Z", n, "/").at("DE"))
        .collect();
    site.send(&hits);
    for is_stored in [false, true] {
        if is_stored {
            site.send(&[hit("2026-11-24T00:00:00Z", 9, "/")]);
            site.checkpoint_and_roll_up();
            site.at("2026-11-21T12:00:00Z");
        }
        for dimension in ["visit:country", "event:page", "visit:browser"] {
            let response = site.query(breakdown_query(dimension, &["visitors"]));
            assert_eq!(response["results"][0]["metrics"], json!([3_000]));
            assert_eq!(response["meta"]["is_exact"], true);
        }
    }
}

#[test]
fn estimate_never_exceeds_exact_counts() {
    let mut site = TestSite::new("UTC");
    let mut sent = 0;
    for count in [260, 400, 600, 930, 1_500, 3_000] {
        let hits: Vec<_> = (sent..count)
            .map(|n| {
                hit("2026-11-21T10:00:00Z", n, "/")
                    .at("DE")
                    .with_older_ring()
            })
            .collect();
        sent = count;
        site.send(&hits);
        let counts = |dimensions: serde_json::Value| {
            let response = site.query(json!({
                "site_id": "example.com", "date_range": "day", "metrics": ["visitors", "visits"],
                "dimensions": dimensions,
            }));
            let metrics = &response["results"][0]["metrics"];
            [0, 1].map(|index| metrics[index].as_u64().unwrap())
        };
        let [total, visits] = counts(json!([]));
        assert_eq!(visits, count);
        assert!(total <= visits, "{total} of {count}");
        for dimension in ["visit:country", "event:page", "visit:browser"] {
            let [visitors, visits] = counts(json!([dimension]));
            assert!(
                visitors <= total.min(visits),
                "{visitors} of {total} by {dimension}"
            );
        }
    }
}

#[test]
fn remainder_row_comes_last() {
    let mut site = TestSite::new("UTC");
    site.reports.exact_events_max = 0;
    let hits: Vec<_> = (0..1_200_u64)
        .map(|n| hit("2026-11-18T10:00:00Z", n % 50, &format!("/{n:04}")))
        .collect();
    site.send(&hits);
    site.send(&[hit("2026-11-21T10:00:00Z", 1, "/")]);
    site.checkpoint_and_roll_up();
    let query = json!({
        "site_id": "example.com", "date_range": ["2026-11-18", "2026-11-18"], "metrics": ["events"],
        "dimensions": ["event:page"], "order_by": [["event:page", "desc"]],
    });
    let response = site.query(query.clone());
    let last = response["results"]
        .as_array()
        .unwrap()
        .last()
        .unwrap()
        .clone();
    assert_eq!(last["dimensions"], json!(["(other)"]));
    assert_eq!(last["metrics"], json!([200]));
    assert_eq!(
        response["meta"]["remainder"],
        json!({"dimension": "event:page", "label": "(other)", "values_max": 200})
    );
    assert!(site.table(query).starts_with("/0999: 1\n"));
}

#[test]
fn meta_describes_the_state_that_was_read() {
    let site = busy_site();
    let response = site.query(breakdown_query("event:page", &["visitors"]));
    let meta = &response["meta"];
    assert_eq!(meta["index"], 8);
    assert_eq!(meta["as_of"], "2026-11-21T10:05:00+00:00");
    assert_eq!(meta["pending_late"], 0);
    assert_eq!(
        meta["date_range"],
        json!(["2026-11-21T00:00:00+00:00", "2026-11-22T00:00:00+00:00"])
    );
    assert_eq!(response["query"]["order_by"], json!([["visitors", "desc"]]));
    assert!(meta.get("notes").is_none());
    let mut week = breakdown_query("event:page", &["visitors"]);
    week["date_range"] = json!("7d");
    let notes = &site.query(week)["meta"]["notes"];
    assert!(notes.is_array(), "{notes}");
    assert_wording("visitors_of_several_days", notes.to_string());
}

#[test]
fn revenue_is_sorted_by_the_most_used_currency() {
    let mut site = TestSite::new("UTC");
    let sale = |minute: u32, page: &str, currency, units: i64| {
        hit(&format!("2026-11-21T10:{minute:02}:00Z"), 1, page)
            .named("signup")
            .with_revenue(currency, units * 1_000_000)
    };
    site.send(&[
        sale(0, "/lamp", "EUR", 30),
        sale(1, "/lamp", "USD", 5),
        sale(2, "/chair", "EUR", 20),
        sale(3, "/desk", "EUR", 20),
        sale(4, "/desk", "USD", 7),
        sale(5, "/poster", "USD", 900),
        sale(6, "/returned", "EUR", -1),
        hit("2026-11-21T10:07:00Z", 1, "/about"),
    ]);
    let listed = |limit: u32, direction: &str| -> Vec<String> {
        let mut query = breakdown_query("event:page", &["total_revenue"]);
        query["order_by"] = json!([["total_revenue", direction]]);
        query["pagination"] = json!({"limit": limit});
        let response = site.query(query);
        let rows = response["results"].as_array().unwrap().iter();
        rows.map(|row| row["dimensions"][0].as_str().unwrap().to_owned())
            .collect()
    };
    let expected = ["/lamp", "/desk", "/chair", "/poster", "/returned", "/about"];
    assert_eq!(listed(100, "desc"), expected);
    assert_eq!(listed(1, "desc"), ["/lamp"]);
    assert_eq!(listed(2, "asc"), ["/about", "/returned"]);
}
