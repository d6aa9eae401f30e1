//! Tests that a ring rejects, with a reason, unreachable nodes, invalid tokens, removed nodes and impossible changes.

use std::{collections::BTreeMap, time::Duration};

use anyhow::ensure;
use reqwest::{Method, StatusCode};
use ringtail_peers::{NodeCredentials, PeerIdentity, Peers, admission_channel};
use ringtail_proto::{
    NodeId,
    wire::peer::{
        self, events_client::EventsClient, joining_client::JoiningClient, look_client::LookClient,
        raft_client::RaftClient, ring_client::RingClient,
    },
};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout};
use tonic::Code;

use crate::support::{
    TestNode, failed_start, failed_start_in,
    ring::{SITE, TIMEOUT, is_converged, ring_of_three, send, try_to_send_to, wait_for_ring},
    serve, wait_for,
};

fn new_token(node: &TestNode) -> String {
    let created = node.cli(&["token", "create"]);
    assert!(created.status.success(), "{}", text(&created.stderr));
    text(&created.stdout).trim().to_owned()
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[test]
fn node_without_a_reachable_address_cannot_join_or_be_joined() {
    let first = TestNode::start();
    let token = new_token(&first);
    let wildcard_address = ["--peer", "0.0.0.0:0"];
    let join = ["--join", &first.peer, "--token", &token];
    let printed = failed_start(&[&wildcard_address[..], &join[..]].concat());
    assert!(printed.contains("set peer_advertised"), "{printed}");
    let data = tempfile::tempdir().unwrap();
    let no_peer = first.http.trim_start_matches("http://");
    let wrong_address = serve(data.path(), &["--join", no_peer, "--token", &token])
        .output()
        .unwrap();
    let printed = text(&wrong_address.stderr);
    assert_eq!(wrong_address.status.code(), Some(6), "{printed}");
    assert!(printed.contains("--join"), "{printed}");
    // The failed attempts did not use up the token.
    let second = TestNode::start_in(tempfile::tempdir().unwrap(), &join);
    drop(second);

    let open = TestNode::start_in(tempfile::tempdir().unwrap(), &wildcard_address);
    let created = open.cli(&["token", "create"]);
    let printed = text(&created.stderr);
    assert!(!created.status.success());
    assert!(printed.contains("peer_advertised"), "{printed}");
}

#[tokio::test]
async fn nodes_on_different_machines_can_share_client_addresses() {
    let first = TestNode::start();
    let channel = admission_channel(&first.peer, fingerprint(&new_token(&first)))
        .await
        .unwrap();
    let mut joining = JoiningClient::new(channel);
    let http = first.http.trim_start_matches("http://");
    let grpc = first.grpc.trim_start_matches("http://");
    let request = |token: &str, peer: &str| peer::JoinRequest {
        token: token.rsplit_once('.').unwrap().0.to_owned(),
        addresses: Some(peer::NodeAddresses {
            http: http.to_owned(),
            grpc: grpc.to_owned(),
            peer: peer.to_owned(),
        }),
        zone: String::new(),
        attempt: vec![7; 16].into(),
        feature_level: 99,
    };
    let token = new_token(&first);
    let taken = joining.join(request(&token, &first.peer)).await;
    let rejection = taken.unwrap_err();
    assert_wording("join_at_taken_address", rejection.message());
    let unused_address = joining.join(request(&token, "127.0.0.1:9")).await;
    assert_eq!(unused_address.unwrap().into_inner().node, 2);
    // The joiner lost the response, crashed and retried from another address. It keeps its node id and gets the new
    // address.
    let again = joining.join(request(&token, "127.0.0.1:10")).await;
    assert_eq!(again.unwrap().into_inner().node, 2);
    let ring = first.admin(Method::GET, "/api/v1/ring", json!({})).await;
    assert_eq!(ring["nodes"][1]["peer"], json!("127.0.0.1:10"), "{ring:#}");
}

fn fingerprint(token: &str) -> [u8; 32] {
    let (_, digits) = token.rsplit_once('.').unwrap();
    let mut fingerprint = [0; 32];
    hex::decode_to_slice(digits, &mut fingerprint).unwrap();
    fingerprint
}

/// Returns the index of the last entry in the metadata log.
async fn last_metadata_entry(node: &TestNode) -> u64 {
    let ring = node.admin(Method::GET, "/api/v1/ring", json!({})).await;
    let group = &ring["groups"][0];
    assert_eq!(group["group"], json!(0));
    group["last"].as_u64().unwrap()
}

#[tokio::test]
async fn invalid_tokens_write_no_log_entry_and_are_rate_limited() {
    let first = TestNode::start();
    let token = new_token(&first);
    let fingerprint = fingerprint(&token);
    // Startup maintenance is finished when no more entries are written.
    let mut before = last_metadata_entry(&first).await;
    loop {
        sleep(Duration::from_millis(1_500)).await;
        let now = last_metadata_entry(&first).await;
        if now == before {
            break;
        }
        before = now;
    }
    let channel = admission_channel(&first.peer, fingerprint).await.unwrap();
    let mut joining = JoiningClient::new(channel);
    let request = peer::JoinRequest {
        token: format!("1.{}", "a".repeat(64)),
        addresses: Some(peer::NodeAddresses {
            peer: "127.0.0.1:9".to_owned(),
            ..peer::NodeAddresses::default()
        }),
        attempt: vec![7; 16].into(),
        feature_level: 99,
        ..peer::JoinRequest::default()
    };
    let started_at = Instant::now();
    let mut rejected = 0;
    loop {
        let status = joining.join(request.clone()).await.unwrap_err();
        match status.code() {
            Code::PermissionDenied => {
                assert_wording("unknown_join_token", status.message());
            }
            Code::ResourceExhausted => break,
            _ => panic!("{status}"),
        }
        rejected += 1;
        assert!(
            started_at.elapsed() < TIMEOUT && rejected <= 1_000,
            "{rejected} attempts were not rate-limited"
        );
    }
    // The node may write entries of its own in between, but far fewer than one per rejection.
    assert!(last_metadata_entry(&first).await < before + rejected / 2);
    let (_, metrics) = first.send(Method::GET, "/metrics", None, "").await;
    let metrics = metrics.as_str().unwrap();
    let counted = metrics
        .lines()
        .find_map(|line| line.strip_prefix("ringtail_replicate_joins_refused_total "));
    assert_eq!(counted, Some(&*(rejected + 1).to_string()));
}

#[tokio::test]
async fn removed_node_is_denied_despite_its_certificate() {
    let (mut nodes, token) = ring_of_three().await;
    let gone = nodes.pop().unwrap().kill();
    // The removed node still has its certificate and the other nodes' addresses.
    let (_, ring) = nodes[0]
        .send(Method::GET, "/api/v1/status", Some(&token), "")
        .await;
    let cluster: uuid::Uuid = ring["node"]["cluster"].as_str().unwrap().parse().unwrap();
    let identity = PeerIdentity {
        cluster: cluster.as_u128(),
        node: NodeId(3),
    };
    let credentials = NodeCredentials::load(&gone.path().join("tls"), identity)
        .unwrap()
        .unwrap();
    let peers = Peers::new(&credentials).unwrap();
    let address = nodes[0].peer.clone();
    peers
        .set_addresses(&BTreeMap::from([(NodeId(1), address)]))
        .unwrap();
    let channel = peers.channel(NodeId(1)).unwrap();
    let mut status_client = LookClient::new(channel.clone());
    status_client
        .vitals(peer::VitalsRequest::default())
        .await
        .unwrap();

    let removed = nodes[0].cli(&["remove", "3", "--force"]);
    assert!(removed.status.success(), "{}", text(&removed.stderr));
    let printed = text(&removed.stderr);
    assert!(
        printed.contains("warning:") && printed.contains("2 active"),
        "{printed}"
    );

    wait_for(async || {
        ensure!(
            status_client
                .vitals(peer::VitalsRequest::default())
                .await
                .is_err(),
            "node 3 is still accepted"
        );
        Ok(())
    })
    .await;
    let denied =
        |status: tonic::Status| assert_eq!(status.code(), Code::PermissionDenied, "{status}");
    denied(
        status_client
            .vitals(peer::VitalsRequest::default())
            .await
            .unwrap_err(),
    );
    let mut raft = RaftClient::new(channel.clone());
    denied(raft.vote(peer::VoteRequest::default()).await.unwrap_err());
    let appends = tokio_stream::iter([peer::AppendFrames::default()]);
    denied(raft.replicate(appends).await.unwrap_err());
    let mut events = EventsClient::new(channel.clone());
    let spooled = events.ask_spooled(peer::AskSpooledRequest::default()).await;
    denied(spooled.unwrap_err());
    let mut ring = RingClient::new(channel);
    denied(
        ring.fetch_salts(peer::FetchSaltsRequest {})
            .await
            .unwrap_err(),
    );
}

#[tokio::test]
#[ignore = "slow: the pause lasts 30 seconds"]
async fn node_that_is_paused_but_not_removed_accepts_events_again() {
    let first = TestNode::start();
    let token = first.token();
    first
        .admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    let second = first.start_joining();
    let status = first.admin(Method::GET, "/api/v1/status", json!({})).await;
    let cluster: uuid::Uuid = status["node"]["cluster"].as_str().unwrap().parse().unwrap();
    let identity = PeerIdentity {
        cluster: cluster.as_u128(),
        node: NodeId(1),
    };
    let credentials = NodeCredentials::load(&first.path("tls"), identity)
        .unwrap()
        .unwrap();
    let peers = Peers::new(&credentials).unwrap();
    peers
        .set_addresses(&[(NodeId(2), second.peer.clone())].into())
        .unwrap();
    let mut client = LookClient::new(peers.channel(NodeId(2)).unwrap());
    client
        .pause_ingest(peer::PauseIngestRequest {})
        .await
        .unwrap();

    let readiness = async || second.send(Method::GET, "/health/ready", None, "").await.0;
    assert_eq!(readiness().await, StatusCode::SERVICE_UNAVAILABLE);
    let (status, _) = try_to_send_to(&second, &token, SITE, 0).await;
    assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE);
    send(&second, &token, 0).await;
    assert_eq!(readiness().await, StatusCode::OK);
}

#[tokio::test]
async fn impossible_changes_are_rejected_with_a_reason() {
    let (mut nodes, token) = ring_of_three().await;
    let rejection = |node: &TestNode, arguments: &[&str]| {
        let output = node.cli(arguments);
        assert!(!output.status.success(), "{arguments:?}");
        format!("{} => {}", arguments.join(" "), text(&output.stderr))
    };
    let commands = [
        ["replicas", "2"],
        ["replicas", "5"],
        ["remove", "2"],
        ["drain", "9"],
    ];
    let errors = commands.map(|arguments| rejection(&nodes[0], &arguments));
    assert_wording("invalid_ring_changes", errors.concat());
    // Remove one of the three voters. Removing a second one would leave no quorum.
    drop(nodes.pop());
    let forced = nodes[0].cli(&["remove", "3", "--force"]);
    assert!(forced.status.success(), "{}", text(&forced.stderr));
    wait_for_ring(&nodes[0], &token, "converged on two nodes", |ring| {
        is_converged(ring, 2)
    })
    .await;
    let (_, ring) = nodes[0]
        .send(Method::GET, "/api/v1/ring", Some(&token), "")
        .await;
    let holds_groups = |id: u64| {
        let groups = ring["groups"].as_array().unwrap();
        let voters = groups
            .iter()
            .flat_map(|group| group["voters"].as_array().unwrap());
        voters.filter(|voter| **voter == json!(id)).count() > 0
    };
    assert!(holds_groups(2), "{ring:#}");
    let error = rejection(&nodes[0], &["remove", "2", "--force"]);
    assert!(
        error.contains("node 2") && error.contains("majority"),
        "{error}"
    );
}

#[tokio::test]
async fn new_features_wait_until_all_nodes_are_upgraded() {
    let older = [("RINGTAIL_FEATURE_LEVEL_MAX", "0")];
    let first = TestNode::start_with(tempfile::tempdir().unwrap(), &[], &older);
    let token = first.token();
    let join = new_token(&first);
    let join = ["--join", &first.peer, "--token", &join];
    let second = TestNode::start_with(tempfile::tempdir().unwrap(), &join, &older);
    // The first node is upgraded, the second is not yet.
    let data = timeout(TIMEOUT, first.terminate()).await.unwrap();
    let first = TestNode::start_in(data, &[]);
    wait_for_ring(&first, &token, "at two feature levels", |ring| {
        let nodes = ring["nodes"].as_array().unwrap();
        let levels = nodes
            .iter()
            .map(|node| node["feature_level"].as_u64().unwrap());
        let levels: Vec<u64> = levels.collect();
        matches!(levels[..], [newer, 0] if newer > 0)
    })
    .await;
    let replicas = || first.cli(&["replicas", "1"]);
    let output = replicas();
    let printed = text(&output.stderr);
    assert!(!output.status.success());
    assert_wording("feature_level_too_low", &printed);
    let data = timeout(TIMEOUT, second.terminate()).await.unwrap();
    let _second = TestNode::start_in(data, &[]);
    wait_for_ring(&first, &token, "at the newest level", |ring| {
        ring["feature_gate"] != json!(0) && ring["feature_gate"] == ring["feature_level"]
    })
    .await;
    let output = replicas();
    assert!(output.status.success(), "{}", text(&output.stderr));
}

#[test]
fn node_of_one_ring_rejects_the_join_token_of_another() {
    let first = TestNode::start();
    let token = new_token(&first);
    let join = ["--join", &first.peer, "--token", &token];
    let other = TestNode::start();
    let (cluster, data) = (other.cluster_id(), other.kill());
    let printed = failed_start_in(&data, &join);
    assert!(
        printed.contains(&cluster) && printed.contains("join token"),
        "{printed}"
    );
    // The node's data is unchanged and the token is still unused.
    let own = TestNode::start_in(data, &[]);
    let joined = TestNode::start_in(tempfile::tempdir().unwrap(), &join);
    drop((own, joined));
}

#[tokio::test]
async fn joiner_that_crashed_early_resumes_at_another_address() {
    let first = TestNode::start();
    let token = first.token();
    let join = new_token(&first);
    let join = ["--join", &first.peer, "--token", &join];
    let data =
        crate::support::kill_when_file_exists(tempfile::tempdir().unwrap(), &join, "node.id");
    // The joiner already has the ring's salts, so it can never lead with salts of its own.
    let salts = |path: std::path::PathBuf| std::fs::read_to_string(path).unwrap();
    assert_eq!(salts(data.path().join("salts")), salts(first.path("salts")));
    // Restart without the token and on another port.
    let second = TestNode::start_in(data, &[]);
    let ring = wait_for_ring(&first, &token, "showing two active nodes", |ring| {
        let nodes = ring["nodes"].as_array().unwrap();
        nodes.len() == 2 && nodes.iter().all(|node| node["state"] == json!("active"))
    })
    .await;
    assert_eq!(ring["nodes"][1]["peer"], json!(second.peer), "{ring:#}");
    // A token that is passed again is ignored, and the node keeps its identity.
    let data = second.kill();
    let second = TestNode::start_in(data, &join);
    let (status, response) = second
        .send(Method::GET, "/api/v1/status", Some(&token), "")
        .await;
    assert_eq!(
        (status, &response["node"]["id"]),
        (StatusCode::OK, &json!(2))
    );
    let nodes: &Value = &first.admin(Method::GET, "/api/v1/ring", json!({})).await["nodes"];
    assert_eq!(nodes.as_array().unwrap().len(), 2);
}
