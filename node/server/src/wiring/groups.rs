//! The partitions that are here, and the way to those that are elsewhere.

use std::sync::Arc;

use ringtail_log::LocalDisk;
use ringtail_membership::{
    ReplicaManager, OrphanedGroups,
    data_directory::{DataDirectory, BOOTSTRAP_NODE},
};
use ringtail_partition::{ArbiterSpawner, LogSource, PartitionOptions, Partitions, SharedLog};
use ringtail_router::{
    PeerNodes, Router, RouterOptions, RouterDeps, Executor, SpoolLocation, TonicLink,
};
use ringtail_services::{archive::ArchiveService, mirror::MirrorService};
use tokio::task::JoinHandle;

use super::ground::Ground;
use crate::{config::Config, exit::ExitError};

/// Partitions and router.
pub(super) struct Groups {
    pub(super) log: Arc<dyn LogSource>,
    pub(super) partitions: Arc<Partitions>,
    pub(super) hosting: Arc<ReplicaManager>,
    pub(super) router: Router,
    /// They tell the router who leads.
    pub(super) followers: Vec<JoinHandle<()>>,
}

impl Groups {
    /// Opens the partitions that belong here, which replay from here on, and starts the router.
    pub(super) async fn open(
        config: &Config,
        data: &DataDirectory,
        ground: &Ground,
        carriers: (&ArchiveService, &MirrorService),
    ) -> Result<Self, ExitError> {
        let log: Arc<dyn LogSource> = Arc::new(SharedLog(Arc::clone(ground.raft.log())));
        let partitions = open_partitions(config, ground, &log, carriers).await?;
        carriers.0.warn_if_archive_removed(&partitions);
        let fault = ground.fault;
        let hosting = Arc::new(ReplicaManager {
            node: ground.identity.node,
            metadata: ground.metadata.clone(),
            raft: Arc::clone(&ground.raft),
            partitions: Arc::clone(&partitions),
            log_factory: Arc::new(move |log| fault.replicated_log(log)),
            orphaned: OrphanedGroups::all(partitions.slots()),
        });
        let (router, followers) = start_router(config, data, ground, &hosting).await?;
        Ok(Self {
            log,
            partitions,
            hosting,
            router,
            followers,
        })
    }
}

async fn open_partitions(
    config: &Config,
    ground: &Ground,
    log: &Arc<dyn LogSource>,
    (past, mirroring): (&ArchiveService, &MirrorService),
) -> Result<Arc<Partitions>, ExitError> {
    let options = PartitionOptions {
        dirty_age_ms_max: config.checkpoint_dirty_seconds_max * 1_000,
        site_idle_ms_max: config.site_idle_seconds_max * 1_000,
        snapshot_bytes_per_second_max: config.snapshot_bytes_per_second_max,
        is_archive_enabled: past.is_enabled(),
        has_local_archive: past.is_local(),
        is_mirror_enabled: mirroring.is_enabled(),
        ..PartitionOptions::default()
    };
    let seams = ringtail_partition::PartitionDeps {
        store: ground.fault.store(Arc::clone(&ground.store)),
        log: Arc::clone(log),
        clock: Arc::clone(&ground.clock),
        spawner: ArbiterSpawner::new(config.threads).map_err(ExitError::failure)?,
        node_log_bytes: Arc::default(),
    };
    let (node, directory) = (ground.identity.node, ground.metadata.view());
    let (hosted, slots) = (directory.hosted_by(node), (*directory.slots()).clone());
    let machine = ground.fault.site_machine(ground.clock.now());
    let opened = Partitions::open(&ground.raft, slots, hosted, machine, seams, options).await;
    let partitions = opened.map_err(ExitError::damaged)?;
    if node == BOOTSTRAP_NODE {
        // Does nothing for groups that have members.
        let mine = directory.never_moved(node, &partitions.hosted());
        partitions
            .initialize_single(mine)
            .await
            .map_err(ExitError::failure)?;
    }
    Ok(partitions)
}

async fn start_router(
    config: &Config,
    data: &DataDirectory,
    ground: &Ground,
    hosting: &ReplicaManager,
) -> Result<(Router, Vec<JoinHandle<()>>), ExitError> {
    let (node, options) = (ground.identity.node, RouterOptions::default());
    let others: PeerNodes = {
        let peers = ground.peers.clone();
        Arc::new(move || peers.nodes().into_iter().collect())
    };
    let (clock, channels) = (Arc::clone(&ground.clock), ground.channels());
    let link = Arc::new(TonicLink::new(node, options, clock, channels, others));
    let seams = RouterDeps {
        node,
        clock: Arc::clone(&ground.clock),
        leaders: link.clone(),
        copies: link,
        spool: SpoolLocation {
            disk: Arc::new(LocalDisk),
            directory: data.spool(),
        },
        executor: Executor::OwnArbiters(config.threads),
    };
    ground.fault.before_spool(&data.spool());
    let slots = ground.metadata.view().slots();
    let (routes, followers) = hosting.routes();
    let router = Router::start(options, (*slots).clone(), routes, seams).await;
    Ok((router.map_err(ExitError::failure)?, followers))
}
