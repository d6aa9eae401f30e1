use serde_json::json;

use super::*;

#[actix_web::test]
async fn a_batch_has_calls_of_every_type() {
    let page = json!({"url": "https://example.com/mug", "referrer": "https://www.google.com/"});
    let mug = json!({"product_id": "M", "sku": "S", "name": "Mug", "price": 19.9});
    let body = json!({"context": {"userAgent": BROWSER}, "batch": [
        {"type": "page", "anonymousId": "a", "name": "Mug", "properties": {"path": "/mug", "tier": 2}, "context": {"page": page}},
        {"type": "page", "anonymousId": "a", "name": "Pricing", "context": {"campaign": {"source": "radio", "name": "a&b"}}},
        {"type": "screen", "anonymousId": "a", "name": "Home"},
        {"type": "identify", "anonymousId": "a", "userId": "u", "traits": {"email": "u@example.com"}},
        {"type": "identify", "anonymousId": "a", "userId": null},
        {"type": "alias", "previousId": "b", "userId": "u"},
        {"type": "group", "userId": "u", "groupId": "g"},
        {"type": "track", "anonymousId": "a", "event": "Product Added", "properties": mug},
        {"type": "track", "anonymousId": "a", "event": "Checkout Started", "properties": {"order_id": 7, "revenue": 9}},
        {"type": "track", "userId": "u", "event": "Order Completed",
         "properties": {"order_id": 7, "total": 25, "revenue": 19.9, "currency": "eur", "products": [mug]}},
        {"type": "track", "userId": "u", "event": "Order Refunded", "properties": {"order_id": 7, "total": 5}},
        {"type": "track", "anonymousId": "a", "event": "Banner Seen", "properties": {"nonInteraction": 1}},
        {"type": "track", "anonymousId": "a"},
        {"type": "fly"},
    ]});
    let request = post("/v1/batch", body)
        .insert_header(("authorization", format!("Basic {}", base64("example:"))));
    let harness = TestGateway::new();
    let sent = harness.exchange(request).await;
    assert_eq!((sent.status, sent.json()), (200, json!({"success": true})));
    assert_eq!(
        sent.lines(),
        [
            "pageview /mug visitor=a from=Google title=Mug tier:2",
            "pageview /Pricing visitor=a from=radio//a&b title=Pricing",
            "pageview /Home visitor=a",
            "identify visitor=a user=u",
            "identify visitor=b user=u former=b",
            "add_to_cart visitor=a [M|Mug||1x19.9] name:Mug price:19.9 product_id:M sku:S",
            "begin_checkout visitor=a order_id:7 revenue:9",
            "purchase user=u 19.9 EUR order=7 [M|Mug||1x19.9] total:25",
            "refund user=u 5 USD order=7",
            "Banner Seen visitor=a nonInteraction:1 passive",
        ]
    );
    assert_eq!(&*sent.event(0).client.browser, "Firefox");
    assert_eq!(harness.setup_check(1), ["2 malformed"]);
}

#[actix_web::test]
async fn a_single_call_takes_its_type_from_the_path_and_its_key_from_anywhere() {
    let harness = TestGateway::new();
    for (uri, key) in [("/v1/t", "example"), ("/v1/track?writeKey=example", "")] {
        let body = json!({"writeKey": key, "anonymousId": "a", "event": "Signup"});
        let request = post(uri, body).insert_header(("authorization", "Basic junk"));
        assert_eq!(
            harness.exchange(request).await.lines(),
            ["Signup visitor=a"]
        );
    }
}

#[actix_web::test]
async fn a_regrouped_retry_from_a_wrong_clock_has_the_same_ids_and_times() {
    let harness = TestGateway::new();
    let event = |id: &str| json!({"type": "track", "event": "x", "anonymousId": id, "messageId": id, "originalTimestamp": "2020-01-01T00:00:00Z"});
    let batch = |sent_at: &str, events: Value| {
        post(
            "/v1/batch",
            json!({"writeKey": "example", "sentAt": sent_at, "batch": events}),
        )
    };
    let first = harness
        .exchange(batch(
            "2020-01-01T00:00:10Z",
            json!([event("a"), event("b")]),
        ))
        .await;
    let second = harness
        .exchange(batch("2020-01-01T00:00:10Z", json!([event("b")])))
        .await;
    assert_eq!(first.ages(), [10, 10]);
    assert_eq!(first.ids()[1..], second.ids());
    assert_ne!(first.ids()[0], first.ids()[1]);
}

#[actix_web::test]
async fn the_settings_direct_the_browser_to_this_host() {
    let harness = TestGateway::new();
    for (host, protocol) in [("stats.example.org", "https"), ("127.0.0.1:8000", "http")] {
        let request = from_browser(get("/v1/projects/KEY/settings")).insert_header(("host", host));
        let sent = harness.exchange(request).await;
        assert_eq!(
            sent.header("access-control-allow-origin"),
            "https://example.com"
        );
        assert_eq!(
            sent.json()["integrations"]["Segment.io"],
            json!({"apiKey": "KEY", "apiHost": format!("{host}/v1"), "protocol": protocol})
        );
    }
    let source = harness
        .exchange(get("/sourceConfig/?writeKey=KEY"))
        .await
        .json()["source"]
        .take();
    assert_eq!(
        (&source["id"], &source["destinations"]),
        (&json!("KEY"), &json!([]))
    );
}

#[actix_web::test]
async fn cancellations_and_updates_name_their_order() {
    let harness = TestGateway::new();
    let mut found = Vec::new();
    for name in ["Order Cancelled", "Order Updated"] {
        let properties = json!({"order_id": "7", "total": 30});
        let call = json!({"writeKey": "example", "anonymousId": "a", "event": name, "properties": properties});
        let lines = harness.exchange(post("/v1/t", call)).await.lines();
        found.extend(lines.into_iter().filter(|line| line.contains("order=7")));
    }
    let [cancellation, update] = found.try_into().unwrap();
    assert!(
        cancellation.starts_with("Order Cancelled"),
        "{cancellation}"
    );
    assert!(
        update.starts_with("order_update visitor=a 30 USD"),
        "{update}"
    );
}

#[actix_web::test]
async fn a_copy_within_a_batch_does_not_move_the_next_event() {
    let call = |id, time| json!({"type": "track", "messageId": id, "anonymousId": "a", "event": "Tap", "timestamp": time});
    let calls = [call("x", NOW - 9), call("x", NOW - 9), call("y", NOW - 8)];
    let batch = json!({"writeKey": "example", "batch": calls});
    let sent = TestGateway::new().exchange(post("/v1/batch", batch)).await;
    assert_eq!(sent.event(2).time.map(|time| time.0), Some(NOW - 8));
}

#[actix_web::test]
async fn an_update_in_any_spelling_is_an_event_and_a_change() {
    let properties = json!({"order_id": "7", "total": 120, "nonInteraction": true});
    let call = json!({"writeKey": "example", "anonymousId": "a", "event": "order_updated", "properties": properties});
    let sent = TestGateway::new().exchange(post("/v1/t", call)).await;
    let [event, update]: [String; 2] = sent.lines().try_into().unwrap();
    assert!(event.starts_with("order_updated visitor=a"), "{event}");
    assert!(
        update.starts_with("order_update visitor=a 120 USD order=7"),
        "{update}"
    );
}

#[actix_web::test]
async fn an_order_without_an_id_is_a_duplicate_only_as_a_retry_or_a_reload() {
    let harness = TestGateway::new();
    let order = |key: &str, user: &str, time: i64| {
        let properties = json!({"order_id": "7", "total": 100});
        let call = json!({"writeKey": key, "anonymousId": "a", "userId": user, "timestamp": time,
            "event": "Order Completed", "properties": properties});
        post("/v1/t", call)
    };
    let id = async |request: TestRequest| harness.exchange(request).await.ids()[0];
    let first = id(order("writer-2", "", NOW - 9)).await;
    assert_eq!(id(order("writer-2", "", NOW - 9)).await, first);
    assert_ne!(id(order("writer-2", "", NOW)).await, first);
    assert_ne!(id(order("writer-2", "u", NOW - 9)).await, first);
    assert_eq!(
        id(from_browser(order("example", "", NOW - 9))).await,
        id(from_browser(order("example", "", NOW))).await
    );
}
