//! Tests of how real nodes identify the senders of beacons and handle their fields.

use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
};

use anyhow::ensure;
use reqwest::Method;
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::support::{TestNode, http_client, wait_for};

const BROWSER: &str = "Mozilla/5.0 (X11; Linux x86_64; rv:127.0) Gecko/20100101 Firefox/127.0";

async fn add_shop(node: &TestNode) {
    let site = json!({"domain": "shop.test"});
    node.admin(Method::POST, "/api/v1/sites", site).await;
}

/// Sends a beacon with extra headers and returns the response status.
async fn beacon(node: &TestNode, body: &Value, headers: &[(&str, &str)]) -> u16 {
    let client = http_client();
    let mut request = client
        .post(format!("{}/api/event", node.http))
        .header("user-agent", BROWSER)
        .body(body.to_string());
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    request.send().await.unwrap().status().as_u16()
}

/// Waits until the events are counted. A beacon is acknowledged once it is durable, shortly before it is counted.
async fn wait_for_count(node: &TestNode, name: &str, events: u64) {
    let query = json!({
        "site_id": "shop.test", "metrics": ["events"], "date_range": "day", "filters": [["is", "event:name", [name]]],
    });
    wait_for(async || {
        ensure!(
            node.metrics(query.clone()).await[0].as_u64() >= Some(events),
            "fewer than {events} events named {name}"
        );
        Ok(())
    })
    .await;
}

async fn metrics_of_today(node: &TestNode, metrics: &[&str]) -> Value {
    let query = json!({"site_id": "shop.test", "metrics": metrics, "date_range": "day"});
    node.metrics(query).await
}

fn view() -> Value {
    json!({"n": "pageview", "u": "https://shop.test/"})
}

#[tokio::test]
async fn untrusted_proxy_is_reported_to_administrators() {
    let (node, log) = TestNode::start_logged();
    add_shop(&node).await;
    for visitor in ["8.8.8.8", "1.1.1.1"] {
        let headers = [("x-forwarded-for", visitor)];
        assert_eq!(beacon(&node, &view(), &headers).await, 202);
    }
    wait_for_count(&node, "pageview", 2).await;
    assert_eq!(
        metrics_of_today(&node, &["visitors", "pageviews"]).await,
        json!([1, 2])
    );
    let log = std::fs::read_to_string(log.path()).unwrap();
    assert_eq!(log.matches("X-Forwarded-For").count(), 1, "{log}");
    let status = String::from_utf8(node.cli(&["status"]).stdout).unwrap();
    assert!(status.contains("trusted_proxies: 127.0.0.1"), "{status}");
    let sites = node.admin(Method::GET, "/api/v1/sites", json!({})).await;
    assert_eq!(sites["overlooked_proxies"], json!(["127.0.0.1"]));
    let key = json!({"site": "shop.test", "scope": "read"});
    let key = node.admin(Method::POST, "/api/v1/keys", key).await;
    let (_, sites) = node
        .send(Method::GET, "/api/v1/sites", key["secret"].as_str(), "")
        .await;
    assert_eq!(sites["overlooked_proxies"], Value::Null);
}

#[tokio::test]
async fn proxy_protocol_distinguishes_visitors() {
    let environment = [
        ("RINGTAIL_TRUSTED_PROXIES", "[127.0.0.0/8]"),
        ("RINGTAIL_PROXY_PROTOCOL", "true"),
    ];
    let node = TestNode::in_process_with(&environment);
    add_shop(&node).await;
    let version_2 =
        b"\r\n\r\n\0\r\nQUIT\n\x21\x11\x00\x0c\x01\x01\x01\x01\x7f\0\0\x01\x12\x67\0\x50";
    let headers = [
        b"PROXY TCP4 8.8.8.8 127.0.0.1 4711 80\r\n".as_slice(),
        version_2,
        b"",
    ];
    for header in headers {
        let address = node.http.strip_prefix("http://").unwrap();
        let mut proxy = TcpStream::connect(address).unwrap();
        let body = view().to_string();
        let request = format!(
            "POST /api/event HTTP/1.1\r\nhost: x\r\nuser-agent: {BROWSER}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        proxy
            .write_all(&[header, request.as_bytes()].concat())
            .unwrap();
        let mut response = String::new();
        proxy.read_to_string(&mut response).unwrap();
        assert!(response.starts_with("HTTP/1.1 202"), "{response}");
    }
    wait_for_count(&node, "pageview", 3).await;
    assert_eq!(
        metrics_of_today(&node, &["visitors", "pageviews"]).await,
        json!([3, 3])
    );
}

#[tokio::test]
async fn invalid_fields_are_reported_without_dropping_the_event() {
    let node = TestNode::in_process();
    add_shop(&node).await;
    for money in [
        json!({"amount": 56.99999999999999, "currency": "USD"}),
        json!({"amount": "$1,000.00", "currency": "USD"}),
        json!({"amount": "plenty", "currency": "USD"}),
        json!({}),
    ] {
        let purchase = json!({"n": "Purchase", "u": "https://shop.test/", "$": money});
        assert_eq!(beacon(&node, &purchase, &[]).await, 202);
    }
    wait_for_count(&node, "Purchase", 4).await;
    let totals = metrics_of_today(&node, &["events", "total_revenue"]).await;
    assert_eq!(
        (&totals[0], &totals[1]["value"]),
        (&json!(4), &json!(1057.0))
    );
    let status = node.admin(Method::GET, "/api/v1/status", json!({})).await;
    assert_eq!(status["collecting"]["left_out"], json!({"revenue": 1}));
}

#[tokio::test]
async fn order_number_deduplicates_and_finds_an_event() {
    let node = TestNode::in_process();
    add_shop(&node).await;
    for name in ["Purchase", "Purchase", "Refund"] {
        let event = json!({"n": name, "u": "https://shop.test/", "id": 1001});
        assert_eq!(beacon(&node, &event, &[]).await, 202);
    }
    wait_for_count(&node, "Refund", 1).await;
    assert_eq!(metrics_of_today(&node, &["events"]).await, json!([2]));
    let look_up = ["event", "1001", "--site", "shop.test"];
    let found = node.cli(&[look_up.as_slice(), &["--name", "Purchase"]].concat());
    let found = String::from_utf8(found.stdout).unwrap();
    assert!(found.contains("accepted"), "{found}");
    let nameless = node.cli(&look_up);
    let stderr = String::from_utf8(nameless.stderr).unwrap();
    assert_wording("event_without_name", &stderr);
}
