//! Orders, items, rates, titles, search terms and Web Vitals on both JSON routes.

use serde_json::{Value, json};

use crate::support::{Delivery, Route, TestGateway};

const SHOP: &str = "shop.example";

/// Sends an event through both routes, and checks that they agree.
async fn send(gateway: &TestGateway, site: &str, fields: &Value) -> Result<Delivery, String> {
    let beacon = gateway.deliver(Route::Beacon, site, &[], fields).await;
    let batch = gateway.deliver(Route::Batch, site, &[], fields).await;
    let summary = |it: &Delivery| (it.extras(), it.event.revenue, it.left_out.clone());
    assert_eq!(beacon.as_ref().map(summary), batch.as_ref().map(summary));
    batch
}

fn dollars(rate: Value) -> Value {
    json!({"amount": 24, "currency": "USD", "rate": rate})
}

#[actix_web::test]
async fn valid_extras_are_stored_and_invalid_ones_are_reported() {
    let gateway = TestGateway::new();
    let (longest, too_long) = ("ü".repeat(500), "ü".repeat(501));
    let cases = json!([
        [{}, null, ""],
        [{"order_id": "", "items": [], "title": " ", "vitals": {}}, null, ""],
        [{"order_id": 1001}, {"order_id": "1001"}, ""],
        [{"order_id": " 1001 ", "items": {"id": 1}}, {"order_id": "1001"}, "items"],
        [{"revenue": dollars(json!(0.92))}, {"rate": {"currency": "EUR", "nanos": 920_000_000}}, ""],
        [{"revenue": dollars(json!("1e-5"))}, {"rate": {"currency": "EUR", "nanos": 10_000}}, ""],
        [{"revenue": dollars(json!(0))}, null, "rate"],
        [{"revenue": dollars(json!("NaN"))}, null, "rate"],
        [{"title": "Hi jo@example.com", "search_term": "jo@example.com"}, {"title": "Hi [email]", "search_term": "[email]"}, ""],
        [{"title": longest, "search_term": too_long}, {"title": longest}, "search_term"],
        [{"title": [], "search_term": 404}, {"search_term": "404"}, "title"],
        [{"vitals": {"lcp": 1200.6, "inp": "0", "cls": 0.057}}, {"lcp_ms": 1201, "inp_ms": 0, "cls_thousandths": 57}, ""],
        [{"vitals": {"lcp": 600_001, "inp": 600_000}}, {"inp_ms": 600_000}, "vitals"],
        [{"vitals": {"lcp": -1, "inp": "slow", "cls": 101}}, null, "vitals"],
        [{"vitals": [1, 2, 3]}, null, "vitals"],
    ]);
    for case in cases.as_array().unwrap() {
        let found = send(&gateway, SHOP, &case[0]).await.unwrap();
        assert_eq!(json!([case[0], found.extras(), found.left_out]), *case);
    }
    let rated = json!({"revenue": dollars(json!(0.92))});
    let found = send(&gateway, "example.com", &rated).await.unwrap();
    assert!(found.event.revenue.is_some() && found.event.extras.is_none());
    assert_eq!(found.left_out, "rate");

    for (name, items, has_revenue) in [
        ("add_to_cart", json!([{"id": 1}]), false),
        ("add_to_cart", json!([7]), false),
        ("add_to_cart", Value::Null, true),
        ("purchase", json!([{"id": 1}]), true),
    ] {
        let fields = json!({"name": name, "items": items, "revenue": dollars(Value::Null)});
        let found = send(&gateway, SHOP, &fields).await.unwrap();
        assert_eq!(found.event.revenue.is_some(), has_revenue, "{fields}");
    }
}

#[actix_web::test]
async fn invalid_and_surplus_items_do_not_affect_the_order() {
    let gateway = TestGateway::new();
    let order = async |items: Value| {
        let fields = json!({"order_id": 1, "revenue": dollars(Value::Null), "items": items});
        let found = send(&gateway, SHOP, &fields).await.unwrap();
        assert!(found.event.revenue.is_some() && found.extras()["order_id"] == "1");
        (
            found.extras()["items"].as_array().unwrap().clone(),
            found.left_out,
        )
    };
    let cases = json!([
        [{"id": 7, "price": 1.125}, ["7", "", 1_125_000, 1], ""],
        [{"name": "Pan", "price": "$1,200.50", "quantity": "2"}, ["", "Pan", 1_200_500_000, 2], ""],
        [{"name": "Coupon", "price": -5, "brand": []}, ["", "Coupon", -5_000_000, 1], ""],
        [{"product_id": 9, "id": 7, "item_id": 8, "sku": 6}, ["7", "", null, 1], ""],
        [{"id": 7, "price": "free"}, ["7", "", null, 1], "items"],
        [{"id": 7, "price": 1_000_000_001}, ["7", "", null, 1], "items"],
        [{"name": "ü".repeat(301)}, ["", "ü".repeat(300), null, 1], "items"],
        [{"id": "x".repeat(301)}, null, "items"],
        [{"id": 7, "quantity": -1}, null, "items"],
        [{"id": 7, "quantity": 1.5}, null, "items"],
        [{"id": 7, "quantity": 1_000_001}, null, "items"],
        [{"price": 1}, null, "items"],
        [["7"], null, "items"],
        [null, null, "items"],
    ]);
    for case in cases.as_array().unwrap() {
        let (mut items, left_out) = order(json!([case[0], {"id": "valid"}])).await;
        assert_eq!(items.pop().unwrap()["id"], "valid");
        let parts = ["id", "name", "price_micros", "quantity"];
        let stored = items.first().map(|item| parts.map(|part| &item[part]));
        assert_eq!(json!([case[0], stored, left_out]), *case);
    }
    let text = "鍋".repeat(300);
    let item = |id| json!({"id": id, "name": text, "category": text, "variant": text, "price": 1});
    for (count, expected) in [(200, ""), (201, "items")] {
        let (items, left_out) = order((0..count).map(item).collect()).await;
        assert_eq!((items.len(), left_out.as_str()), (200, expected));
        assert_eq!(items[199]["id"], "199");
    }
}

#[actix_web::test]
async fn events_that_would_be_miscounted_are_rejected() {
    let gateway = TestGateway::new();
    let cases = json!([
        [SHOP, {"order_id": {"id": 1}}, "order_id"],
        [SHOP, {"order_id": true}, "order_id"],
        [SHOP, {"order_id": " "}, "order_id"],
        [SHOP, {"order_id": "undefined"}, "order_id"],
        [SHOP, {"order_id": "1".repeat(257)}, "order_id"],
        [SHOP, {"name": "refund", "order_id": 1, "revenue": {"amount": 5}}, "revenue"],
        [SHOP, {"name": "refund", "order_id": 1, "items": [7]}, "items"],
        [SHOP, {"name": "refund", "order_id": 1, "items": [{}]}, "items"],
        [SHOP, {"name": "identify", "user_id": {}}, "user_id"],
        ["older.example", {"order_id": 1}, "order_id"],
        ["older.example", {"name": "refund", "order_id": 1}, "order_id"],
        ["older.example", {"name": "identify", "user_id": 1}, "user_id"],
    ]);
    let cases: Vec<(String, Value, String)> = serde_json::from_value(cases).unwrap();
    let mut messages = Vec::new();
    for (site, fields, field) in cases {
        for route in [Route::Beacon, Route::Batch] {
            let error = gateway
                .deliver(route, &site, &[], &fields)
                .await
                .unwrap_err();
            assert!(
                error.starts_with(&format!("{field}: ")),
                "{route:?} {fields}: {error}"
            );
            messages.push(format!("{route:?} {site} => {error}"));
        }
    }
    ringtail_testkit::assert_wording("miscounted_events", messages.join("\n"));
}

#[actix_web::test]
async fn extras_are_left_out_until_all_nodes_support_them() {
    let fields = json!({
        "name": "view_item", "order_id": 1, "items": [{"id": 1}], "revenue": dollars(json!(1)),
        "title": "Pan", "search_term": "pan", "vitals": {"cls": 0},
    });
    let found = send(&TestGateway::new(), "older.example", &fields)
        .await
        .unwrap();
    assert_eq!((found.event.extras, found.event.revenue), (None, None));
    assert_eq!(
        found.left_out,
        "order_id, items, rate, title, search_term, vitals"
    );
}
