//! Tests of the routes and addresses that an orchestrator uses.

use reqwest::{Method, StatusCode};
use ringtail_harness::process::reserve_address;
use ringtail_testkit::assert_wording;
use serde_json::json;

use crate::support::{
    TestNode, failed_start_in, http_client,
    ring::{ring_of_three, wait_until},
};

const CAUGHT_UP: &str = "/health/caught-up";

async fn status(node: &TestNode, path: &str) -> StatusCode {
    node.send(Method::GET, path, None, "").await.0
}

async fn wait_until_caught_up(node: &TestNode) {
    wait_until(async || status(node, CAUGHT_UP).await == StatusCode::OK).await;
}

#[tokio::test]
async fn replacement_has_caught_up_only_as_a_voter_of_all_groups_and_stays_so() {
    let (mut nodes, _) = ring_of_three().await;
    let lost = nodes.pop().unwrap();
    let address = lost.peer.clone();
    drop(lost.kill());
    let replacement = nodes[0].start_replacement(&address, &[]);
    wait_until_caught_up(&replacement).await;
    let ring = nodes[0].admin(Method::GET, "/api/v1/ring", json!({})).await;
    for group in ring["groups"].as_array().unwrap() {
        assert_eq!(group["voters"], json!([1, 2, 4]), "{ring:#}");
    }
    drop(nodes);
    assert_eq!(status(&replacement, CAUGHT_UP).await, StatusCode::OK);
}

#[tokio::test]
async fn single_node_catches_up_and_serves_metrics_only_on_their_own_address() {
    let address = reserve_address().unwrap();
    let environment = [("RINGTAIL_METRICS_ADDRESS", address.as_str())];
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], &environment);
    wait_until_caught_up(&node).await;
    assert_eq!(status(&node, "/metrics").await, StatusCode::NOT_FOUND);
    let client = http_client();
    let get = async |path: &str| {
        client
            .get(format!("http://{address}{path}"))
            .send()
            .await
            .unwrap()
    };
    assert!(
        get("/metrics")
            .await
            .text()
            .await
            .unwrap()
            .contains("ringtail_")
    );
    assert_eq!(get("/api/v1/sites").await.status(), StatusCode::NOT_FOUND);

    // A node with data must never tell the others that it has none.
    let error = failed_start_in(&node.terminate().await, &["--standby"]);
    assert_wording("standby_with_data", &error);
}
