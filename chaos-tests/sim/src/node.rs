//! A simulated node, assembled from the same parts as the server. Only the network, disk, clock and threads are
//! simulated.

mod archiver;
mod background_jobs;
mod groups;
pub(crate) mod log;
mod membership;
mod services;
mod settings;

use std::sync::Arc;

use ringtail_checkpoint::CheckpointStore;
use ringtail_membership::{DiscardedReplicas, OrphanedGroups, ReplicaManager, SuspendedReplicas};
use ringtail_metadata::{Actor, METADATA_GROUP, Metadata, MetadataMachine, RingLink};
use ringtail_proto::NodeId;
use ringtail_raft::RaftNode;
use tokio::task::{JoinHandle, spawn_local};

use super::{
    host::SimHost,
    peers::SimPeers,
    ring::{RunningSimNode, SimRing},
};
use groups::{open_partitions, start_router};
use membership::{announce, bootstrap, description, load_identity_or_join, wait_for_metadata};

/// The number of partitions. The simulator examines a few of them closely.
pub(crate) const GROUPS: u32 = 2;
/// The number of partitions at the end of a run with splits.
pub(crate) const SPLIT_GROUPS: u32 = 6;
/// The node that bootstraps the ring.
const BOOTSTRAP_NODE: NodeId = NodeId(1);

/// Runs a node on its host until it fails or the host crashes. The supervisor retries a failed start, so an error
/// returned here is one that no restart can fix.
pub(crate) async fn run(ring: Arc<SimRing>, host: Arc<SimHost>) -> turmoil::Result {
    let number = host.number;
    let failure = match open(&ring, &host).await {
        Ok(node) => {
            ring.record(format!("node {number} is running"));
            node.failed().await
        }
        Err(error) => format!("cannot start: {error:#}"),
    };
    ring.stopped(number, &failure);
    Ok(())
}

/// The state of a node that ends with its process.
struct SimNode {
    running: Arc<RunningSimNode>,
    tasks: Vec<JoinHandle<()>>,
}

impl SimNode {
    async fn failed(&self) -> String {
        tokio::select! {
            biased;
            error = self.running.raft.log().failed() => error.to_string(),
            failure = self.running.partitions.failed() => failure,
        }
    }
}

impl Drop for SimNode {
    fn drop(&mut self) {
        self.tasks.iter().for_each(JoinHandle::abort);
    }
}

async fn open(ring: &Arc<SimRing>, host: &Arc<SimHost>) -> anyhow::Result<SimNode> {
    let identity = load_identity_or_join(ring, host).await?;
    let node = identity.node;
    let actor = Actor::new(format!("node {node}"));
    let peers = SimPeers::new(node);
    peers.set_addresses(&identity.peers);
    let (raft, log_writer) = log::start_raft(ring, host, &identity, &peers).await?;
    let sealed = ring.bucket.store_of(host).await?;
    let store: Arc<dyn CheckpointStore> = sealed.clone();
    let metadata = open_metadata(host, &raft, &store, &peers).await?;
    let description = description(host);
    if node == BOOTSTRAP_NODE {
        bootstrap(&raft, &metadata, &description, &actor).await?;
    }
    wait_for_metadata(&raft, &metadata).await?;
    let partitions = open_partitions(ring, host, node, &raft, &store, &metadata).await?;
    let fault = ring.bug.fault();
    let replicas = Arc::new(ReplicaManager {
        node,
        metadata: metadata.clone(),
        raft: Arc::clone(&raft),
        partitions: Arc::clone(&partitions),
        log_factory: Arc::new(move |log| fault.replicated_log(log)),
        orphaned: OrphanedGroups::all(&partitions.slots()),
        discarded: DiscardedReplicas::default(),
        suspended: SuspendedReplicas::default(),
    });
    let (router, mut tasks) = start_router(ring, host, &replicas, &peers).await?;
    tasks.push(log_writer);
    let (sealed_files, archiving) = archiver::start(ring, &partitions, sealed, &peers).await?;
    tasks.push(archiving);
    let routes = services::routes(ring, &raft, &metadata, &router);
    tasks.push(services::serve(routes.add_service(sealed_files.server())).await?);
    tasks.extend(background_jobs::start(
        host, &replicas, &router, &peers, &actor,
    ));
    let announcing = announce(metadata.clone(), node, description, actor);
    tasks.push(tokio::spawn(announcing));
    let running = Arc::new(RunningSimNode {
        node,
        raft,
        metadata,
        partitions,
        router,
    });
    tasks.push(spawn_local(ring.serve_ingest(host.number, &running)));
    Ok(SimNode { running, tasks })
}

async fn open_metadata(
    host: &SimHost,
    raft: &RaftNode,
    store: &Arc<dyn CheckpointStore>,
    peers: &SimPeers,
) -> anyhow::Result<Metadata> {
    let machine = Arc::new(MetadataMachine::open(Arc::clone(store))?);
    let group = raft.open_group(METADATA_GROUP, machine.clone()).await?;
    let link = Arc::new(RingLink::new(peers.channels()));
    Ok(Metadata::new(group, machine, Arc::new(host.clock.clone())).with_link(link))
}
