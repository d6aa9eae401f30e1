use serde_json::json;

use super::*;

fn batch(events: Value) -> TestRequest {
    let mut events = events;
    for event in events.as_array_mut().unwrap() {
        event["aid"] = json!("example");
    }
    post(
        "/com.snowplowanalytics.snowplow/tp2",
        json!({"schema": "iglu:x", "data": events}),
    )
}

fn described(name: &str, data: Value) -> Value {
    json!({"schema": format!("iglu:com.example/{name}/jsonschema/1-0-0"), "data": data})
}

fn payload(name: &str, data: Value) -> String {
    described("unstruct_event", described(name, data)).to_string()
}

#[actix_web::test]
async fn flat_events_and_the_older_sale_are_read() {
    let request = batch(json!([
        {"e": "pv", "duid": "a", "url": "https://example.com/", "page": "Home", "ua": BROWSER, "ip": "77.0.0.1"},
        {"e": "pp", "duid": "a", "url": "https://example.com/", "pp_may": "300", "vp": "800x700", "ds": "800x2000"},
        {"e": "se", "duid": "a", "uid": "u", "se_ca": "Shop", "se_ac": "add_to_cart", "se_va": "19.9"},
        {"e": "tr", "duid": "a", "tr_id": "7", "tr_tt": "19.9", "tr_cu": "EUR"},
        {"e": "ti", "duid": "a", "ti_id": "7", "ti_sk": "M", "ti_pr": "19.9", "ti_qu": "1"},
        {"e": "tr", "duid": "a", "tr_id": "8", "tr_tt": "1"},
        {"e": "ad", "duid": "a"},
    ]));
    let sent = TestGateway::new().exchange(request).await;
    assert_eq!(
        (sent.status, sent.header("x-ringtail-dropped")),
        (200, "malformed")
    );
    assert_eq!(
        sent.lines(),
        [
            "pageview / visitor=a title=Home",
            "engagement / visitor=a scroll=50",
            "add_to_cart visitor=a user=u category:Shop value:19.9",
            "purchase visitor=a 19.9 EUR order=7 [M|||1x19.9]",
            "transaction_item visitor=a [M|||1x19.9] order_id:7 passive",
            "purchase visitor=a 1 XXX order=8",
        ]
    );
    assert_eq!(
        (&*sent.event(0).geo.country, &*sent.event(0).client.browser),
        ("DE", "Firefox")
    );
}

#[actix_web::test]
async fn self_describing_events_take_their_sale_and_visitor_from_contexts() {
    let contexts = |list: Value| described("contexts", list).to_string();
    let action = |kind: &str| payload("snowplow_ecommerce_action", json!({"type": kind}));
    let mug = described(
        "product",
        json!({"id": "M", "price": 19.9, "currency": "EUR"}),
    );
    let cart = described("cart", json!({"total_value": 19.9, "currency": "EUR"}));
    let order = described(
        "transaction",
        json!({"transaction_id": "7", "revenue": 25, "currency": "EUR"}),
    );
    let refund = described(
        "refund",
        json!({"transaction_id": "7", "refund_amount": 5, "currency": "EUR"}),
    );
    let session = described("client_session", json!({"userId": "b"}));
    let request = batch(json!([
        {"e": "ue", "duid": "a", "ue_pr": action("add_to_cart"), "co": contexts(json!([mug, cart]))},
        {"e": "ue", "duid": "a", "ue_px": base64(action("transaction")), "cx": base64(contexts(json!([mug, order])))},
        {"e": "ue", "duid": "a", "ue_pr": action("refund"), "co": contexts(json!([refund]))},
        {"e": "ue", "duid": "a", "ue_pr": payload("video_play", json!({"id": 4})), "co": "broken"},
        {"e": "ue", "ue_pr": payload("screen_view", json!({"name": "Home"})), "co": contexts(json!([session]))},
        {"e": "se", "se_ac": "Tap", "cx": base64(contexts(json!([session])))},
        {"e": "ue", "duid": "a", "ue_px": "broken"},
    ]));
    let sent = TestGateway::new().exchange(request).await;
    assert_eq!(sent.header("x-ringtail-dropped"), "malformed");
    assert_eq!(
        sent.lines(),
        [
            "add_to_cart visitor=a [M|||1x19.9]",
            "purchase visitor=a 25 EUR order=7 [M|||1x19.9]",
            "refund visitor=a 5 EUR order=7",
            "video_play visitor=a id:4",
            "pageview /Home visitor=b",
            "Tap visitor=b",
        ]
    );
}

#[actix_web::test]
async fn a_true_time_is_not_corrected_for_skew() {
    let harness = TestGateway::new();
    let clock = format!(
        "/i?aid=example&e=se&se_ac=x&duid=a&dtm={}&stm={}",
        NOW - 900_000,
        NOW - 890_000
    );
    let sent = harness.exchange(get(&clock)).await;
    assert_eq!(
        (sent.ages(), sent.header("content-type")),
        (vec![10], "image/gif")
    );
    assert_eq!(
        harness
            .exchange(get(&format!("{clock}&ttm={}", NOW - 30_000)))
            .await
            .ages(),
        [30]
    );
}
