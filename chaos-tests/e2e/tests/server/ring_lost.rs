//! Tests a machine that lost its disk and rejoins at its old address with only a join token.

use ringtail_peers::admission_channel;
use ringtail_proto::wire::peer::{self, joining_client::JoiningClient};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};
use tonic::{Code, Status};

use crate::support::{
    TestNode,
    ring::{is_converged, ring_of_three, send, wait_for_count, wait_for_ring},
};

fn new_token(node: &TestNode) -> String {
    let created = node.cli(&["token", "create"]);
    assert!(created.status.success());
    String::from_utf8(created.stdout).unwrap().trim().to_owned()
}

fn state_of(ring: &Value, node: u64) -> &Value {
    let mut nodes = ring["nodes"].as_array().unwrap().iter();
    let found = nodes.find(|found| found["id"] == json!(node));
    found.map_or(&Value::Null, |node| &node["state"])
}

#[tokio::test]
async fn node_without_its_disk_rejoins_at_its_old_address_and_replaces_its_old_id() {
    let (mut nodes, token) = ring_of_three().await;
    for number in 0..30 {
        send(&nodes[number as usize % 3], &token, number).await;
    }
    let lost = nodes.pop().unwrap();
    let address = lost.peer.clone();
    drop(lost.kill());
    let replacement = nodes[0].start_replacement(&address, &[]);
    assert_eq!(replacement.peer, address);
    nodes.push(replacement);
    for node in &nodes {
        wait_for_ring(node, &token, "converged on the new three nodes", |ring| {
            is_converged(ring, 3) && *state_of(ring, 3) == json!("left")
        })
        .await;
    }
    // All three replicas are initialized, so any two can continue without the third.
    drop(nodes.remove(1).kill());
    send(&nodes[1], &token, 30).await;
    for node in &nodes {
        wait_for_count(node, &token, 31).await;
    }
}

/// Requests to join at the given peer address, and returns the response.
async fn join_at(node: &TestNode, token: &str, address: &str) -> Result<peer::JoinReply, Status> {
    join_as(7, node, token, address).await
}

/// Like [`join_at`], with the given attempt ID.
async fn join_as(
    attempt: u8,
    node: &TestNode,
    token: &str,
    address: &str,
) -> Result<peer::JoinReply, Status> {
    let (secret, digits) = token.rsplit_once('.').unwrap();
    let mut fingerprint = [0; 32];
    hex::decode_to_slice(digits, &mut fingerprint).unwrap();
    let channel = admission_channel(&node.peer, fingerprint).await.unwrap();
    let request = peer::JoinRequest {
        token: secret.to_owned(),
        addresses: Some(peer::NodeAddresses {
            peer: address.to_owned(),
            ..peer::NodeAddresses::default()
        }),
        zone: String::new(),
        attempt: vec![attempt; 16].into(),
        feature_level: 99,
    };
    let joined = JoiningClient::new(channel).join(request).await;
    joined.map(tonic::Response::into_inner)
}

#[tokio::test]
async fn address_of_a_healthy_or_recently_seen_node_cannot_be_taken() {
    let (mut nodes, _token) = ring_of_three().await;
    let join_token = new_token(&nodes[0]);
    let rejection = loop {
        let attempt = join_at(&nodes[0], &join_token, &nodes[1].peer).await;
        let rejection = attempt.unwrap_err();
        // The address's owner may take a moment to respond.
        if rejection.code() != Code::Unavailable {
            break rejection;
        }
    };
    assert_eq!(rejection.code(), Code::PermissionDenied);
    assert_wording("join_at_running_node", rejection.message());
    // The node that handles the request does not give up its own address either.
    let own = join_at(&nodes[0], &join_token, &nodes[0].peer).await;
    assert_wording("join_at_handling_node", own.unwrap_err().message());
    // A killed node gets a grace period, so that a restart is not treated as a loss.
    let address = nodes[2].peer.clone();
    drop(nodes.pop().unwrap().kill());
    let early = join_at(&nodes[0], &join_token, &address).await.unwrap_err();
    assert_eq!(early.code(), Code::Unavailable, "{early}");
    assert!(early.message().contains("to respond"), "{early}");
    // A caller with an invalid token learns nothing about the nodes.
    let (_, digits) = join_token.rsplit_once('.').unwrap();
    let guess = format!("99.{}.{digits}", "a".repeat(64));
    let guessed = join_at(&nodes[0], &guess, &address).await.unwrap_err();
    assert!(guessed.message().contains("is unknown"), "{guessed}");
}

#[tokio::test]
async fn joiner_is_asked_to_retry_while_its_host_name_points_elsewhere() {
    let first = TestNode::start();
    let listener = std::net::TcpListener::bind("127.0.0.9:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    // The resolver accepts the short form of a loopback address, which the node takes for a host name.
    for (attempt, address, expected) in [
        (1, &format!("127.9:{port}"), Code::Unavailable),
        (2, &format!("127.0.0.9:{port}"), Code::PermissionDenied),
    ] {
        let (own, other) = (new_token(&first), new_token(&first));
        join_as(attempt, &first, &own, address).await.unwrap();
        let rejection = join_at(&first, &other, address).await.unwrap_err();
        assert_eq!(rejection.code(), expected, "{rejection}");
        assert!(rejection.message().contains("comes from"), "{rejection}");
    }
}

#[tokio::test]
async fn only_holder_of_a_group_is_not_replaced() {
    let first = TestNode::start();
    let token = new_token(&first);
    let rejection = join_at(&first, &token, &first.peer).await.unwrap_err();
    assert_eq!(rejection.code(), Code::PermissionDenied, "{rejection}");
    assert_wording("join_at_only_holder", rejection.message());
}
