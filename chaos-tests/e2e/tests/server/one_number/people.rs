//! Small cases of people and their clicks that the generated shop does not have.

use jiff::Timestamp;
use reqwest::Method;
use serde_json::{Value, json};

use super::{PEOPLE_SQL, SITE, ask, number, send};
use crate::{
    erase::erasures::{cli, pass_grace_period, wait_for_state},
    numbers::node_with_site,
    sql,
    support::{Host, TestNode, ring::wait_for_latest_features, with_fields},
};

/// Starts a node and sends it events one second apart, each with or without a key. They are page views by default.
async fn node_with_events(events: &[(bool, Value)]) -> TestNode {
    let settings = [
        ("RINGTAIL_ARCHIVE", "own"),
        ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
    ];
    let node = node_with_site(Host::InProcess, "UTC", &settings).await;
    wait_for_latest_features(&node).await;
    node.admin(
        Method::PATCH,
        "/api/v1/sites/shop.test",
        json!({"client_ids": true}),
    )
    .await;
    let first = Timestamp::now().as_second() - 60;
    let events = (first..).zip(events).map(|(time, (has_key, fields))| {
        let event = json!({"name": "pageview", "url": "https://shop.test/", "time": time});
        (*has_key, with_fields(event, fields.clone()))
    });
    send(&node, &Vec::from_iter(events)).await;
    node
}

fn purchase(order_id: &str, fields: Value) -> Value {
    with_fields(
        json!({"name": "purchase", "order_id": order_id, "revenue": {"amount": 50, "currency": "EUR"}}),
        fields,
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn a_user_has_all_their_devices_and_every_campaign_click() {
    let click = |source: &str| json!({"visitor": "phone", "url": format!("https://shop.test/?utm_source={source}")});
    let node = node_with_events(&[
        (false, click("ads")),
        (false, click("coupon")),
        (false, click("ads")),
        (false, click("ads")),
        (false, purchase("A-1", click("coupon"))),
        (false, json!({"visitor": "phone", "user_id": "kim"})),
        (true, json!({"visitor": "laptop", "user_id": "kim"})),
        (false, json!({"visitor": "tablet"})),
    ])
    .await;
    let client = sql::connect(&node, &node.token()).await;
    assert_eq!(sql::rows(&client, PEOPLE_SQL).await, ["2 2 1"]);
    let of_buyer = "SELECT count(*) FROM visits JOIN orders USING (person)";
    assert_eq!(sql::rows(&client, of_buyer).await, ["2"]);

    let fields = json!({"date_range": "all", "dimension": "visit:source"});
    let found = ask(&node, "attribution", fields).await;
    let row = &found["rows"][0];
    let credit = |model: &str| number(&row[model]["conversions"]).unwrap();
    assert_eq!(row["label"], "ads", "{found}");
    assert_eq!(credit("last_touch"), 1.0, "{found}");
    assert!((credit("linear") - 2.0 / 3.0).abs() < 0.01, "{found}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_erasure_takes_the_orders_and_devices_of_the_buyer_only() {
    let node = node_with_events(&[
        // Kim repeats the order of a guest.
        (false, purchase("A-1", json!({"visitor": "tablet"}))),
        (true, purchase("A-1", json!({}))),
        (
            false,
            purchase("A-1", json!({"visitor": "laptop", "user_id": "kim"})),
        ),
        // Only the server names Kim as the buyer on the phone, and Bob repeats that order.
        (false, json!({"visitor": "phone"})),
        (false, purchase("A-2", json!({"visitor": "phone"}))),
        (true, purchase("A-2", json!({"user_id": "kim"}))),
        (true, purchase("A-2", json!({}))),
        (
            false,
            purchase("A-2", json!({"visitor": "desktop", "user_id": "bob"})),
        ),
    ])
    .await;
    let started = cli(
        &node,
        &["erase", "--site", SITE, "--user", "kim", "--detach"],
    );
    pass_grace_period(&node).await;
    wait_for_state(
        &node,
        &node.token(),
        started["id"].as_str().unwrap(),
        &["done"],
    )
    .await;
    let client = sql::connect(&node, &node.token()).await;
    let remaining = "SELECT order_id, count(*), count(user_id) FROM events GROUP BY 1 ORDER BY 1";
    assert_eq!(sql::rows(&client, remaining).await, ["A-1 2 0", "A-2 1 1"]);
}
