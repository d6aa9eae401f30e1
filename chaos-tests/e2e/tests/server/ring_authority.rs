//! Tests of the rotation of a ring's certificate authority.

use reqwest::Method;
use serde_json::json;
use tokio::task::block_in_place;

use crate::{
    erase::erasures::{assert_command_fails, cli},
    probe::{assert_nothing_lost, start_probe},
    support::{
        TestNode, failed_start,
        ring::{
            is_converged, ring_of_three, send, wait_for_count, wait_for_latest_features,
            wait_for_ring,
        },
    },
};

const ROTATE: [&str; 2] = ["authority", "rotate"];

#[tokio::test(flavor = "multi_thread")]
async fn rotation_under_load_loses_nothing_and_ends_earlier_join_tokens() {
    let (mut nodes, token) = ring_of_three().await;
    wait_for_latest_features(&nodes[0]).await;
    let earlier = nodes[0]
        .admin(Method::POST, "/api/v1/ring/tokens", json!({}))
        .await;
    let earlier = earlier["token"].as_str().unwrap();
    let probe = start_probe(&nodes, &token, &["--seconds", "3"]);
    let [first, second] = [(); 2].map(|()| block_in_place(|| cli(&nodes[0], &ROTATE)));
    assert_eq!(second["nodes"], json!([1, 2, 3]));
    assert_ne!(first["fingerprint"], second["fingerprint"]);
    assert_nothing_lost(probe);
    failed_start(&["--join", &nodes[0].peer, "--token", earlier]);

    // A rotation needs every node, and changes nothing without one.
    let address = nodes[2].peer.clone();
    let data = nodes.pop().unwrap().kill();
    assert_command_fails(&nodes[0], &ROTATE, "node 3");
    send(&nodes[1], &token, 1).await;
    let restarted = TestNode::start_in(data, &["--peer", &address]);
    wait_for_count(&restarted, &token, 1).await;

    let joined = nodes[0].start_joining();
    wait_for_ring(&joined, &token, "converged", |ring| is_converged(ring, 3)).await;
    wait_for_count(&joined, &token, 1).await;
}
