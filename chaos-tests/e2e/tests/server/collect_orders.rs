//! Tests that send orders and user ids over HTTP and gRPC, and read them back in reports.

use reqwest::{Method, StatusCode};
use ringtail_proto::wire::v1::{self, collector_client::CollectorClient};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::{
    numbers::{FIREFOX, node_with_site},
    site_settings::rows,
    sql,
    support::{Host, TestNode, http_client},
};

const SITE: &str = "/api/v1/sites/shop.test";

/// Sends an event as the tracker does in cookie mode.
async fn beacon(node: &TestNode, mut event: Value) -> StatusCode {
    event["u"] = json!("https://shop.test/?utm_source=radio");
    event["visitor"] = json!("cookie");
    let request = http_client().post(format!("{}/api/event", node.http));
    let request = request.header("user-agent", FIREFOX).json(&event);
    request.send().await.unwrap().status()
}

async fn batch(node: &TestNode, events: Value) -> Value {
    let body = json!({"site": "shop.test", "events": events});
    node.admin(Method::POST, "/api/v1/events", body).await
}

/// Sends events over gRPC without a key, as an app does.
async fn collect(node: &TestNode, events: Vec<v1::Event>) -> v1::CollectResponse {
    let mut client = CollectorClient::connect(node.grpc.clone()).await.unwrap();
    let request = v1::CollectRequest {
        site: "shop.test".to_owned(),
        events,
        sequence: 0,
    };
    client.collect(request).await.unwrap().into_inner()
}

async fn patch_status(node: &TestNode, patch: Value) -> StatusCode {
    let token = node.token();
    node.send(Method::PATCH, SITE, Some(&token), patch.to_string())
        .await
        .0
}

/// Like [`rows`], for one dimension and an amount.
async fn amounts(node: &TestNode, dimension: &str, metric: &str) -> Value {
    let rows = rows(node, &[dimension], metric).await;
    let rows = rows.as_array().unwrap().iter();
    rows.map(|row| json!([row[0], row[1]["long"]])).collect()
}

/// Returns an order of 201 cups at €1, with a rate of $1.50.
fn app_order(order_id: &str) -> v1::Event {
    let cup = v1::Item {
        name: "Cup".to_owned(),
        price: "1".to_owned(),
        ..v1::Item::default()
    };
    v1::Event {
        name: "purchase".to_owned(),
        visitor: "phone".to_owned(),
        user_id: "7".to_owned(),
        order_id: order_id.to_owned(),
        items: vec![cup; 201],
        revenue: Some(v1::Revenue {
            amount: "201".to_owned(),
            currency: "EUR".to_owned(),
            rate: "1.5".to_owned(),
        }),
        ..v1::Event::default()
    }
}

#[tokio::test]
async fn orders_from_a_browser_a_server_and_an_app_count_once() {
    let node = node_with_site(Host::InProcess, "UTC", &[]).await;
    assert_eq!(
        patch_status(&node, json!({"currency": "dollar"})).await,
        400
    );
    let command = "site set shop.test --client-ids true --currency usd";
    let output = node.cli(&command.split(' ').collect::<Vec<_>>());
    assert!(output.status.success(), "{output:?}");
    let site = node.admin(Method::GET, SITE, Value::Null).await;
    assert!(
        site["client_ids"] == true && site["currency"] == "USD",
        "{site}"
    );

    let dollars = |amount: u32| json!({"amount": amount, "currency": "USD"});
    let items = json!([{"name": "Pan", "price": 12, "quantity": 2}]);
    let order = json!({"n": "purchase", "order_id": 1, "$": dollars(24), "items": items});
    for event in [
        json!({"n": "pageview"}),
        json!({"n": "add_to_cart", "$": dollars(24), "items": items}),
        json!({"n": "identify", "user_id": 7}),
        order.clone(),
        order,
    ] {
        assert_eq!(beacon(&node, event).await, 202);
    }
    let events = json!([
        {"name": "purchase", "order_id": "1", "user_id": "7", "revenue": dollars(24)},
        {"name": "purchase", "order_id": "2", "user_id": "7", "revenue": dollars(10)},
        {"name": "refund", "order_id": "1", "revenue": dollars(4)},
    ]);
    let receipt = batch(&node, events).await;
    assert_eq!(receipt["accepted"], 3, "{receipt}");
    assert_eq!(
        rows(&node, &["visit:source"], "visits").await,
        json!([["radio", 1]])
    );
    for (metric, expected) in [("total_revenue", "$34.00"), ("net_revenue", "$30.00")] {
        assert_eq!(
            amounts(&node, "visit:source", metric).await,
            json!([["radio", expected]])
        );
    }

    let response = collect(&node, vec![app_order("3"), app_order(&"4".repeat(257))]).await;
    assert_eq!(response.left_out[0].parts, ["items"]);
    assert_wording("long_order_id", &response.dropped[0].error);
    assert_eq!(rows(&node, &[], "orders").await, json!([[3]]));
    assert_eq!(rows(&node, &[], "users").await, json!([[1]]));
    assert_eq!(
        amounts(&node, "item:name", "item_revenue").await,
        json!([["Cup", "$300.00"]]),
        "the items of a browser must not change an order with a key"
    );
    check_page_details(&node).await;
}

async fn check_page_details(node: &TestNode) {
    let event = |name: &str| v1::Event {
        name: name.to_owned(),
        url: "/search".to_owned(),
        visitor: "phone".to_owned(),
        ..v1::Event::default()
    };
    let view = v1::Event {
        title: "Results".to_owned(),
        search_term: "cup".to_owned(),
        ..event("pageview")
    };
    let engagement = v1::Event {
        vitals: Some(v1::Vitals {
            lcp: Some(1_200.0),
            inp: Some(f64::NAN),
            cls: None,
        }),
        ..event("engagement")
    };
    let response = collect(node, vec![view, engagement]).await;
    assert_eq!(response.left_out[0].parts, ["vitals"]);
    assert_eq!(
        rows(node, &["event:title", "event:search_term"], "pageviews").await,
        json!([["(none)", "(none)", 1], ["Results", "cup", 1]])
    );
    assert_eq!(
        rows(node, &[], "lcp_p75").await[0][0].as_f64(),
        Some(1_200.0)
    );
}

#[tokio::test]
async fn orders_and_their_settings_are_rejected_below_level_7() {
    let node = node_with_site(
        Host::InProcess,
        "UTC",
        &[("RINGTAIL_FEATURE_LEVEL_MAX", "6")],
    )
    .await;
    for patch in [json!({"client_ids": true}), json!({"currency": "USD"})] {
        assert_eq!(patch_status(&node, patch).await, 409);
    }
    let order = json!({"name": "purchase", "order_id": 1});
    let receipt = batch(&node, json!([order, {"name": "open", "title": "Home"}])).await;
    assert_eq!(receipt["dropped_by_reason"], json!({"upgrade_pending": 1}));
    assert_eq!(
        receipt["left_out"],
        json!([{"position": 1, "parts": ["title"]}])
    );
    assert_eq!(beacon(&node, order).await, 400);
    let response = collect(&node, vec![app_order("1")]).await;
    assert_eq!(response.dropped[0].reason, "upgrade_pending");
    assert_eq!(
        rows(&node, &["event:name"], "events").await,
        json!([["open", 1]])
    );
}

#[tokio::test]
async fn a_browser_supplies_only_the_visit_of_an_order_with_a_key() {
    let node = node_with_site(Host::InProcess, "UTC", &[]).await;
    assert_eq!(patch_status(&node, json!({"currency": "USD"})).await, 200);
    let pounds =
        |amount: u32, rate: Option<u32>| json!({"amount": amount, "currency": "GBP", "rate": rate});
    let events = json!([
        {"id": 1, "name": "purchase", "order_id": 1, "user_id": "guest", "revenue": pounds(30, None)},
        {"name": "refund", "order_id": 1, "revenue": pounds(10, None)},
        {"name": "refund", "order_id": 1, "revenue": ""},
    ]);
    let receipt = batch(&node, events).await;
    assert_eq!(receipt["dropped"].as_array().unwrap().len(), 1, "{receipt}");
    for event in [
        json!({"id": 1, "n": "purchase", "order_id": 1, "$": pounds(24, Some(2))}),
        json!({"n": "refund", "order_id": 1, "$": pounds(10, None)}),
    ] {
        assert_eq!(beacon(&node, event).await, 202);
    }
    // A batch is acknowledged once it and the earlier beacons are applied.
    batch(&node, json!([{"name": "identify", "user_id": "other"}])).await;
    assert_eq!(
        amounts(&node, "visit:source", "net_revenue").await,
        json!([["radio", "£20.00"]])
    );
    assert_eq!(
        rows(&node, &["visit:visitor_type"], "visits").await,
        json!([["(unknown)", 1]])
    );
}

#[tokio::test]
async fn a_sale_without_an_order_id_has_the_revenue_of_its_server_on_every_surface() {
    let node = node_with_site(Host::InProcess, "UTC", &[]).await;
    let dollars = |amount| json!({"amount": amount, "currency": "USD"});
    // The browser states no amount, a wrong one and the right one.
    for event in [
        json!({"n": "upgrade", "id": "1"}),
        json!({"n": "upgrade", "id": "2", "$": dollars(1), "p": {"plan": "free"}}),
        json!({"n": "upgrade", "id": "3", "$": dollars(50)}),
    ] {
        assert_eq!(beacon(&node, event).await, 202);
    }
    let sales = json!([
        {"name": "upgrade", "id": "1", "revenue": dollars(50)},
        {"name": "upgrade", "id": "2", "revenue": dollars(50), "props": {"plan": "pro"}},
        {"name": "upgrade", "id": "3", "revenue": dollars(50)},
    ]);
    for accepted in [2, 0] {
        assert_eq!(batch(&node, sales.clone()).await["accepted"], accepted);
    }
    assert_eq!(
        amounts(&node, "event:name", "total_revenue").await,
        json!([["repeated_order", null], ["upgrade", "$150.00"]])
    );

    let client = sql::connect(&node, &node.token()).await;
    let statement = "SELECT name, coalesce(props ->> 'plan', '-'), count(*), coalesce(sum(total_revenue), 0)::int FROM events GROUP BY 1, 2 ORDER BY 1, 2";
    for _ in ["from the log", "from the archive"] {
        assert_eq!(
            sql::rows(&client, statement).await,
            [
                "repeated_order pro 1 0",
                "upgrade - 3 100",
                "upgrade pro 1 50"
            ]
        );
        node.admin(Method::POST, "/api/v1/archive/seal", json!({}))
            .await;
    }
    let export = node.cli(&["export", "--site", "shop.test", "--json"]);
    let events = serde_json::Deserializer::from_slice(&export.stdout).into_iter::<Value>();
    let amounts = events.filter_map(|event| event.unwrap().get("counted_revenue").cloned());
    assert_eq!(Value::from_iter(amounts), json!(["50", "50", "50"]));
}

#[tokio::test]
async fn a_late_order_has_its_source_at_once() {
    let node = node_with_site(Host::InProcess, "UTC", &[]).await;
    let time = jiff::Timestamp::now() - jiff::SignedDuration::from_hours(5);
    let order = json!({"name": "purchase", "order_id": "A1", "time": time, "user_agent": FIREFOX, "url": "https://shop.test/?utm_source=radio"});
    batch(&node, json!([order])).await;
    let query = json!({"site_id": "shop.test", "date_range": "all", "metrics": ["orders"], "dimensions": ["visit:source"]});
    let response = node.admin(Method::POST, "/api/v2/query", query).await;
    assert_eq!(
        response["results"],
        json!([{"dimensions": ["radio"], "metrics": [1]}])
    );
}
