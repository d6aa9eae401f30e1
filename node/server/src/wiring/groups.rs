//! Construction of the local partitions and the router.

use std::sync::Arc;

use ringtail_checkpoint::CheckpointStore as _;
use ringtail_log::LocalDisk;
use ringtail_membership::{
    DiscardedReplicas, OrphanedGroups, ReplicaManager, SuspendedReplicas,
    data_directory::{BOOTSTRAP_NODE, DataDirectory},
};
use ringtail_partition::{ArbiterSpawner, LogSource, PartitionOptions, Partitions, SharedLog};
use ringtail_router::{
    Executor, NodeZones, PeerNodes, Router, RouterDeps, RouterOptions, SpoolLocation, TonicLink,
};
use ringtail_services::{archive::ArchiveService, mirror::MirrorService};
use tokio::task::JoinHandle;

use super::core_services::CoreServices;
use crate::{config::Config, exit::ExitError};

/// The local partitions and the router.
pub(super) struct PartitionServices {
    pub(super) partitions: Arc<Partitions>,
    pub(super) replica_manager: Arc<ReplicaManager>,
    pub(super) router: Router,
    /// The tasks that inform the router of leader changes.
    pub(super) leader_watchers: Vec<JoinHandle<()>>,
}

impl PartitionServices {
    /// Opens this node's partitions, which begin to replay, and starts the router.
    pub(super) async fn open(
        config: &Config,
        data: &DataDirectory,
        core: &CoreServices,
        exporters: (&ArchiveService, &MirrorService),
    ) -> Result<Self, ExitError> {
        let log: Arc<dyn LogSource> = Arc::new(SharedLog(Arc::clone(core.raft.log())));
        let partitions = open_partitions(config, core, &log, exporters).await?;
        if let Err(error) = core.store.delete_leftovers() {
            tracing::warn!(%error, "checkpoint: cannot delete unused keyspaces");
        }
        exporters.0.warn_if_archive_removed(&partitions);
        let fault = core.fault;
        let replica_manager = Arc::new(ReplicaManager {
            node: core.identity.node,
            metadata: core.metadata.clone(),
            raft: Arc::clone(&core.raft),
            partitions: Arc::clone(&partitions),
            log_factory: Arc::new(move |log| fault.replicated_log(log)),
            orphaned: OrphanedGroups::all(&partitions.slots()),
            discarded: DiscardedReplicas::default(),
            suspended: SuspendedReplicas::default(),
        });
        let (router, leader_watchers) = start_router(config, data, core, &replica_manager).await?;
        Ok(Self {
            partitions,
            replica_manager,
            router,
            leader_watchers,
        })
    }
}

async fn open_partitions(
    config: &Config,
    core: &CoreServices,
    log: &Arc<dyn LogSource>,
    (archive_service, mirror_service): (&ArchiveService, &MirrorService),
) -> Result<Arc<Partitions>, ExitError> {
    let options = PartitionOptions {
        dirty_age_ms_max: config.checkpoint_dirty_seconds_max * 1_000,
        site_idle_ms_max: config.site_idle_seconds_max * 1_000,
        memory_bytes_max: config.memory_limit().sites_bytes(),
        large_checkpoints_max: config.threads.div_ceil(2),
        snapshot_bytes_per_second_max: config.snapshot_bytes_per_second_max,
        is_archive_enabled: archive_service.is_enabled(),
        has_local_archive: archive_service.is_local(),
        is_mirror_enabled: mirror_service.is_enabled(),
        ..PartitionOptions::default()
    };
    let deps = ringtail_partition::PartitionDeps {
        store: core.fault.store(core.store.clone()),
        log: Arc::clone(log),
        clock: Arc::clone(&core.clock),
        spawner: ArbiterSpawner::new(config.threads).map_err(ExitError::failure)?,
        node_log_bytes: Arc::default(),
    };
    let (node, metadata_view) = (core.identity.node, core.metadata.view());
    let (hosted, slots) = (
        metadata_view.ready_to_open(node),
        (*metadata_view.slots()).clone(),
    );
    let ring = core.metadata.view();
    let machine =
        ringtail_aggregator::Aggregator::joining_days(move |feature| ring.has_feature(feature));
    let machine = core.fault.site_machine(machine, core.clock.now());
    let opened = Partitions::open(&core.raft, slots, hosted, machine, deps, options).await;
    let partitions = opened.map_err(ExitError::damaged)?;
    if node == BOOTSTRAP_NODE {
        // This has no effect on groups that already have members.
        let bootstrap_groups = metadata_view.never_moved(node, &partitions.hosted());
        partitions
            .initialize_single(bootstrap_groups)
            .await
            .map_err(ExitError::failure)?;
    }
    Ok(partitions)
}

async fn start_router(
    config: &Config,
    data: &DataDirectory,
    core: &CoreServices,
    replica_manager: &ReplicaManager,
) -> Result<(Router, Vec<JoinHandle<()>>), ExitError> {
    let (node, mut options) = (core.identity.node, RouterOptions::default());
    // The beacons of a round count as pending requests, and must not make the node refuse others.
    let pending_max = config
        .memory_limit()
        .pending_requests_max(crate::file_limit::current_connections_max());
    options.round_beacons_max = options.round_beacons_max.min(pending_max / 4);
    let others: PeerNodes = {
        let peers = core.peers.clone();
        Arc::new(move || peers.nodes().into_iter().collect())
    };
    let (clock, channels) = (Arc::clone(&core.clock), core.channels());
    let zones: NodeZones = {
        let view = core.metadata.view();
        Arc::new(move |node| view.node(node).map(|node| node.zone.clone()))
    };
    let link = Arc::new(TonicLink::new(node, options, clock, channels, others).with_zones(zones));
    let deps = RouterDeps {
        node,
        clock: Arc::clone(&core.clock),
        leaders: link.clone(),
        copies: link,
        spool: SpoolLocation {
            disk: Arc::new(LocalDisk),
            directory: data.spool(),
        },
        // Batchers need about a tenth of the CPU time. Fewer threads send the entries of a round closer together.
        executor: Executor::OwnArbiters(config.threads.div_ceil(4)),
    };
    core.fault.before_spool(&data.spool());
    let slots = core.metadata.view().slots();
    let (routes, leader_watchers) = replica_manager.routes();
    let router = Router::start(options, (*slots).clone(), routes, deps).await;
    Ok((router.map_err(ExitError::failure)?, leader_watchers))
}
