//! The partitions of a simulated node, and its router to partitions on other nodes.

use std::sync::Arc;

use ringtail_checkpoint::CheckpointStore;
use ringtail_membership::ReplicaManager;
use ringtail_metadata::Metadata;
use ringtail_partition::{LocalSpawner, PartitionOptions, Partitions, SharedLog};
use ringtail_proto::NodeId;
use ringtail_raft::RaftNode;
use ringtail_router::{
    Executor, PeerNodes, Router, RouterDeps, RouterOptions, SpoolLocation, TonicLink,
};
use tokio::task::JoinHandle;

use super::BOOTSTRAP_NODE;
use crate::{host::SimHost, peers::SimPeers, ring::SimRing};

pub(super) async fn open_partitions(
    ring: &SimRing,
    host: &Arc<SimHost>,
    node: NodeId,
    raft: &Arc<RaftNode>,
    store: &Arc<dyn CheckpointStore>,
    metadata: &Metadata,
) -> anyhow::Result<Arc<Partitions>> {
    // Intervals of minutes in a real ring are seconds here, so that a short run exercises all of them.
    let options = PartitionOptions {
        site_idle_ms_max: 4_000,
        dirty_age_ms_max: 3_000,
        late_age_ms_max: 2_000,
        round_interval_ms: 1_000,
        durable_index_age_ms_max: 2_000,
        snapshot_bytes_per_second_max: if host.has_slow_copies {
            32 << 10
        } else {
            32 << 20
        },
        is_archive_enabled: *ring.is_archiving.borrow(),
        ..PartitionOptions::default()
    };
    let deps = ringtail_partition::PartitionDeps {
        store: ring.bug.fault().store(Arc::clone(store)),
        log: Arc::new(SharedLog(Arc::clone(raft.log()))),
        clock: Arc::new(host.clock.clone()),
        spawner: LocalSpawner::new(),
        node_log_bytes: Arc::default(),
    };
    let directory = metadata.view();
    let hosted = directory.ready_to_open(node);
    let slots = (*directory.slots()).clone();
    let machine = ring.bug.fault().site_machine(
        ringtail_aggregator::Aggregator::joining_days(|_| true),
        host.clock.wall(),
    );
    let partitions = Partitions::open(raft, slots, hosted, machine, deps, options).await?;
    if node == BOOTSTRAP_NODE {
        let own_groups = directory.never_moved(node, &partitions.hosted());
        partitions.initialize_single(own_groups).await?;
    }
    Ok(partitions)
}

pub(super) async fn start_router(
    ring: &SimRing,
    host: &Arc<SimHost>,
    replicas: &ReplicaManager,
    peers: &SimPeers,
) -> anyhow::Result<(Router, Vec<JoinHandle<()>>)> {
    let node = replicas.node;
    let slots = replicas.metadata.view().slots();
    let (routes, followers) = replicas.routes();
    let options = RouterOptions {
        spool_adopt_seconds_min: 3,
        ..RouterOptions::default()
    };
    let others: PeerNodes = {
        let peers = peers.clone();
        Arc::new(move || peers.nodes().into_iter().collect())
    };
    let clock = Arc::new(host.clock.clone());
    let link = Arc::new(TonicLink::new(
        node,
        options,
        clock.clone(),
        peers.channels(),
        others,
    ));
    let deps = RouterDeps {
        node,
        clock,
        leaders: link.clone(),
        copies: link,
        spool: SpoolLocation {
            disk: ring.bug.spool_disk(host.disk()),
            directory: "/spool".into(),
        },
        executor: Executor::CurrentThread,
    };
    let router = Router::start(options, (*slots).clone(), routes, deps).await?;
    Ok((router, followers))
}
