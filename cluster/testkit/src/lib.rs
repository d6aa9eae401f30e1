//! A state machine that counts events, and test nodes that run it with real groups, the real log and the embedded
//! store.

#![allow(
    missing_docs,
    clippy::unwrap_used,
    reason = "a fixture that cannot be set up fails its test by panicking"
)]

use std::{
    any::Any,
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::Arc,
    time::Duration,
};

use bytes::{Buf, Bytes};
use parking_lot::Mutex;
use ringtail_checkpoint::{EmbeddedOptions, EmbeddedStore};
use ringtail_log::{LocalDisk, LogOptions, SegmentLog};
use ringtail_partition::{
    ApplyAt, ArbiterSpawner, DirtyState, PartitionDeps, PartitionOptions, Partitions, SharedLog,
    SiteChange, SiteMachine, SiteMachineError, SiteMachineState,
};
use ringtail_proto::{
    GroupId, HourStart, LogIndex, NodeId, RowReader, RowWrite, SiteGeneration, SiteId, SiteRow,
    UnixMillis, Verdict, VisitAttributes, VisitPart, VisitorId,
    stored::{EventBatch, PartitionEntry, SiteEvents, StoredEvent, partition_entry::Body},
};
use ringtail_raft::{Channels, PeerTransport, RaftError, RaftNode, RaftOptions, SnapshotStaging};
use ringtail_ring::SlotTable;
use ringtail_runtime::SystemClock;
use tokio::{
    net::TcpListener,
    task::JoinHandle,
    time::{Instant, sleep},
};
use tokio_stream::wrappers::TcpListenerStream;
use tonic::transport::{Channel, Endpoint, Server};

pub const SITES: u64 = 40;
/// The time after which a wait fails the test.
const TIMEOUT: Duration = Duration::from_secs(120);

/// The machine waits for [`APPLY_LOCK`] before it applies an event of this visitor.
pub const BLOCKED_VISITOR: u64 = 1 << 40;
pub static APPLY_LOCK: Mutex<()> = Mutex::new(());

/// The only hour that the machine uses.
const HOUR: HourStart = HourStart(0);

/// A state machine that counts events. It panics on an event without a visitor.
struct Counter;

#[derive(Clone, Default)]
struct Count {
    index: u64,
    events: u64,
    dirty_since: Option<LogIndex>,
}

impl SiteMachine for Counter {
    fn load(
        &self,
        _: SiteGeneration,
        _: &[u8],
        rows: &dyn RowReader,
    ) -> Result<Box<dyn SiteMachineState>, SiteMachineError> {
        Ok(Box::new(match rows.get(SiteRow::Site)? {
            None => Count::default(),
            Some(mut row) => Count {
                index: row.get_u64(),
                events: row.get_u64(),
                dirty_since: None,
            },
        }))
    }

    fn roll_up(&self, _: SiteId, _: &dyn RowReader) -> Result<Vec<RowWrite>, SiteMachineError> {
        Ok(Vec::new())
    }

    /// Returns a single visit with all events of the site.
    fn visits(&self, mut row: &[u8]) -> Result<Vec<VisitPart>, SiteMachineError> {
        Ok(vec![VisitPart {
            visitor: VisitorId(1),
            first: UnixMillis(HOUR.0),
            last: UnixMillis(HOUR.0),
            events: row.get_u64() as u32,
            pageviews: 0,
            engaged_ms: 0,
            attributes: VisitAttributes::default(),
            start: None,
        }])
    }
}

impl SiteMachineState for Count {
    fn applied(&self) -> LogIndex {
        LogIndex(self.index)
    }

    fn apply(
        &mut self,
        at: ApplyAt,
        change: SiteChange<'_>,
        _: &dyn RowReader,
    ) -> Result<Vec<Verdict>, SiteMachineError> {
        self.skip_poisoned(at);
        let SiteChange::Events { events, .. } = change else {
            return Ok(Vec::new());
        };
        if events
            .events
            .iter()
            .any(|event| event.visitor == BLOCKED_VISITOR)
        {
            drop(APPLY_LOCK.lock());
        }
        self.events += events.events.len() as u64;
        assert!(events.events.iter().all(|event| event.visitor > 0));
        Ok(vec![Verdict::Accepted; events.events.len()])
    }

    fn skip_poisoned(&mut self, at: ApplyAt) {
        self.index = at.index.0;
        self.dirty_since.get_or_insert(at.index);
    }

    fn dirty_state(&self) -> DirtyState {
        DirtyState {
            dirty_since: self.dirty_since,
            ..DirtyState::default()
        }
    }

    fn checkpoint(&mut self, _: &dyn RowReader) -> Result<Vec<RowWrite>, SiteMachineError> {
        self.dirty_since = None;
        let events = self.events.to_be_bytes();
        let site = [self.index.to_be_bytes(), events].concat();
        let rows = [
            (SiteRow::Site, site),
            (SiteRow::Rows(HOUR), events.to_vec()),
        ];
        let writes = rows.map(|(row, value)| RowWrite {
            row,
            value: Some(Bytes::from(value)),
        });
        Ok(writes.into())
    }

    fn view(&self) -> Box<dyn Any + Send + Sync> {
        Box::new(self.events)
    }

    fn boxed_clone(&self) -> Box<dyn SiteMachineState> {
        Box::new(self.clone())
    }

    fn state_hash(&self, _: &dyn RowReader) -> Result<[u8; 32], SiteMachineError> {
        let mut hash = [0; 32];
        hash[..8].copy_from_slice(&self.index.to_be_bytes());
        hash[8..16].copy_from_slice(&self.events.to_be_bytes());
        Ok(hash)
    }
}

/// The channels to all nodes, keyed by node id.
pub type NodeChannels = Arc<Mutex<BTreeMap<NodeId, Channel>>>;

pub struct PartitionNode {
    pub raft: RaftNode,
    pub store: Arc<EmbeddedStore>,
    pub partitions: Arc<Partitions>,
    server: JoinHandle<()>,
}

pub fn groups() -> BTreeSet<GroupId> {
    (1..=4).map(GroupId).collect()
}

impl PartitionNode {
    /// Starts a single-node ring.
    pub async fn start(directory: &Path) -> Self {
        let options = PartitionOptions::default();
        let node = Self::start_in(&NodeChannels::default(), 1, directory, groups(), options).await;
        node.partitions.initialize_single(groups()).await.unwrap();
        node.partitions.ready().await.unwrap();
        node
    }

    /// Starts a node that can reach the other nodes in `nodes`.
    pub async fn start_in(
        nodes: &NodeChannels,
        id: u64,
        directory: &Path,
        hosted: BTreeSet<GroupId>,
        options: PartitionOptions,
    ) -> Self {
        let log_options = LogOptions::default();
        let (log, _) =
            SegmentLog::open(Arc::new(LocalDisk), &directory.join("log"), log_options).unwrap();
        let others = nodes.clone();
        let channels: Channels = Arc::new(move |node| others.lock().get(&node).cloned());
        let staging =
            SnapshotStaging::open(Arc::new(LocalDisk), &directory.join("snapshots")).unwrap();
        let peering = PeerTransport {
            channels,
            staging: Some(staging),
        };
        let raft = RaftNode::start(RaftOptions::new(NodeId(id)), log.clone(), peering).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let incoming = TcpListenerStream::new(listener);
        let served = Server::builder().add_service(raft.service());
        let server = tokio::spawn(async move {
            served.serve_with_incoming(incoming).await.unwrap();
        });
        let channel = Endpoint::from_shared(format!("http://{address}")).unwrap();
        nodes.lock().insert(NodeId(id), channel.connect_lazy());
        let store = EmbeddedStore::open(&directory.join("store"), EmbeddedOptions::default());
        let store = Arc::new(store.unwrap());
        let deps = PartitionDeps {
            store: store.clone(),
            log: Arc::new(SharedLog(log)),
            clock: Arc::new(SystemClock::new()),
            spawner: ArbiterSpawner::new(2).unwrap(),
            node_log_bytes: Arc::default(),
        };
        let slots = SlotTable::even(4).unwrap();
        let partitions = Partitions::open(&raft, slots, hosted, Arc::new(Counter), deps, options);
        Self {
            partitions: partitions.await.unwrap(),
            store,
            raft,
            server,
        }
    }

    pub async fn submit(&self, site: u64, visitor: u64) -> Bytes {
        // A new leader may not know yet that it leads. Nothing is written in that case, so a retry is safe.
        let deadline = Instant::now() + TIMEOUT;
        loop {
            match self.try_submit(site, visitor).await {
                Ok(reply) => return reply,
                Err(RaftError::NotLeader { leader: None, .. }) if Instant::now() < deadline => {
                    sleep(Duration::from_millis(20)).await;
                }
                Err(error) => panic!("{error}"),
            }
        }
    }

    /// Like [`Self::submit`], but returns an error if the proposal is rejected.
    pub async fn try_submit(&self, site: u64, visitor: u64) -> Result<Bytes, RaftError> {
        let event = StoredEvent {
            visitor,
            ..StoredEvent::default()
        };
        let entry = PartitionEntry {
            stamp_ms: 1_000 + visitor as i64,
            body: Some(Body::Events(EventBatch {
                sites: vec![SiteEvents {
                    site,
                    events: vec![event; 2],
                    import: None,
                }],
                ..EventBatch::default()
            })),
        };
        let group = self.partitions.slots().group_of(SiteId(site));
        let group = self.partitions.group(group).unwrap();
        let proposal = group.propose(entry.to_log()).await?;
        Ok(proposal.applied().await?.reply)
    }

    pub async fn counts(&self) -> Vec<u64> {
        let mut counts = Vec::new();
        for site in 1..=SITES {
            counts.push(
                self.partitions
                    .view::<u64>(SiteGeneration::first(SiteId(site)))
                    .await
                    .unwrap()
                    .view,
            );
        }
        counts
    }

    pub async fn stop(self) {
        self.partitions.shutdown().await.unwrap();
        self.raft.shutdown().await.unwrap();
        self.server.abort();
    }
}
