//! Properties are reported whether or not they are declared.

use serde_json::json;

use crate::site::{Hit, TestSite, hit};

fn sale(minute: usize, key: &'static str, value: &'static str) -> Hit {
    hit(
        &format!("2026-11-21T10:{minute:02}:00Z"),
        minute as u64,
        "/",
    )
    .named("signup")
    .with(key, value)
}

/// Returns the breakdown of the events that have the property.
fn table(site: &TestSite, key: &str) -> String {
    let dimension = format!("event:props:{key}");
    site.table(json!({
        "site_id": "example.com", "date_range": ["2026-11-21", "2026-11-21"], "metrics": ["events"],
        "dimensions": [dimension], "filters": [["is_not", dimension, ["(none)"]]],
    }))
}

#[test]
fn property_counts_from_its_first_event_even_if_undeclared() {
    let mut site = TestSite::new("UTC");
    site.send(&[
        sale(0, "product", "lamp"),
        sale(1, "plan", "pro"),
        sale(2, "product", "chair"),
    ]);
    let products = "chair: 1\nlamp: 1\n";
    assert_eq!(table(&site, "product"), products);
    // Declare the keys in a different order than they arrived in, including one that was never sent.
    site.declare(&["size", "product"]);
    assert_eq!(table(&site, "product"), products);
    assert_eq!(table(&site, "plan"), "pro: 1\n");
    assert_eq!(table(&site, "size"), "");
    site.send(&[sale(3, "size", "XL"), sale(4, "product", "lamp")]);
    for is_stored in [false, true] {
        if is_stored {
            site.send(&[hit("2026-11-24T00:00:00Z", 99, "/")]);
            site.checkpoint_and_roll_up();
        }
        assert_eq!(table(&site, "product"), "lamp: 2\nchair: 1\n");
        assert_eq!(table(&site, "size"), "XL: 1\n");
    }
}

#[test]
fn any_number_of_keys_can_be_queried() {
    let mut site = TestSite::new("UTC");
    let keys: Vec<&'static str> = "a b c d e f g h i j k l m n o p q r s t u v w x y z"
        .split(' ')
        .collect();
    let sales: Vec<Hit> = keys
        .iter()
        .enumerate()
        .map(|(index, key)| sale(index, key, "1"))
        .collect();
    site.send(&sales);
    for is_stored in [false, true] {
        if is_stored {
            site.send(&[hit("2026-11-24T00:00:00Z", 99, "/")]);
            site.checkpoint_and_roll_up();
        }
        for key in &keys {
            assert_eq!(table(&site, key), "1: 1\n", "{key}, stored: {is_stored}");
        }
    }
}

#[test]
fn events_of_an_older_ring_need_a_declared_key() {
    let mut site = TestSite::new("UTC");
    let query = |key: &str| {
        json!({
            "site_id": "example.com", "date_range": ["2026-11-21", "2026-11-21"], "metrics": ["events"],
            "dimensions": [format!("event:props:{key}")],
        })
    };
    site.send(&[
        sale(0, "product", "lamp").with_older_ring(),
        sale(1, "plan", "pro").with_older_ring(),
    ]);
    assert_eq!(site.table(query("plan")), "pro: 1\n");
    assert!(site.rejection(query("product")).contains("events before"));
}
