//! Three nodes in one process, with real routers and real connections over fake groups.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    sync::Arc,
    time::Duration,
};

use futures::FutureExt as _;
use ringtail_log::FaultDisk;
use ringtail_proto::{GroupId, NodeId, SiteId, wire::peer::events_client::EventsClient};
use ringtail_ring::SlotTable;
use ringtail_router::{
    Channels, EventsService, Executor, GroupRoute, HintedLeadership, PeerNodes, Router, RouterDeps,
    RouterOptions, SpoolLocation, TonicLink,
};
use ringtail_runtime::SystemClock;
use tokio::{
    io::copy_bidirectional,
    net::{TcpListener, TcpStream},
    sync::watch,
    task::JoinHandle,
};
use tonic::transport::{Channel, Endpoint, server::TcpIncoming};

use super::fake_group::{FakeGroup, FakeReplica};

pub(crate) const NODES: u64 = 3;
pub(crate) const GROUPS: u32 = 2;

/// A proxy for the connection from one node to another, which the test can cut.
pub(crate) struct Wire {
    target: watch::Sender<Option<SocketAddr>>,
    is_cut: watch::Sender<bool>,
    channel: Channel,
}

impl Wire {
    async fn new() -> Arc<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let channel = Endpoint::from_shared(format!("http://{address}"))
            .unwrap()
            .connect_lazy();
        let wire = Arc::new(Self {
            target: watch::Sender::new(None),
            is_cut: watch::Sender::new(false),
            channel,
        });
        let proxy = Arc::clone(&wire);
        tokio::spawn(async move {
            while let Ok((mut near, _)) = listener.accept().await {
                let wire = Arc::clone(&proxy);
                tokio::spawn(async move {
                    let mut cut = wire.is_cut.subscribe();
                    let mut target = wire.target.subscribe();
                    let Some(address) = *target.borrow_and_update() else {
                        return;
                    };
                    if *cut.borrow() {
                        return;
                    }
                    let Ok(mut far) = TcpStream::connect(address).await else {
                        return;
                    };
                    tokio::select! {
                        _ = copy_bidirectional(&mut near, &mut far) => {}
                        _ = cut.wait_for(|is_cut| *is_cut) => {}
                        _ = target.changed() => {}
                    }
                });
            }
        });
        wire
    }

    pub(crate) fn client(&self) -> EventsClient<Channel> {
        EventsClient::new(self.channel.clone())
    }

    pub(crate) fn set_cut(&self, is_cut: bool) {
        self.is_cut.send_replace(is_cut);
    }
}

/// A node's router, disk and servers.
pub(crate) struct Node {
    pub(crate) router: Router,
    pub(crate) disk: FaultDisk,
    servers: Vec<JoinHandle<()>>,
}

/// Three nodes.
pub(crate) struct Ring {
    pub(crate) options: RouterOptions,
    pub(crate) groups: Vec<Arc<FakeGroup>>,
    pub(crate) wires: BTreeMap<(u64, u64), Arc<Wire>>,
    pub(crate) nodes: BTreeMap<u64, Node>,
    /// The nodes that have no replicas after their next start.
    pub(crate) nodes_without_replicas: BTreeSet<u64>,
    zones: BTreeMap<u64, String>,
}

pub(crate) fn short_timeouts() -> RouterOptions {
    RouterOptions {
        quorum_wait_ms_max: 250,
        applied_wait_ms_max: 1_000,
        retry_pause_ms_max: 20,
        breaker_open_ms: 50,
        spool_copy_wait_ms_max: 200,
        ..RouterOptions::default()
    }
}

impl Ring {
    pub(crate) async fn start(options: RouterOptions) -> Self {
        Self::start_in_zones(options, &[]).await
    }

    /// Starts a ring in which the nodes from 1 on are in these zones.
    pub(crate) async fn start_in_zones(options: RouterOptions, zones: &[&str]) -> Self {
        let mut wires = BTreeMap::new();
        for from in 1..=NODES {
            for to in (1..=NODES).filter(|to| *to != from) {
                wires.insert((from, to), Wire::new().await);
            }
        }
        let mut ring = Self {
            options,
            groups: (1..=GROUPS)
                .map(|group| FakeGroup::new(GroupId(group)))
                .collect(),
            wires,
            nodes: BTreeMap::new(),
            nodes_without_replicas: BTreeSet::new(),
            zones: (1..).zip(zones.iter().map(ToString::to_string)).collect(),
        };
        for node in 1..=NODES {
            ring.start_node(node, FaultDisk::new()).await;
        }
        for group in &ring.groups {
            group.set_leader(Some(1));
        }
        ring
    }

    pub(crate) async fn start_node(&mut self, node: u64, disk: FaultDisk) {
        let clock = Arc::new(SystemClock::new());
        let wires: BTreeMap<u64, Arc<Wire>> = self
            .wires
            .iter()
            .filter(|((from, _), _)| *from == node)
            .map(|((_, to), wire)| (*to, Arc::clone(wire)))
            .collect();
        let channels: Channels = Arc::new(move |peer: NodeId| {
            let wire = wires.get(&peer.0)?;
            (!*wire.is_cut.borrow()).then(|| wire.channel.clone())
        });
        let peers: PeerNodes = Arc::new(|| (1..=NODES).map(NodeId).collect());
        let link = TonicLink::new(NodeId(node), self.options, clock.clone(), channels, peers);
        let zones = self.zones.clone();
        let link = Arc::new(link.with_zones(Arc::new(move |node| zones.get(&node.0).cloned())));
        let has_no_replicas = self.nodes_without_replicas.contains(&node);
        let others: Vec<_> = (1..=NODES)
            .filter(|other| *other != node)
            .map(NodeId)
            .collect();
        let routes = self.groups.iter().map(|group| {
            if has_no_replicas {
                GroupRoute {
                    group: group.group,
                    log: None,
                    leadership: Arc::new(HintedLeadership::new(others.clone())),
                }
            } else {
                GroupRoute {
                    group: group.group,
                    log: Some(Arc::new(FakeReplica {
                        node: NodeId(node),
                        group: Arc::clone(group),
                    })),
                    leadership: Arc::new(group.leader_views[&NodeId(node)].subscribe()),
                }
            }
        });
        let deps = RouterDeps {
            node: NodeId(node),
            clock,
            leaders: link.clone(),
            copies: link,
            spool: SpoolLocation {
                disk: Arc::new(disk.clone()),
                directory: "/spool".into(),
            },
            executor: Executor::OwnArbiters(1),
        };
        let slots = SlotTable::even(GROUPS).unwrap();
        let router = Router::start(self.options, slots, routes.collect(), deps)
            .await
            .unwrap();
        let mut servers = Vec::new();
        for ((from, _), wire) in self.wires.iter().filter(|((_, to), _)| *to == node) {
            let caller = NodeId(*from);
            let service = EventsService::server(router.clone(), Arc::new(move |_| Ok(caller)));
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            wire.target
                .send_replace(Some(listener.local_addr().unwrap()));
            let serving = tonic::transport::Server::builder()
                .add_service(service)
                .serve_with_incoming(TcpIncoming::from(listener));
            servers.push(tokio::spawn(serving.map(drop)));
        }
        let node_up = Node {
            router,
            disk,
            servers,
        };
        self.nodes.insert(node, node_up);
    }

    /// Stops a node as a power failure would, and returns the surviving disk contents.
    pub(crate) async fn crash(&mut self, node: u64, seed: u64) -> FaultDisk {
        let stopped = self.nodes.remove(&node).unwrap();
        let disk = stopped.disk.lose_power(seed);
        for ((_, to), wire) in &self.wires {
            if *to == node {
                wire.target.send_replace(None);
            }
        }
        for server in &stopped.servers {
            server.abort();
        }
        stopped.router.shutdown(Duration::ZERO).await;
        disk
    }

    pub(crate) async fn restart(&mut self, node: u64, seed: u64) {
        let disk = self.crash(node, seed).await;
        self.start_node(node, disk).await;
    }

    pub(crate) fn router(&self, node: u64) -> &Router {
        &self.nodes[&node].router
    }

    pub(crate) fn cut(&self, from: u64, to: u64, is_cut: bool) {
        self.wires[&(from, to)].set_cut(is_cut);
    }

    /// Disconnects a node from the others, or reconnects it.
    pub(crate) fn isolate(&self, node: u64, is_cut: bool) {
        for ((from, to), wire) in &self.wires {
            if *from == node || *to == node {
                wire.set_cut(is_cut);
            }
        }
    }

    pub(crate) fn accepted(&self) -> BTreeSet<u128> {
        self.groups
            .iter()
            .flat_map(|group| group.accepted())
            .collect()
    }

    /// Returns a site that belongs to the group.
    pub(crate) fn site_of(&self, group: u32) -> SiteId {
        let router = self.router(*self.nodes.keys().next().unwrap());
        (1..)
            .map(SiteId)
            .find(|site| router.group_of(*site) == GroupId(group))
            .unwrap()
    }

    pub(crate) async fn until_spools_are_empty(&self) {
        until("spools are empty", || {
            self.nodes
                .values()
                .all(|node| node.router.is_spool_drained())
        })
        .await;
    }

    pub(crate) async fn stop(self) {
        for node in self.nodes.into_values() {
            assert!(node.router.shutdown(Duration::from_secs(10)).await);
            assert_eq!(node.router.bytes_in_flight(), 0);
        }
    }
}

/// A seeded pseudorandom generator.
pub(crate) struct TestRng(pub(crate) u64);

impl TestRng {
    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % bound
    }
}

/// Polls until a condition holds.
pub(crate) async fn until(description: &str, condition: impl Fn() -> bool) {
    let waiting = async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    let result = tokio::time::timeout(Duration::from_secs(20), waiting).await;
    assert!(result.is_ok(), "not within 20 s: {description}");
}
