//! Helpers for rings of real nodes and for the site that they count.

use std::{path::Path, thread, time::Duration};

use anyhow::{bail, ensure};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use super::{PARTITIONS, TestNode, http_client, wait_for};

pub const SITE: &str = "ring.test";
pub const BROWSER: &str = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/142.0.0.0 Safari/537.36";
/// The maximum time that a test waits for a condition.
pub const TIMEOUT: Duration = Duration::from_secs(60);
/// The interval between two polls.
pub const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Polls until a condition holds.
pub async fn wait_until(mut condition: impl AsyncFnMut() -> bool) {
    wait_for(async || {
        ensure!(condition().await, "the condition does not hold");
        Ok(())
    })
    .await;
}

/// Waits until the ring status on this node satisfies `predicate`, and returns it.
pub async fn wait_for_ring(
    node: &TestNode,
    token: &str,
    description: &str,
    predicate: impl Fn(&Value) -> bool,
) -> Value {
    wait_for(async || {
        let (status, ring) = node
            .send(Method::GET, "/api/v1/ring", Some(token), "")
            .await;
        ensure!(
            status.is_success() && predicate(&ring),
            "the ring is not {description}: {ring:#}"
        );
        Ok(ring)
    })
    .await
}

/// Waits until the ring has enabled all features that its nodes support.
pub async fn wait_for_latest_features(node: &TestNode) {
    wait_for_ring(node, &node.token(), "using the latest features", |ring| {
        ring["feature_gate"] == ring["feature_level"]
    })
    .await;
}

/// Waits until every group has its preferred leader, and returns the ring status. Leaders move there 15 seconds after a node joins, which
/// would otherwise happen at an arbitrary point of a test.
pub async fn wait_for_preferred_leaders(node: &TestNode, token: &str) -> Value {
    wait_for_ring(node, token, "led by the preferred nodes", |ring| {
        let mut groups = ring["groups"].as_array().unwrap().iter();
        groups.all(|group| group["leader"] == group["target"][0])
    })
    .await
}

/// Returns whether every group has a leader and `voters` voters, and no move is in progress.
pub fn is_converged(ring: &Value, voters: usize) -> bool {
    let groups = ring["groups"].as_array().unwrap();
    ring["plan"]["done"] == json!(true)
        && groups.len() == 1 + PARTITIONS as usize
        && groups.iter().all(|group| {
            group["voters"].as_array().unwrap().len() == voters
                && group["settled"] == json!(true)
                && group["leader"].is_number()
        })
}

/// Starts a ring of three nodes. Returns the nodes, bootstrap node first, and the admin token.
pub async fn ring_of_three() -> (Vec<TestNode>, String) {
    ring_of_three_with(&[]).await
}

/// Like [`ring_of_three`], with extra environment variables for all nodes.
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
        wait_for_ring(node, &token, "converged on three nodes", |ring| {
            is_converged(ring, 3)
        })
        .await;
    }
    (nodes, token)
}

/// Stops all nodes, calls `change` with the position and data directory of each, and starts them together.
pub async fn restart_all(
    nodes: Vec<TestNode>,
    environment: &[(&str, &str)],
    change: impl Fn(usize, &Path),
) -> Vec<TestNode> {
    let mut stopped = Vec::new();
    for (position, node) in nodes.into_iter().enumerate() {
        let (address, data) = (node.peer.clone(), node.terminate().await);
        change(position, data.path());
        stopped.push((address, data));
    }
    thread::scope(|scope| {
        let start = |(address, data): (String, _)| {
            scope.spawn(move || TestNode::start_with(data, &["--peer", &address], environment))
        };
        let starting = Vec::from_iter(stopped.into_iter().map(start));
        starting
            .into_iter()
            .map(|node| node.join().unwrap())
            .collect()
    })
}

/// Sends a page view whose id is derived from `number`, and retries like a tracker until it is accepted.
pub async fn send(node: &TestNode, token: &str, number: u64) {
    send_to(node, token, SITE, number).await;
}

/// Like [`send`], for the given site.
pub async fn send_to(node: &TestNode, token: &str, site: &str, number: u64) {
    wait_for(async || {
        let (status, response) = try_to_send_to(node, token, site, number).await;
        ensure!(
            status == StatusCode::OK || status == StatusCode::ACCEPTED,
            "event {number}: {status} {response}"
        );
        Ok(())
    })
    .await;
}

/// Sends the page view once, without retrying.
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

/// Returns the visitor id of an event as it is stored in files. Must be called while the event is still in the log.
pub async fn visitor_of(node: &TestNode, token: &str, site: &str, event: uuid::Uuid) -> u64 {
    let path = format!("/api/v1/events/{event}?site={site}");
    wait_for(async || {
        let (status, found) = node.send(Method::GET, &path, Some(token), "").await;
        if let Some(visitor) = found["visit"]["visitor"].as_str() {
            return Ok(u64::from_str_radix(visitor, 16).unwrap());
        }
        bail!("{status} {found}")
    })
    .await
}

/// Sends a page view as a browser would. `page` selects the path.
pub async fn beacon(node: &TestNode, user_agent: &str, page: u64) {
    let event = json!({
        "domain": SITE,
        "name": "pageview",
        "url": format!("https://{SITE}/{page}"),
    });
    let sent = http_client()
        .post(format!("{}/api/event", node.http))
        .header("user-agent", user_agent)
        .body(event.to_string())
        .send()
        .await
        .unwrap();
    assert_eq!(sent.status(), StatusCode::ACCEPTED);
}

/// Returns the site's page views on a node, or `None` if the query fails.
pub async fn count(node: &TestNode, token: &str) -> Option<u64> {
    let query = json!({"site_id": SITE, "metrics": ["pageviews"], "date_range": "all"});
    let query = query.to_string();
    let (_, report) = node
        .send(Method::POST, "/api/v2/query", Some(token), query)
        .await;
    report["results"][0]["metrics"][0].as_u64()
}

/// Rebuilds a site from its archive and switches to the new generation.
pub async fn reprocess(node: &TestNode, token: &str, site: &str) {
    let built = node.cli_as(token, &["reprocess", "--site", site]);
    assert!(built.status.success(), "{built:?}");
    // The first command does not wait for a replica that was too busy to report its progress.
    wait_for(async || {
        let switched = node.cli_as(token, &["reprocess", "switch", "--site", site]);
        ensure!(switched.status.success(), "{switched:?}");
        Ok(())
    })
    .await;
}

/// Waits until a node counts exactly `expected` page views, and panics if it counts more.
pub async fn wait_for_count(node: &TestNode, token: &str, expected: u64) {
    wait_for(async || {
        let counted = count(node, token).await;
        if counted == Some(expected) {
            return Ok(());
        }
        let is_possible = counted.is_none_or(|counted| counted < expected);
        assert!(
            is_possible,
            "expected {expected} page views, counted {counted:?}"
        );
        bail!("expected {expected} page views, counted {counted:?}")
    })
    .await;
}
