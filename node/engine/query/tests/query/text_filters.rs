//! The comparison of filter values with stored text.

use serde_json::{Value, json};

use crate::site::{Hit, TestSite, hit};

fn view(visitor: u64, page: &str) -> Hit {
    hit("2026-11-21T10:00:00Z", visitor, page)
}

fn metric(hits: &[Hit], metric: &str, filter: &Value) -> Value {
    let mut site = TestSite::new("UTC");
    site.send(hits);
    let mut response = site.query(json!({
        "site_id": "example.com", "date_range": "day", "metrics": [metric], "filters": [filter],
    }));
    response["results"][0]["metrics"][0].take()
}

fn check(hits: &[Hit], filter: Value, visitors: u64) {
    assert_eq!(metric(hits, "visitors", &filter), visitors, "{filter}");
}

#[test]
fn text_searches_ignore_the_label_of_a_missing_value() {
    let hits = [view(1, "/").from("Direct Mail"), view(2, "/"), view(3, "/")];
    check(&hits, json!(["contains", "visit:source", ["Direct"]]), 1);
    check(
        &hits,
        json!(["contains_not", "visit:source", ["Direct"]]),
        2,
    );
    check(&hits, json!(["matches", "visit:source", [".*"]]), 1);
    check(&hits, json!(["matches_not", "visit:country", ["set"]]), 3);
    check(&hits, json!(["is", "visit:source", ["Direct / None"]]), 2);
    check(&hits, json!(["contains", "visit:channel", ["Dir"]]), 3);
}

#[test]
fn case_is_folded_in_every_script() {
    for (one, other) in [
        ("Fußball", "FUSSBALL"),
        ("DİYARBAKIR", "Diyarbakır"),
        ("İzmir", "izmir"),
        ("ΚΟΣΜΟΣ", "κοσμος"),
        ("Cre\u{300}me", "CRÈME"),
        ("ﬁlm", "FILM"),
    ] {
        for (stored, wanted) in [(one, other), (other, one)] {
            let hits = [view(1, "/").with("word", stored)];
            for operator in ["is", "contains", "matches"] {
                let filter = |is_sensitive| json!([operator, "event:props:word", [wanted], {"case_sensitive": is_sensitive}]);
                check(&hits, filter(false), 1);
                check(&hits, filter(true), 0);
            }
        }
    }
}

#[test]
fn composed_and_decomposed_letters_are_equal() {
    let hits = [
        view(1, "/crème"),
        view(2, "/cre\u{300}me"),
        view(3, "/creme"),
    ];
    for operator in ["is", "contains", "matches"] {
        for page in ["/crème", "/cre\u{300}me", "/cre%CC%80me"] {
            check(&hits, json!([operator, "event:page", [page]]), 2);
        }
    }
}

#[test]
fn patterns_may_have_literal_braces_and_quoted_text() {
    let hits = [view(1, "/a.b"), view(2, "/a-b"), view(3, "/u/{id}")];
    check(&hits, json!(["matches", "event:page", [r"^\Q/a.b\E$"]]), 1);
    check(&hits, json!(["matches", "event:page", ["/u/{id}"]]), 1);
    check(&hits, json!(["matches", "event:page", ["^/.{3}$"]]), 2);
}

#[test]
fn booleans_match_their_text() {
    let hits = [view(1, "/").with("trial", "false"), view(2, "/")];
    check(&hits, json!(["is", "event:props:trial", [false]]), 1);
    check(&hits, json!(["is", "event:props:trial", [true]]), 0);
}

#[test]
fn a_version_matches_with_or_without_its_product() {
    let hits = [
        view(1, "/").with_browser_version("33.0"),
        view(2, "/").with_browser_version("133.0"),
    ];
    let version = "visit:browser_version";
    check(&hits, json!(["is", version, ["33.0"]]), 1);
    check(&hits, json!(["is", version, ["Firefox 33.0"]]), 1);
    check(&hits, json!(["is_not", version, ["33.0", "133.0"]]), 0);
    check(&hits, json!(["matches", version, ["^33"]]), 1);
}

#[test]
fn the_device_stands_in_for_an_unknown_screen() {
    let hits = [
        view(1, "/").with_device("Desktop", ""),
        view(2, "/").with_device("Desktop", "Laptop"),
        view(3, "/").with_device("Mobile", ""),
    ];
    check(&hits, json!(["is", "visit:screen", ["Desktop"]]), 1);
    check(&hits, json!(["is_not", "visit:screen", ["Desktop"]]), 2);
    check(&hits, json!(["is", "visit:screen", ["Laptop"]]), 1);
    check(&hits, json!(["is", "visit:screen", ["(not set)"]]), 2);
}

#[test]
fn views_per_visit_are_available_under_any_page_filter() {
    let later = hit("2026-11-21T10:01:00Z", 1, "/c");
    let hits = [view(1, "/a"), later, view(2, "/b"), view(3, "/c")];
    let pages = json!(["is", "event:page", ["/a", "/b"]]);
    assert_eq!(metric(&hits, "views_per_visit", &pages), 1.5);
}
