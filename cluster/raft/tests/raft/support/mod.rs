//! Shared test helpers: a state machine that is saved on demand, and a disk with fault injection.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use ringtail_log::{FaultDisk, LogOptions, SegmentLog};
use ringtail_proto::{GroupId, LogIndex, NodeId};
use ringtail_raft::{
    CommittedEntry, DurableIndex, EntryBody, Group, LogPosition, Machine, MachineError,
    PeerTransport, RaftNode, RaftOptions, SnapshotPart, SnapshotSink, SnapshotSource,
};
use tokio::sync::Semaphore;

/// The timeout of every wait in these tests.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);
pub(crate) const NODE: NodeId = NodeId(1);
pub(crate) const GROUP: GroupId = GroupId(1);

/// The durable state of a test machine, which outlives the machine.
pub(crate) type Store = Arc<Mutex<MachineState>>;

#[derive(Clone, Default)]
pub(crate) struct MachineState {
    pub(crate) durable_index: DurableIndex,
    pub(crate) commands: Vec<(LogPosition, Bytes)>,
}

/// A state machine that records every command and replies with the number of earlier commands.
pub(crate) struct TestMachine {
    store: Store,
    memory: Arc<Mutex<MachineState>>,
    /// Each `apply` call takes a permit from this gate before it starts.
    pub(crate) gate: Semaphore,
    calls: AtomicUsize,
    /// Each `apply` call takes a permit from this gate before it returns.
    pub(crate) reply_gate: Semaphore,
}

impl TestMachine {
    pub(crate) fn open(store: &Store) -> Arc<Self> {
        Arc::new(Self {
            store: store.clone(),
            memory: Arc::new(Mutex::new(store.lock().clone())),
            gate: Semaphore::new(Semaphore::MAX_PERMITS),
            calls: AtomicUsize::new(0),
            reply_gate: Semaphore::new(Semaphore::MAX_PERMITS),
        })
    }

    /// Makes all applied entries durable and returns the new durable index.
    pub(crate) fn save(&self) -> Option<LogPosition> {
        let memory = self.memory.lock().clone();
        let durable_index = memory.durable_index.position;
        *self.store.lock() = memory;
        durable_index
    }

    pub(crate) fn commands(&self) -> Vec<Bytes> {
        let memory = self.memory.lock();
        let commands = memory.commands.iter();
        commands.map(|(_, command)| command.clone()).collect()
    }

    /// Returns how often the command was applied.
    pub(crate) fn count(&self, command: &Bytes) -> usize {
        self.commands()
            .iter()
            .filter(|other| *other == command)
            .count()
    }

    pub(crate) fn close_gate(&self) {
        self.gate.forget_permits(Semaphore::MAX_PERMITS);
    }

    pub(crate) fn close_reply_gate(&self) {
        self.reply_gate.forget_permits(Semaphore::MAX_PERMITS);
    }

    /// Returns how often `apply` was called.
    pub(crate) fn calls(&self) -> usize {
        self.calls.load(Ordering::SeqCst)
    }

    /// Applies the entries in memory, stopping at the first failure.
    fn apply_to_memory(&self, entries: Vec<CommittedEntry>) -> Result<Vec<Bytes>, MachineError> {
        let mut memory = self.memory.lock();
        let mut replies = Vec::new();
        for entry in entries {
            let last = memory.durable_index.position;
            let expected = last.map_or(0, |last| last.index.0 + 1);
            if entry.position.index.0 != expected {
                let text = format!("entry {} came after {last:?}", entry.position);
                return Err(MachineError::new(text));
            }
            memory.durable_index.position = Some(entry.position);
            replies.push(match entry.body {
                EntryBody::Blank => Bytes::new(),
                EntryBody::Membership(bytes) => {
                    memory.durable_index.membership = Some(bytes);
                    Bytes::new()
                }
                EntryBody::Command(command) if command == "fail" => {
                    return Err(MachineError::new("injected apply failure"));
                }
                EntryBody::Command(command) => {
                    let before = memory.commands.len().to_string();
                    memory.commands.push((entry.position, command));
                    Bytes::from(before)
                }
            });
        }
        Ok(replies)
    }
}

/// Waits for a permit and consumes it.
async fn pass_gate(gate: &Semaphore) -> Result<(), MachineError> {
    gate.acquire().await.map_err(MachineError::new)?.forget();
    Ok(())
}

#[async_trait]
impl Machine for TestMachine {
    async fn durable_index(&self) -> Result<DurableIndex, MachineError> {
        Ok(self.memory.lock().durable_index.clone())
    }

    async fn apply(&self, entries: Vec<CommittedEntry>) -> Result<Vec<Bytes>, MachineError> {
        self.calls.fetch_add(1, Ordering::SeqCst);
        pass_gate(&self.gate).await?;
        let replies = self.apply_to_memory(entries)?;
        pass_gate(&self.reply_gate).await?;
        Ok(replies)
    }

    async fn snapshot(&self) -> Result<(DurableIndex, Box<dyn SnapshotSource>), MachineError> {
        let saved = self.store.lock().clone();
        let rows = saved.commands.iter().map(|(position, command)| {
            let key = Bytes::copy_from_slice(&position.index.0.to_be_bytes());
            let leader = [position.term.to_be_bytes(), position.node.0.to_be_bytes()].concat();
            (key, Bytes::from([leader, command.to_vec()].concat()))
        });
        let rows: Vec<_> = rows.collect();
        let parts: Vec<_> = rows.chunks(7).map(<[_]>::to_vec).collect();
        // The last row holds the durable index.
        let durable_index = SnapshotPart {
            rows: vec![(
                Bytes::from_static(&[0xff; 9]),
                encode_durable_index(&saved.durable_index),
            )],
        };
        let parts = parts.into_iter().map(|rows| SnapshotPart { rows });
        let source = TestSnapshotSource(parts.chain([durable_index]).collect());
        Ok((saved.durable_index, Box::new(source)))
    }

    async fn receive_snapshot(&self) -> Result<Box<dyn SnapshotSink>, MachineError> {
        *self.memory.lock() = MachineState::default();
        *self.store.lock() = MachineState::default();
        Ok(Box::new(TestSnapshotSink {
            store: self.store.clone(),
            memory: self.memory.clone(),
            saved: MachineState::default(),
        }))
    }
}

struct TestSnapshotSource(VecDeque<SnapshotPart>);

#[async_trait]
impl SnapshotSource for TestSnapshotSource {
    async fn next(&mut self) -> Result<Option<SnapshotPart>, MachineError> {
        Ok(self.0.pop_front())
    }
}

struct TestSnapshotSink {
    store: Store,
    memory: Arc<Mutex<MachineState>>,
    saved: MachineState,
}

#[async_trait]
impl SnapshotSink for TestSnapshotSink {
    async fn put(&mut self, part: SnapshotPart) -> Result<(), MachineError> {
        for (key, value) in part.rows {
            if key.len() == 9 {
                self.saved.durable_index = decode_durable_index(&value);
                continue;
            }
            let index = LogIndex(number(&key));
            let position = LogPosition {
                term: number(&value[..8]),
                node: NodeId(number(&value[8..16])),
                index,
            };
            self.saved.commands.push((position, value.slice(16..)));
        }
        Ok(())
    }

    async fn finish(self: Box<Self>) -> Result<DurableIndex, MachineError> {
        *self.store.lock() = self.saved.clone();
        *self.memory.lock() = self.saved.clone();
        Ok(self.saved.durable_index)
    }
}

fn encode_durable_index(durable_index: &DurableIndex) -> Bytes {
    let position = durable_index.position.unwrap();
    let numbers = [position.term, position.node.0, position.index.0];
    let mut bytes = numbers.map(u64::to_be_bytes).concat();
    bytes.extend(durable_index.membership.clone().unwrap());
    bytes.into()
}

fn decode_durable_index(bytes: &Bytes) -> DurableIndex {
    DurableIndex {
        position: Some(LogPosition {
            term: number(&bytes[..8]),
            node: NodeId(number(&bytes[8..16])),
            index: LogIndex(number(&bytes[16..24])),
        }),
        membership: Some(bytes.slice(24..)),
    }
}

fn number(bytes: &[u8]) -> u64 {
    u64::from_be_bytes(bytes.try_into().unwrap())
}

pub(crate) fn open_log(disk: &FaultDisk) -> Arc<SegmentLog> {
    let options = LogOptions {
        segment_bytes_max: 8192,
        group_cache_bytes_max: 1024,
        space_retry_interval: std::time::Duration::from_millis(1),
        ..LogOptions::default()
    };
    let disk = Arc::new(disk.clone());
    SegmentLog::open(disk, Path::new("/log"), options)
        .unwrap()
        .0
}

pub(crate) fn start_node(disk: &FaultDisk) -> RaftNode {
    RaftNode::start(
        RaftOptions::new(NODE),
        open_log(disk),
        PeerTransport::none(),
    )
    .unwrap()
}

/// Opens the group with this node as its only member and waits until it is ready.
pub(crate) async fn open_single(node: &RaftNode, machine: &Arc<TestMachine>) -> Group {
    open_ready(node, GROUP, machine).await
}

pub(crate) async fn open_ready(
    node: &RaftNode,
    group: GroupId,
    machine: &Arc<TestMachine>,
) -> Group {
    let group = node.open_group(group, machine.clone()).await.unwrap();
    group.initialize_single().await.unwrap();
    group.ready().await.unwrap();
    group
}

pub(crate) fn command(number: u64) -> Bytes {
    Bytes::from(format!(
        "command {number} {}",
        "x".repeat((number % 90) as usize)
    ))
}

/// Polls until the condition is true. openraft reports some changes with a short delay.
pub(crate) async fn wait_until(mut condition: impl FnMut() -> bool) {
    let waited = async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    let waited = tokio::time::timeout(TIMEOUT, waited).await;
    waited.expect("the condition becomes true before the timeout");
}

/// Proposes a command and waits until it is applied.
pub(crate) async fn apply(group: &Group, command: Bytes) -> Bytes {
    let proposal = group.propose(command).await.unwrap();
    proposal.applied().await.unwrap().reply
}

pub(crate) async fn apply_range(group: &Group, numbers: std::ops::Range<u64>) {
    for number in numbers {
        apply(group, command(number)).await;
    }
}
