//! Tests of the machinery that analyses share. The end-to-end tests compare their numbers with SQL.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use ringtail_api_model::AnalysisKind::{
    self, Attribution, Changes, Experiment, Funnel, FunnelSuggestion, Journeys, Retention, Visits,
};
use ringtail_query::QueryError;
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::{
    shop::{SECOND_WEEK, shop},
    site::{TestSite, engine, hit},
};

fn pages(paths: &[&str]) -> Value {
    paths
        .iter()
        .map(|path| json!(["is", "event:page", [path]]))
        .collect()
}

fn column(rows: &Value, key: &str) -> Value {
    rows.as_array()
        .unwrap()
        .iter()
        .map(|row| row[key].clone())
        .collect()
}

fn requests() -> [(AnalysisKind, Value); 8] {
    [
        (Funnel, json!({"steps": pages(&["/", "/cart", "/"]), "within_seconds": 300_000, "dimension": "visit:number"})),
        (FunnelSuggestion, json!({})),
        (Journeys, json!({"point": pages(&["/cart"]), "before": 3})),
        (Retention, json!({"interval": "day", "dimension": "visit:first_source"})),
        (Attribution, json!({"lookback_days": 5})),
        (Changes, json!({"metric": "net_revenue"})),
        (Experiment, json!({"property": "layout"})),
        (Visits, json!({"metric": "net_revenue"})),
    ]
    .map(|(kind, mut body)| {
        body["date_range"] = json!(SECOND_WEEK);
        (kind, body)
    })
}

#[test]
fn joined_days_answer_like_hours_without_reading_them() {
    let mut site = shop(5, |_| {});
    let described = json!({"title": "Cups", "search_term": "blue cup", "items": [{"name": "Cup"}]});
    let mut hits = Vec::from(
        ["/", "/cart"]
            .map(|page| hit("2026-03-14T23:50:00Z", 9_000, page).with_extras(described.clone())),
    );
    let order = json!({"order_id": "A1", "items": [{"name": "Cup"}]});
    hits.push(
        hit("2026-03-15T00:10:00Z", 9_000, "/")
            .named("signup")
            .with_revenue("USD", 900_000_000)
            .with_extras(order),
    );
    site.send(&hits);
    site.checkpoint();
    let mut analyses = Vec::from(requests());
    analyses.extend(
        [
            (Changes, json!({"metric": "lcp_p75"})),
            (
                Funnel,
                json!({"steps": [["is", "event:title", ["Cups"]], ["is", "item:name", ["Cup"]]]}),
            ),
        ]
        .map(|(kind, mut body)| {
            body["date_range"] = json!(SECOND_WEEK);
            (kind, body)
        }),
    );
    let reports = [
        ("visitors", "visit:exit_page"),
        ("total_revenue", "visit:country"),
        ("time_on_page", "event:page"),
        ("events", "event:props"),
        ("lcp_p75", "visit:device"),
        ("events", "event:title"),
        ("events", "event:search_term"),
        ("events", "item:name"),
        ("net_revenue", "visit:source"),
        ("item_revenue", "item:name"),
    ];
    let answers = |site: &TestSite, other_source: &str| {
        // The filter matches everything, and keeps earlier results from being reused.
        let filters = json!([["is_not", "visit:source", [other_source]]]);
        let reports = reports.map(|(metric, by)| {
            site.table(json!({"site_id": "example.com", "date_range": SECOND_WEEK, "metrics": [metric], "dimensions": [by], "filters": filters}))
        });
        (
            reports,
            Vec::from_iter(
                analyses
                    .iter()
                    .map(|(kind, body)| site.analysis(*kind, body.clone())),
            ),
        )
    };
    site.reports.window_bytes = 1;
    let expected = answers(&site, "a");
    site.checkpoint_and_roll_up();
    site.reports = engine(1 << 30);
    for filter in ["a", "b"] {
        assert_eq!(answers(&site, filter), expected);
    }
    let filters = json!([["is", "event:title", ["Cups"]]]);
    let by_page = site.table(json!({"site_id": "example.com", "date_range": SECOND_WEEK, "metrics": ["events"], "dimensions": ["event:page"], "filters": filters}));
    assert_eq!(by_page, "/: 1\n/cart: 1\n");
    site.take_hours_scanned();
    site.analysis(
        Changes,
        json!({"date_range": ["2026-03-12", "2026-03-13"], "metric": "total_revenue"}),
    );
    assert_eq!(site.take_hours_scanned(), 0);
}

#[test]
fn the_length_of_windows_does_not_affect_results() {
    let mut site = shop(5, |_| {});
    let whole = requests().map(|(kind, body)| site.analysis(kind, body));
    site.reports = engine(1 << 30);
    site.reports.window_bytes = 1;
    for ((kind, body), expected) in requests().into_iter().zip(whole) {
        assert_eq!(site.analysis(kind, body), expected, "{kind:?}");
    }
}

#[test]
fn analyses_stop_when_cancelled_over_their_limit_or_expired() {
    let mut site = shop(6, |_| {});
    for (kind, body) in requests() {
        let polls = AtomicUsize::new(0);
        let result = site.try_analysis(kind, body, &|| polls.fetch_add(1, Relaxed) >= 30);
        assert!(matches!(result, Err(QueryError::TimedOut)), "{kind:?}");
        assert_eq!(polls.into_inner(), 31, "{kind:?}");
    }
    site.reports = engine(1_000);
    for (kind, body) in requests() {
        let result = site.try_analysis(kind, body, &|| false);
        assert!(
            matches!(result, Err(QueryError::TooManyEvents)),
            "{kind:?}: {result:?}"
        );
    }
    site.expire("2026-03-10T00:00:00Z");
    let messages = requests().map(|(kind, body)| {
        let error = site.try_analysis(kind, body, &|| false).unwrap_err();
        assert!(
            error.to_string().contains("2026-03-10"),
            "{kind:?}: {error}"
        );
        format!("{kind:?} => {error}")
    });
    assert_wording("expired_analyses", messages.join("\n"));
}

#[test]
fn the_suggested_funnel_is_the_checkout() {
    let suggestion = shop(7, |_| {}).analysis(FunnelSuggestion, json!({}));
    assert_eq!(
        suggestion["labels"],
        json!(["page contains /products/", "/cart", "/checkout", "signup"])
    );
}

#[test]
fn passive_events_are_not_steps_of_funnels_or_journeys() {
    let mut site = TestSite::new("UTC");
    for visitor in 0..30 {
        let names = ["pageview", "view_item", "LCP", "add_to_cart", "signup"];
        let view = hit("2026-03-02T10:00:00Z", visitor, "/pan").with_order_records();
        let steps = (0..)
            .zip(names)
            .map(|(second, name)| view.clone().later(second).named(name));
        site.send(&Vec::from_iter(steps));
    }
    for kind in [FunnelSuggestion, Journeys] {
        let found = site.analysis(kind, json!({})).to_string();
        let steps = ["view_item", "LCP", "add_to_cart"].map(|name| found.contains(name));
        assert_eq!(steps, [false, false, true], "{found}");
    }
}

#[test]
fn a_site_without_events_has_empty_results() {
    let mut site = TestSite::new("UTC");
    site.at("2026-03-17T00:00:00Z");
    let counts = [
        "/steps/0/visitors",
        "/steps",
        "/visits",
        "/total/people",
        "/rows",
        "/causes",
        "/variants",
        "/total_visits",
    ];
    for ((kind, body), pointer) in requests().into_iter().zip(counts) {
        let response = site.analysis(kind, body);
        assert!(
            [json!(0), json!([])].contains(response.pointer(pointer).unwrap()),
            "{response}"
        );
    }
}

#[test]
fn simultaneous_events_have_the_same_order_however_they_arrive() {
    for paths in [["/a", "/b"], ["/b", "/a"]] {
        let mut site = TestSite::new("UTC");
        site.send(&paths.map(|path| hit("2026-03-02T10:00:00Z", 1, path)));
        for (steps, expected) in [
            (["/a", "/b"], [1, 1]),
            (["/b", "/a"], [1, 0]),
            (["/a", "/a"], [1, 0]),
        ] {
            let funnel = site.analysis(Funnel, json!({"steps": pages(&steps)}));
            assert_eq!(column(&funnel["steps"], "visitors"), json!(expected));
        }
    }
}

#[test]
fn pages_of_visits_cover_each_visit_of_a_number_once() {
    let site = shop(8, |_| {});
    let filters = json!([["is", "visit:source", ["Pinterest"]]]);
    let (mut visits, mut cursor) = (Vec::new(), Value::Null);
    let last = loop {
        let page = site.analysis(
            Visits,
            json!({"filters": filters, "metric": "bounce_rate", "limit": 7, "cursor": cursor}),
        );
        visits.extend(
            page["visits"]
                .as_array()
                .unwrap()
                .iter()
                .map(|visit| visit["start"].to_string()),
        );
        cursor = page["next"].clone();
        if cursor.is_null() {
            break page;
        }
    };
    assert!(visits.len() > 14 && visits.is_sorted_by(|one, other| one > other));
    let count = |metric, filters: &Value| {
        site.query(crate::site::in_march(&[metric], &[], filters.clone()))["results"][0]["metrics"]
            [0]
        .as_u64()
        .unwrap()
    };
    let (all, matching, bounces) = (
        count("visits", &json!([])),
        count("visits", &filters),
        count("bounces", &filters),
    );
    assert_eq!(visits.len() as u64, bounces);
    assert_eq!(
        column(&last["left_out"], "count"),
        json!([all - matching, matching - bounces])
    );
}

#[test]
fn an_order_leads_to_the_visits_of_all_the_buyers_devices() {
    let mut site = TestSite::new("UTC");
    let purchase = |time, visitor| {
        hit(time, visitor, "/thanks")
            .named("purchase")
            .with_revenue("USD", 5_000_000)
    };
    site.send(&[
        hit("2026-03-02T10:00:00Z", 1, "/")
            .with_lasting_id()
            .by_user("ada"),
        purchase("2026-03-05T10:00:00Z", 2)
            .by_user("ada")
            .with_extras(json!({"order_id": "17"})),
        purchase("2026-03-06T10:00:00Z", 3).with("order", "18"),
    ]);
    let timeline = |id| site.analysis(Visits, json!({"order_id": id}));
    assert_eq!(
        ["17", "18", "19"].map(|id| timeline(id)["total_visits"].clone()),
        [2, 1, 0]
    );
    let event = &timeline("17")["visits"][0]["events"][0];
    assert_eq!(
        [&event["order_id"], &event["revenue"]["long"]],
        ["17", "$5.00"]
    );
}

#[test]
fn a_long_visit_is_shortened_and_its_unlisted_events_are_reported() {
    let mut site = TestSite::new("UTC");
    site.send(&Vec::from_iter(
        (0..1_050).map(|second| hit("2026-03-02T10:00:00Z", 1, "/").later(second)),
    ));
    let list = site.analysis(Visits, json!({}));
    assert_eq!(
        [
            &list["visits"][0]["more_events"],
            &list["meta"]["unlisted_events"]
        ],
        [850, 50]
    );
}

#[test]
fn exits_trend_points_and_repeat_customers_open_into_as_many_visits() {
    let site = shop(10, |_| {});
    let assert_opens = |mut cell: Value, report: &str, options: &Value, expected: &Value| {
        (cell["report"], cell["options"]) = (report.into(), options.clone());
        assert!(expected.as_u64() > Some(0), "{cell}");
        assert_eq!(
            &site.analysis(Visits, json!({"cell": cell}))["total_visits"],
            expected,
            "{cell}"
        );
    };
    let options =
        json!({"steps": pages(&["/", "/cart"]), "interval": "day", "within_seconds": 86_400});
    let funnel = site.analysis(Funnel, options.clone());
    let exit = &funnel["steps"][0]["went_to"][1];
    assert_opens(
        json!({"step": 0, "went_to": exit}),
        "funnel",
        &options,
        &exit["visitors"],
    );
    assert_opens(
        json!({"step": 0, "left_site": true}),
        "funnel",
        &options,
        &funnel["steps"][0]["left_site"],
    );
    assert_opens(
        json!({"step": 1, "bucket": 4}),
        "funnel",
        &options,
        &funnel["trend"][4]["visitors"][1],
    );
    let total = &site.analysis(Retention, json!({}))["total"];
    for (purchase, count) in [(1, "customers"), (2, "repeat_customers")] {
        assert_opens(
            json!({"offset": 0, "purchase": purchase}),
            "retention",
            &json!({}),
            &total[count],
        );
    }
}

#[test]
fn steps_are_found_at_any_position_of_a_long_visit() {
    let mut site = TestSite::new("UTC");
    for (visitor, start) in (0..).zip([0, 30, 60, 61, 62, 63, 64, 127]) {
        let paths = std::iter::repeat_n("/b", start).chain(["/a", "/b", "/c"]);
        site.send(&Vec::from_iter((0..).zip(paths).map(|(second, path)| {
            hit("2026-03-02T10:00:00Z", visitor, path).later(second)
        })));
    }
    for (consecutive, within) in [
        (false, None),
        (true, None),
        (false, Some(2)),
        (true, Some(2)),
    ] {
        let funnel = site.analysis(Funnel, json!({"steps": pages(&["/a", "/b", "/d"]), "consecutive": consecutive, "within_seconds": within}));
        assert_eq!(column(&funnel["steps"], "visitors"), json!([8, 8, 0]));
        assert_eq!(
            funnel["steps"][1]["went_to"],
            json!([{"kind": "page", "name": "/c", "visitors": 8}])
        );
    }
}

#[test]
fn a_cell_that_the_funnel_lacks_is_rejected() {
    let cells = [
        json!({"bucket": 0}),
        json!({"value": "Google"}),
        json!({"value": "Google", "left_site": true}),
    ];
    let messages = cells.map(|mut cell| {
        let input = cell.to_string();
        (cell["report"], cell["step"], cell["options"]) = (
            "funnel".into(),
            0.into(),
            json!({"steps": pages(&["/a", "/b"])}),
        );
        let error = TestSite::new("UTC")
            .try_analysis(Visits, json!({"cell": cell}), &|| false)
            .unwrap_err();
        format!("{input} => {error}")
    });
    assert_wording("missing_funnel_cells", messages.join("\n"));
}
