//! Tests of sites with many values, many orders or a long history.

use std::collections::HashMap;

use ringtail_api_model::AnalysisKind;
use ringtail_query::QueryError;
use serde_json::{Value, json};

use crate::site::{Hit, TestSite, engine, hit, in_march, rows};

const START: &str = "2026-03-02T00:00:00Z";
const DAY: u64 = 86_400;

fn stored(hits: impl Iterator<Item = Hit>) -> TestSite {
    let mut site = TestSite::new("UTC");
    site.send(&Vec::from_iter(hits.chain([hit(
        "2026-04-03T00:00:00Z",
        0,
        "/",
    )])));
    site.checkpoint_and_roll_up();
    site
}

fn rows_and_exactness(site: &TestSite, query: Value) -> (String, Value) {
    let mut response = site.query(query);
    (rows(&response), response["meta"]["is_exact"].take())
}

#[test]
fn a_page_that_some_rollups_lack_is_counted_whole_or_is_not_called_exact() {
    let busy_day = (0..1_100).map(|number| hit(START, number, &format!("/{number}")).later(number));
    let popular = [0, DAY, DAY + 1].map(|seconds| hit(START, 1, "/popular").later(seconds));
    let mut site = stored(busy_day.chain(popular));
    let mut query = in_march(&["pageviews"], &["event:page"], json!([]));
    query["pagination"] = json!({"limit": 1});
    assert_eq!(
        rows_and_exactness(&site, query.clone()),
        ("/popular: 3\n".to_owned(), json!(true))
    );
    site.reports.exact_events_max = 10;
    assert_eq!(
        rows_and_exactness(&site, query.clone()),
        ("/popular: 2\n".to_owned(), json!(false))
    );
    assert_eq!(site.query(query.clone())["meta"]["missing_events_max"], 3);
    query["include"] = json!({"exact": true});
    assert_eq!(
        rows_and_exactness(&site, query),
        ("/popular: 3\n".to_owned(), json!(true))
    );
}

#[test]
fn no_row_from_rollups_lacks_more_events_than_the_answer_states() {
    // Each hour has 1,100 of 1,500 pages with one to three views each, so every level of rollups drops different ones.
    let hits = [0, 1, 24, 25]
        .into_iter()
        .zip(0..)
        .flat_map(|(hour, turn)| {
            (0..1_100).flat_map(move |number| {
                let view = hit(
                    START,
                    number / 10,
                    &format!("/{}", (number + 130 * turn) % 1_500),
                );
                std::iter::repeat_n(view.later(hour * 3_600), 1 + number as usize % 3)
            })
        });
    let mut site = stored(hits);
    let views = |site: &TestSite| {
        let response = site.query(in_march(&["pageviews"], &["event:page"], json!([])));
        let rows = response["results"].as_array().unwrap().iter();
        let rows = rows.map(|it| {
            (
                it["dimensions"][0].to_string(),
                it["metrics"][0].as_u64().unwrap(),
            )
        });
        (
            HashMap::<_, _>::from_iter(rows),
            response["meta"]["missing_events_max"].as_u64(),
        )
    };
    let (exact, bound) = views(&site);
    assert_eq!(bound, None);
    site.reports.exact_events_max = 10;
    let (summed, bound) = views(&site);
    let missing = summed
        .iter()
        .filter_map(|(page, views)| Some(exact.get(page)? - views))
        .max();
    assert!(
        Some(0) < missing && missing <= bound && bound < Some(30),
        "{missing:?} {bound:?}"
    );
}

#[test]
fn a_filter_finds_every_page_of_a_busy_hour_or_says_that_values_were_folded() {
    let hits = || {
        (0..10_001)
            .map(|number| hit(START, number / 20, &format!("/products/{number}")).later(number / 4))
    };
    let views = |filter| in_march(&["pageviews"], &[], json!([filter]));
    let products = views(json!(["contains", "event:page", ["/products/"]]));
    let all = (": 10001\n".to_owned(), json!(true));
    assert_eq!(
        rows_and_exactness(&stored(hits().map(Hit::with_many_values)), products.clone()),
        all
    );
    let capped = stored(hits());
    for (dimension, is_folded) in [("event:page", true), ("event:name", false)] {
        let both =
            ["/products/9000", "/products/9001"].map(|page| json!(["is", dimension, [page]]));
        for (kind, mut request) in [
            (AnalysisKind::Retention, json!({"filters": [["or", both]]})),
            (
                AnalysisKind::Segments,
                json!({"segments": both, "metrics": ["visitors"]}),
            ),
        ] {
            request["date_range"] = json!(["2026-03-01", "2026-03-31"]);
            let notes = capped.analysis(kind, request)["meta"]["notes"].to_string();
            assert_eq!(
                notes.contains("too many distinct values"),
                is_folded,
                "{kind:?} by {dimension}"
            );
        }
    }
    assert_eq!(
        rows_and_exactness(&capped, products),
        (": 5000\n".to_owned(), json!(false))
    );
    assert_eq!(
        rows_and_exactness(&capped, views(json!(["is", "visit:browser", ["Firefox"]]))),
        all
    );
    assert_eq!(
        rows_and_exactness(
            &capped,
            in_march(&["pageviews"], &["event:page"], json!([]))
        )
        .1,
        false
    );
}

fn order(number: u64, visit: Hit) -> Hit {
    let extras = json!({"order_id": format!("A-{number}")});
    visit
        .named("purchase")
        .with_revenue("EUR", 1_000_000)
        .with_extras(extras)
        .from(["Ad", "Mail"][number as usize % 2])
}

#[test]
fn the_orders_of_a_report_are_not_limited_by_its_rows() {
    let mut site =
        stored((0..100).map(|number| order(number, hit(START, number, "/").later(number * 20))));
    site.reports.limit_rows(10);
    assert_eq!(
        site.table(in_march(&["orders"], &["visit:source"], json!([]))),
        "Ad: 50\nMail: 50\n"
    );
}

#[test]
fn a_report_of_items_does_not_use_the_sales_that_were_cached_without_them() {
    let extras = json!({"order_id": "A-1", "items": [{"name": "Pan", "quantity": 2}]});
    let site = stored([order(1, hit(START, 1, "/")).with_extras(extras)].into_iter());
    let table = |metric, by, filters| site.table(in_march(&[metric], by, filters));
    assert_eq!(table("orders", &[], json!([])), ": 1\n");
    assert_eq!(table("item_quantity", &[], json!([])), ": 2\n");
    assert_eq!(table("orders", &["item:name"], json!([])), "Pan: 1\n");
    assert_eq!(
        table("orders", &[], json!([["is", "item:name", ["Pan"]]])),
        ": 1\n"
    );
}

#[test]
fn after_the_first_question_about_people_the_others_read_only_their_period() {
    let daily = (0..300).map(|day| {
        order(
            day,
            hit("2025-06-01T12:00:00Z", day % 100, "/")
                .with_lasting_id()
                .later(day * DAY),
        )
    });
    let mut site = stored(daily);
    let ask = |site: &TestSite, day: u64| {
        let range = json!([format!("2026-03-{day}"), format!("2026-03-{day}")]);
        for cohort in ["first_visit", "first_order"] {
            let cohorts = site.analysis(
                AnalysisKind::Retention,
                json!({"date_range": range, "cohort": cohort}),
            );
            assert_eq!(cohorts["total"]["people"], 0);
        }
        site.table(json!({"site_id": "example.com", "date_range": range, "metrics": ["visits", "orders"], "dimensions": ["visit:number"]}))
    };
    site.take_days_read();
    assert_eq!(ask(&site, 21), "3: 1 1\n");
    site.send(&[hit("2026-04-03T01:00:00Z", 1, "/").by_user("kim")]);
    assert!(site.take_days_read() > 300);
    assert_eq!(ask(&site, 20), "3: 1 1\n");
    // Two analyses and the report each read the one day, and the index reads the latest day again.
    assert_eq!(site.take_days_read(), 4);
    // The visitor of 20 March turns out to be a user with three visits on another device.
    site.send(&[hit("2026-04-03T02:00:00Z", 92, "/").by_user("kim")]);
    assert_eq!(ask(&site, 20), "6: 1 1\n");
}

#[test]
fn analyses_take_several_passes_if_their_records_exceed_the_memory() {
    let visits = (0..6_000).map(|number| {
        let visit = hit(START, number % 2_000, "/")
            .with_lasting_id()
            .with("layout", ["a", "b"][number as usize % 2])
            .later(number * 200);
        if number % 47 == 0 {
            order(number, visit)
        } else {
            visit
        }
    });
    let mut site = stored(visits);
    let results = |site: &TestSite| {
        let every_view = json!({"conversion": ["is", "event:name", ["pageview"]]});
        [
            (AnalysisKind::Retention, json!({})),
            (AnalysisKind::Attribution, every_view),
            (AnalysisKind::Experiment, json!({"property": "layout"})),
        ]
        .map(|(kind, body)| site.analysis(kind, body))
    };
    let expected = results(&site);
    site.reports = engine(350_000);
    assert_eq!(results(&site), expected);
}

#[test]
fn a_history_that_exceeds_the_memory_still_numbers_the_visits_of_a_day() {
    let mut site = stored((0..6_000).map(|number| {
        hit(START, number % 2_000, "/")
            .with_lasting_id()
            .later(number * 432)
    }));
    site.reports = engine(120_000);
    let query = json!({"site_id": "example.com", "date_range": ["2026-03-30", "2026-03-30"], "metrics": ["visits"], "dimensions": ["visit:number"]});
    assert_eq!(site.table(query), "3: 200\n");
}

#[test]
fn a_person_whose_run_began_the_day_before_is_not_in_the_cohort_of_its_second_visit() {
    let site = stored((1..80).map(|step| hit(START, 1, "/").with_lasting_id().later(step * 1_200)));
    let people = |day| {
        site.analysis(AnalysisKind::Retention, json!({"date_range": [day, day]}))["total"]["people"]
            .take()
    };
    assert_eq!(["2026-03-02", "2026-03-03"].map(people), [1, 0]);
}

#[test]
fn a_cohort_has_the_orders_that_a_server_sent_before_the_first_visit() {
    let on_day = |day: u64| hit(START, 1, "/").with_lasting_id().later(day * DAY);
    let order = |day| {
        on_day(day)
            .named("purchase")
            .with_revenue("EUR", 1_000_000)
            .with_extras(json!({"order_id": format!("A-{day}")}))
            .remote()
            .with_order_records()
    };
    let site = stored(
        [
            order(0),
            order(1),
            order(9),
            on_day(20).with_order_records(),
        ]
        .into_iter(),
    );
    let period = json!({"date_range": ["2026-03-20", "2026-03-25"]});
    let total = &site.analysis(AnalysisKind::Retention, period)["total"];
    assert_eq!([&total["people"], &total["purchases"]], [1, 3]);
}

/// Returns 3,000 visitors from two sources. Every tenth signs up and pays, and is from the first source.
fn sign_ups() -> TestSite {
    stored((0..3_000).map(|number| {
        let visit = hit(START, 1 + number, "/")
            .from(["Ad", "Mail"][number as usize % 2])
            .later(number * 60);
        if number % 10 == 0 {
            visit.named("signup").with_revenue("EUR", 1_000_000)
        } else {
            visit
        }
    }))
}

fn rates_by_source() -> Value {
    let purchases = json!([
        "or",
        [
            ["matches", "event:revenue", ["1"]],
            ["matches", "event:goal", [".^"]]
        ]
    ]);
    in_march(
        &["group_conversion_rate"],
        &["visit:source"],
        json!([purchases, ["is", "visit:source", ["Ad"]]]),
    )
}

#[test]
fn rates_reuse_the_visitors_of_their_panel_until_those_change() {
    let mut site = sign_ups();
    site.table(in_march(
        &["visitors", "bounce_rate"],
        &["visit:source"],
        json!([]),
    ));
    site.table(in_march(
        &["events"],
        &[],
        json!([["is", "event:currency", ["EUR"]]]),
    ));
    site.take_days_read();
    assert_eq!(
        (&*site.table(rates_by_source()), site.take_days_read()),
        ("Ad: 20.0\n", 0)
    );
    site.send(&Vec::from_iter((5_000..5_500).map(|visitor| {
        hit("2026-03-31T12:00:00Z", visitor, "/").from("Ad")
    })));
    site.checkpoint_and_roll_up();
    assert_eq!(site.table(rates_by_source()), "Ad: 15.0\n");
}

#[test]
fn a_very_large_period_takes_goals_and_denominators_from_totals_and_says_so() {
    let mut site = sign_ups();
    site.reports.exact_events_max = 10;
    let mut goals = in_march(&["events"], &["event:goal"], json!([]));
    let expected = |is_exact| ("Sign up: 300\n".to_owned(), json!(is_exact));
    site.take_days_read();
    assert_eq!(
        (
            rows_and_exactness(&site, goals.clone()),
            site.take_days_read()
        ),
        (expected(false), 0)
    );
    let mut rates = rates_by_source();
    let estimate = site.query(rates.clone());
    assert_eq!(
        estimate["meta"]["approximate"],
        json!([{"metric": "group_conversion_rate", "relative_standard_error": 0.0325}])
    );
    assert!(
        (18.0..22.0).contains(&estimate["results"][0]["metrics"][0].as_f64().unwrap()),
        "{estimate}"
    );
    rates["include"] = json!({"exact": true});
    assert_eq!(
        rows_and_exactness(&site, rates),
        ("Ad: 20.0\n".to_owned(), json!(true))
    );
    goals["include"] = json!({"exact": true});
    assert_eq!(rows_and_exactness(&site, goals.clone()), expected(true));
    // A newer goal has no totals.
    site.add_goal("Any view", "pageview");
    goals["include"] = json!({});
    assert_eq!(
        rows_and_exactness(&site, goals),
        ("Any view: 2700\nSign up: 300\n".to_owned(), json!(true))
    );
}

#[test]
fn cached_sales_follow_a_late_order_before_and_after_its_checkpoint() {
    let late = |number| order(number, hit("2026-03-31T12:00:00Z", number, "/"));
    let mut site = stored([late(2)].into_iter());
    let orders = |site: &TestSite| site.table(in_march(&["orders"], &["visit:source"], json!([])));
    assert_eq!(orders(&site), "Ad: 1\n");
    site.send(&[late(4)]);
    assert_eq!(orders(&site), "Ad: 2\n");
    site.send(&[late(6)]);
    site.checkpoint_and_roll_up();
    assert_eq!(orders(&site), "Ad: 3\n");
}

#[test]
fn the_links_of_exports_take_at_most_half_of_the_memory_for_queries() {
    let mut site = stored((1..=1_000).map(|number| {
        hit(START, number, "/")
            .by_user(format!("user {number}").leak())
            .later(number)
    }));
    site.reports = engine(200_000);
    let held = [(); 2].map(|()| site.links_for_export().unwrap().unwrap());
    assert_eq!(site.reports.memory().used(), 68_000);
    assert!(matches!(
        site.links_for_export(),
        Err(QueryError::MemoryInUse)
    ));
    drop(held);
    assert_eq!(site.reports.memory().used(), 0);

    // The people are omitted only if waiting for the other query would not help.
    for (bytes_max, is_omitted) in [(100_000, false), (80_000, true)] {
        site.reports = engine(bytes_max);
        let query = site.reports.memory().reservation();
        query.grow(50_000).unwrap();
        match site.links_for_export() {
            Ok(None) if is_omitted => {}
            Err(QueryError::MemoryInUse) if !is_omitted => {}
            other => panic!("{bytes_max} bytes: {other:?}"),
        }
    }
}
