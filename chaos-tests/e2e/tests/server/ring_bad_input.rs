//! Tests that invalid input on any port is rejected and counted without affecting other clients.

use std::{collections::BTreeMap, fs, path::Path};

use anyhow::ensure;
use reqwest::{Method, StatusCode};
use ringtail_peers::{
    NodeCredentials, PeerIdentity, Peers, RingAuthority, admission_channel, connect_raw,
};
use ringtail_proto::{
    NodeId,
    wire::peer::{
        self, events_client::EventsClient, joining_client::JoiningClient, raft_client::RaftClient,
        ring_client::RingClient,
    },
};
use serde_json::json;
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};
use tonic::{Code, transport::Channel};

use crate::support::{
    TestNode,
    ring::{SITE, TIMEOUT, send, wait_for_count},
    wait_for,
};

/// A size above the message limit of every service.
const OVERSIZED_BYTES: usize = 72 << 20;
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// Returns pseudorandom bytes derived from a seed.
fn noise(seed: u64, length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    let mut hasher = blake3::Hasher::new();
    hasher.update(&seed.to_le_bytes());
    hasher.finalize_xof().fill(&mut bytes);
    bytes
}

/// Writes the bytes and waits until the other end closes the connection.
async fn send_until_closed(
    mut to: impl AsyncRead + AsyncWrite + Unpin,
    bytes: &[u8],
    description: &str,
) {
    let exchange = async {
        // The other end may close the connection during the write.
        drop(to.write_all(bytes).await);
        drop(to.shutdown().await);
        drop(to.read_to_end(&mut Vec::new()).await);
    };
    let ended = timeout(TIMEOUT, exchange).await;
    assert!(
        ended.is_ok(),
        "{description}: the node did not close the connection"
    );
}

/// The credentials and address that a second node would use to reach a single-node ring.
struct FakePeer {
    cluster: u128,
    authority: RingAuthority,
    address: String,
}

impl FakePeer {
    fn for_node(node: &TestNode) -> Self {
        let identity = fs::read(node.path("node.id")).unwrap();
        let identity: serde_json::Value = serde_json::from_slice(&identity).unwrap();
        let cluster: uuid::Uuid = identity["cluster"].as_str().unwrap().parse().unwrap();
        Self {
            cluster: cluster.as_u128(),
            authority: authority_in(&node.path("tls")),
            address: node.peer.clone(),
        }
    }

    fn second_identity(&self) -> PeerIdentity {
        PeerIdentity {
            cluster: self.cluster,
            node: NodeId(2),
        }
    }

    fn authority(&self) -> RingAuthority {
        let certificate = self.authority.certificate().to_vec();
        RingAuthority::from_der(certificate, &self.authority.key()).unwrap()
    }

    fn credentials(&self) -> NodeCredentials {
        NodeCredentials::issue(self.second_identity(), self.authority()).unwrap()
    }

    fn channel(&self, credentials: &NodeCredentials) -> Channel {
        let peers = Peers::new(credentials).unwrap();
        let addresses = BTreeMap::from([(NodeId(1), self.address.clone())]);
        peers.set_addresses(&addresses).unwrap();
        peers.channel(NodeId(1)).unwrap()
    }
}

fn authority_in(tls: &Path) -> RingAuthority {
    let read = |name: &str| fs::read(tls.join(name)).unwrap();
    RingAuthority::from_der(read("authority.der"), &read("authority.key")).unwrap()
}

/// Returns the value of one of the node's metrics.
async fn metric_value(node: &TestNode, name: &str) -> u64 {
    let (status, metrics) = node.send(Method::GET, "/metrics", None, "").await;
    assert_eq!(status, StatusCode::OK);
    let line = |line: &str| line.strip_prefix(name)?.trim().parse().ok();
    metrics
        .as_str()
        .unwrap()
        .lines()
        .find_map(line)
        .unwrap_or(0)
}

async fn wait_until_rejected(node: &TestNode, connections: u64) {
    wait_for(async || {
        let rejected = metric_value(node, "ringtail_replicate_connections_refused_total ").await;
        ensure!(rejected >= connections, "{rejected} of {connections}");
        Ok(())
    })
    .await;
}

async fn assert_healthy(node: &TestNode, events: u64) {
    let token = node.token();
    let (status, _) = node.send(Method::GET, "/health/ready", None, "").await;
    assert_eq!(status, StatusCode::OK);
    send(node, &token, events - 1).await;
    wait_for_count(node, &token, events).await;
}

async fn node_with_site() -> TestNode {
    let node = TestNode::start();
    let site = json!({"domain": SITE});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    node
}

#[tokio::test]
async fn random_bytes_on_every_port_are_rejected_without_harm() {
    let node = node_with_site().await;
    let bare = |url: &str| url.trim_start_matches("http://").to_owned();
    let ports = [bare(&node.http), bare(&node.grpc), node.peer.clone()];
    for seed in 0..24 {
        for (port, address) in ports.iter().enumerate() {
            let length = 1 << (seed % 16);
            let mut bytes = noise(seed, length);
            if seed % 3 == 1 {
                bytes = [PREFACE, &bytes].concat();
            }
            let connection = TcpStream::connect(address).await.unwrap();
            send_until_closed(connection, &bytes, &format!("port {port}, seed {seed}")).await;
        }
    }
    wait_until_rejected(&node, 24).await;
    assert_healthy(&node, 1).await;
}

#[tokio::test]
async fn peer_that_sends_garbage_is_disconnected() {
    let node = node_with_site().await;
    let fake_peer = FakePeer::for_node(&node);
    let credentials = fake_peer.credentials();
    for seed in 0..24 {
        let bytes = noise(seed, 1 << (seed % 16));
        let bytes = match seed % 2 {
            0 => bytes,
            _ => [PREFACE, &bytes].concat(),
        };
        let connection = connect_raw(&credentials, NodeId(1), &fake_peer.address);
        let connection = connection.await.unwrap();
        send_until_closed(connection, &bytes, &format!("inside TLS, seed {seed}")).await;
    }
    let channel = fake_peer.channel(&credentials);
    let mut ring = RingClient::new(channel.clone());
    ring.read_index(peer::ReadIndexRequest {}).await.unwrap();
    let junk = peer::ProposeRequest {
        entry: noise(1, 1_000).into(),
    };
    let rejected = ring.propose(junk).await.unwrap_err();
    assert_eq!(rejected.code(), Code::InvalidArgument, "{rejected}");
    assert_healthy(&node, 1).await;
}

#[tokio::test]
async fn oversized_messages_are_rejected() {
    let node = node_with_site().await;
    let fake_peer = FakePeer::for_node(&node);
    let channel = fake_peer.channel(&fake_peer.credentials());
    let oversized = bytes::Bytes::from(vec![0; OVERSIZED_BYTES]);
    let rejected = |status: tonic::Status| {
        let code = status.code();
        // The node either reports the limit or closes the connection mid-message.
        let expected = [
            Code::OutOfRange,
            Code::ResourceExhausted,
            Code::Unknown,
            Code::Internal,
            Code::Unavailable,
        ];
        assert!(expected.contains(&code), "{status}");
    };
    let mut ring = RingClient::new(channel.clone());
    let entry = oversized.clone();
    rejected(
        ring.propose(peer::ProposeRequest { entry })
            .await
            .unwrap_err(),
    );
    let mut events = EventsClient::new(channel.clone());
    let kept = peer::KeepSpooledRequest {
        owner: 2,
        file: 1,
        content: oversized.clone(),
    };
    rejected(events.keep_spooled(kept).await.unwrap_err());
    let entry = peer::LogEntry {
        traceparent: String::new(),
        body: oversized,
        ..peer::LogEntry::default()
    };
    let append = peer::Append {
        entries: vec![entry],
        ..peer::Append::default()
    };
    let frame = peer::AppendFrame {
        is_backed: false,
        group: 1,
        append: Some(append),
        ..peer::AppendFrame::default()
    };
    let frames = peer::AppendFrames {
        frames: vec![frame],
    };
    let mut raft = RaftClient::new(channel);
    // The stream ends without a response to the oversized frame.
    if let Ok(responses) = raft.replicate(tokio_stream::iter([frames])).await {
        let response = responses.into_inner().message().await;
        assert!(matches!(response, Ok(None) | Err(_)), "{response:?}");
    }
    let fingerprint = fake_peer.authority.fingerprint();
    let unauthenticated = admission_channel(&fake_peer.address, fingerprint).await;
    let long = peer::JoinRequest {
        zone: "z".repeat(9 << 10),
        ..peer::JoinRequest::default()
    };
    let mut joining = JoiningClient::new(unauthenticated.unwrap());
    rejected(joining.join(long).await.unwrap_err());
    assert_healthy(&node, 1).await;
}

#[tokio::test]
async fn invalid_certificates_are_rejected_and_logged() {
    let (node, stderr) = TestNode::start_logged();
    let fake_peer = FakePeer::for_node(&node);
    let calls = async |credentials: &NodeCredentials| {
        let mut ring = RingClient::new(fake_peer.channel(credentials));
        ring.read_index(peer::ReadIndexRequest {}).await
    };
    calls(&fake_peer.credentials()).await.unwrap();
    let expired =
        NodeCredentials::issue_for(fake_peer.second_identity(), fake_peer.authority(), -60);
    calls(&expired.unwrap()).await.unwrap_err();

    // A peer that trusts the ring but has a certificate with the same name from another authority.
    let mixed = tempfile::tempdir().unwrap();
    let foreign = RingAuthority::create(fake_peer.cluster).unwrap();
    let foreign = NodeCredentials::issue(fake_peer.second_identity(), foreign).unwrap();
    foreign.save(mixed.path()).unwrap();
    for name in ["authority.der", "authority.key"] {
        fs::copy(node.path("tls").join(name), mixed.path().join(name)).unwrap();
    }
    let mixed = NodeCredentials::load(mixed.path(), fake_peer.second_identity()).unwrap();
    calls(&mixed.unwrap()).await.unwrap_err();

    // A certificate from this authority that names another ring.
    let elsewhere = PeerIdentity {
        cluster: fake_peer.cluster + 1,
        node: NodeId(2),
    };
    let elsewhere = NodeCredentials::issue(elsewhere, fake_peer.authority()).unwrap();
    calls(&elsewhere).await.unwrap_err();

    wait_until_rejected(&node, 2).await;
    let logged = fs::read_to_string(stderr.path()).unwrap();
    for expected in ["certificate expired", "BadSignature"] {
        assert!(
            logged.contains(expected),
            "{expected} is missing in: {logged}"
        );
    }
    calls(&fake_peer.credentials()).await.unwrap();
}

#[tokio::test]
async fn expiring_certificate_is_renewed_on_restart() {
    let node = TestNode::start();
    let (tls, fake_peer) = (node.path("tls"), FakePeer::for_node(&node));
    let first = PeerIdentity {
        node: NodeId(1),
        ..fake_peer.second_identity()
    };
    let data = node.kill();
    let tls = data.path().join(tls.file_name().unwrap());
    let old = NodeCredentials::issue_for(first, fake_peer.authority(), 3_600).unwrap();
    old.save(&tls).unwrap();
    let before = fs::read(tls.join("node.der")).unwrap();
    let node = TestNode::start_in(data, &[]);
    assert_ne!(fs::read(tls.join("node.der")).unwrap(), before);
    let expires = metric_value(&node, "ringtail_replicate_certificate_expires_seconds ").await;
    assert!(expires as i64 > old.expires_unix_seconds() + 300 * 86_400);
    let fake_peer = FakePeer::for_node(&node);
    let mut ring = RingClient::new(fake_peer.channel(&fake_peer.credentials()));
    ring.read_index(peer::ReadIndexRequest {}).await.unwrap();
}

#[tokio::test]
async fn expiring_certificate_is_renewed_without_a_restart() {
    const EXPIRY: &str = "ringtail_replicate_certificate_expires_seconds ";
    let mut node = TestNode::start();
    let fake_peer = FakePeer::for_node(&node);
    let first = PeerIdentity {
        node: NodeId(1),
        ..fake_peer.second_identity()
    };
    let mut due_seconds = 4;
    let before = loop {
        let data = node.kill();
        // A certificate is valid from a day ago, so half of this one's validity ends after `due_seconds`.
        let seconds = 86_400 + 2 * due_seconds;
        let old = NodeCredentials::issue_for(first, fake_peer.authority(), seconds).unwrap();
        old.save(&data.path().join("tls")).unwrap();
        let before = fs::read(data.path().join("tls/node.der")).unwrap();
        node = TestNode::start_in(data, &[]);
        if metric_value(&node, EXPIRY).await as i64 == old.expires_unix_seconds() {
            break before;
        }
        // The start was so slow that it may have renewed the certificate itself.
        due_seconds *= 2;
        assert!(due_seconds < 60, "the node does not use the certificate");
    };
    let old_expiry = jiff::Timestamp::now().as_second() + 2 * 86_400;
    wait_for(async || {
        let expiry = metric_value(&node, EXPIRY).await as i64;
        ensure!(
            expiry >= old_expiry,
            "the certificate still expires at {expiry}"
        );
        Ok(())
    })
    .await;
    assert_ne!(fs::read(node.path("tls/node.der")).unwrap(), before);
    let fake_peer = FakePeer::for_node(&node);
    let mut ring = RingClient::new(fake_peer.channel(&fake_peer.credentials()));
    ring.read_index(peer::ReadIndexRequest {}).await.unwrap();
}
