//! Tests that a node stops accepting events before it is removed.

use std::time::Duration;

use futures::future::join_all;
use reqwest::{Method, StatusCode};
use serde_json::json;
use tokio::time::{sleep, timeout};

use crate::{
    ring_replicas::{assert_command_fails, assert_command_succeeds},
    support::{
        TestNode,
        ring::{BROWSER, SITE, TIMEOUT, beacon, wait_for_count, wait_for_ring},
    },
};

/// Sends beacons until the node rejects one or exits, and returns the number of acknowledged ones.
async fn send_until_rejected(address: String, sender: u32) -> u64 {
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let mut acknowledged = 0;
    loop {
        let url = format!("https://{SITE}/{sender}/{acknowledged}");
        let event = json!({"domain": SITE, "name": "pageview", "url": url});
        let request = client
            .post(format!("{address}/api/event"))
            .header("user-agent", BROWSER);
        match request
            .body(event.to_string())
            .send()
            .await
            .map(|response| response.status())
        {
            Ok(StatusCode::ACCEPTED) => acknowledged += 1,
            Ok(StatusCode::SERVICE_UNAVAILABLE) | Err(_) => return acknowledged,
            Ok(status) => panic!("{status}"),
        }
        sleep(Duration::from_millis(50)).await;
    }
}

#[tokio::test]
async fn everything_that_a_removed_node_acknowledged_is_counted() {
    let first = TestNode::start();
    let token = first.token();
    first
        .admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    let leaving = first.start_joining();
    wait_for_ring(&first, &token, "using both nodes", |ring| {
        ring["plan"]["done"] == true && ring["nodes"][1]["replicas"] != 0
    })
    .await;
    // A rejected removal does not interrupt the node.
    assert_command_fails(&first, &token, &["remove", "2"], "fewer than a majority");
    beacon(&leaving, BROWSER, 0).await;

    assert_command_succeeds(&first, &token, &["drain", "2"]);
    let senders =
        (0..3).map(|sender| tokio::spawn(send_until_rejected(leaving.http.clone(), sender)));
    let senders: Vec<_> = senders.collect();
    beacon(&leaving, BROWSER, 1).await;
    let removed = first
        .admin(Method::POST, "/api/v1/ring/nodes/2/remove", json!({}))
        .await;
    assert!(
        removed["warnings"].as_array().is_none_or(Vec::is_empty),
        "{removed}"
    );
    assert_eq!(send_until_rejected(leaving.http.clone(), 3).await, 0);
    let acknowledged: u64 = join_all(senders)
        .await
        .into_iter()
        .map(Result::unwrap)
        .sum();
    let (status, _data) = timeout(TIMEOUT, leaving.ended()).await.unwrap();
    assert_eq!(status.code(), Some(9));
    wait_for_count(&first, &token, 2 + acknowledged).await;
}
