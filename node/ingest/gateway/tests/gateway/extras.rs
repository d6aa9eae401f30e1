//! Orders, items, rates, titles, search terms and Web Vitals on both JSON routes.

use ringtail_proto::{EventFlags, Presence, SiteId};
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
        [{"id": 7, "quantity": 1.5, "price": 4}, ["7", "", 6_000_000, 1], ""],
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
        [SHOP, {"name": "refund", "order_id": " "}, "order_id"],
        [SHOP, {"name": "refund", "order_id": "undefined"}, "order_id"],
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

#[actix_web::test]
async fn order_fields_are_limited_and_invalid_ones_are_reported() {
    let gateway = TestGateway::new();
    let cases = json!([
        [{"status": "cancelled", "coupon": " A1 ", "tax": "1.50"}, {"status": "cancelled", "coupon": "A1", "tax_micros": 1_500_000}, ""],
        [{"discount": -2, "refunded": 3}, {"discount_micros": 2_000_000, "refunded_micros": 3_000_000}, ""],
        [{"updated_at": "2999-01-01T00:00:00Z"}, {"updated_ms": crate::support::NOW}, ""],
        [{"status": "lost", "shipping": 4}, {"shipping_micros": 4_000_000}, "order"],
        [{"coupon": "x".repeat(257), "tax": 1_000_000_001}, {}, "order"],
        [{"other_ids": ["2"]}, {}, "order"],
        [{"tax": "much", "updated_at": "soon"}, null, "order"],
        [{"document": "a"}, null, "order"],
        ["cancelled", null, "order"],
    ]);
    for case in cases.as_array().unwrap() {
        let fields = json!({"name": "purchase", "order_id": 1, "order": case[0]});
        let found = send(&gateway, SHOP, &fields).await.unwrap();
        assert_eq!(
            json!([case[0], found.extras()["order"], found.left_out]),
            *case
        );
    }
    let update = json!({"name": "order_update", "order_id": 1, "order": {"status": "lost"}});
    assert!(
        gateway
            .deliver(Route::Batch, SHOP, &[], &update)
            .await
            .is_err()
    );
}

#[actix_web::test]
async fn a_stated_presence_needs_level_9() {
    let gateway = TestGateway::new();
    let stated = |name| json!({"name": "mail", "presence": name});
    for (name, flags, left_out) in [
        ("absent", Presence::Absent.flags(), ""),
        ("away", 0, "presence"),
    ] {
        let found = send(&gateway, SHOP, &stated(name)).await.unwrap();
        assert_eq!(
            (
                found.event.flags.0 & EventFlags::STATED_PRESENCE,
                &*found.left_out
            ),
            (flags, left_out)
        );
    }
    for fields in [
        stated("absent"),
        json!({"name": "order_update", "order_id": 1}),
    ] {
        let error = gateway
            .deliver(Route::Batch, "level8.example", &[], &fields)
            .await
            .err()
            .unwrap();
        assert!(error.contains("upgrade"), "{error}");
    }
}

#[actix_web::test]
async fn a_site_can_accept_sales_only_with_a_key() {
    let gateway = TestGateway::new();
    let sale = async |name, order_id| {
        let fields = json!({"name": name, "order_id": order_id, "revenue": dollars(Value::Null)});
        gateway
            .deliver(Route::Batch, "keyed.example", &[], &fields)
            .await
    };
    assert_eq!(
        sale("purchase", "1").await.unwrap().extras()["order"],
        json!({"is_visit_only": true})
    );
    let tip = sale("tip", "").await.unwrap();
    assert_eq!((tip.event.revenue, &*tip.left_out), (None, "revenue"));
    for name in ["refund", "order_update"] {
        assert!(
            sale(name, "1")
                .await
                .err()
                .unwrap()
                .contains("key_required")
        );
    }
}

#[actix_web::test]
async fn placeholders_are_removed_and_a_widely_shared_id_is_reported() {
    let gateway = TestGateway::new();
    let deliver = async |fields| {
        gateway
            .deliver(Route::Batch, SHOP, &[], &fields)
            .await
            .unwrap()
    };
    let sale = || json!({"name": "purchase", "visitor": "undefined", "user_id": 0, "order_id": "(not set)"});
    let (one, other) = (deliver(sale()).await, deliver(sale()).await);
    assert_eq!(
        (
            one.event.user_id.as_deref(),
            one.event.flags.has_lasting_visitor()
        ),
        (None, false)
    );
    assert_eq!(one.left_out, "visitor, user_id, order_id");
    assert_ne!(one.extras()["order_id"], other.extras()["order_id"]);
    for (user, devices, expected) in [("kim", 20, None), ("logged-out", 120, Some("logged-out"))] {
        for device in 0..devices {
            deliver(json!({"visitor": format!("v{device}"), "user_id": user})).await;
        }
        assert_eq!(gateway.gateway.shared_id(SiteId(6)).as_deref(), expected);
    }
}

#[actix_web::test]
async fn an_event_without_a_key_cannot_take_the_id_of_a_sale_that_needs_one() {
    let (gateway, fields) = (TestGateway::new(), json!({"name": "renewal", "id": "1002"}));
    let keyed_id = ringtail_gateway::parse_event_id("1002", "renewal").unwrap();
    for (site, is_same) in [(SHOP, true), ("keyed.example", false)] {
        let found = gateway
            .deliver(Route::Batch, site, &[], &fields)
            .await
            .unwrap();
        assert_eq!(found.event.id == keyed_id, is_same, "{site}");
    }
}
