//! Tests of nodes that join a ring with tokens, using real groups, connections and reconcilers.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU8, Ordering},
    },
    time::Duration,
};

use parking_lot::Mutex;
use ringtail_checkpoint::{CheckpointStore, MemoryStore};
use ringtail_log::{FaultDisk, LogOptions, SegmentLog};
use ringtail_metadata::{
    Actor, Channels, ClusterId, JoinAttempt, Limits, METADATA_GROUP, Metadata, MetadataCommand,
    MetadataDeps, MetadataError, MetadataMachine, MetadataView, NewNode, NodeAddresses, NodeInfo,
    NodeState, RingLink,
    reconcile::{
        GroupControl, GroupReconciler, GroupReconcilerOptions, NodeHealthSource, OpenGroups,
        PlacementReconciler, PlacementReconcilerOptions, StepOptions, drain_progress,
    },
};
use ringtail_proto::{GroupId, NodeId, UnixMillis};
use ringtail_raft::{PeerTransport, RaftNode, RaftOptions, SnapshotStaging};
use tokio::{net::TcpListener, task::JoinHandle, time::timeout};
use tokio_stream::wrappers::TcpListenerStream;
use tonic::transport::{Channel, Endpoint, Server};

use crate::support::peer_service::ring_server;

/// The timeout of every wait in these tests.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The partition of the test ring. Its state machine is irrelevant to these tests.
const PARTITION: GroupId = GroupId(1);

type Connections = Arc<Mutex<BTreeMap<NodeId, Channel>>>;

struct FixedDeps(AtomicU8);

impl MetadataDeps for FixedDeps {
    fn now(&self) -> UnixMillis {
        UnixMillis(1_000)
    }

    fn random(&self) -> [u8; 32] {
        [self.0.fetch_add(1, Ordering::Relaxed); 32]
    }
}

/// A health source that reports every connected node as healthy for a long time.
struct Connected(Connections);

impl NodeHealthSource for Connected {
    fn connected_for(&self, node: NodeId) -> Option<Duration> {
        let is_up = self.0.lock().contains_key(&node);
        is_up.then_some(Duration::from_secs(60))
    }
}

struct Node {
    raft: Arc<RaftNode>,
    metadata: Metadata,
    store: Arc<dyn CheckpointStore>,
    tasks: Vec<JoinHandle<()>>,
}

impl Node {
    async fn start(id: u64, connections: &Connections) -> Self {
        let disk = FaultDisk::new();
        let known = Arc::clone(connections);
        let channels: Channels = Arc::new(move |node| known.lock().get(&node).cloned());
        let staging =
            SnapshotStaging::open(Arc::new(disk.clone()), Path::new("/snapshots")).unwrap();
        let peer_transport = PeerTransport {
            channels: Arc::clone(&channels),
            staging: Some(staging),
        };
        let options = LogOptions::default();
        let (log, _) = SegmentLog::open(Arc::new(disk), Path::new("/log"), options).unwrap();
        let raft = RaftNode::start(RaftOptions::new(NodeId(id)), log, peer_transport).unwrap();
        let raft = Arc::new(raft);
        let store: Arc<dyn CheckpointStore> = Arc::new(MemoryStore::new());
        let machine = Arc::new(MetadataMachine::open(Arc::clone(&store)).unwrap());
        let group = raft
            .open_group(METADATA_GROUP, machine.clone())
            .await
            .unwrap();
        if id == 1 {
            group.initialize_single().await.unwrap();
            group.ready().await.unwrap();
        }
        let deps = Arc::new(FixedDeps(AtomicU8::new(1)));
        let metadata =
            Metadata::new(group, machine, deps).with_link(Arc::new(RingLink::new(channels)));

        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let server = Server::builder()
            .add_service(raft.service())
            .add_service(ring_server(metadata.clone()));
        let serving = async move {
            let incoming = TcpListenerStream::new(listener);
            server.serve_with_incoming(incoming).await.unwrap();
        };
        let channel = Endpoint::from_shared(format!("http://{address}")).unwrap();
        connections
            .lock()
            .insert(NodeId(id), channel.connect_lazy());

        let health = Arc::new(Connected(Arc::clone(connections)));
        let actor = Actor::new(format!("node {id}"));
        let short = Duration::from_millis(100);
        let placement_reconciler = PlacementReconcilerOptions {
            stable_for: short,
            ..PlacementReconcilerOptions::default()
        };
        let placement_reconciler = PlacementReconciler::new(
            metadata.clone(),
            health.clone(),
            placement_reconciler,
            actor.clone(),
        );
        let group_reconciler = GroupReconcilerOptions {
            step: StepOptions {
                transfer_pause: Duration::from_secs(1),
                preferred_pause: Duration::from_secs(2),
                ..StepOptions::default()
            },
            interval: short,
            failure_backoff: short,
            ..GroupReconcilerOptions::default()
        };
        let open = Arc::clone(&raft);
        let groups: OpenGroups = Arc::new(move || {
            let groups = open.groups().into_iter();
            groups
                .map(|group| Arc::new(group) as Arc<dyn GroupControl>)
                .collect()
        });
        let group_reconciler = GroupReconciler::new(
            NodeId(id),
            metadata.clone(),
            groups,
            health,
            group_reconciler,
            actor,
        );
        let tasks = vec![
            tokio::spawn(serving),
            tokio::spawn(placement_reconciler.run()),
            tokio::spawn(group_reconciler.run()),
            tokio::spawn(host(Arc::clone(&raft), metadata.clone(), NodeId(id))),
        ];
        Self {
            raft,
            metadata,
            store,
            tasks,
        }
    }

    /// Waits until this node's view satisfies the condition.
    async fn wait_for(&self, label: &str, condition: impl Fn(&MetadataView) -> bool) {
        let mut changes = self.metadata.changes();
        let view = self.metadata.view();
        let seen = changes.wait_for(|_| condition(&view));
        if timeout(TIMEOUT, seen).await.is_err() {
            panic!("{label}: {:#?} {:#?}", view.nodes(), view.placement());
        }
    }

    async fn stop(self) {
        self.tasks.iter().for_each(JoinHandle::abort);
        self.raft.shutdown().await.unwrap();
    }
}

/// Opens the partition once the node is assigned to host it, as a server does.
async fn host(raft: Arc<RaftNode>, metadata: Metadata, local_node: NodeId) {
    let mut changes = metadata.changes();
    let view = metadata.view();
    let is_host = || {
        let placement = view.placement();
        placement
            .get(&PARTITION)
            .is_some_and(|group_placement| group_placement.hosts.contains(&local_node))
    };
    changes.wait_for(|_| is_host()).await.unwrap();
    let machine = MetadataMachine::open(Arc::new(MemoryStore::new())).unwrap();
    let group = raft.open_group(PARTITION, Arc::new(machine)).await.unwrap();
    if local_node == NodeId(1) {
        group.initialize_single().await.unwrap();
    }
}

fn admin() -> Actor {
    Actor::new("an administrator")
}

fn describe(node: u64) -> NodeInfo {
    NodeInfo {
        addresses: NodeAddresses {
            peer: format!("10.0.0.{node}:7000"),
            ..NodeAddresses::default()
        },
        zone: String::new(),
        feature_level: 1,
    }
}

async fn first_start(node: &Node) {
    let init = MetadataCommand::InitCluster {
        cluster: ClusterId(1),
        groups: 1,
        limits: Limits {
            keys_max: 10_000,
            audit_records_max: 20_000,
            ..Limits::default()
        },
    };
    let register = MetadataCommand::RegisterNode {
        node: NodeId(1),
        addresses: NodeAddresses::default(),
    };
    for command in [init, register] {
        node.metadata.execute(command, &admin(), "").await.unwrap();
    }
    let described = node
        .metadata
        .describe(NodeId(1), describe(1), &admin())
        .await;
    described.unwrap();
}

/// Creates a token on one node, consumes it on another, and starts the new node.
async fn join(
    issuing_node: &Node,
    admitting_node: &Node,
    id: u64,
    connections: &Connections,
) -> Node {
    let created = issuing_node
        .metadata
        .create_join_token("", 60_000, &admin(), "")
        .await;
    let (_, secret) = created.unwrap();
    let join_request = NewNode {
        secret: secret.clone(),
        attempt: JoinAttempt([id as u8; 16]),
        node_info: describe(id),
    };
    let admitted = admitting_node
        .metadata
        .join(join_request.clone(), &admin())
        .await;
    assert_eq!(admitted.unwrap().id, NodeId(id));
    let node = Node::start(id, connections).await;
    // Replaying the token and the attempt fails once the node is active.
    let active = |view: &MetadataView| view.node(NodeId(id)).is_some_and(|node| node.is_active());
    issuing_node.wait_for("the node is active", active).await;
    let replayed = admitting_node.metadata.join(join_request, &admin()).await;
    assert!(
        matches!(replayed, Err(MetadataError::JoinTokenUsed { .. })),
        "{replayed:?}"
    );
    node
}

fn is_converged_on(group: GroupId, nodes: &[u64]) -> impl Fn(&MetadataView) -> bool {
    let expect: BTreeSet<NodeId> = nodes.iter().copied().map(NodeId).collect();
    move |view| {
        let placement = view.placement();
        placement.get(&group).is_some_and(|group_placement| {
            group_placement.is_converged(group)
                && group_placement
                    .voters
                    .iter()
                    .copied()
                    .collect::<BTreeSet<_>>()
                    == expect
        })
    }
}

/// Returns a ring with some sites that has grown from one node to three, with three replicas of every group.
async fn three_nodes(connections: &Connections) -> [Node; 3] {
    let first = Node::start(1, connections).await;
    first_start(&first).await;
    for number in 0..50 {
        let name = format!("s{number}.example");
        let added = first.metadata.add_site(&name, "UTC", &admin(), "").await;
        added.unwrap();
    }
    // Purge the log, so that the other nodes need a snapshot.
    let store = Arc::clone(&first.store);
    first.metadata.advance_durable_index(store).await.unwrap();

    let second = join(&first, &first, 2, connections).await;
    let has_all = |view: &MetadataView| view.site_count() == 50;
    second.wait_for("all sites", has_all).await;
    let third = join(&second, &first, 3, connections).await;
    let nodes = [first, second, third];
    for node in &nodes {
        for group in [METADATA_GROUP, PARTITION] {
            let converged = is_converged_on(group, &[1, 2, 3]);
            node.wait_for("three replicas", converged).await;
        }
    }
    nodes
}

const fn set_state(node: u64, state: NodeState, is_forced: bool) -> MetadataCommand {
    MetadataCommand::SetNodeState {
        node: NodeId(node),
        state,
        is_forced,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn ring_grows_to_three_nodes_and_the_first_one_leaves() {
    let connections = Connections::default();
    let nodes = three_nodes(&connections).await;
    // Every node can change the metadata and sees its change immediately.
    for (number, node) in (50..).zip(&nodes) {
        let name = format!("s{number}.example");
        let site = node.metadata.add_site(&name, "UTC", &admin(), "").await;
        let site = site.unwrap();
        assert_eq!(node.metadata.view().site(site.id).unwrap(), site);
        for other in &nodes {
            other.metadata.read_barrier().await.unwrap();
            assert!(other.metadata.view().site(site.id).is_some());
        }
    }

    let [first, second, third] = nodes;
    let drain = set_state(1, NodeState::Draining, false);
    third.metadata.execute(drain, &admin(), "").await.unwrap();
    let is_drained = |view: &MetadataView| {
        drain_progress(NodeId(1), &view.placement(), &BTreeMap::new()).is_done()
    };
    third.wait_for("node 1 is empty", is_drained).await;
    let leave = set_state(1, NodeState::Left, false);
    third.metadata.execute(leave, &admin(), "").await.unwrap();
    connections.lock().remove(&NodeId(1));
    first.stop().await;
    let added = second
        .metadata
        .add_site("last.example", "UTC", &admin(), "")
        .await;
    let site = added.unwrap();
    third.metadata.read_barrier().await.unwrap();
    assert!(third.metadata.view().site(site.id).is_some());
    second.stop().await;
    third.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn ring_survives_a_dead_leader_and_can_remove_it() {
    let connections = Connections::default();
    let [first, second, third] = three_nodes(&connections).await;
    assert!(first.metadata.is_leader());
    connections.lock().remove(&NodeId(1));
    first.stop().await;
    // Both remaining nodes find the new leader in time.
    for (name, node) in [("a.example", &second), ("b.example", &third)] {
        let added = node.metadata.add_site(name, "UTC", &admin(), "").await;
        added.unwrap_or_else(|error| panic!("{name}: {error}"));
    }
    // Two of three nodes remain, so the dead one can be removed.
    let remove = set_state(1, NodeState::Left, true);
    let removed = second.metadata.execute(remove, &admin(), "dead").await;
    removed.unwrap();
    let without_first = |view: &MetadataView| {
        drain_progress(NodeId(1), &view.placement(), &BTreeMap::new()).is_done()
    };
    second.wait_for("nothing is on node 1", without_first).await;
    third.wait_for("nothing is on node 1", without_first).await;
    second.metadata.read_barrier().await.unwrap();
    second.stop().await;
    third.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn limits_of_an_earlier_version_are_raised_but_never_lowered() {
    let node = Node::start(1, &Connections::default()).await;
    first_start(&node).await;
    let expect = Limits {
        audit_records_max: 20_000,
        ..Limits::default()
    };
    let is_raised = |view: &MetadataView| {
        let cluster = view.cluster();
        cluster.is_some_and(|cluster| cluster.limits == expect)
    };
    node.wait_for("the limits of this version", is_raised).await;
    node.stop().await;
}
