//! Tests of titles, search terms and Web Vitals.

use serde_json::json;

use crate::site::{TestSite, hit, in_march};

#[test]
fn titles_and_search_terms_are_dimensions_but_not_properties() {
    let mut site = TestSite::new("UTC");
    let view = hit("2026-03-02T10:00:00Z", 1, "/");
    site.send(&[
        view.clone(),
        view.with_extras(json!({"title": "Results", "search_term": "wok"})),
    ]);
    let table = |by: &[&str]| site.table(in_march(&["events"], by, json!([])));
    assert_eq!(
        table(&["event:title", "event:search_term"]),
        "(none) | (none): 1\nResults | wok: 1\n"
    );
    assert_eq!(table(&["event:props"]), "");
}

#[test]
fn each_sample_counts_once_in_the_percentiles() {
    let mut site = TestSite::new("UTC");
    // The engagement with the slowest sample spans two hours.
    for (visitor, engaged_ms) in [(1, 0), (2, 0), (3, 0), (4, 120_000)] {
        let samples = json!({"lcp_ms": visitor * 1_000, "cls_thousandths": visitor * 50});
        site.send(&[
            hit("2026-03-02T10:58:00Z", visitor, "/"),
            hit("2026-03-02T11:01:00Z", visitor, "/")
                .engaged(10, engaged_ms)
                .with_extras(samples),
        ]);
    }
    let query = in_march(
        &["lcp_p75", "inp_p75", "cls_p75", "events"],
        &["event:page"],
        json!([]),
    );
    assert_eq!(site.table(query), "/: 3000 null 0.15 4\n");
}

#[test]
fn an_empty_filter_value_selects_the_events_without_a_value() {
    let mut site = TestSite::new("UTC");
    let view = hit("2026-03-02T10:00:00Z", 1, "/");
    site.send(&[
        view.clone(),
        view.clone(),
        view.with_extras(json!({"search_term": "wok"})),
    ]);
    let events = |operator| {
        site.table(in_march(
            &["events"],
            &[],
            json!([[operator, "event:search_term", [""]]]),
        ))
    };
    assert_eq!(["is", "is_not"].map(events), [": 2\n", ": 1\n"]);
}

#[test]
fn the_last_update_of_a_vital_counts_even_after_the_visit() {
    let mut site = TestSite::new("UTC");
    let view = hit("2026-03-02T10:00:00Z", 1, "/");
    let report = |seconds, samples| {
        view.clone()
            .later(seconds)
            .engaged(0, 0)
            .with_extras(samples)
    };
    site.send(&[40, 80, 120, 600].map(|ms| report(ms, json!({"inp_ms": ms}))));
    site.send(&[
        view.clone(),
        report(600 + 50 * 60, json!({"lcp_ms": 2_400})),
    ]);
    site.at("2026-03-03T00:00:00Z").checkpoint();
    let query = in_march(
        &["inp_p75", "lcp_p75", "visits"],
        &["event:page"],
        json!([]),
    );
    assert_eq!(site.table(query), "/: 600 2400 1\n");
}
