//! Tests of mutual TLS authentication between nodes.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::{collections::BTreeMap, net::TcpListener};

use ringtail_peers::{
    NodeCredentials, PeerIdentity, PeerInfo, PeerListener, PeerState, Peers, RingAuthority,
    RotationStep, admission_channel,
};
use ringtail_proto::NodeId;
use tokio::task::JoinHandle;
use tonic::{Code, Request, Response, Status, transport::Server};
use tonic_health::pb::{
    HealthCheckRequest, HealthCheckResponse,
    health_client::HealthClient,
    health_server::{Health, HealthServer},
};

const CLUSTER: u128 = 7;

fn identity(node: u64) -> PeerIdentity {
    PeerIdentity {
        cluster: CLUSTER,
        node: NodeId(node),
    }
}

/// Returns a copy of the authority, as every node holds one.
fn copy_authority(authority: &RingAuthority) -> RingAuthority {
    RingAuthority::from_der(authority.certificate().to_vec(), &authority.key()).unwrap()
}

/// A service that responds with the caller's node id.
struct CallerEcho;

#[tonic::async_trait]
impl Health for CallerEcho {
    async fn check(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<HealthCheckResponse>, Status> {
        let node = ringtail_peers::caller(&request)?;
        let status = i32::try_from(node.0).unwrap();
        Ok(Response::new(HealthCheckResponse { status }))
    }

    type WatchStream = tokio_stream::Pending<Result<HealthCheckResponse, Status>>;

    async fn watch(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        // This method is open to every connected client.
        assert!(request.extensions().get::<PeerInfo>().is_some());
        Ok(Response::new(tokio_stream::pending()))
    }
}

struct RunningServer {
    address: String,
    task: JoinHandle<()>,
}

impl Drop for RunningServer {
    fn drop(&mut self) {
        self.task.abort();
    }
}

fn serve(credentials: &NodeCredentials) -> RunningServer {
    let socket = TcpListener::bind("127.0.0.1:0").unwrap();
    let listener = PeerListener::start(socket, credentials).unwrap();
    let address = listener.address().to_string();
    let server = Server::builder().add_service(HealthServer::new(CallerEcho));
    let task = tokio::spawn(async move {
        server
            .serve_with_incoming(listener.into_stream())
            .await
            .unwrap();
    });
    RunningServer { address, task }
}

fn peers_with(credentials: &NodeCredentials, node: u64, address: &str) -> Peers {
    let peers = Peers::new(credentials).unwrap();
    let addresses = BTreeMap::from([(NodeId(node), address.to_owned())]);
    peers.set_addresses(&addresses).unwrap();
    peers
}

async fn echoed_node_id(peers: &Peers, node: u64) -> Result<i32, Status> {
    let channel = peers.channel(NodeId(node)).unwrap();
    let response = HealthClient::new(channel)
        .check(HealthCheckRequest::default())
        .await?;
    Ok(response.into_inner().status)
}

#[tokio::test]
async fn nodes_of_a_ring_identify_each_other_by_their_certificates() {
    let authority = RingAuthority::create(CLUSTER).unwrap();
    let second = NodeCredentials::issue(identity(2), copy_authority(&authority)).unwrap();
    let first = NodeCredentials::issue(identity(1), authority).unwrap();
    let running = serve(&first);
    let peers = peers_with(&second, 1, &running.address);
    assert_eq!(peers.state(NodeId(1)), PeerState::Unknown);
    assert_eq!(echoed_node_id(&peers, 1).await.unwrap(), 2);
    assert_eq!(peers.state(NodeId(1)), PeerState::Reached);
    assert!(
        peers.channel(NodeId(2)).is_none(),
        "a node has no channel to itself"
    );
}

#[tokio::test]
async fn connecting_fails_if_another_node_is_at_the_address() {
    let authority = RingAuthority::create(CLUSTER).unwrap();
    let caller = NodeCredentials::issue(identity(2), copy_authority(&authority)).unwrap();
    let first = NodeCredentials::issue(identity(1), authority).unwrap();
    let running = serve(&first);
    let peers = peers_with(&caller, 3, &running.address);
    assert_eq!(
        echoed_node_id(&peers, 3).await.unwrap_err().code(),
        Code::Unavailable
    );
    assert_eq!(peers.state(NodeId(3)), PeerState::Unreachable);
}

#[tokio::test]
async fn a_node_of_another_ring_is_rejected() {
    let first = NodeCredentials::issue(identity(1), RingAuthority::create(CLUSTER).unwrap());
    let running = serve(&first.unwrap());
    let foreign = NodeCredentials::issue(identity(2), RingAuthority::create(CLUSTER).unwrap());
    let peers = peers_with(&foreign.unwrap(), 1, &running.address);
    assert!(echoed_node_id(&peers, 1).await.is_err());
}

#[tokio::test]
async fn an_expired_certificate_is_rejected() {
    let authority = RingAuthority::create(CLUSTER).unwrap();
    let expired = NodeCredentials::issue_for(identity(2), copy_authority(&authority), -60).unwrap();
    let first = NodeCredentials::issue(identity(1), authority).unwrap();
    let running = serve(&first);
    let peers = peers_with(&expired, 1, &running.address);
    assert!(echoed_node_id(&peers, 1).await.is_err());
    let healthy = NodeCredentials::issue(identity(3), copy_authority(&first.authority())).unwrap();
    let expired_server = serve(&expired);
    let peers = peers_with(&healthy, 2, &expired_server.address);
    assert!(echoed_node_id(&peers, 2).await.is_err());
}

#[tokio::test]
async fn a_joining_node_reaches_the_ring_of_its_token_but_no_member_service() {
    let authority = RingAuthority::create(CLUSTER).unwrap();
    let fingerprint = authority.fingerprint();
    let first = NodeCredentials::issue(identity(1), authority).unwrap();
    let running = serve(&first);
    let channel = admission_channel(&running.address, fingerprint)
        .await
        .unwrap();
    let mut client = HealthClient::new(channel);
    client.watch(HealthCheckRequest::default()).await.unwrap();
    let rejected = client
        .check(HealthCheckRequest::default())
        .await
        .unwrap_err();
    assert_eq!(rejected.code(), Code::Unauthenticated);
    let other = admission_channel(&running.address, [9; 32])
        .await
        .unwrap_err();
    assert!(other.to_string().contains("UnknownIssuer"), "{other}");
    let unreachable = admission_channel("127.0.0.1:1", fingerprint)
        .await
        .unwrap_err();
    assert!(
        unreachable.to_string().contains("127.0.0.1:1"),
        "{unreachable}"
    );
}

#[tokio::test]
async fn connections_end_with_their_listener() {
    let authority = RingAuthority::create(CLUSTER).unwrap();
    let second = NodeCredentials::issue(identity(2), copy_authority(&authority)).unwrap();
    let running = serve(&NodeCredentials::issue(identity(1), authority).unwrap());
    let peers = peers_with(&second, 1, &running.address);
    assert_eq!(echoed_node_id(&peers, 1).await.unwrap(), 2);
    drop(running);
    let rejected = async {
        while peers.state(NodeId(1)) != PeerState::Unreachable {
            drop(echoed_node_id(&peers, 1).await);
            tokio::task::yield_now().await;
        }
    };
    let timeout = std::time::Duration::from_secs(10);
    tokio::time::timeout(timeout, rejected).await.unwrap();
    assert!(echoed_node_id(&peers, 1).await.is_err());
}

#[tokio::test]
async fn garbage_sent_to_the_listener_does_not_affect_other_peers() {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    let authority = RingAuthority::create(CLUSTER).unwrap();
    let second = NodeCredentials::issue(identity(2), copy_authority(&authority)).unwrap();
    let running = serve(&NodeCredentials::issue(identity(1), authority).unwrap());
    let mut socket = tokio::net::TcpStream::connect(&running.address)
        .await
        .unwrap();
    socket.write_all(&[0x41; 4096]).await.unwrap();
    let mut rest = Vec::new();
    // The server sends a TLS alert and closes the connection.
    drop(socket.read_to_end(&mut rest).await);
    assert_eq!(
        echoed_node_id(&peers_with(&second, 1, &running.address), 1)
            .await
            .unwrap(),
        2
    );
}

#[test]
fn credentials_round_trip_through_files_and_are_renewed_in_time() {
    let directory = tempfile::tempdir().unwrap();
    assert!(
        NodeCredentials::load(directory.path(), identity(1))
            .unwrap()
            .is_none()
    );
    let authority = RingAuthority::create(CLUSTER).unwrap();
    let issued = NodeCredentials::issue(identity(1), copy_authority(&authority)).unwrap();
    issued.save(directory.path()).unwrap();
    let certificate = std::fs::read(directory.path().join("node.der")).unwrap();
    let loaded = NodeCredentials::load(directory.path(), identity(1))
        .unwrap()
        .unwrap();
    assert_eq!(loaded.authority().fingerprint(), authority.fingerprint());
    assert_eq!(
        std::fs::read(directory.path().join("node.der")).unwrap(),
        certificate
    );
    let old = NodeCredentials::issue_for(identity(1), authority, 60).unwrap();
    old.save(directory.path()).unwrap();
    let old = std::fs::read(directory.path().join("node.der")).unwrap();
    NodeCredentials::load(directory.path(), identity(1))
        .unwrap()
        .unwrap();
    assert_ne!(
        std::fs::read(directory.path().join("node.der")).unwrap(),
        old
    );
    assert!(
        NodeCredentials::load(directory.path(), identity(2)).is_err(),
        "the certificate belongs to another node"
    );
    std::fs::write(directory.path().join("authority.key"), b"junk").unwrap();
    assert!(NodeCredentials::load(directory.path(), identity(1)).is_err());
}

#[cfg(unix)]
#[test]
fn keys_are_readable_by_their_owner_alone() {
    use std::os::unix::fs::PermissionsExt as _;
    let directory = tempfile::tempdir().unwrap();
    let authority = RingAuthority::create(CLUSTER).unwrap();
    let issued = NodeCredentials::issue(identity(1), authority).unwrap();
    issued.save(directory.path()).unwrap();
    for name in ["authority.key", "node.key"] {
        let file = std::fs::metadata(directory.path().join(name)).unwrap();
        assert_eq!(file.permissions().mode() & 0o777, 0o600, "{name}");
    }
}

#[tokio::test]
async fn idle_connections_do_not_lock_nodes_out() {
    let authority = RingAuthority::create(CLUSTER).unwrap();
    let second = NodeCredentials::issue(identity(2), copy_authority(&authority)).unwrap();
    let running = serve(&NodeCredentials::issue(identity(1), authority).unwrap());
    let mut silent = Vec::new();
    for _ in 0..300 {
        silent.push(
            tokio::net::TcpStream::connect(&running.address)
                .await
                .unwrap(),
        );
    }
    assert_eq!(
        echoed_node_id(&peers_with(&second, 1, &running.address), 1)
            .await
            .unwrap(),
        2
    );
    // The oldest idle connection has been closed.
    let mut rest = Vec::new();
    let oldest = silent.first_mut().unwrap();
    drop(tokio::io::AsyncReadExt::read_to_end(oldest, &mut rest).await);
    assert!(rest.is_empty());
}

#[tokio::test]
async fn new_unauthenticated_connections_replace_old_ones() {
    let authority = RingAuthority::create(CLUSTER).unwrap();
    let fingerprint = authority.fingerprint();
    let second = NodeCredentials::issue(identity(2), copy_authority(&authority)).unwrap();
    let running = serve(&NodeCredentials::issue(identity(1), authority).unwrap());
    let mut connected = Vec::new();
    for _ in 0..40 {
        let channel = admission_channel(&running.address, fingerprint).await;
        let mut client = HealthClient::new(channel.unwrap());
        let states = client.watch(HealthCheckRequest::default()).await;
        connected.push((client, states.unwrap().into_inner()));
    }
    for (_, states) in &mut connected[..24] {
        // This timeout is shorter than the connection's lifetime, so only eviction can close it.
        let closed = tokio::time::timeout(std::time::Duration::from_secs(15), states.message());
        closed.await.unwrap().unwrap_err();
    }
    let (_, newest) = connected.last_mut().unwrap();
    let closed = tokio::time::timeout(std::time::Duration::from_millis(100), newest.message());
    assert!(closed.await.is_err());
    assert_eq!(
        echoed_node_id(&peers_with(&second, 1, &running.address), 1)
            .await
            .unwrap(),
        2
    );
}

#[tokio::test]
async fn running_nodes_use_renewed_certificates_for_new_connections() {
    let directory = tempfile::tempdir().unwrap();
    let authority = RingAuthority::create(CLUSTER).unwrap();
    let expired =
        |node| NodeCredentials::issue_for(identity(node), copy_authority(&authority), -60);
    let (first, second) = (expired(1).unwrap(), expired(2).unwrap());
    let running = serve(&first);
    let peers = peers_with(&second, 1, &running.address);
    for credentials in [&first, &second] {
        echoed_node_id(&peers, 1).await.unwrap_err();
        assert!(credentials.time_until_renewal().is_zero());
        credentials.renew(directory.path()).unwrap();
        assert!(credentials.time_until_renewal().as_secs() > 180 * 86_400);
    }
    assert_eq!(echoed_node_id(&peers, 1).await.unwrap(), 2);
}

#[tokio::test]
async fn members_of_a_former_ring_are_denied_at_any_of_its_addresses() {
    let directory = tempfile::tempdir().unwrap();
    let old = NodeCredentials::issue(identity(2), RingAuthority::create(CLUSTER).unwrap()).unwrap();
    old.save_as_former_ring(&[NodeId(1), NodeId(2), NodeId(3)], directory.path())
        .unwrap();
    let in_new_ring = |node| PeerIdentity {
        cluster: CLUSTER + 1,
        ..identity(node)
    };
    let authority = RingAuthority::create(CLUSTER + 1).unwrap();
    let member = NodeCredentials::issue(in_new_ring(2), copy_authority(&authority)).unwrap();
    let founder = NodeCredentials::issue(in_new_ring(1), authority).unwrap();
    founder.save(directory.path()).unwrap();
    let founder = NodeCredentials::load(directory.path(), in_new_ring(1));
    let running = serve(&founder.unwrap().unwrap());
    for node in [1, 3] {
        let denied = echoed_node_id(&peers_with(&old, node, &running.address), node).await;
        assert_eq!(denied.unwrap_err().code(), Code::PermissionDenied);
    }
    let peers = peers_with(&member, 1, &running.address);
    assert_eq!(echoed_node_id(&peers, 1).await.unwrap(), 2);
}

#[tokio::test]
async fn nodes_accept_each_other_at_every_step_of_an_interrupted_and_a_repeated_rotation() {
    let authority = RingAuthority::create(CLUSTER).unwrap();
    let folders = [1, 2].map(|node| {
        let folder = tempfile::tempdir().unwrap();
        let issued = NodeCredentials::issue(identity(node), copy_authority(&authority));
        issued.unwrap().save(folder.path()).unwrap();
        folder
    });
    // Each use reads the files, as a node does after a restart.
    let load = |node: u64| {
        let loaded = NodeCredentials::load(folders[node as usize - 1].path(), identity(node));
        loaded.unwrap().unwrap()
    };
    let step = |node: u64, number, step: &RotationStep| {
        load(node).rotate(number, step, folders[node as usize - 1].path())
    };
    let trust = |number| {
        RotationStep::Trust(Box::new(
            RingAuthority::for_rotation(CLUSTER, number).unwrap(),
        ))
    };
    let (first, second) = (trust(1), trust(2));
    let (issue, retire) = (RotationStep::Issue, RotationStep::Retire);
    for (nodes, number, next) in [
        (&[1, 2][..], 1, &first),
        (&[1], 1, &issue),
        (&[2, 1], 2, &second),
        (&[2, 1], 2, &issue),
        (&[1, 2], 2, &retire),
    ] {
        for node in nodes {
            step(*node, number, next).unwrap();
            let running = serve(&load(1));
            let peers = peers_with(&load(2), 1, &running.address);
            assert_eq!(echoed_node_id(&peers, 1).await.unwrap(), 2);
        }
    }
    step(1, 1, &first).unwrap_err();
    step(1, 3, &issue).unwrap_err();
    assert!(!load(1).is_rotating() && load(1).knows_authority(authority.fingerprint()));
    assert_ne!(load(1).authority().fingerprint(), authority.fingerprint());
}

#[tokio::test]
async fn holder_of_the_retired_key_loses_its_connection_and_cannot_connect_again() {
    let (authority, folder) = (
        RingAuthority::create(CLUSTER).unwrap(),
        tempfile::tempdir().unwrap(),
    );
    let removed = NodeCredentials::issue(identity(2), copy_authority(&authority)).unwrap();
    let node = NodeCredentials::issue(identity(1), authority).unwrap();
    let running = serve(&node);
    let peers = peers_with(&removed, 1, &running.address);
    assert_eq!(echoed_node_id(&peers, 1).await.unwrap(), 2);
    // The client trusts the new authority, so only the server's check can stop it.
    let trust = RotationStep::Trust(Box::new(RingAuthority::for_rotation(CLUSTER, 1).unwrap()));
    removed
        .rotate(1, &trust, &folder.path().join("removed"))
        .unwrap();
    for step in [trust, RotationStep::Issue, RotationStep::Retire] {
        node.rotate(1, &step, folder.path()).unwrap();
    }
    let rejected = async { while echoed_node_id(&peers, 1).await.is_ok() {} };
    tokio::time::timeout(std::time::Duration::from_secs(60), rejected)
        .await
        .unwrap();
    echoed_node_id(&peers_with(&removed, 1, &running.address), 1)
        .await
        .unwrap_err();
}
