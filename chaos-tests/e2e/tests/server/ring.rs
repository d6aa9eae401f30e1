//! Tests of a ring of three real nodes: joining, reading and writing on any node, and node failure.

use std::collections::BTreeSet;

use anyhow::ensure;
use reqwest::{Method, StatusCode};
use ringtail_peers::admission_channel;
use ringtail_proto::wire::peer::{
    self, events_client::EventsClient, joining_client::JoiningClient, raft_client::RaftClient,
    ring_client::RingClient,
};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};
use tonic::{Code, Status};

use crate::support::{TestNode, binary_command, ring::*, wait_for};

#[tokio::test]
async fn events_sent_to_any_node_are_counted_once_on_every_node() {
    let (nodes, token) = ring_of_three().await;
    for number in 0..60 {
        send(&nodes[number as usize % 3], &token, number).await;
    }
    for number in 0..20 {
        send(&nodes[(number as usize + 1) % 3], &token, number).await;
    }
    for node in &nodes {
        wait_for_count(node, &token, 60).await;
    }
}

#[tokio::test]
async fn ring_survives_a_node_crash_and_the_node_catches_up() {
    let (mut nodes, token) = ring_of_three().await;
    for number in 0..30 {
        send(&nodes[number as usize % 3], &token, number).await;
    }
    let data = nodes.remove(0).kill();
    for number in 30..60 {
        send(&nodes[number as usize % 2], &token, number).await;
    }
    for node in &nodes {
        wait_for_count(node, &token, 60).await;
        wait_for_ring(node, &token, "led by the two survivors", |ring| {
            let groups = ring["groups"].as_array().unwrap();
            let led = groups.iter().map(|group| group["leader"].as_u64());
            led.collect::<BTreeSet<_>>()
                .is_subset(&[Some(2), Some(3)].into())
        })
        .await;
    }
    let restarted = TestNode::start_in(data, &[]);
    wait_for_count(&restarted, &token, 60).await;
    send(&restarted, &token, 60).await;
    for node in nodes.iter().chain([&restarted]) {
        wait_for_count(node, &token, 61).await;
    }
}

#[tokio::test]
async fn changes_through_any_node_reach_every_node() {
    let (nodes, token) = ring_of_three().await;
    for (number, node) in nodes.iter().enumerate() {
        let body = json!({"domain": format!("site{number}.test")}).to_string();
        let (status, response) = node
            .send(Method::POST, "/api/v1/sites", Some(&token), body)
            .await;
        assert_eq!(status, StatusCode::CREATED, "{response}");
    }
    for node in &nodes {
        wait_for(async || {
            let (_, sites) = node
                .send(Method::GET, "/api/v1/sites", Some(&token), "")
                .await;
            ensure!(sites["sites"].as_array().unwrap().len() == 4, "{sites}");
            Ok(())
        })
        .await;
    }
}

/// Runs a CLI command that must succeed, and returns its output.
fn cli_output(node: &TestNode, token: &str, arguments: &[&str]) -> String {
    let output = node.cli_as(token, arguments);
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{arguments:?}: {text}");
    text
}

#[tokio::test]
async fn a_drained_node_holds_nothing_and_can_be_removed() {
    let (mut nodes, token) = ring_of_three().await;
    for number in 0..30 {
        send(&nodes[number as usize % 3], &token, number).await;
    }
    let plan = cli_output(&nodes[1], &token, &["rebalance", "--dry-run"]);
    assert!(plan.contains("moving:"), "{plan}");
    let status = cli_output(&nodes[1], &token, &["status"]);
    assert!(status.contains(&nodes[2].peer), "{status}");
    // A node that is reactivated at once keeps its replicas.
    cli_output(&nodes[1], &token, &["drain", "3", "--force", "--no-wait"]);
    assert!(cli_output(&nodes[1], &token, &["activate", "3"]).contains("node 3: active"));
    let drained = nodes[0].cli(&["drain", "3", "--force", "--json"]);
    assert!(
        drained.status.success(),
        "{}",
        String::from_utf8_lossy(&drained.stderr)
    );
    let node: Value = serde_json::from_slice(&drained.stdout).unwrap();
    assert_eq!((&node["replicas"], &node["leads"]), (&json!(0), &json!(0)));
    drop(nodes.pop());
    let warning = cli_output(&nodes[0], &token, &["remove", "3"]);
    assert!(
        warning.contains("node 3") && warning.contains("spool"),
        "{warning}"
    );
    let audit = cli_output(&nodes[1], &token, &["audit", "--limit", "20"]);
    for expected in ["draining", "active", "left", "API"] {
        assert!(audit.contains(expected), "{expected} is missing in {audit}");
    }
    for number in 30..40 {
        send(&nodes[number as usize % 2], &token, number).await;
    }
    for node in &nodes {
        wait_for_count(node, &token, 40).await;
    }
}

#[test]
fn join_tokens_are_single_use_and_must_be_unaltered() {
    let first = TestNode::start();
    let rejection = |arguments: &[&str]| {
        let data = tempfile::tempdir().unwrap();
        let output = binary_command()
            .args(["serve", "--http", "127.0.0.1:0", "--grpc", "127.0.0.1:0"])
            .args(["--postgres", "127.0.0.1:0"])
            .args(["--peer", "127.0.0.1:0", "--join", &first.peer])
            .arg("--data-dir")
            .arg(data.path())
            .args(arguments)
            .output()
            .unwrap();
        let text = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(!output.status.success(), "{arguments:?}");
        text
    };
    let assert_rejected = |arguments: &[&str], expected: &str| {
        let text = rejection(arguments);
        assert!(text.contains(expected), "{arguments:?}: {text}");
    };
    assert_rejected(&["--token", "junk"], "id.secret.fingerprint");
    let foreign = format!("1.{}.{}", "a".repeat(64), "b".repeat(64));
    assert_rejected(&["--token", &foreign], "UnknownIssuer");
    let created = first.cli(&["token", "create"]);
    let token = String::from_utf8(created.stdout).unwrap();
    let token = token.trim();
    let (_, fingerprint) = token.rsplit_once('.').unwrap();
    let wrong = format!("1.{}.{fingerprint}", "a".repeat(64));
    assert_wording("join_with_wrong_secret", rejection(&["--token", &wrong]));
    let join = ["--join", &first.peer, "--token", token];
    let _second = TestNode::start_in(tempfile::tempdir().unwrap(), &join);
    assert_wording("join_with_used_token", rejection(&["--token", token]));
}

#[tokio::test]
async fn callers_without_a_certificate_can_only_reach_the_join_service() {
    let first = TestNode::start();
    let created = first.cli(&["token", "create"]);
    let token = String::from_utf8(created.stdout).unwrap();
    let (_, digits) = token.trim().rsplit_once('.').unwrap();
    let mut fingerprint = [0; 32];
    hex::decode_to_slice(digits, &mut fingerprint).unwrap();
    let channel = admission_channel(&first.peer, fingerprint).await.unwrap();
    let assert_unauthenticated =
        |status: Status| assert_eq!(status.code(), Code::Unauthenticated, "{status}");
    let mut raft = RaftClient::new(channel.clone());
    let vote = raft.vote(peer::VoteRequest::default()).await;
    assert_unauthenticated(vote.unwrap_err());
    let appends = tokio_stream::iter([peer::AppendFrames::default()]);
    assert_unauthenticated(raft.replicate(appends).await.unwrap_err());
    let rows = tokio_stream::iter([peer::SnapshotChunk::default()]);
    assert_unauthenticated(raft.install_snapshot(rows).await.unwrap_err());
    let mut ring = RingClient::new(channel.clone());
    let salts = ring.fetch_salts(peer::FetchSaltsRequest {}).await;
    assert_unauthenticated(salts.unwrap_err());
    let entry = ring.propose(peer::ProposeRequest::default()).await;
    assert_unauthenticated(entry.unwrap_err());
    let mut events = EventsClient::new(channel.clone());
    let kept = events
        .keep_spooled(peer::KeepSpooledRequest::default())
        .await;
    assert_unauthenticated(kept.unwrap_err());
    let mut joining = JoiningClient::new(channel);
    let join = joining.join(peer::JoinRequest::default()).await;
    assert_eq!(join.unwrap_err().code(), Code::InvalidArgument);
}
