//! Tests of the search for the causes of a change.

use ringtail_api_model::AnalysisKind::Changes;
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::{
    shop::{SECOND_WEEK, Shopper, shop},
    site::TestSite,
};

const METRICS: [&str; 5] = [
    "visitors",
    "pageviews",
    "bounce_rate",
    "visit_duration",
    "gross_revenue",
];

fn explain(site: &TestSite, metric: &str, filters: &Value) -> Value {
    site.analysis(
        Changes,
        json!({"date_range": SECOND_WEEK, "metric": metric, "filters": filters}),
    )
}

/// Returns the label and kind of each cause, in alphabetical order.
fn causes(site: &TestSite, metric: &str) -> Vec<String> {
    let response = explain(site, metric, &json!([]));
    let causes = response["causes"].as_array().unwrap().iter();
    let mut causes: Vec<_> = causes
        .map(|it| format!("{} {}", it["label"], it["kind"]).replace('"', ""))
        .collect();
    causes.sort();
    causes
}

fn lose_google_and_iphone_orders(shopper: &mut Shopper) {
    if shopper.source == "Google" {
        shopper.comes = 0.3;
    }
    if shopper.is_iphone {
        shopper.pays = 0.03;
    }
}

#[test]
fn fewer_visitors_and_failing_payments_are_separate_causes() {
    let site = shop(1, lose_google_and_iphone_orders);
    assert_eq!(causes(&site, "visitors"), ["Google volume"]);
    for metric in ["orders", "net_revenue", "total_revenue"] {
        assert_eq!(
            causes(&site, metric),
            ["Google volume", "iPhone rate"],
            "{metric}"
        );
    }
    let response = explain(&site, "total_revenue", &json!([]));
    assert_wording("two_causes", response["summary"].as_str().unwrap());
}

#[test]
fn an_ordinary_segment_explains_no_ratio_and_missing_history_is_no_growth() {
    let site = shop(9, lose_google_and_iphone_orders);
    assert_eq!(causes(&site, "bounce_rate"), [""; 0]);
    let response = site.analysis(Changes, json!({"date_range": ["2026-03-02", "2026-03-15"]}));
    assert_wording("missing_history", response["summary"].as_str().unwrap());
}

#[test]
fn a_page_that_reloads_itself_explains_more_page_views() {
    let site = shop(11, |shopper| shopper.cart_reloads = 15);
    assert_eq!(causes(&site, "pageviews"), ["/cart rate"]);
}

#[test]
fn a_new_source_that_bounces_changes_the_mix_and_no_rate() {
    let site = shop(2, |shopper| {
        if shopper.lcp_ms % 4 == 0 {
            (shopper.source, shopper.bounces) = ("forum.example", 1.0);
        }
        if shopper.country == "US" {
            shopper.lcp_ms *= 3;
        }
    });
    assert_eq!(causes(&site, "bounce_rate"), ["forum.example volume"]);
    assert_eq!(causes(&site, "lcp_p75"), ["United States rate"]);
}

#[test]
fn noise_and_a_uniform_drop_have_no_cause() {
    let mut summaries = Vec::new();
    for comes in [1.0, 0.5] {
        let site = shop(3, |shopper| shopper.comes = comes);
        for metric in METRICS {
            let response = explain(&site, metric, &json!([]));
            assert_eq!(response["causes"], json!([]), "{response}");
            summaries.push(format!("{comes} {metric} => {}", response["summary"]));
        }
        assert_eq!(
            explain(&site, "visitors", &json!([]))["is_significant"],
            comes < 1.0
        );
    }
    assert_wording("no_cause", summaries.join("\n"));
}

#[test]
fn the_numbers_of_every_metric_equal_those_of_reports() {
    let site = shop(4, lose_google_and_iphone_orders);
    let unfiltered = "visitors users visits pageviews events bounces bounce_rate views_per_visit visit_duration engaged_visits \
        visit_pageviews total_visit_duration lcp_p75 total_revenue orders gross_revenue net_revenue refunds average_order_value";
    for (filters, metrics) in [
        (json!([]), unfiltered),
        (
            json!([["is", "event:goal", ["Sign up"]]]),
            "visitors conversion_rate average_revenue",
        ),
        (
            json!([["is", "event:page", ["/cart", "/"]]]),
            "visits bounce_rate scroll_depth time_on_page",
        ),
    ] {
        for metric in metrics.split(' ') {
            let response = explain(&site, metric, &filters);
            for figures in response["causes"]
                .as_array()
                .unwrap()
                .iter()
                .chain([&response["total"]])
            {
                let filters: Vec<_> = [&filters, &figures["filters"]]
                    .into_iter()
                    .filter_map(Value::as_array)
                    .flatten()
                    .collect();
                let report = site.query(
                    json!({"site_id": "example.com", "date_range": SECOND_WEEK, "metrics": [metric],
                    "filters": filters, "include": {"compare": "previous_period"}}),
                );
                let row = &report["results"][0];
                for (period, cell) in [
                    ("after", &row["metrics"][0]),
                    ("before", &row["comparison"]["metrics"][0]),
                ] {
                    let expected = cell.as_f64().or(cell["value"].as_f64()).unwrap_or(0.0);
                    let found = figures["value"][period].as_f64().unwrap_or(0.0);
                    let rounding = if cell.is_u64() { 0.5 } else { 0.006 };
                    assert!(
                        (found - expected).abs() <= rounding,
                        "{metric} {period} {filters:?}: {found} and {expected}"
                    );
                }
            }
        }
    }
}

#[test]
#[ignore = "slow: generates 200 shops"]
fn false_causes_are_rare_and_planted_ones_are_found() {
    let (mut false_findings, mut found) = (0, 0);
    for seed in 100..200 {
        let site = shop(seed, |_| {});
        false_findings += METRICS
            .iter()
            .filter(|metric| !causes(&site, metric).is_empty())
            .count();
        let planted = causes(&shop(seed, lose_google_and_iphone_orders), "gross_revenue");
        if planted == ["Google volume", "iPhone rate"] {
            found += 1
        } else {
            println!("seed {seed}: {planted:?}")
        }
    }
    println!(
        "{false_findings} of 500 explanations of noise name a cause; {found} of 100 name exactly the two planted ones"
    );
    assert!(false_findings <= 15 && found >= 70);
}
