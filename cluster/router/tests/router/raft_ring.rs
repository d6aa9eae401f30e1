//! Three routers over real Raft groups, with leader transfers and leader crashes under load.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::Arc,
    time::Duration,
};

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use ringtail_log::{FaultDisk, LogOptions, SegmentLog};
use ringtail_proto::{
    GroupId, NodeId, SiteId, UnixMillis, Verdict,
    stored::{PartitionEntry, partition_entry::Body as PartitionEntryBody},
};
use ringtail_raft::{
    Channels, CommittedEntry, DurableIndex, EntryBody, Group, Machine, MachineError, PeerTransport,
    RaftNode, RaftOptions, SnapshotSink, SnapshotSource,
};
use ringtail_ring::SlotTable;
use ringtail_router::{
    Applied, Durability, EventsService, Executor, GroupRoute, RaftLeadership, RaftLog, Router,
    RouterDeps, RouterOptions, SpoolLocation, Submission, TonicLink,
};
use ringtail_runtime::SystemClock;
use tokio::{net::TcpListener, task::JoinHandle};
use tonic::transport::{Channel, Endpoint, Server, server::TcpIncoming};

use crate::support::{events, ring::until};

const GROUP: GroupId = GroupId(1);

/// A state machine that counts each id once, as apply does.
#[derive(Default)]
struct CountingMachine {
    state: Mutex<(BTreeSet<u128>, i64)>,
}

#[async_trait]
impl Machine for CountingMachine {
    async fn durable_index(&self) -> Result<DurableIndex, MachineError> {
        Ok(DurableIndex::default())
    }

    async fn apply(&self, committed: Vec<CommittedEntry>) -> Result<Vec<Bytes>, MachineError> {
        let mut state = self.state.lock();
        let mut replies = Vec::new();
        for entry in committed {
            let EntryBody::Command(bytes) = entry.body else {
                replies.push(Bytes::new());
                continue;
            };
            let entry = PartitionEntry::from_log(bytes).map_err(MachineError::new)?;
            assert!(entry.stamp_ms >= state.1, "the leader timestamp decreased");
            state.1 = entry.stamp_ms;
            let Some(PartitionEntryBody::Events(batch)) = entry.body else {
                panic!("events expected")
            };
            let ids = batch.sites.iter().flat_map(|site| &site.events);
            let verdicts = ids.map(|event| {
                if state.0.insert(u128::from(event.id_low)) {
                    Verdict::Accepted.code()
                } else {
                    Verdict::Duplicate.code()
                }
            });
            replies.push(verdicts.collect());
        }
        Ok(replies)
    }

    async fn snapshot(&self) -> Result<(DurableIndex, Box<dyn SnapshotSource>), MachineError> {
        Err(MachineError::new("the log is never purged"))
    }

    async fn receive_snapshot(&self) -> Result<Box<dyn SnapshotSink>, MachineError> {
        Err(MachineError::new("the log is never purged"))
    }
}

struct Node {
    raft: RaftNode,
    group: Group,
    machine: Arc<CountingMachine>,
    router: Router,
    disk: FaultDisk,
    server: JoinHandle<()>,
}

#[derive(Default)]
struct Ring {
    channels: Arc<Mutex<BTreeMap<NodeId, Channel>>>,
    nodes: BTreeMap<u64, Node>,
}

impl Ring {
    async fn of_three() -> Self {
        let mut ring = Self::default();
        for node in 1..=3 {
            ring.start(node, FaultDisk::new()).await;
        }
        let first = ring.nodes[&1].group.clone();
        first.initialize_single().await.unwrap();
        first.ready().await.unwrap();
        for node in [2, 3] {
            first.add_learner(NodeId(node)).await.unwrap();
        }
        let voters = (1..=3).map(NodeId).collect();
        first.change_voters(&voters, false).await.unwrap();
        ring
    }

    async fn start(&mut self, id: u64, disk: FaultDisk) {
        let node = NodeId(id);
        let directory = Arc::clone(&self.channels);
        let channels: Channels = Arc::new(move |node| directory.lock().get(&node).cloned());
        let shared: Arc<dyn ringtail_log::Disk> = Arc::new(disk.clone());
        let (log, _) = SegmentLog::open(
            Arc::clone(&shared),
            Path::new("/log"),
            LogOptions::default(),
        )
        .unwrap();
        let peering = PeerTransport {
            channels: Arc::clone(&channels),
            staging: None,
        };
        let raft = RaftNode::start(RaftOptions::new(node), log, peering).unwrap();
        let machine = Arc::new(CountingMachine::default());
        let group = raft.open_group(GROUP, machine.clone()).await.unwrap();
        let clock = Arc::new(SystemClock::new());
        let peers = Arc::new(|| (1..=3).map(NodeId).collect());
        let options = RouterOptions::default();
        let link = Arc::new(TonicLink::new(
            node,
            options,
            clock.clone(),
            channels,
            peers,
        ));
        let timed_machine = Arc::clone(&machine);
        let leader_time = Arc::new(move || UnixMillis(timed_machine.state.lock().1));
        let route = GroupRoute {
            group: GROUP,
            leadership: Arc::new(RaftLeadership::new(node, group.clone())),
            log: Some(Arc::new(RaftLog::new(group.clone(), leader_time))),
        };
        let deps = RouterDeps {
            node,
            clock,
            leaders: link.clone(),
            copies: link,
            spool: SpoolLocation {
                disk: shared,
                directory: "/spool".into(),
            },
            executor: Executor::OwnArbiters(1),
        };
        let slots = SlotTable::even(1).unwrap();
        let router = Router::start(options, slots, vec![route], deps)
            .await
            .unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        // The service reports the wrong caller, so that no copies are stored and spooled events depend on one disk.
        let events = EventsService::server(router.clone(), Arc::new(move |_| Ok(node)));
        let serving = Server::builder()
            .add_service(raft.service())
            .add_service(events)
            .serve_with_incoming(TcpIncoming::from(listener));
        let server = tokio::spawn(async move { drop(serving.await) });
        let channel = Endpoint::from_shared(format!("http://{address}")).unwrap();
        self.channels.lock().insert(node, channel.connect_lazy());
        let started = Node {
            raft,
            group,
            machine,
            router,
            disk,
            server,
        };
        self.nodes.insert(id, started);
    }

    /// Stops a node abruptly and returns its disk.
    async fn kill(&mut self, id: u64) -> FaultDisk {
        let node = self.nodes.remove(&id).unwrap();
        self.channels.lock().remove(&NodeId(id));
        node.server.abort();
        let disk = node.disk.lose_power(id);
        node.router.shutdown(Duration::ZERO).await;
        drop(node.raft.shutdown().await);
        disk
    }

    fn leader(&self) -> Option<u64> {
        let mut nodes = self.nodes.iter();
        nodes
            .find(|(_, node)| node.group.is_leader())
            .map(|(id, _)| *id)
    }

    fn submit(&self, node: u64, id: u128) -> JoinHandle<Outcome> {
        let site = SiteId(id as u64 % 7);
        let submission = self.nodes[&node]
            .router
            .submit(site, events(id..id + 1), None);
        actix_rt::spawn(await_outcome(id, submission.unwrap()))
    }
}

struct Outcome {
    id: u128,
    durability: Option<Durability>,
    applied: Option<Applied>,
}

async fn await_outcome(id: u128, mut submission: Submission) -> Outcome {
    Outcome {
        id,
        durability: submission.committed().await.ok(),
        applied: submission.applied().await.ok(),
    }
}

/// Waits until every node has all acknowledged events. Returns the numbers of acknowledged and spooled submissions.
async fn await_convergence(ring: &Ring, outcomes: Vec<JoinHandle<Outcome>>) -> (usize, usize) {
    let (mut acknowledged, mut spooled) = (BTreeSet::new(), 0);
    let mut accepted = 0;
    for task in outcomes {
        let outcome = task.await.unwrap();
        spooled += usize::from(outcome.durability == Some(Durability::Spooled));
        if outcome.durability.is_some() {
            acknowledged.insert(outcome.id);
        }
        let is_accepted = outcome.applied == Some(Applied::Verdicts(vec![Verdict::Accepted]));
        accepted += usize::from(is_accepted);
    }
    until("every node has every event", || {
        ring.nodes.values().all(|node| {
            let state = node.machine.state.lock();
            node.router.is_spool_drained() && acknowledged.is_subset(&state.0)
        })
    })
    .await;
    let counted = ring
        .nodes
        .values()
        .next()
        .unwrap()
        .machine
        .state
        .lock()
        .0
        .len();
    assert!(accepted <= counted);
    (acknowledged.len(), spooled)
}

#[actix_rt::test]
async fn leader_transfer_under_load_loses_and_rejects_nothing() {
    let ring = Ring::of_three().await;
    let mut outcomes = Vec::new();
    for id in 0..600u128 {
        if id % 150 == 75 {
            let to = id as u64 / 150 % 3 + 1;
            if let Some(leader) = ring.leader().filter(|leader| *leader != to) {
                ring.nodes[&leader]
                    .group
                    .transfer_leader(NodeId(to))
                    .await
                    .unwrap();
            }
        }
        outcomes.push(ring.submit(id as u64 % 3 + 1, id));
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    let (acknowledged, _) = await_convergence(&ring, outcomes).await;
    assert_eq!(acknowledged, 600);
}

#[actix_rt::test]
async fn leader_crash_under_load_loses_nothing_and_other_nodes_accept_all() {
    let mut ring = Ring::of_three().await;
    let leader = ring.leader().unwrap();
    let others: Vec<u64> = (1..=3).filter(|node| *node != leader).collect();
    let mut outcomes = Vec::new();
    let mut disk = None;
    for id in 0..600u128 {
        if id == 200 {
            disk = Some(ring.kill(leader).await);
        }
        outcomes.push(ring.submit(others[id as usize % 2], id));
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    ring.start(leader, disk.unwrap()).await;
    let (acknowledged, spooled) = await_convergence(&ring, outcomes).await;
    assert_eq!(acknowledged, 600, "{spooled} of them were spooled");
}
