//! Tests of orders, refunds, items and the reporting currency.

use std::sync::Arc;

use ringtail_analytics::ReportingCurrency;
use ringtail_proto::{CurrencyCode, ExchangeRate, RateTable};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::site::{Hit, TestSite, hit, in_march, rows};

/// Creates a purchase on a date in 2026.
fn purchase(date: &str, visitor: u64, dollars: i64, extras: Value) -> Hit {
    let hit = hit(&format!("2026-{date}T10:00:00Z"), visitor, "/thanks").named("purchase");
    hit.with_revenue("USD", dollars * 1_000_000)
        .with_extras(extras)
}

fn refund(date: &str, extras: Value) -> Hit {
    hit(&format!("2026-{date}T10:00:00Z"), 99, "")
        .named("refund")
        .with_extras(extras)
}

/// Returns the rows of a report for March, with money as text.
fn table(site: &TestSite, metrics: &[&str], by: &[&str], filters: Value) -> String {
    fn shorten(value: &mut Value) {
        match value {
            Value::Array(values) => values.iter_mut().for_each(shorten),
            Value::Object(money) => *value = money["long"].clone(),
            _ => {}
        }
    }
    let mut response = site.query(in_march(metrics, by, filters));
    for row in response["results"].as_array_mut().unwrap() {
        shorten(&mut row["metrics"]);
    }
    rows(&response)
}

#[test]
fn an_order_has_the_source_of_the_browser_and_the_amount_of_the_server() {
    let mut site = TestSite::new("UTC");
    for copy in [
        purchase(
            "03-02",
            9,
            25,
            json!({"order_id": "1", "trusted": true, "anonymous": true}),
        ),
        hit("2026-03-02T10:00:05Z", 1, "/")
            .named("purchase")
            .from("Google")
            .with_extras(json!({"order_id": "1"})),
        purchase("03-20", 2, 24, json!({"order_id": "1"})),
    ] {
        site.send(&[copy]);
        site.checkpoint();
    }
    let metrics = ["orders", "gross_revenue", "total_revenue", "events"];
    assert_eq!(
        table(&site, &metrics, &["visit:source", "event:name"], json!([])),
        "Google | purchase: 1 $25.00 $25.00 1\nDirect / None | repeated_order: 0 null null 2\n"
    );
}

#[test]
fn refunds_count_on_their_date_for_the_source_of_the_order() {
    let mut site = TestSite::new("UTC");
    let items = json!([{"id": "pan", "price_micros": 20_000_000, "quantity": 5}]);
    site.send(&[
        purchase("01-05", 1, 100, json!({"order_id": "1", "items": items})).from("Google"),
        refund("03-02", json!({"order_id": "1"})).with_revenue("USD", -30_000_000),
        refund(
            "03-03",
            json!({"order_id": "1", "items": [{"id": "pan", "quantity": 1}]}),
        ),
        refund("03-04", json!({"order_id": "1"})),
        refund("03-05", json!({"order_id": "unknown"})).with_revenue("USD", 5_000_000),
    ]);
    site.checkpoint();
    assert_eq!(
        table(
            &site,
            &["refunds", "visits"],
            &["time:day", "visit:source"],
            json!([])
        ),
        "2026-03-02 | Google: $30.00 0\n2026-03-03 | Google: $20.00 0\n\
         2026-03-04 | Google: $50.00 0\n2026-03-05 | (other): $5.00 0\n"
    );
    let google = json!([["is", "visit:source", ["Google"]]]);
    assert_eq!(
        table(&site, &["net_revenue", "orders"], &[], google),
        ": -$100.00 0\n"
    );
}

#[test]
fn items_are_followed_from_view_to_purchase() {
    let mut site = TestSite::new("UTC");
    let pan = json!({"id": "pan", "category": "iron", "price_micros": 20_000_000, "quantity": 2});
    let spoon =
        json!({"id": "spoon", "category": "wood", "price_micros": 9_000_000, "quantity": 1});
    site.send(&[
        hit("2026-03-02T09:59:00Z", 1, "/")
            .named("view_item")
            .with_extras(json!({"items": [pan]})),
        purchase(
            "03-02",
            1,
            58,
            json!({"order_id": "1", "items": [pan, spoon, spoon]}),
        ),
    ]);
    let metrics = ["item_revenue", "item_quantity", "orders", "events"];
    assert_eq!(
        table(&site, &metrics, &["item:id", "event:name"], json!([])),
        "pan | purchase: $40.00 2 1 1\nspoon | purchase: $18.00 2 1 1\npan | view_item: null 0 0 1\n"
    );
    let not_iron = json!([["is_not", "item:category", ["iron"]]]);
    assert_eq!(
        table(&site, &metrics, &["item:id"], not_iron),
        "spoon: $18.00 2 1 1\n"
    );
    let wooden_pan = json!([[
        "has_done",
        [
            "and",
            [
                ["is", "item:id", ["pan"]],
                ["is", "item:category", ["wood"]]
            ]
        ]
    ]]);
    assert_eq!(table(&site, &["orders"], &[], wooden_pan), ": 0\n");
    let message = site.rejection(in_march(&["net_revenue"], &["item:id"], json!([])));
    assert!(message.contains("use item_revenue"), "{message}");
}

/// A Canadian dollar is worth 0.75 US dollars until 2026-03-02, and 0.50 afterwards.
#[derive(Debug)]
struct FallingRate;

impl RateTable for FallingRate {
    fn rate(&self, from: CurrencyCode, _: CurrencyCode, day: i64) -> Option<ExchangeRate> {
        let target = if day <= 20_514 { 3 } else { 2 };
        (from.as_str() == "CAD").then_some(ExchangeRate { target, source: 4 })
    }

    fn revision(&self) -> u64 {
        1
    }
}

#[test]
fn amounts_are_converted_at_the_rate_of_the_order_or_listed_apart() {
    let mut site = TestSite::new("UTC");
    let hundred =
        |currency, extras| purchase("03-02", 1, 0, extras).with_revenue(currency, 100_000_000);
    let rate = json!({"currency": "USD", "nanos": 800_000_000});
    site.send(&[
        hundred("CAD", json!({"order_id": "1"})),
        hundred("CAD", json!({"order_id": "2", "rate": rate})),
        hundred("EUR", json!({"order_id": "3"})),
        refund("03-20", json!({"order_id": "1"})),
    ]);
    let metrics = ["average_order_value", "refunds"];
    assert_eq!(
        table(&site, &metrics, &[], json!([])),
        ": [\"CAD 100.00\",\"€100.00\"] CAD 100.00\n"
    );
    let code = CurrencyCode::parse(b"USD").unwrap();
    site.info.currency = Some(ReportingCurrency {
        code,
        rates: Arc::new(FallingRate),
    });
    assert_eq!(
        table(&site, &metrics, &[], json!([])),
        ": [\"$77.50\",\"€100.00\"] $75.00\n"
    );
    let notes = site.query(in_march(&metrics, &[], json!([])))["meta"]["notes"].to_string();
    assert_wording("missing_exchange_rate", notes);
}

#[test]
fn orders_stay_exact_beyond_the_limits_of_an_hour_and_of_a_visit() {
    let mut site = TestSite::new("UTC");
    let order = |number: u64| {
        let extras = json!({"order_id": number.to_string(), "items": [{"id": number.to_string(), "quantity": 1}]});
        purchase("03-02", number.min(10_100), 1, extras).from("Google")
    };
    site.send(&(0..11_200).map(order).collect::<Vec<_>>());
    assert_eq!(
        table(
            &site,
            &["orders", "item_quantity"],
            &["visit:source"],
            json!([])
        ),
        "Google: 10100 10100\n(other): 1100 1100\n"
    );
}

#[test]
fn expired_orders_are_refused_but_their_later_refunds_remain() {
    let mut site = TestSite::new("UTC");
    site.send(&[
        purchase("03-02", 1, 24, json!({"order_id": "1"})),
        refund("03-15", json!({"order_id": "1"})),
        hit("2026-03-20T10:00:00Z", 1, "/"),
    ]);
    site.checkpoint();
    site.expire("2026-03-10T00:00:00Z");
    let message = site.rejection(in_march(&["orders"], &[], json!([])));
    assert!(message.contains("2026-03-10"), "{message}");
    assert_wording("expired_orders", message);
    let mut query = in_march(&["refunds"], &[], json!([]));
    query["date_range"][0] = json!("2026-03-10");
    assert_eq!(
        site.query(query)["results"][0]["metrics"][0]["long"],
        "$24.00"
    );
}

#[test]
fn refunds_use_the_price_of_the_variant_and_never_exceed_the_order() {
    let mut site = TestSite::new("UTC");
    let shirt = |variant, price: Option<i64>| json!({"name": "Shirt", "variant": variant, "price_micros": price, "quantity": 1});
    let items = [shirt("S", Some(10_000_000)), shirt("XL", Some(15_000_000))];
    site.send(&[
        purchase("03-02", 1, 25, json!({"order_id": "1", "items": items})),
        refund(
            "03-03",
            json!({"order_id": "1", "items": [shirt("XL", None)]}),
        ),
        refund("03-04", json!({"order_id": "1"})).with_revenue("USD", 25_000_000),
    ]);
    assert_eq!(
        table(&site, &["refunds"], &["time:day"], json!([])),
        "2026-03-02: null\n2026-03-03: $15.00\n2026-03-04: $10.00\n"
    );
}
