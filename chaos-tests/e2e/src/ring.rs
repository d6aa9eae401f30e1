//! Several real nodes as one ring, and one site that they count.

use std::time::Duration;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::{PARTITIONS, TestNode};

pub const SITE: &str = "ring.test";
pub const BROWSER: &str = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/142.0.0.0 Safari/537.36";
/// Nothing here takes longer, or something is wrong.
pub const PATIENCE: Duration = Duration::from_secs(60);
/// Between two looks at something that takes its time.
pub const LOOK: Duration = Duration::from_millis(50);

/// Waits until the ring, as this node knows it, is as described.
pub async fn until_ring(
    node: &TestNode,
    token: &str,
    what: &str,
    is_so: impl Fn(&Value) -> bool,
) -> Value {
    let begin = Instant::now();
    loop {
        let (status, ring) = node
            .send(Method::GET, "/api/v1/ring", Some(token), "")
            .await;
        if status.is_success() && is_so(&ring) {
            return ring;
        }
        assert!(begin.elapsed() < PATIENCE, "not {what}: {ring:#}");
        sleep(LOOK).await;
    }
}

/// A ring takes a moment to use all that its nodes know.
pub async fn until_all_is_used(node: &TestNode) {
    until_ring(node, &node.token(), "all known is used", |ring| {
        ring["feature_gate"] == ring["feature_level"]
    })
    .await;
}

/// Every group has so many voters and a leader, and nothing is on its way.
pub fn is_settled(ring: &Value, voters: usize) -> bool {
    let groups = ring["groups"].as_array().unwrap();
    ring["plan"]["done"] == json!(true)
        && groups.len() == 1 + PARTITIONS as usize
        && groups.iter().all(|group| {
            group["voters"].as_array().unwrap().len() == voters
                && group["settled"] == json!(true)
                && group["leader"].is_number()
        })
}

/// A ring of three: the first node, the two that joined it, and the admin token.
pub async fn ring_of_three() -> (Vec<TestNode>, String) {
    ring_of_three_with(&[]).await
}

/// The same, with an environment for all three.
pub async fn ring_of_three_with(environment: &[(&str, &str)]) -> (Vec<TestNode>, String) {
    let first = TestNode::start_with(tempfile::tempdir().unwrap(), &[], environment);
    let token = first.token();
    first
        .admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    let (second, third) = (
        first.start_joining_with(environment),
        first.start_joining_with(environment),
    );
    let nodes = vec![first, second, third];
    for node in &nodes {
        until_ring(node, &token, "settled on three", |ring| is_settled(ring, 3)).await;
    }
    (nodes, token)
}

/// Sends a page view with an id of its own; repeats it, as trackers do, until it is taken.
pub async fn send(node: &TestNode, token: &str, number: u64) {
    send_to(node, token, SITE, number).await;
}

/// The same, to another site.
pub async fn send_to(node: &TestNode, token: &str, site: &str, number: u64) {
    let begin = Instant::now();
    loop {
        let (status, answer) = try_to_send_to(node, token, site, number).await;
        if status == StatusCode::OK || status == StatusCode::ACCEPTED {
            return;
        }
        assert!(
            begin.elapsed() < PATIENCE,
            "event {number}: {status} {answer}"
        );
        sleep(LOOK).await;
    }
}

/// Sends it once.
pub async fn try_to_send_to(
    node: &TestNode,
    token: &str,
    site: &str,
    number: u64,
) -> (StatusCode, Value) {
    let id = uuid::Uuid::from_u128(u128::from(number) + (1 << 90));
    let event = json!({
        "site": site,
        "events": [{
            "id": id,
            "name": "pageview",
            "url": format!("https://{site}/page"),
            "user_agent": BROWSER,
            "visitor": format!("visitor {}", number % 7),
        }],
    });
    let event = event.to_string();
    node.send(Method::POST, "/api/v1/events", Some(token), event)
        .await
}

/// The number that stands for the visitor of an event, wherever our files hold one. To be asked for before the event has
/// left the log.
pub async fn visitor_of(node: &TestNode, token: &str, site: &str, event: uuid::Uuid) -> u64 {
    let begin = Instant::now();
    let path = format!("/api/v1/events/{event}?site={site}");
    loop {
        let (status, found) = node.send(Method::GET, &path, Some(token), "").await;
        if let Some(visitor) = found["visit"]["visitor"].as_str() {
            return u64::from_str_radix(visitor, 16).unwrap();
        }
        assert!(begin.elapsed() < PATIENCE, "{status} {found}");
        sleep(LOOK).await;
    }
}

/// A page view as a browser sends it; the path makes it another event.
pub async fn beacon(node: &TestNode, user_agent: &str, page: u64) {
    let event = json!({
        "domain": SITE,
        "name": "pageview",
        "url": format!("https://{SITE}/{page}"),
    });
    let sent = reqwest::Client::new()
        .post(format!("{}/api/event", node.http))
        .header("user-agent", user_agent)
        .body(event.to_string())
        .send()
        .await
        .unwrap();
    assert_eq!(sent.status(), StatusCode::ACCEPTED);
}

/// The page views of a node's report; none while it has none to give.
pub async fn count(node: &TestNode, token: &str) -> Option<u64> {
    let query = json!({"site_id": SITE, "metrics": ["pageviews"], "date_range": "all"});
    let query = query.to_string();
    let (_, report) = node
        .send(Method::POST, "/api/v2/query", Some(token), query)
        .await;
    report["results"][0]["metrics"][0].as_u64()
}

/// Waits until a node's report counts so many page views, and never more.
pub async fn until_counted(node: &TestNode, token: &str, expect: u64) {
    let begin = Instant::now();
    loop {
        let counted = count(node, token).await;
        if counted == Some(expect) {
            return;
        }
        let is_possible = counted.is_none_or(|counted| counted < expect);
        assert!(
            is_possible && begin.elapsed() < PATIENCE,
            "{expect} expected: {counted:?}"
        );
        sleep(LOOK).await;
    }
}
