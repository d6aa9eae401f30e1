//! Test fixtures: the log, store and clock that survive restarts, and a simulated process that uses them.

use std::{
    collections::BTreeMap,
    future::Future,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use async_trait::async_trait;
use bytes::Bytes;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use ringtail_checkpoint::{CheckpointStore, MemoryStore};
use ringtail_proto::{
    GroupId, LogIndex, NodeId, SiteGeneration, SiteId, UnixMillis, Verdict,
    stored::{
        ArchiveChange, EventBatch, GenerationCommand, Mirrored, PartitionEntry, SiteCommand,
        SiteEvents, StoredEvent, generation_command::Change as GenerationChange,
        partition_entry::Body as PartitionEntryBody,
    },
};
use ringtail_raft::{CommittedEntry, EntryBody, LogPosition, Machine as _, MachineError};
use ringtail_ring::SlotTable;
use ringtail_runtime::Clock;

use super::adding_machine::{ADD, AddingMachine, Sum};
use crate::{
    apply::PartitionMachine,
    checkpoint::maintenance::{Maintenance, MaintenanceReport},
    error::PartitionError,
    log_source::{DurableIndexSink, LogSource},
    options::PartitionOptions,
    partition::Partition,
    site::site_actor::{Hash, View, ViewAt},
    spawner::LocalSpawner,
    state::{context::PartitionDeps, node_state::SharedNodeState},
};

pub(super) const GROUP: GroupId = GroupId(1);

/// Runs a test on a single thread. Tests wait for conditions, never for real time.
pub(super) fn run<T>(test: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    tokio::task::LocalSet::new().block_on(&runtime, test)
}

/// A test event, consisting of site, id, number and the action for the machine.
#[derive(Clone, Copy, Debug)]
pub(super) struct TestEvent(
    pub(super) u64,
    pub(super) u64,
    pub(super) u64,
    pub(super) u32,
);

/// Returns an event that adds its own id.
pub(super) fn add(site: u64, id: u64) -> TestEvent {
    TestEvent(site, id, id, ADD)
}

/// An in-memory log. It drops all entries up to the durable index, so that an index that is too high is detected.
#[derive(Default)]
pub(super) struct TestLog {
    entries: Mutex<BTreeMap<u64, CommittedEntry>>,
    last: AtomicU64,
    pub(super) durable_index: AtomicU64,
    pub(super) reads: AtomicU64,
    /// The number of reads that will fail.
    pub(super) failing_reads: AtomicU64,
}

#[async_trait]
impl LogSource for TestLog {
    async fn read(
        &self,
        group: GroupId,
        from: LogIndex,
        to: LogIndex,
        bytes_max: u64,
    ) -> Result<Vec<CommittedEntry>, MachineError> {
        assert_eq!(group, GROUP);
        self.reads.fetch_add(1, Ordering::Relaxed);
        if take_one(&self.failing_reads) {
            return Err(MachineError::new("injected read error"));
        }
        let entries = self.entries.lock();
        let (mut read, mut bytes) = (Vec::new(), 0);
        for index in from.0..=to.0 {
            let entry = entries.get(&index).cloned();
            let entry =
                entry.ok_or_else(|| MachineError::new(format!("entry {index} has been purged")))?;
            if let EntryBody::Command(command) = &entry.body {
                bytes += command.len() as u64;
            }
            if bytes > bytes_max && !read.is_empty() {
                break;
            }
            read.push(entry);
        }
        Ok(read)
    }
}

#[async_trait]
impl DurableIndexSink for TestLog {
    async fn advance_durable_index(&self, durable_index: LogPosition) -> Result<(), MachineError> {
        let index = durable_index.index.0;
        assert_eq!(durable_index.term, term_of(index));
        assert!(self.durable_index.fetch_max(index, Ordering::Relaxed) < index);
        self.entries.lock().retain(|kept, _| *kept > index);
        Ok(())
    }
}

/// Decrements the counter. Returns false if it is already zero.
pub(super) fn take_one(left: &AtomicU64) -> bool {
    let taken = left.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| {
        left.checked_sub(1)
    });
    taken.is_ok()
}

/// Returns the term of an entry. The leader changes every seven entries.
fn term_of(index: u64) -> u64 {
    1 + index / 7
}

impl TestLog {
    pub(super) fn append(&self, body: EntryBody) -> CommittedEntry {
        let index = self.last.fetch_add(1, Ordering::Relaxed) + 1;
        let position = LogPosition {
            term: term_of(index),
            node: NodeId(1),
            index: LogIndex(index),
        };
        let entry = CommittedEntry { position, body };
        self.entries.lock().insert(index, entry.clone());
        entry
    }

    /// Appends one entry. Consecutive events of the same site form one slice.
    pub(super) fn append_events(&self, events: &[TestEvent]) -> CommittedEntry {
        let slices = events.chunk_by(|left, right| left.0 == right.0);
        let sites = slices
            .map(|slice| SiteEvents {
                site: slice[0].0,
                events: slice.iter().map(stored_event).collect(),
                import: None,
            })
            .collect();
        let batch = EventBatch {
            sites,
            ..EventBatch::default()
        };
        self.append_entry(PartitionEntryBody::Events(batch))
    }

    pub(super) fn append_command(&self, site: u64) -> CommittedEntry {
        self.append_entry(PartitionEntryBody::Site(SiteCommand { site, change: None }))
    }

    /// Appends an archive change from the leader of the entry's term.
    pub(super) fn append_change(&self, change: ArchiveChange) -> CommittedEntry {
        let term = term_of(self.last.load(Ordering::Relaxed) + 1);
        self.append_entry(PartitionEntryBody::Archive(ArchiveChange {
            term,
            ..change
        }))
    }

    pub(super) fn append_generation(&self, site: u64, change: GenerationChange) -> CommittedEntry {
        let change = Some(change);
        self.append_entry(PartitionEntryBody::Generation(GenerationCommand {
            site,
            change,
        }))
    }

    /// Appends an entry that marks all changes up to `index` as mirrored.
    pub(super) fn append_mirrored(&self, index: u64) -> CommittedEntry {
        self.append_entry(PartitionEntryBody::Mirrored(Mirrored {
            index,
            is_plain: true,
        }))
    }

    fn append_entry(&self, body: PartitionEntryBody) -> CommittedEntry {
        let entry = PartitionEntry {
            stamp_ms: 1_000 + self.last.load(Ordering::Relaxed) as i64,
            body: Some(body),
        };
        self.append(EntryBody::Command(entry.to_log()))
    }

    /// Replaces the entries with those of another log.
    pub(super) fn copy(&self, other: &Self) {
        let entries = other.entries.lock().clone();
        *self.entries.lock() = entries;
        self.last
            .store(other.last.load(Ordering::Relaxed), Ordering::Relaxed);
    }

    pub(super) fn after(&self, index: u64) -> Vec<CommittedEntry> {
        let entries = self.entries.lock();
        entries
            .range(index + 1..)
            .map(|(_, entry)| entry.clone())
            .collect()
    }
}

fn stored_event(event: &TestEvent) -> StoredEvent {
    StoredEvent {
        id_low: event.1,
        visitor: event.2,
        engaged_ms: event.3,
        ..StoredEvent::default()
    }
}

#[derive(Default)]
pub(super) struct TestClock(pub(super) AtomicU64);

impl Clock for TestClock {
    fn now(&self) -> UnixMillis {
        UnixMillis(self.monotonic_ms() as i64)
    }

    fn elapsed(&self) -> Duration {
        Duration::from_millis(self.0.load(Ordering::Relaxed))
    }

    /// Advances the clock instead of waiting.
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        let ms = duration.as_millis() as u64;
        self.0.fetch_add(ms, Ordering::Relaxed);
        Box::pin(tokio::task::yield_now())
    }
}

/// The state that survives the restart of a simulated process.
#[derive(Clone)]
pub(super) struct World {
    pub(super) log: Arc<TestLog>,
    pub(super) memory: MemoryStore,
    pub(super) clock: Arc<TestClock>,
    pub(super) options: PartitionOptions,
    /// The number of groups over which the sites are spread.
    pub(super) groups: u32,
}

impl World {
    /// Creates a world with short limits, so that maintenance rounds do all possible work.
    pub(super) fn new() -> Self {
        Self {
            groups: 1,
            log: Arc::default(),
            memory: MemoryStore::new(),
            clock: Arc::default(),
            options: PartitionOptions {
                dirty_age_ms_max: 10,
                late_age_ms_max: 5,
                site_idle_ms_max: 100,
                durable_index_age_ms_max: 0,
                ..PartitionOptions::default()
            },
        }
    }

    pub(super) fn advance_clock(&self, ms: u64) {
        self.clock.0.fetch_add(ms, Ordering::Relaxed);
    }

    /// Starts a process on the in-memory store.
    pub(super) async fn start(&self) -> Process {
        self.start_with_store(Arc::new(self.memory.clone()))
            .await
            .unwrap()
    }

    /// Starts a process on the given store and replays the log after the durable index.
    pub(super) async fn start_with_store(
        &self,
        store: Arc<dyn CheckpointStore>,
    ) -> Result<Process, PartitionError> {
        let process = self.open(store).await?;
        let durable_index = process.raft.durable_index().await.unwrap().position;
        let durable_index = durable_index.map_or(0, |position| position.index.0);
        for run in self.log.after(durable_index).chunks(5) {
            process.raft.apply(run.to_vec()).await.unwrap();
        }
        Ok(process)
    }

    /// Starts a process on the in-memory store without replaying the log.
    pub(super) async fn start_unapplied(&self) -> Process {
        self.open(Arc::new(self.memory.clone())).await.unwrap()
    }

    async fn open(&self, store: Arc<dyn CheckpointStore>) -> Result<Process, PartitionError> {
        let machine = Arc::new(AddingMachine::default());
        let deps = PartitionDeps {
            store,
            log: self.log.clone(),
            clock: self.clock.clone(),
            spawner: LocalSpawner::new(),
            node_log_bytes: Arc::default(),
        };
        let slots = SlotTable::even(self.groups).unwrap();
        let node = Arc::new(SharedNodeState::new(slots, &self.options));
        let partition = Partition::open(
            GROUP,
            machine.clone(),
            deps,
            self.options.clone(),
            node.clone(),
        )?;
        let process = Process {
            raft: PartitionMachine::new(partition.clone()),
            maintenance: Maintenance::new(partition.clone(), self.log.clone()),
            machine,
            partition,
            node,
        };
        let durable_index = process.raft.durable_index().await.unwrap().position;
        let durable_index = durable_index.map_or(0, |position| position.index.0);
        assert!(
            durable_index >= self.log.durable_index.load(Ordering::Relaxed),
            "the log was purged beyond the stored durable index"
        );
        Ok(process)
    }
}

/// A running partition.
pub(super) struct Process {
    pub(super) machine: Arc<AddingMachine>,
    pub(super) partition: Arc<Partition>,
    pub(super) raft: PartitionMachine,
    pub(super) maintenance: Maintenance,
    pub(super) node: Arc<SharedNodeState>,
}

impl Process {
    /// Applies one entry and returns the verdicts of its events.
    pub(super) async fn apply(&self, entry: CommittedEntry) -> Vec<Verdict> {
        let replies = self.raft.apply(vec![entry]).await.unwrap();
        verdicts(&replies[0])
    }

    pub(super) async fn view(&self, site: u64) -> ViewAt<Sum> {
        let view = self
            .partition
            .sites
            .request(SiteGeneration::first(SiteId(site)), || View)
            .await
            .unwrap();
        view.unwrap().typed()
    }

    pub(super) async fn sum(&self, site: u64) -> Sum {
        self.view(site).await.view
    }

    pub(super) async fn hash(&self, site: u64) -> [u8; 32] {
        self.hash_of(SiteGeneration::first(SiteId(site))).await
    }

    pub(super) async fn hash_of(&self, site: SiteGeneration) -> [u8; 32] {
        let hash = self.partition.sites.request(site, || Hash).await.unwrap();
        hash.unwrap().hash
    }

    pub(super) async fn run_maintenance(&self) -> MaintenanceReport {
        self.maintenance.run_once(false).await.unwrap()
    }

    /// Stops the process without writing anything. Returns once all references to the store are dropped.
    pub(super) async fn kill(self) {
        let Self {
            partition,
            raft,
            maintenance,
            machine,
            node: _,
        } = self;
        drop((raft, maintenance, machine));
        partition.sites.clear();
        let context = partition.context.clone();
        drop(partition);
        while Arc::strong_count(&context) > 1 {
            tokio::task::yield_now().await;
        }
    }
}

pub(super) fn verdicts(reply: &Bytes) -> Vec<Verdict> {
    let codes = reply.iter();
    codes
        .map(|code| Verdict::from_code(*code).unwrap())
        .collect()
}
