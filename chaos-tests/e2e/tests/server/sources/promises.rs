//! Tests that the guarantees of a real node hold for the protocol of each vendor.

use jiff::{SignedDuration, Timestamp};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::{
    numbers::{FIREFOX, node_with_site},
    site_settings::rows,
    support::{
        Host, TestNode,
        ring::{wait_for_latest_features, wait_until},
    },
};

const SITE: &str = "/api/v1/sites/shop.test";
/// A public id that is valid for all vendors.
const ID: &str = "G-SHOP";
const PAGE: &str = "https://shop.test/";
const VENDORS: [&str; 8] = [
    "amplitude",
    "ga4",
    "matomo",
    "mixpanel",
    "posthog",
    "segment",
    "snowplow",
    "umami",
];

async fn node_with_sources(host: Host) -> TestNode {
    let node = node_with_site(host, "UTC", &[]).await;
    wait_for_latest_features(&node).await;
    for vendor in VENDORS {
        let source = json!({"vendor": vendor, "public_id": ID});
        node.admin(Method::POST, &format!("{SITE}/sources"), source)
            .await;
    }
    node
}

/// Returns the path and body of a request with one event, which is named after the vendor. Equal arguments give a retry.
fn request(vendor: &str, time: Timestamp) -> (String, Value) {
    let (ms, id) = (time.as_millisecond(), format!("{vendor}-{time}"));
    #[rustfmt::skip]
    let (path, body) = match vendor {
        "amplitude" => ("/2/httpapi", json!({"api_key": ID, "events": [
            {"event_type": vendor, "device_id": "a", "insert_id": id, "time": ms}]})),
        "ga4" => ("/mp/collect?measurement_id=G-SHOP", json!({"client_id": "a", "timestamp_micros": ms * 1_000,
            "events": [{"name": vendor}]})),
        "matomo" => ("/matomo.php", json!({"requests": [
            format!("?idsite={ID}&rec=1&_id=a&e_c=shop&e_a={vendor}&url={PAGE}&cdt={}", time.as_second())]})),
        "mixpanel" => ("/track", json!([{"event": vendor, "properties":
            {"token": ID, "distinct_id": "a", "$insert_id": id, "time": ms}}])),
        "posthog" => ("/batch/", json!({"api_key": ID, "batch": [
            {"event": vendor, "distinct_id": "a", "uuid": id, "timestamp": time.to_string()}]})),
        "segment" => ("/v1/batch", json!({"writeKey": ID, "batch": [
            {"type": "track", "event": vendor, "anonymousId": "a", "messageId": id, "timestamp": time.to_string()}]})),
        "snowplow" => ("/com.snowplowanalytics.snowplow/tp2", json!({"data": [
            {"e": "se", "se_ac": vendor, "aid": ID, "duid": "a", "eid": id, "ttm": ms.to_string()}]})),
        "umami" => ("/api/send", json!({"type": "event", "payload":
            {"website": ID, "name": vendor, "url": PAGE, "userAgent": FIREFOX, "timestamp": time.as_second()}})),
        _ => panic!("no request is defined for {vendor}"),
    };
    (path.to_owned(), body)
}

async fn post(node: &TestNode, (path, body): (String, Value)) -> StatusCode {
    let response = node.send(Method::POST, &path, None, body.to_string());
    response.await.0
}

/// Sends one event in each protocol and expects success.
async fn send_all(node: &TestNode, time: Timestamp) {
    for vendor in VENDORS {
        let status = post(node, request(vendor, time)).await;
        assert!(status.is_success(), "{vendor}: {status}");
    }
}

/// Returns the number of events that the setup check lists for a reason.
async fn ignored(node: &TestNode, reason: &str) -> u64 {
    let path = format!("{SITE}/check");
    let check = node.admin(Method::GET, &path, Value::Null).await;
    let mut entries = check["ignored"].as_array().unwrap().iter();
    let entry = entries.find(|entry| entry["reason"] == reason);
    entry.map_or(0, |entry| entry["events"].as_u64().unwrap())
}

fn events_of_each_vendor(count: u64) -> Value {
    VENDORS.iter().map(|name| json!([name, count])).collect()
}

#[tokio::test]
async fn an_acknowledged_event_survives_a_crash_and_its_retry_counts_once() {
    let node = node_with_sources(Host::Process).await;
    let earlier = Timestamp::now() - SignedDuration::from_mins(5);
    send_all(&node, earlier).await;

    let node = TestNode::start_in(node.kill(), &[]);
    let counts = async || rows(&node, &["event:name"], "events").await;
    wait_until(async || counts().await == events_of_each_vendor(1)).await;
    send_all(&node, earlier).await;
    // The retries are applied before the last new event is.
    send_all(&node, earlier + SignedDuration::from_mins(1)).await;
    wait_until(async || counts().await[VENDORS.len() - 1][1] != 1).await;
    assert_eq!(counts().await, events_of_each_vendor(2));
}

#[tokio::test]
async fn the_setup_check_lists_events_that_are_too_late_or_over_the_quota() {
    let node = node_with_sources(Host::InProcess).await;
    send_all(
        &node,
        Timestamp::now() - SignedDuration::from_hours(31 * 24),
    )
    .await;
    wait_until(async || ignored(&node, "too_late").await == VENDORS.len() as u64).await;

    let quota = json!({"events_per_month": 1});
    node.admin(Method::PATCH, &format!("{SITE}/quota"), quota)
        .await;
    wait_until(async || {
        post(&node, request("segment", Timestamp::now())).await;
        ignored(&node, "over_quota").await > 0
    })
    .await;
    let before = ignored(&node, "over_quota").await;
    send_all(&node, Timestamp::now()).await;
    let dropped = ignored(&node, "over_quota").await - before;
    assert_eq!(dropped, VENDORS.len() as u64);
}

#[tokio::test]
async fn the_rate_limit_of_a_site_is_answered_with_503() {
    let node = node_with_sources(Host::InProcess).await;
    let quota = json!({"events_per_second": 1});
    node.admin(Method::PATCH, &format!("{SITE}/quota"), quota)
        .await;
    for vendor in VENDORS {
        let send = async || post(&node, request(vendor, Timestamp::now())).await;
        wait_until(async || send().await == StatusCode::SERVICE_UNAVAILABLE).await;
    }
    assert_eq!(ignored(&node, "rate_limited").await, VENDORS.len() as u64);
}

#[tokio::test]
async fn neither_the_id_nor_the_secret_of_a_source_is_a_key() {
    let node = node_with_sources(Host::InProcess).await;
    let (id, secret) = ("phc_public", "a-secret-of-the-old-product");
    let source = json!({"vendor": "posthog", "public_id": id, "secret": secret});
    node.admin(Method::POST, &format!("{SITE}/sources"), source)
        .await;
    let query = json!({"site_id": "shop.test", "date_range": "all", "metrics": ["events"]});
    let report = json!({"metrics": [{"name": "sessions"}]});
    for token in [id, secret] {
        let event = json!({"api_key": token, "event": "Signup", "distinct_id": "a"});
        assert_eq!(post(&node, ("/e/".to_owned(), event)).await, 200);
        for (method, path, body) in [
            (Method::POST, "/api/v2/query", &query),
            (
                Method::POST,
                "/v1beta/properties/shop.test:runRealtimeReport",
                &report,
            ),
            (Method::GET, SITE, &Value::Null),
            (Method::DELETE, SITE, &Value::Null),
        ] {
            let (status, _) = node.send(method, path, Some(token), body.to_string()).await;
            assert_eq!(status, StatusCode::UNAUTHORIZED, "{token}: {path}");
        }
    }
}

#[tokio::test]
async fn an_order_from_a_server_keeps_the_campaign_of_the_visit_before_the_login() {
    let node = node_with_sources(Host::InProcess).await;
    let landing = format!("{PAGE}?utm_source=radio");
    #[rustfmt::skip]
    let events = [
        json!({"event": "$pageview", "distinct_id": "device", "properties": {"$current_url": landing}}),
        json!({"event": "$identify", "distinct_id": "customer", "properties": {"$anon_distinct_id": "device"}}),
        json!({"event": "Order Completed", "distinct_id": "customer", "properties": {"order_id": 1, "revenue": 5}}),
    ];
    for event in events {
        let batch = json!({"api_key": ID, "batch": [event]});
        assert_eq!(post(&node, ("/batch/".to_owned(), batch)).await, 200);
    }
    let orders = async || rows(&node, &["visit:source"], "orders").await;
    wait_until(async || orders().await != json!([])).await;
    assert_eq!(orders().await, json!([["radio", 1]]));
    assert_eq!(rows(&node, &[], "visits").await, json!([[1]]));
}
