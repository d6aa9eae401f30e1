use serde_json::json;

use super::*;

fn batch(events: Value) -> Value {
    json!({"api_key": "example", "events": events})
}

#[actix_web::test]
async fn events_and_sales_are_read_on_both_paths() {
    let page = json!({"[Amplitude] Page Location": "https://example.com/?utm_source=radio", "[Amplitude] Page URL": "https://example.com/", "[Amplitude] Page Counter": 1});
    let line = |product: &str, price: f64| json!({"order_id": "7", "$productId": product, "$price": price, "$quantity": 3, "$currency": "EUR"});
    let body = batch(json!([
        {"device_id": "a", "event_type": "session_start"},
        {"device_id": "a", "event_type": "$identify", "user_properties": {"$set": {"utm_source": "EMPTY"}}},
        {"device_id": "a", "event_type": "[Amplitude] Page Viewed", "ip": "$remote", "event_properties": page},
        {"device_id": "a", "user_id": "u", "event_type": "$identify"},
        {"device_id": "a", "event_type": "revenue_amount", "event_properties": line("M", 19.9)},
        {"device_id": "a", "event_type": "revenue_amount", "event_properties": line("P", 0.1)},
        {"device_id": "a", "event_type": "revenue_amount", "event_properties": line("P", -0.1)},
        {"device_id": "a", "event_type": "Upgraded", "revenue": 5, "event_properties": {"price": 7}},
        {"device_id": "a", "event_type": "Product Added", "price": 7, "quantity": 1, "productId": "M"},
        {"device_id": "a", "event_type": "Late", "time": "yesterday"},
    ]));
    let harness = TestGateway::new();
    for path in ["/2/httpapi", "/batch"] {
        let sent = harness.exchange(post(path, &body)).await;
        assert_eq!(
            sent.json(),
            json!({"code": 200, "events_ingested": 9, "server_upload_time": NOW})
        );
        assert_eq!(
            sent.lines(),
            [
                "pageview / visitor=a from=radio",
                "identify visitor=a user=u",
                "purchase visitor=a 59.7 EUR order=7 [M|||3x19.9]",
                "purchase visitor=a 0.3 EUR order=7 [P|||3x0.1]",
                "refund visitor=a 0.3 EUR order=7 [P|||3x-0.1]",
                "Upgraded visitor=a 5 USD price:7",
                "add_to_cart visitor=a [M|||1x7]",
            ]
        );
        assert_eq!(
            (&*sent.event(0).geo.country, &*sent.event(1).geo.country),
            ("US", "")
        );
    }
}

#[actix_web::test]
async fn equal_insert_ids_of_two_devices_are_two_events() {
    let event = |device: &str| json!({"device_id": device, "event_type": "x", "insert_id": "1"});
    let body = batch(json!([event("a"), event("b"), event("a")]));
    let ids = TestGateway::new()
        .exchange(post("/2/httpapi", body))
        .await
        .ids();
    assert!(ids[0] != ids[1] && ids[0] == ids[2]);
}

#[actix_web::test]
async fn a_permanent_refusal_has_the_fields_that_stop_the_retries() {
    let harness = TestGateway::new();
    let unknown = json!({"api_key": "nobody", "events": [{"event_type": "x"}]});
    let refusal = harness.exchange(post("/batch", unknown)).await.json();
    assert_eq!(refusal["code"], 401);
    assert!(
        refusal["error"]
            .as_str()
            .unwrap()
            .starts_with("Invalid API key")
    );
    let refusal = harness.exchange(post("/2/httpapi", "{}")).await.json();
    assert_eq!(
        (&refusal["code"], &refusal["missing_field"]),
        (&json!(400), &json!("events"))
    );
    assert_eq!(
        harness.exchange(get("/config/KEY")).await.json(),
        json!({"configs": {}})
    );
}

#[actix_web::test]
async fn the_form_of_the_legacy_sdks_is_read() {
    let slow_clock = NOW - 86_400_000;
    let events = json!([
        {"device_id": "a", "event_type": "Played", "uuid": "1", "timestamp": slow_clock - 3_000},
        {"device_id": "a", "event_type": "revenue_amount", "api_properties": {"price": 2, "quantity": 3}},
    ]);
    let (events, sent_at) = (events.to_string(), slow_clock.to_string());
    let harness = TestGateway::new();
    let mut ids = Vec::new();
    for (path, key, list, country) in [
        ("/", "client", "e", "US"),
        ("/httpapi", "api_key", "event", ""),
    ] {
        let body = form(&[(key, "example"), (list, &events), ("upload_time", &sent_at)]);
        let sent = harness.exchange(post(path, body)).await;
        assert_eq!((sent.status, &*sent.body), (200, b"success".as_slice()));
        assert_eq!(
            sent.lines(),
            ["Played visitor=a", "purchase visitor=a 6 USD"]
        );
        assert_eq!((sent.ages()[0], &*sent.event(0).geo.country), (3, country));
        ids.push(sent.ids()[0]);
    }
    assert_eq!(ids[0], ids[1]);
    let preflight = from_browser(request(Method::OPTIONS, "/"));
    assert_eq!(harness.exchange(preflight).await.status, 204);
    assert_eq!(
        harness.exchange(post("/", "client=example")).await.status,
        400
    );
    // The dashboard's route can still match.
    assert_eq!(harness.exchange(get("/")).await.status, 404);
}

#[actix_web::test]
async fn equal_lines_of_an_order_all_count() {
    let sale = |id: &str, field: &str| json!({"device_id": "a", "event_type": "revenue_amount", "insert_id": id, "event_properties": {"order_id": 7, field: 2}});
    let body = batch(json!([
        sale("x", "$price"),
        sale("y", "$price"),
        sale("z", "$revenue")
    ]));
    let sent = TestGateway::new().exchange(post("/2/httpapi", body)).await;
    let is_line = |position| {
        let extras = sent.event(position).extras.as_deref().unwrap();
        let order = EventExtras::decode(extras.as_bytes()).unwrap().order;
        order.is_some_and(|order| order.is_line_amount)
    };
    assert_eq!([0, 1, 2].map(is_line), [true, true, false]);
    assert_ne!(sent.ids()[0], sent.ids()[1]);
    assert_eq!(
        sent.lines(),
        [
            "purchase visitor=a 2 USD order=7",
            "purchase visitor=a 2 USD order=7",
            "purchase visitor=a 2 USD order=7",
        ]
    );
}
