//! Test events and a log whose commits and applies the test controls.

pub(crate) mod fake_group;
pub(crate) mod ring;

use std::sync::{
    Arc,
    atomic::{AtomicI64, Ordering},
};

use bytes::Bytes;
use futures::{FutureExt as _, future::BoxFuture};
use parking_lot::Mutex;
use ringtail_log::FaultDisk;
use ringtail_proto::{
    Event, EventId, GroupId, NodeId, SiteId, UnixMillis, Verdict, VisitorId,
    stored::{PartitionEntry, partition_entry::Body},
};
use ringtail_ring::SlotTable;
use ringtail_router::{
    Applied, Executor, GroupRoute, Leader, NoPeers, Proposed, ReplicatedLog, RouteError, Router,
    RouterDeps, RouterOptions, SpoolLocation,
};
use ringtail_runtime::{Clock, FixedClock};
use tokio::sync::{oneshot, watch};

pub(crate) const GROUP: GroupId = GroupId(1);

pub(crate) fn events(ids: std::ops::Range<u128>) -> Vec<Event> {
    let (client, place, acquisition) = Default::default();
    ids.map(|id| Event {
        id: EventId(id),
        visitor: VisitorId(id as u64 % 10),
        visitor_previous: None,
        extras: None,
        user_id: None,
        name: "pageview".into(),
        time: None,
        page: "/".into(),
        hostname: "a.example".into(),
        client: Arc::clone(&client),
        geo: Arc::clone(&place),
        acquisition: Arc::clone(&acquisition),
        properties: Vec::new(),
        revenue: None,
        scroll_depth: None,
        engaged_ms: 0,
        flags: Default::default(),
        dropped: None,
    })
    .collect()
}

/// Returns the verdict that the tests' apply gives, which depends only on the event.
pub(crate) fn verdict_of(id: u128) -> Verdict {
    match id % 3 {
        0 => Verdict::Accepted,
        1 => Verdict::Duplicate,
        _ => Verdict::Late,
    }
}

pub(crate) fn verdicts_of(ids: std::ops::Range<u128>) -> Applied {
    Applied::Verdicts(ids.map(verdict_of).collect())
}

/// Returns the ids of an entry's events in order, or an empty list for a command.
pub(crate) fn ids_of(entry: &PartitionEntry) -> Vec<u128> {
    match &entry.body {
        Some(Body::Events(batch)) => {
            let events = batch.sites.iter().flat_map(|slice| &slice.events);
            events.map(|event| u128::from(event.id_low)).collect()
        }
        _ => Vec::new(),
    }
}

pub(crate) fn reply_to(entry: &PartitionEntry) -> Bytes {
    ids_of(entry)
        .into_iter()
        .map(|id| verdict_of(id).code())
        .collect()
}

type ResultSender<T> = oneshot::Sender<Result<T, RouteError>>;

/// A log that holds its entries until the test commits and applies them.
pub(crate) struct HeldLog {
    entries: Mutex<Vec<HeldEntry>>,
    count: watch::Sender<usize>,
    pub(crate) leader_time: AtomicI64,
    pub(crate) rejection: Mutex<Option<RouteError>>,
}

struct HeldEntry {
    entry: PartitionEntry,
    committed: Option<ResultSender<()>>,
    applied: Option<ResultSender<Bytes>>,
}

struct HeldProposal {
    committed: oneshot::Receiver<Result<(), RouteError>>,
    applied: oneshot::Receiver<Result<Bytes, RouteError>>,
}

impl HeldLog {
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(Self {
            entries: Mutex::default(),
            count: watch::Sender::new(0),
            leader_time: AtomicI64::new(0),
            rejection: Mutex::default(),
        })
    }

    /// Waits until this many entries were proposed, and returns the last of them.
    pub(crate) async fn proposed(&self, count: usize) -> PartitionEntry {
        self.count
            .subscribe()
            .wait_for(|proposed| *proposed >= count)
            .await
            .unwrap();
        self.entries.lock()[count - 1].entry.clone()
    }

    pub(crate) fn count(&self) -> usize {
        self.entries.lock().len()
    }

    pub(crate) fn entry(&self, number: usize) -> PartitionEntry {
        self.entries.lock()[number].entry.clone()
    }

    pub(crate) fn commit(&self, number: usize, response: Result<(), RouteError>) {
        let sender = self.entries.lock()[number].committed.take().unwrap();
        sender.send(response).unwrap();
    }

    pub(crate) fn apply(&self, number: usize, response: Result<Bytes, RouteError>) {
        let sender = self.entries.lock()[number].applied.take().unwrap();
        sender.send(response).unwrap();
    }

    pub(crate) fn finish(&self, number: usize) {
        self.commit(number, Ok(()));
        let reply = reply_to(&self.entry(number));
        self.apply(number, Ok(reply));
    }
}

impl ReplicatedLog for HeldLog {
    fn propose(&self, entry: Bytes) -> BoxFuture<'static, Result<Box<dyn Proposed>, RouteError>> {
        if let Some(error) = self.rejection.lock().clone() {
            return async { Err(error) }.boxed();
        }
        let (committed_sender, committed) = oneshot::channel();
        let (applied_sender, applied) = oneshot::channel();
        let mut entries = self.entries.lock();
        entries.push(HeldEntry {
            entry: PartitionEntry::from_log(entry).unwrap(),
            committed: Some(committed_sender),
            applied: Some(applied_sender),
        });
        self.count.send_replace(entries.len());
        let proposed: Box<dyn Proposed> = Box::new(HeldProposal { committed, applied });
        async { Ok(proposed) }.boxed()
    }

    fn leader_time(&self) -> UnixMillis {
        UnixMillis(self.leader_time.load(Ordering::SeqCst))
    }
}

impl Proposed for HeldProposal {
    fn committed(&mut self) -> BoxFuture<'_, Result<(), RouteError>> {
        async { (&mut self.committed).await.unwrap() }.boxed()
    }

    fn applied(self: Box<Self>) -> BoxFuture<'static, Result<Bytes, RouteError>> {
        async { self.applied.await.unwrap() }.boxed()
    }
}

/// Returns a route to a group that this node always leads.
pub(crate) fn local_route(group: GroupId, log: Arc<dyn ReplicatedLog>) -> GroupRoute {
    GroupRoute {
        group,
        log: Some(log),
        leadership: Arc::new(Leader::Here),
    }
}

/// Returns the dependencies of a single node with its spool on an in-memory disk.
pub(crate) fn single_node_deps(clock: Arc<dyn Clock>, executor: Executor) -> RouterDeps {
    RouterDeps {
        node: NodeId(1),
        clock,
        leaders: Arc::new(NoPeers),
        copies: Arc::new(NoPeers),
        spool: SpoolLocation {
            disk: Arc::new(FaultDisk::new()),
            directory: "/spool".into(),
        },
        executor,
    }
}

/// Starts a router over one [`HeldLog`], with a clock fixed at 1,000.
pub(crate) async fn held_router(options: RouterOptions) -> (Router, Arc<HeldLog>, Arc<FixedClock>) {
    let (log, clock) = (HeldLog::new(), Arc::new(FixedClock::new(UnixMillis(1_000))));
    let slots = SlotTable::even(1).unwrap();
    let deps = single_node_deps(clock.clone(), Executor::OwnArbiters(1));
    let router = Router::start(options, slots, vec![local_route(GROUP, log.clone())], deps)
        .await
        .unwrap();
    (router, log, clock)
}

pub(crate) const SITE: SiteId = SiteId(1);
