//! Tests of forwarding: any node sends a change to the leader in one hop and returns once it has applied the change.

use std::{
    collections::VecDeque,
    net::SocketAddr,
    sync::{Arc, Mutex, OnceLock},
    time::Duration,
};

use async_trait::async_trait;
use bytes::Bytes;
use ringtail_checkpoint::MemoryStore;
use ringtail_metadata::{
    Actor, AppliedMetadataEntry, Channels, ClusterId, CommandOutcome, Consensus, Domain,
    ENTRY_BYTES_MAX, Limits, Metadata, MetadataCommand, MetadataDeps, MetadataEntry, MetadataError,
    MetadataLeaderLink, MetadataLinkError, MetadataMachine, NodeAddresses, RingLink,
};
use ringtail_proto::{ErrorKind, GroupId, LogIndex, NodeId, SiteId, UnixMillis};
use ringtail_raft::{CommittedEntry, EntryBody, LogPosition, Machine as _, RaftError};
use tokio::sync::watch;
use tonic::transport::Endpoint;

use crate::support::peer_service::ring_server;

/// An in-process model of group 0. All nodes apply the leader's entries, possibly with a delay.
pub(crate) struct Ring {
    leader: watch::Sender<Option<NodeId>>,
    log: Mutex<Vec<CommittedEntry>>,
    machines: Vec<Arc<MetadataMachine>>,
    /// Held during a write, because Raft applies one batch at a time.
    writing: tokio::sync::Mutex<()>,
    /// A node that currently applies no entries.
    lagging: Mutex<Option<NodeId>>,
    leader_contact_age: Mutex<Duration>,
}

impl Ring {
    fn new(count: usize) -> Arc<Self> {
        let machine = || MetadataMachine::open(Arc::new(MemoryStore::new())).unwrap();
        Arc::new(Self {
            leader: watch::Sender::new(Some(NodeId(1))),
            log: Mutex::default(),
            machines: (0..count).map(|_| Arc::new(machine())).collect(),
            writing: tokio::sync::Mutex::default(),
            lagging: Mutex::default(),
            leader_contact_age: Mutex::default(),
        })
    }

    fn machine(&self, node: NodeId) -> &Arc<MetadataMachine> {
        &self.machines[node.0 as usize - 1]
    }

    pub(crate) fn len(&self) -> usize {
        self.log.lock().unwrap().len()
    }

    /// Appends and applies an entry, and returns the leader's reply.
    async fn write(&self, leader: NodeId, entry: Bytes) -> AppliedMetadataEntry {
        let _writing = self.writing.lock().await;
        let index = LogIndex(self.len() as u64 + 1);
        let position = LogPosition {
            term: 1,
            node: leader,
            index,
        };
        let body = EntryBody::Command(entry);
        self.log
            .lock()
            .unwrap()
            .push(CommittedEntry { position, body });
        let mut reply = None;
        for node in (1..=self.machines.len() as u64).map(NodeId) {
            let is_lagging = *self.lagging.lock().unwrap() == Some(node);
            if !is_lagging {
                let replies = self.catch_up(node).await;
                reply = if node == leader {
                    replies.last().cloned()
                } else {
                    reply
                };
            }
        }
        let reply = reply.unwrap();
        AppliedMetadataEntry { reply, index }
    }

    async fn catch_up(&self, node: NodeId) -> Vec<Bytes> {
        let machine = self.machine(node);
        let applied = *machine.applied().borrow();
        let remaining = self.log.lock().unwrap()[applied.0 as usize..].to_vec();
        machine.apply(remaining).await.unwrap()
    }

    /// Returns a node's handle with the given link to the leader.
    fn metadata(self: &Arc<Self>, node: u64, link: impl MetadataLeaderLink) -> Metadata {
        let member = Member {
            ring: Arc::clone(self),
            node: NodeId(node),
        };
        let machine = Arc::clone(self.machine(NodeId(node)));
        Metadata::new(member, machine, Arc::new(Clock(node)))
            .with_link(Arc::new(link))
            .with_deadline(Duration::from_secs(5))
    }
}

/// One node's replica of the group.
struct Member {
    ring: Arc<Ring>,
    node: NodeId,
}

impl Member {
    fn not_leader(&self) -> RaftError {
        RaftError::NotLeader {
            group: GroupId(0),
            leader: self.leader(),
        }
    }
}

#[async_trait]
impl Consensus for Member {
    async fn propose(&self, entry: Bytes) -> Result<AppliedMetadataEntry, RaftError> {
        if !self.is_leader() {
            return Err(self.not_leader());
        }
        // Let concurrent proposals overtake this one.
        tokio::task::yield_now().await;
        Ok(self.ring.write(self.node, entry).await)
    }

    fn is_leader(&self) -> bool {
        self.leader() == Some(self.node)
    }

    fn leader(&self) -> Option<NodeId> {
        *self.ring.leader.borrow()
    }

    fn leader_contact_age(&self) -> Option<Duration> {
        Some(*self.ring.leader_contact_age.lock().unwrap())
    }

    async fn leader_changed(&self, from: Option<NodeId>) {
        let mut leader = self.ring.leader.subscribe();
        leader.wait_for(|leader| *leader != from).await.unwrap();
    }

    async fn read_index(&self) -> Result<LogIndex, RaftError> {
        if !self.is_leader() {
            return Err(self.not_leader());
        }
        Ok(LogIndex(self.ring.len() as u64))
    }

    async fn advance_durable_index(&self, _position: LogPosition) -> Result<(), RaftError> {
        Ok(())
    }
}

/// A fixed clock that differs between nodes by minutes.
struct Clock(u64);

impl MetadataDeps for Clock {
    fn now(&self) -> UnixMillis {
        UnixMillis(self.0 as i64 * 600_000)
    }

    fn random(&self) -> [u8; 32] {
        [self.0 as u8; 32]
    }
}

/// A fault that is injected into one request.
#[derive(Clone, Copy)]
enum Fault {
    NotWritten,
    /// The request is executed, but its response is lost.
    ResponseLost,
}

/// A link that calls the other node's handle directly, after injecting the queued faults.
#[derive(Clone)]
pub(crate) struct DirectLink {
    peers: Arc<OnceLock<Vec<Metadata>>>,
    faults: Arc<Mutex<VecDeque<Fault>>>,
}

impl DirectLink {
    fn new() -> Self {
        Self {
            peers: Arc::default(),
            faults: Arc::default(),
        }
    }

    fn next_fault(&self) -> Option<Fault> {
        self.faults.lock().unwrap().pop_front()
    }

    fn peer(&self, node: NodeId) -> &Metadata {
        &self.peers.get().unwrap()[node.0 as usize - 1]
    }
}

#[async_trait]
impl MetadataLeaderLink for DirectLink {
    async fn propose(
        &self,
        leader: NodeId,
        entry: Bytes,
    ) -> Result<AppliedMetadataEntry, MetadataLinkError> {
        let fault = self.next_fault();
        if matches!(fault, Some(Fault::NotWritten)) {
            return Err(MetadataLinkError::NotWritten(
                "injected connection failure".into(),
            ));
        }
        let written = self.peer(leader).propose_for_peer(entry).await;
        if matches!(fault, Some(Fault::ResponseLost)) {
            return Err(MetadataLinkError::InDoubt("lost".into()));
        }
        written.map_err(|error| MetadataLinkError::NotWritten(error.to_string()))
    }

    async fn read_index(&self, leader: NodeId) -> Result<LogIndex, MetadataLinkError> {
        if self.next_fault().is_some() {
            return Err(MetadataLinkError::InDoubt("lost".into()));
        }
        let index = self.peer(leader).read_index_for_peer().await;
        index.map_err(|error| MetadataLinkError::NotWritten(error.to_string()))
    }
}

/// Returns three nodes with node 1 as the leader, and their shared link.
pub(crate) async fn three_nodes() -> (Arc<Ring>, DirectLink, [Metadata; 3]) {
    let ring = Ring::new(3);
    let link = DirectLink::new();
    let nodes = [1, 2, 3].map(|node| ring.metadata(node, link.clone()));
    assert!(link.peers.set(nodes.to_vec()).is_ok());
    let init = MetadataCommand::InitCluster {
        cluster: ClusterId(1),
        groups: 4,
        limits: Limits::default(),
    };
    nodes[2].execute(init, &admin(), "").await.unwrap();
    (ring, link, nodes)
}

pub(crate) fn admin() -> Actor {
    Actor::new("an administrator")
}

fn add_site(name: &str) -> MetadataCommand {
    MetadataCommand::AddSite {
        domain: Domain::parse(name).unwrap(),
        timezone: "UTC".into(),
        sketch_key: 1,
    }
}

fn register(node: u64) -> MetadataCommand {
    MetadataCommand::RegisterNode {
        node: NodeId(node),
        addresses: NodeAddresses::default(),
    }
}

#[tokio::test(start_paused = true)]
async fn change_is_visible_on_the_requesting_node_on_return() {
    let (ring, _link, nodes) = three_nodes().await;
    *ring.lagging.lock().unwrap() = Some(NodeId(2));
    let follower = nodes[1].clone();
    let request = tokio::spawn(async move {
        let outcome = follower.execute(add_site("a.example"), &admin(), "").await;
        (outcome, follower.view().site(SiteId(1)).is_some())
    });
    // The leader has applied the change, but the follower does not return until it has applied it too.
    let mut leader = nodes[0].changes();
    leader
        .wait_for(|index| *index == LogIndex(2))
        .await
        .unwrap();
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert!(!request.is_finished());
    ring.catch_up(NodeId(2)).await;
    let response = request.await.unwrap();
    assert_eq!(response, (Ok(CommandOutcome::Site(SiteId(1))), true));
}

#[tokio::test(start_paused = true)]
async fn change_that_is_not_applied_locally_in_time_is_in_doubt() {
    let (ring, _link, nodes) = three_nodes().await;
    *ring.lagging.lock().unwrap() = Some(NodeId(2));
    let error = nodes[1].execute(add_site("a.example"), &admin(), "").await;
    assert_eq!(error.unwrap_err().kind(), ErrorKind::InDoubt);
    assert!(nodes[0].view().site(SiteId(1)).is_some());
}

#[tokio::test(start_paused = true)]
async fn request_finds_the_next_leader() {
    let (ring, _link, nodes) = three_nodes().await;
    ring.leader.send_replace(None);
    let follower = nodes[1].clone();
    let request =
        tokio::spawn(async move { follower.execute(add_site("a.example"), &admin(), "").await });
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert!(!request.is_finished());
    ring.leader.send_replace(Some(NodeId(3)));
    assert_eq!(request.await.unwrap(), Ok(CommandOutcome::Site(SiteId(1))));
    // The new leader can also be the requesting node.
    ring.leader.send_replace(Some(NodeId(2)));
    let outcome = nodes[1].execute(add_site("b.example"), &admin(), "").await;
    assert_eq!(outcome, Ok(CommandOutcome::Site(SiteId(2))));
}

#[tokio::test(start_paused = true)]
async fn without_a_leader_in_time_nothing_is_written() {
    let (ring, _link, nodes) = three_nodes().await;
    ring.leader.send_replace(None);
    let before = ring.len();
    let begin = tokio::time::Instant::now();
    let error = nodes[1].execute(add_site("a.example"), &admin(), "").await;
    let error = error.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable);
    assert!(
        begin.elapsed() <= Duration::from_secs(5),
        "{:?}",
        begin.elapsed()
    );
    let error = nodes[1].read_barrier().await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable);
    assert_eq!(ring.len(), before);
}

#[tokio::test(start_paused = true)]
async fn isolated_node_fails_fast_for_interactive_requests_and_lets_background_jobs_wait() {
    let (ring, link, nodes) = three_nodes().await;
    *ring.leader_contact_age.lock().unwrap() = Duration::from_secs(4);
    let execute = async |node: &Metadata| {
        let begin = tokio::time::Instant::now();
        let outcome = node.execute(register(1), &admin(), "").await;
        (outcome, begin.elapsed().as_secs())
    };
    let [leader, follower, _] = nodes
        .clone()
        .map(|node| node.with_seed_nodes([3, 2, 1].map(NodeId)).fail_fast());
    assert_eq!(
        execute(&follower).await,
        (Ok(CommandOutcome::Done), 0),
        "a seed node is the leader"
    );

    let before = ring.len();
    link.faults.lock().unwrap().extend([Fault::NotWritten; 99]);
    for (role, node) in [("leader", &leader), ("follower", &follower)] {
        let (outcome, seconds) = execute(node).await;
        let message = outcome.unwrap_err().to_string();
        ringtail_testkit::assert_wording(&format!("no_majority_on_{role}"), message);
        assert_eq!((seconds, ring.len()), (2, before));
    }
    assert_eq!(execute(&nodes[1]).await.1, 4);

    link.faults.lock().unwrap().push_front(Fault::ResponseLost);
    let error = execute(&follower).await.0.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::InDoubt);
    ringtail_testkit::assert_wording("no_majority_in_doubt", error.to_string());
}

#[tokio::test(start_paused = true)]
async fn unwritten_commands_are_retried_but_those_in_doubt_are_not() {
    let (ring, link, nodes) = three_nodes().await;
    let faults = |faults: &[Fault]| link.faults.lock().unwrap().extend(faults);
    faults(&[Fault::NotWritten; 3]);
    let outcome = nodes[1].execute(add_site("a.example"), &admin(), "").await;
    assert_eq!(outcome, Ok(CommandOutcome::Site(SiteId(1))));
    let before = ring.len();
    faults(&[Fault::ResponseLost]);
    let error = nodes[1].execute(add_site("b.example"), &admin(), "").await;
    assert_eq!(error.unwrap_err().kind(), ErrorKind::InDoubt);
    assert_eq!(ring.len(), before + 1);
    // An idempotent command is retried even if its outcome is unknown.
    faults(&[Fault::ResponseLost, Fault::NotWritten]);
    let outcome = nodes[1].execute(register(1), &admin(), "").await;
    assert_eq!(outcome, Ok(CommandOutcome::Done));
    assert_eq!(ring.len(), before + 3);
}

#[tokio::test(start_paused = true)]
async fn forwarded_request_is_not_forwarded_again() {
    let (ring, _link, nodes) = three_nodes().await;
    let entry = MetadataEntry {
        who: "node 3".into(),
        at: UnixMillis(1),
        why: String::new(),
        command: add_site("a.example"),
    };
    let before = ring.len();
    // Node 2 knows the leader but does not forward the request.
    let error = nodes[1].propose_for_peer(entry.to_log()).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable);
    assert!(nodes[1].read_index_for_peer().await.is_err());
    assert_eq!(ring.len(), before);
    assert!(nodes[0].propose_for_peer(entry.to_log()).await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn forwarded_entries_are_validated_before_they_reach_the_log() {
    let (ring, _link, nodes) = three_nodes().await;
    let entry = |who: &str, command: MetadataCommand| MetadataEntry {
        who: who.into(),
        at: UnixMillis(1),
        why: String::new(),
        command,
    };
    let bad_move = MetadataCommand::MoveGroup {
        group: GroupId(1),
        target: vec![NodeId(1); 9],
    };
    let mut truncated = entry("node 3", add_site("a.example")).to_log().to_vec();
    truncated.pop();
    let mut newer = truncated.clone();
    newer[0] = 9;
    let before = ring.len();
    for (bytes, expect) in [
        (Bytes::new(), ErrorKind::Internal),
        (Bytes::from(truncated), ErrorKind::Internal),
        (Bytes::from(newer), ErrorKind::Internal),
        (
            Bytes::from(vec![1; ENTRY_BYTES_MAX + 1]),
            ErrorKind::InvalidRequest,
        ),
        (
            Bytes::from(vec![0xff; ENTRY_BYTES_MAX]),
            ErrorKind::Internal,
        ),
        (
            entry("", add_site("a.example")).to_log(),
            ErrorKind::InvalidRequest,
        ),
        (
            entry("node 3", bad_move).to_log(),
            ErrorKind::InvalidRequest,
        ),
    ] {
        let error = nodes[0].propose_for_peer(bytes).await.unwrap_err();
        assert_eq!(error.kind(), expect, "{error}");
    }
    assert_eq!(ring.len(), before);
}

#[tokio::test(start_paused = true)]
async fn entries_use_the_leader_clock() {
    let (_ring, _link, nodes) = three_nodes().await;
    nodes[2]
        .execute(add_site("a.example"), &admin(), "")
        .await
        .unwrap();
    let site = nodes[2].view().site(SiteId(1)).unwrap();
    assert_eq!(site.created, Clock(1).now());
}

#[tokio::test(start_paused = true)]
async fn read_barrier_waits_for_all_acknowledged_writes() {
    let (ring, link, nodes) = three_nodes().await;
    *ring.lagging.lock().unwrap() = Some(NodeId(3));
    nodes[0]
        .execute(add_site("a.example"), &admin(), "")
        .await
        .unwrap();
    let reader = nodes[2].clone();
    let reading = tokio::spawn(async move {
        reader.read_barrier().await.unwrap();
        reader.view().site(SiteId(1)).is_some()
    });
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert!(!reading.is_finished());
    ring.catch_up(NodeId(3)).await;
    assert!(reading.await.unwrap());
    // A read is retried after a lost response, because it has no side effects.
    link.faults.lock().unwrap().push_back(Fault::ResponseLost);
    nodes[2].read_barrier().await.unwrap();
    nodes[0].read_barrier().await.unwrap();
}

async fn serve(metadata: Metadata) -> SocketAddr {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let incoming = tokio_stream::wrappers::TcpListenerStream::new(listener);
    let server = tonic::transport::Server::builder().add_service(ring_server(metadata));
    tokio::spawn(server.serve_with_incoming(incoming));
    address
}

/// Returns channels to these addresses, which are listed in node order.
fn channels(addresses: Arc<OnceLock<Vec<SocketAddr>>>) -> Channels {
    Arc::new(move |node| {
        let address = *addresses.get()?.get(node.0 as usize - 1)?;
        let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
        Some(endpoint.connect_lazy())
    })
}

#[tokio::test]
async fn nodes_change_the_metadata_over_grpc() {
    let ring = Ring::new(2);
    let addresses = Arc::new(OnceLock::new());
    let link = || RingLink::new(channels(Arc::clone(&addresses)));
    let nodes = [1, 2].map(|node| ring.metadata(node, link()));
    let served = vec![serve(nodes[0].clone()).await, serve(nodes[1].clone()).await];
    addresses.set(served).unwrap();
    let init = MetadataCommand::InitCluster {
        cluster: ClusterId(1),
        groups: 4,
        limits: Limits::default(),
    };
    nodes[1].execute(init, &admin(), "").await.unwrap();
    nodes[1].read_barrier().await.unwrap();
    let (token, secret) = nodes[1]
        .create_join_token("a node", 60_000_000, &admin(), "")
        .await
        .unwrap();
    assert_eq!(token.id, secret.token);
    // A rejection by the state machine is returned unchanged.
    nodes[1]
        .execute(add_site("a.example"), &admin(), "")
        .await
        .unwrap();
    let again = nodes[1].execute(add_site("a.example"), &admin(), "").await;
    assert!(
        matches!(again, Err(MetadataError::SiteExists { .. })),
        "{again:?}"
    );
    // Forwarding also works in the other direction.
    ring.leader.send_replace(Some(NodeId(2)));
    let outcome = nodes[0].execute(add_site("b.example"), &admin(), "").await;
    assert_eq!(outcome, Ok(CommandOutcome::Site(SiteId(2))));
}

#[tokio::test]
async fn service_errors_report_whether_the_entry_may_have_been_written() {
    let ring = Ring::new(3);
    let addresses = Arc::new(OnceLock::new());
    let link = RingLink::new(channels(Arc::clone(&addresses)));
    let follower = ring.metadata(2, RingLink::new(channels(Arc::clone(&addresses))));
    let closed = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let closed_address = closed.local_addr().unwrap();
    drop(closed);
    let leader = ring.metadata(1, RingLink::new(channels(Arc::clone(&addresses))));
    let served = vec![serve(leader).await, serve(follower).await, closed_address];
    addresses.set(served).unwrap();
    let entry = MetadataEntry {
        who: "node 2".into(),
        at: UnixMillis(1),
        why: String::new(),
        command: add_site("a.example"),
    };
    let sent = |node, bytes| link.propose(NodeId(node), bytes);
    let not_written = |response| matches!(response, Err(MetadataLinkError::NotWritten(_)));
    assert!(
        not_written(sent(2, entry.to_log()).await),
        "node 2 is not the leader"
    );
    assert!(
        not_written(sent(3, entry.to_log()).await),
        "node 3 is not listening"
    );
    assert!(
        not_written(sent(9, entry.to_log()).await),
        "node 9 has no channel"
    );
    let garbage = sent(1, Bytes::from_static(b"garbage")).await;
    assert!(
        matches!(garbage, Err(MetadataLinkError::Rejected(_))),
        "{garbage:?}"
    );
    let huge = sent(1, Bytes::from(vec![1; ENTRY_BYTES_MAX + 1])).await;
    assert!(
        matches!(huge, Err(MetadataLinkError::Rejected(_))),
        "{huge:?}"
    );
    assert_eq!(ring.len(), 0);
    assert!(sent(1, entry.to_log()).await.is_ok());
    assert_eq!(link.read_index(NodeId(1)).await, Ok(LogIndex(1)));
    assert!(matches!(
        link.read_index(NodeId(2)).await,
        Err(MetadataLinkError::NotWritten(_))
    ));
}
