//! The hosts of the simulated ring and the nodes that are currently running.

use std::{collections::BTreeMap, net::IpAddr, sync::Arc};

use parking_lot::Mutex;
use ringtail_metadata::Metadata;
use ringtail_partition::Partitions;
use ringtail_proto::{Event, NodeId, SiteId};
use ringtail_raft::RaftNode;
use ringtail_router::{Applied, Durability, Router};
use tokio::sync::{mpsc, oneshot, watch};

use super::{bucket::SimBucket, bugs::SimBug, host::SimHost, trace::SimTrace};

/// The components of a running node.
pub(crate) struct RunningSimNode {
    pub(crate) node: NodeId,
    pub(crate) raft: Arc<RaftNode>,
    pub(crate) metadata: Metadata,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) router: Router,
}

/// A request to ingest events of one site.
pub(crate) struct IngestRequest {
    pub(crate) site: SiteId,
    pub(crate) events: Vec<Event>,
    pub(crate) reply: oneshot::Sender<IngestResult>,
}

/// The durability of an acknowledged request, or an error.
pub(crate) type IngestResult = Result<Durability, String>;

/// The simulated ring.
pub(crate) struct SimRing {
    pub(crate) bug: SimBug,
    pub(crate) bucket: SimBucket,
    /// Whether the archivers run. They stop before the last checks, which need logs that no longer grow.
    pub(crate) is_archiving: watch::Sender<bool>,
    trace: SimTrace,
    state: Mutex<SimRingState>,
}

#[derive(Default)]
struct SimRingState {
    hosts: BTreeMap<u64, Arc<SimHost>>,
    addresses: BTreeMap<IpAddr, u64>,
    nodes: BTreeMap<u64, NodeId>,
    running: BTreeMap<u64, (Arc<RunningSimNode>, mpsc::UnboundedSender<IngestRequest>)>,
    violations: Vec<String>,
}

impl SimRing {
    pub(crate) fn new(bug: SimBug, bucket: SimBucket, is_archiving: bool) -> Arc<Self> {
        Arc::new(Self {
            bug,
            bucket,
            is_archiving: watch::Sender::new(is_archiving),
            trace: SimTrace::default(),
            state: Mutex::default(),
        })
    }

    pub(crate) fn record(&self, line: impl AsRef<str>) {
        self.trace.record(line.as_ref());
    }

    pub(crate) fn trace(&self) -> &SimTrace {
        &self.trace
    }

    /// Records a violated guarantee.
    pub(crate) fn report_violation(&self, message: String) {
        self.record(format!("VIOLATION {message}"));
        self.state.lock().violations.push(message);
    }

    pub(crate) fn violations(&self) -> Vec<String> {
        self.state.lock().violations.clone()
    }

    pub(crate) fn add_host(&self, host: Arc<SimHost>, address: IpAddr) {
        let mut state = self.state.lock();
        state.addresses.insert(address, host.number);
        state.hosts.insert(host.number, host);
    }

    pub(crate) fn host(&self, number: u64) -> Option<Arc<SimHost>> {
        self.state.lock().hosts.get(&number).cloned()
    }

    pub(crate) fn hosts(&self) -> Vec<Arc<SimHost>> {
        self.state.lock().hosts.values().cloned().collect()
    }

    pub(crate) fn joined(&self, host: u64, node: NodeId) {
        self.record(format!("host {host} joined as node {node}"));
        self.state.lock().nodes.insert(host, node);
    }

    /// Returns the node at an address, which a real node would learn from the certificate.
    pub(crate) fn node_at(&self, address: IpAddr) -> Option<NodeId> {
        let state = self.state.lock();
        let host = state.addresses.get(&address)?;
        Some(state.running.get(host).map_or_else(
            || state.nodes.get(host).copied().unwrap_or(NodeId(*host)),
            |(running, _)| running.node,
        ))
    }

    /// Returns the running nodes with their host numbers.
    pub(crate) fn running(&self) -> Vec<(u64, Arc<RunningSimNode>)> {
        let state = self.state.lock();
        let running = state.running.iter();
        running
            .map(|(host, (running, _))| (*host, Arc::clone(running)))
            .collect()
    }

    /// Returns any running node.
    pub(crate) fn any_running(&self) -> Option<Arc<RunningSimNode>> {
        let state = self.state.lock();
        let first = state.running.values().next();
        first.map(|(running, _)| Arc::clone(running))
    }

    /// Records that the process on a host has ended.
    pub(crate) fn stopped(&self, host: u64, reason: &str) {
        self.record(format!("node {host} stops: {reason}"));
        let stopped = self.state.lock().running.remove(&host);
        drop(stopped);
    }

    /// Registers the node as running and returns a future that handles its ingest requests while its process lives.
    pub(crate) fn serve_ingest(
        self: &Arc<Self>,
        host: u64,
        running: &Arc<RunningSimNode>,
    ) -> impl Future<Output = ()> + use<> {
        let (sender, mut requests) = mpsc::unbounded_channel::<IngestRequest>();
        let entry = (Arc::clone(running), sender);
        self.state.lock().running.insert(host, entry);
        let (ring, router) = (Arc::clone(self), running.router.clone());
        async move {
            while let Some(request) = requests.recv().await {
                tokio::task::spawn_local(handle_ingest(Arc::clone(&ring), router.clone(), request));
            }
        }
    }

    /// Sends events to the node on a host. After an error their outcome is unknown.
    pub(crate) async fn ingest(&self, host: u64, site: SiteId, events: Vec<Event>) -> IngestResult {
        let (reply, reply_receiver) = oneshot::channel();
        let request = IngestRequest {
            site,
            events,
            reply,
        };
        let sent = {
            let state = self.state.lock();
            let ingest_queue = state.running.get(&host);
            ingest_queue.is_some_and(|(_, ingest_queue)| ingest_queue.send(request).is_ok())
        };
        if !sent {
            return Err("the node is not running".to_owned());
        }
        reply_receiver
            .await
            .unwrap_or_else(|_| Err("the node stopped before it responded".to_owned()))
    }
}

/// Submits events as a gateway does after parsing, and replies as soon as the router acknowledges them.
async fn handle_ingest(ring: Arc<SimRing>, router: Router, request: IngestRequest) {
    let IngestRequest {
        site,
        events,
        reply,
    } = request;
    // Half of the sites send beacons, so that faults also meet their rounds.
    let submitted = if site.0.is_multiple_of(2) {
        router.submit_beacon(site, events)
    } else {
        router.submit(site, events, None)
    };
    let mut submission = match submitted {
        Ok(submission) => submission,
        Err(error) => return drop(reply.send(Err(error.to_string()))),
    };
    let committed = submission
        .committed()
        .await
        .map_err(|error| error.to_string());
    let is_committed = committed.is_ok();
    // The client may have given up.
    drop(reply.send(committed));
    let applied = submission.applied().await;
    if let (true, Ok(Applied::Verdicts(verdicts))) = (is_committed, applied) {
        let dropped = verdicts
            .iter()
            .find(|verdict| matches!(verdict, ringtail_proto::Verdict::Dropped(_)));
        if let Some(dropped) = dropped {
            ring.report_violation(format!(
                "an event of site {site} was not counted: {dropped:?}"
            ));
        }
    }
}
