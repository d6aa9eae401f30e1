//! The router over real Raft groups on a real log, under load from many threads.

use std::{collections::BTreeSet, path::Path, sync::Arc};

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use ringtail_log::{LocalDisk, LogOptions, SegmentLog};
use ringtail_proto::{GroupId, NodeId, SiteId, UnixMillis, stored::PartitionEntry};
use ringtail_raft::{
    CommittedEntry, DurableIndex, EntryBody, Machine, MachineError, PeerTransport, RaftNode,
    RaftOptions, SnapshotSink, SnapshotSource,
};
use ringtail_ring::SlotTable;
use ringtail_router::{
    Durability, Executor, GroupRoute, RaftLeadership, RaftLog, Router, RouterOptions,
};
use ringtail_runtime::SystemClock;

use crate::support::{events, ids_of, reply_to, verdicts_of};

const GROUPS: u32 = 4;

/// A state machine that records its entries in order.
#[derive(Default)]
struct RecordingMachine {
    entries: Mutex<Vec<PartitionEntry>>,
}

impl RecordingMachine {
    fn leader_time(&self) -> UnixMillis {
        UnixMillis(self.entries.lock().last().map_or(0, |entry| entry.stamp_ms))
    }
}

#[async_trait]
impl Machine for RecordingMachine {
    async fn durable_index(&self) -> Result<DurableIndex, MachineError> {
        Ok(DurableIndex::default())
    }

    async fn apply(&self, committed: Vec<CommittedEntry>) -> Result<Vec<Bytes>, MachineError> {
        let replies = committed.into_iter().map(|entry| match entry.body {
            EntryBody::Command(bytes) => {
                let entry = PartitionEntry::from_log(bytes).map_err(MachineError::new)?;
                let reply = reply_to(&entry);
                self.entries.lock().push(entry);
                Ok(reply)
            }
            _ => Ok(Bytes::new()),
        });
        replies.collect()
    }

    async fn snapshot(&self) -> Result<(DurableIndex, Box<dyn SnapshotSource>), MachineError> {
        Err(MachineError::new("no node joins in this test"))
    }

    async fn receive_snapshot(&self) -> Result<Box<dyn SnapshotSink>, MachineError> {
        Err(MachineError::new("no node joins in this test"))
    }
}

struct Node {
    raft: RaftNode,
    machines: Vec<Arc<RecordingMachine>>,
    router: Router,
}

impl Node {
    async fn start(directory: &Path) -> Self {
        let options = LogOptions::default();
        let (log, _) = SegmentLog::open(Arc::new(LocalDisk), directory, options).unwrap();
        let raft =
            RaftNode::start(RaftOptions::new(NodeId(1)), log, PeerTransport::none()).unwrap();
        let (mut machines, mut routes) = (Vec::new(), Vec::new());
        for group in (1..=GROUPS).map(GroupId) {
            let machine = Arc::new(RecordingMachine::default());
            let opened = raft.open_group(group, machine.clone()).await.unwrap();
            opened.initialize_single().await.unwrap();
            opened.ready().await.unwrap();
            let leader_time = {
                let machine = machine.clone();
                Arc::new(move || machine.leader_time())
            };
            routes.push(GroupRoute {
                group,
                leadership: Arc::new(RaftLeadership::new(NodeId(1), opened.clone())),
                log: Some(Arc::new(RaftLog::new(opened, leader_time))),
            });
            machines.push(machine);
        }
        let slots = SlotTable::even(GROUPS).unwrap();
        let clock = Arc::new(SystemClock::new());
        let options = RouterOptions::default();
        let deps = crate::support::single_node_deps(clock, Executor::OwnArbiters(2));
        let router = Router::start(options, slots, routes, deps).await.unwrap();
        Self {
            raft,
            machines,
            router,
        }
    }

    async fn stop(self) {
        assert!(
            self.router
                .shutdown(std::time::Duration::from_secs(10))
                .await
        );
        self.raft.shutdown().await.unwrap();
    }

    fn ids(&self) -> Vec<u128> {
        let machines = self.machines.iter();
        machines
            .flat_map(|machine| {
                machine
                    .entries
                    .lock()
                    .iter()
                    .flat_map(ids_of)
                    .collect::<Vec<_>>()
            })
            .collect()
    }

    fn entries(&self) -> usize {
        self.machines
            .iter()
            .map(|machine| machine.entries.lock().len())
            .sum()
    }
}

#[actix_rt::test]
async fn every_event_commits_once_and_submissions_share_entries_under_load() {
    const WRITERS: u128 = 4;
    const SUBMISSIONS: u128 = 500;
    const EVENTS: u128 = 10;
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).await;
    let writers = (0..WRITERS).map(|writer| {
        let router = node.router.clone();
        std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .build()
                .unwrap();
            runtime.block_on(async {
                let mut submissions = Vec::new();
                for number in 0..SUBMISSIONS {
                    let first = (writer * SUBMISSIONS + number) * EVENTS;
                    let ids = first..first + EVENTS;
                    let site = SiteId(number as u64 % 37);
                    submissions
                        .push((ids.clone(), router.submit(site, events(ids), None).unwrap()));
                }
                for (ids, mut submission) in submissions {
                    submission.committed().await.unwrap();
                    assert_eq!(submission.applied().await, Ok(verdicts_of(ids)));
                }
            });
        })
    });
    for writer in writers.collect::<Vec<_>>() {
        let joined = ringtail_runtime::spawn_blocking(move || writer.join().is_ok()).await;
        assert!(joined.unwrap(), "a writer failed");
    }
    let ids = node.ids();
    assert_eq!(ids.len() as u128, WRITERS * SUBMISSIONS * EVENTS);
    assert_eq!(ids.iter().collect::<BTreeSet<_>>().len(), ids.len());
    assert!(
        node.entries() < (WRITERS * SUBMISSIONS) as usize / 4,
        "{} entries",
        node.entries()
    );
    for machine in &node.machines {
        assert!(
            machine
                .entries
                .lock()
                .is_sorted_by_key(|entry| entry.stamp_ms)
        );
    }
    assert_eq!(node.router.bytes_in_flight(), 0);
    node.stop().await;
}

#[actix_rt::test]
async fn committed_events_and_leader_times_survive_a_restart() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).await;
    let mut submissions: Vec<_> = (0..50u128)
        .map(|id| {
            node.router
                .submit(SiteId(id as u64), events(id..id + 1), None)
                .unwrap()
        })
        .collect();
    for submission in &mut submissions {
        submission.committed().await.unwrap();
    }
    drop(submissions);
    node.stop().await;

    let node = Node::start(directory.path()).await;
    let ids: BTreeSet<_> = node.ids().into_iter().collect();
    assert_eq!(ids, (0..50).collect());
    let submission = node.router.submit(SiteId(1), events(50..51), None).unwrap();
    assert_eq!(submission.applied().await, Ok(verdicts_of(50..51)));
    for machine in &node.machines {
        assert!(
            machine
                .entries
                .lock()
                .is_sorted_by_key(|entry| entry.stamp_ms)
        );
    }
    node.stop().await;
}

#[actix_rt::test]
async fn events_for_a_group_that_stopped_are_spooled() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).await;
    node.raft.shutdown().await.unwrap();
    let mut submission = node.router.submit(SiteId(1), events(0..1), None).unwrap();
    assert_eq!(submission.committed().await, Ok(Durability::Spooled));
    assert!(
        node.router
            .shutdown(std::time::Duration::from_secs(10))
            .await
    );
}
