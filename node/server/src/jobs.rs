//! The node's background jobs, other than partition maintenance.

use std::{sync::Arc, time::Duration};

use ringtail_checkpoint::FreeSpace;
use ringtail_membership::{
    ReplicaRepair, TimeRepair, data_directory::DataDirectory, follow_addresses, record_time,
};
use ringtail_metadata::{
    MetadataCommand,
    reconcile::{
        GroupControl, GroupReconciler, GroupReconcilerOptions, NodeHealthSource, OpenGroups,
        PlacementReconciler, PlacementReconcilerOptions,
    },
};
use ringtail_router::IngestGate;
use ringtail_runtime::{Clock, JobRunner, spawn_blocking};
use ringtail_services::scrub::ScrubOptions;

use crate::{config::Config, disk_watch, wiring::RunningNode};

const KEY_USES_INTERVAL: Duration = Duration::from_secs(60);
const METADATA_DURABLE_INDEX_INTERVAL: Duration = Duration::from_secs(60);
const METRICS_INTERVAL: Duration = Duration::from_secs(5);
const SETTINGS_INTERVAL: Duration = Duration::from_secs(5);
const SALTS_INTERVAL: Duration = Duration::from_secs(600);
const NODE_INFO_INTERVAL: Duration = Duration::from_secs(1);
const TIME_RECORD_INTERVAL: Duration = Duration::from_secs(3_600);

/// The job that changes the members and leaders of the groups that this node leads.
pub(crate) const GROUP_RECONCILER: &str = "group reconciler";
/// The job that plans the placement of groups while this node leads the metadata group.
pub(crate) const PLACEMENT_RECONCILER: &str = "placement reconciler";

/// Starts all background jobs of a node.
pub(crate) fn start(
    node: &RunningNode,
    clock: Arc<dyn Clock>,
    free_space: Arc<dyn FreeSpace>,
    gate: Arc<IngestGate>,
    config: &Config,
    data: &DataDirectory,
) -> JobRunner {
    let disk_reserve_bytes = config.disk_reserve_bytes;
    let mut jobs = JobRunner::new(Arc::clone(&clock));
    record_time_regularly(&mut jobs, clock, config);
    let store = Arc::clone(&node.store);
    disk_watch::watch(
        &mut jobs,
        Arc::clone(&free_space),
        gate,
        store,
        Arc::clone(&node.raft),
        disk_reserve_bytes,
    );
    config
        .memory_limit()
        .enforce(&mut jobs, Arc::clone(&node.partitions));
    flush_key_uses(&mut jobs, node);
    advance_metadata_durable_index(&mut jobs, node);
    rotate_salts(&mut jobs, node);
    push_pending_settings(&mut jobs, node);
    metrics_upkeep(&mut jobs, node);
    node.services
        .start_jobs(&mut jobs, free_space, disk_reserve_bytes);
    let scrub = ScrubOptions {
        interval: Duration::from_secs(config.scrub_interval_seconds),
        percent: config.scrub_percent_max,
    };
    node.services
        .scrub
        .start(&mut jobs, scrub, data.rebuilt_store());
    node.forecast_service.start(&mut jobs, &node.services);
    start_ring_jobs(&mut jobs, node, config);
    node.watch_catch_up(&mut jobs);
    jobs
}

/// Starts the jobs for ring membership and replica placement.
fn start_ring_jobs(jobs: &mut JobRunner, node: &RunningNode, config: &Config) {
    let metadata = &node.metadata;
    let health: Arc<dyn NodeHealthSource> = Arc::new(node.services.peer_health());
    let groups: OpenGroups = {
        let raft = Arc::clone(&node.raft);
        Arc::new(move || {
            let open = raft.groups().into_iter();
            open.map(|group| Arc::new(group) as Arc<dyn GroupControl>)
                .collect()
        })
    };
    let group_reconciler = GroupReconciler::new(
        node.identity.node,
        metadata.clone(),
        groups,
        Arc::clone(&health),
        GroupReconcilerOptions::default(),
        node.actor().clone(),
    )
    .with_archives(node.services.ring.replica_archives());
    let reconciler = PlacementReconciler::new(
        metadata.clone(),
        health,
        PlacementReconcilerOptions {
            limits: ringtail_metadata::Limits::for_sites(config.sites_max),
            ..PlacementReconcilerOptions::default()
        },
        node.actor().clone(),
    );
    let membership_guard = Arc::clone(&node.membership_guard);
    let addresses = follow_addresses(
        metadata.clone(),
        node.peers.clone(),
        Arc::clone(&node.raft),
        Arc::clone(&membership_guard),
    );
    let health_polling =
        Arc::clone(&node.node_health).run(node.peers.clone(), Arc::clone(&membership_guard));
    let peers = node.peers.clone();
    jobs.spawn(GROUP_RECONCILER, group_reconciler.run());
    jobs.spawn(PLACEMENT_RECONCILER, reconciler.run());
    jobs.spawn("peer addresses", addresses);
    jobs.spawn("node health", health_polling);
    jobs.spawn("membership guard", async move {
        membership_guard.run(&peers).await
    });
    jobs.spawn(
        "replica manager",
        Arc::clone(&node.replica_manager).run(node.router.clone()),
    );
    let mut repair = ReplicaRepair::new(
        Arc::clone(&node.replica_manager),
        node.peers.clone(),
        Arc::clone(&node.node_health),
    );
    let archive = node.services.archive_service().clone();
    jobs.call_every("replica repair", ReplicaRepair::INTERVAL, move || {
        repair.check(archive.missing_files())
    });
    let time_repair = TimeRepair {
        metadata: metadata.clone(),
        partitions: Arc::clone(&node.partitions),
        node_health: Arc::clone(&node.node_health),
        actor: node.actor().clone(),
    };
    jobs.spawn("time repair", time_repair.run());
    publish_node_info(jobs, node);
    if let Ok(salts) = node.salts_follower() {
        salts.start(jobs);
    }
}

/// Publishes this node's addresses, zone and feature level whenever the metadata has different values.
fn publish_node_info(jobs: &mut JobRunner, node: &RunningNode) {
    let (metadata, actor) = (node.metadata.clone(), node.actor().clone());
    let (id, own_info) = (node.identity.node, node.node_info.clone());
    jobs.every("node registration", NODE_INFO_INTERVAL, move || {
        let (metadata, actor, own_info) = (metadata.clone(), actor.clone(), own_info.clone());
        async move {
            let recorded = metadata.view().node(id);
            let is_current = recorded.as_ref().is_some_and(|recorded| {
                recorded.addresses == own_info.addresses
                    && recorded.zone == own_info.zone
                    && recorded.feature_level == own_info.feature_level
            });
            if is_current {
                return Ok(());
            }
            if recorded.is_none() {
                let register = MetadataCommand::RegisterNode {
                    node: id,
                    addresses: own_info.addresses.clone(),
                };
                metadata.execute(register, &actor, "start").await?;
            }
            metadata.describe(id, own_info, &actor).await
        }
    });
}

/// Records the time, so that the next start can detect a wrong date.
fn record_time_regularly(jobs: &mut JobRunner, clock: Arc<dyn Clock>, config: &Config) {
    let directory = config.data_directory.clone();
    jobs.every("time record", TIME_RECORD_INTERVAL, move || {
        let (directory, clock) = (directory.clone(), Arc::clone(&clock));
        let recording = spawn_blocking(move || record_time(&directory, &*clock));
        // The task is only cancelled when the node stops.
        async move { recording.await.unwrap_or(Ok(())) }
    });
}

/// Compacts histogram samples, even if the metrics are never scraped.
fn metrics_upkeep(jobs: &mut JobRunner, node: &RunningNode) {
    let metrics = node.metrics.clone();
    jobs.call_every("metrics upkeep", METRICS_INTERVAL, move || {
        metrics.run_upkeep();
    });
}

/// Delivers site settings that a failed or abandoned change did not write to the partition logs.
fn push_pending_settings(jobs: &mut JobRunner, node: &RunningNode) {
    let settings = Arc::clone(&node.settings);
    jobs.every("settings push", SETTINGS_INTERVAL, move || {
        let settings = Arc::clone(&settings);
        async move {
            if settings.is_due() {
                settings.push_all().await.map(drop)
            } else {
                Ok(())
            }
        }
    });
}

/// Records when keys were last used.
fn flush_key_uses(jobs: &mut JobRunner, node: &RunningNode) {
    let (metadata, actor) = (node.metadata.clone(), node.actor().clone());
    jobs.every("key usage", KEY_USES_INTERVAL, move || {
        let (metadata, actor) = (metadata.clone(), actor.clone());
        async move { metadata.flush_key_uses(&actor).await.map(drop) }
    });
}

/// Advances the durable index of the metadata group so that its log can be purged.
fn advance_metadata_durable_index(jobs: &mut JobRunner, node: &RunningNode) {
    let (metadata, store) = (node.metadata.clone(), Arc::clone(&node.store));
    jobs.every(
        "metadata checkpoint",
        METADATA_DURABLE_INDEX_INTERVAL,
        move || {
            let (metadata, store) = (metadata.clone(), Arc::clone(&store));
            async move { metadata.advance_durable_index(store).await }
        },
    );
}

/// Creates the salts for upcoming days and deletes expired ones.
fn rotate_salts(jobs: &mut JobRunner, node: &RunningNode) {
    let gateway = Arc::clone(&node.gateway);
    jobs.every("salt rotation", SALTS_INTERVAL, move || {
        let gateway = Arc::clone(&gateway);
        async move { gateway.rotate_salts() }
    });
}
