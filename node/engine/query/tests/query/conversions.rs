//! The denominators of conversion rates.

use serde_json::{Value, json};

use crate::site::{TestSite, hit};

const VIEW: &str = "2026-11-21T10:00:00Z";
const SIGNUP: &str = "2026-11-21T10:01:00Z";

/// Creates a site on which 2 of 10 visitors sign up with the red layout and 1 of 2 with the blue one. Of 4 other
/// visitors, who read the documentation, one signs up with a coupon.
fn site() -> TestSite {
    let mut site = TestSite::new("UTC");
    let mut hits = Vec::new();
    for visitor in 0..12 {
        let layout = if visitor < 10 { "red" } else { "blue" };
        hits.push(hit(VIEW, visitor, "/").with("layout", layout));
        if [0, 1, 10].contains(&visitor) {
            hits.push(
                hit(SIGNUP, visitor, "/")
                    .named("signup")
                    .with("layout", layout),
            );
        }
    }
    for visitor in 12..16 {
        hits.push(hit(VIEW, visitor, "/docs/start"));
    }
    hits.push(hit(SIGNUP, 12, "/").named("signup").with("coupon", "fall"));
    site.send(&hits);
    site
}

fn query(dimensions: &[&str], filters: Value) -> Value {
    json!({
        "site_id": "example.com", "date_range": ["2026-11-21", "2026-11-21"], "dimensions": dimensions,
        "metrics": ["group_conversion_rate", "conversion_rate"], "filters": filters,
    })
}

/// Checks both rates from memory and from the store.
fn check(dimensions: &[&str], filters: Value, expected: &str) {
    let mut site = site();
    let case = query(dimensions, filters);
    assert_eq!(site.table(case.clone()), expected, "hot: {case}");
    site.send(&[hit("2026-11-24T00:00:00Z", 99, "/")]);
    site.checkpoint_and_roll_up();
    assert_eq!(site.table(case.clone()), expected, "stored: {case}");
}

fn signup() -> Value {
    json!(["is", "event:goal", ["Sign up"]])
}

#[test]
fn a_property_of_other_events_narrows_the_group() {
    check(
        &["event:props:layout"],
        json!([signup()]),
        "blue: 50.0 6.25\n(none): 25.0 6.25\nred: 20.0 12.5\n",
    );
    let blue = json!(["is", "event:props:layout", ["blue"]]);
    check(&[], json!([signup(), blue]), ": 50.0 6.25\n");
    check(&["event:goal"], json!([blue]), "Sign up: 50.0 6.25\n");
}

#[test]
fn a_property_of_conversions_does_not_narrow_the_group() {
    check(
        &["event:props:coupon"],
        json!([signup()]),
        "(none): 18.75 18.75\nfall: 6.25 6.25\n",
    );
    let fall = json!(["is", "event:props:coupon", ["fall"]]);
    check(&["event:goal"], json!([fall]), "Sign up: 6.25 6.25\n");
}

#[test]
fn a_goal_in_has_done_is_the_conversion_unless_there_is_another() {
    check(&[], json!([["has_done", signup()]]), ": 25.0 25.0\n");
    let blue = json!(["is", "event:props:layout", ["blue"]]);
    check(&[], json!([["has_done", signup()], blue]), ": 50.0 6.25\n");
    let docs = json!(["has_done", ["is", "event:goal", ["Docs"]]]);
    check(
        &["event:goal"],
        json!([docs]),
        "Docs: 100.0 100.0\nSign up: 25.0 25.0\n",
    );
}

#[test]
fn rates_can_be_unrounded() {
    let mut site = TestSite::new("UTC");
    let mut hits: Vec<_> = (0..26).map(|visitor| hit(VIEW, visitor, "/")).collect();
    hits.push(hit(SIGNUP, 0, "/").named("signup"));
    site.send(&hits);
    let mut case = query(&[], json!([signup()]));
    assert_eq!(site.table(case.clone()), ": 3.85 3.85\n");
    case["include"] = json!({"unrounded": true});
    let rate = site.query(case)["results"][0]["metrics"][0].as_f64();
    assert!((rate.unwrap() - 100.0 / 26.0).abs() < 1e-12, "{rate:?}");
}
