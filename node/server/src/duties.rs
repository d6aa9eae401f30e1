//! What the node does on its own, beside the partitions' duties: one table of background jobs.

use std::{sync::Arc, time::Duration};

use ringtail_checkpoint::FreeSpace;
use ringtail_membership::{PeerHealth, follow_addresses};
use ringtail_metadata::{
    MetadataCommand,
    reconcile::{
        GroupControl, GroupReconciler, GroupReconcilerOptions, NodeHealthSource, OpenGroups, PlacementReconciler, PlacementReconcilerOptions,
    },
};
use ringtail_router::IngestGate;
use ringtail_runtime::JobRunner;

use crate::{disk_watch, wiring::Node};

const KEY_USES_INTERVAL: Duration = Duration::from_secs(60);
const METADATA_FLOOR_INTERVAL: Duration = Duration::from_secs(60);
const METRICS_INTERVAL: Duration = Duration::from_secs(5);
const SETTINGS_INTERVAL: Duration = Duration::from_secs(5);
const SALTS_INTERVAL: Duration = Duration::from_secs(600);
const DESCRIPTION_INTERVAL: Duration = Duration::from_secs(1);

/// The job that changes the members and leaders of the groups that this node leads.
pub(crate) const GROUP_RECONCILER: &str = "group reconciler";
/// The job that plans the placement of groups while this node leads the metadata group.
pub(crate) const PLACEMENT_RECONCILER: &str = "placement reconciler";

/// Starts all background jobs of a node.
pub(crate) fn start(
    node: &Node,
    free: Arc<dyn FreeSpace>,
    gate: Arc<IngestGate>,
    disk_reserve_bytes: u64,
) -> JobRunner {
    let mut jobs = JobRunner::default();
    let store = Arc::clone(&node.store);
    disk_watch::watch(
        &mut jobs,
        Arc::clone(&free),
        gate,
        store,
        disk_reserve_bytes,
    );
    key_uses(&mut jobs, node);
    metadata_floor(&mut jobs, node);
    salts(&mut jobs, node);
    settings(&mut jobs, node);
    metrics_upkeep(&mut jobs, node);
    node.services
        .start_jobs(&mut jobs, free, disk_reserve_bytes);
    node.forecasting.start(&mut jobs, &node.services);
    ring_duties(&mut jobs, node);
    jobs
}

/// What a node does as one of several.
fn ring_duties(jobs: &mut JobRunner, node: &Node) {
    let metadata = &node.metadata;
    let health: Arc<dyn NodeHealthSource> = Arc::new(PeerHealth {
        node: node.identity.node,
        peers: node.peers.clone(),
        node_health: Arc::clone(&node.vitals),
    });
    let groups: OpenGroups = {
        let raft = Arc::clone(&node.raft);
        Arc::new(move || {
            let open = raft.groups().into_iter();
            open.map(|group| Arc::new(group) as Arc<dyn GroupControl>)
                .collect()
        })
    };
    let keeper = GroupReconciler::new(
        node.identity.node,
        metadata.clone(),
        groups,
        Arc::clone(&health),
        GroupReconcilerOptions::default(),
        node.actor().clone(),
    );
    let reconciler = PlacementReconciler::new(
        metadata.clone(),
        health,
        PlacementReconcilerOptions::default(),
        node.actor().clone(),
    );
    let standing = Arc::clone(&node.standing);
    let addresses = follow_addresses(
        metadata.clone(),
        node.peers.clone(),
        Arc::clone(&node.raft),
        Arc::clone(&standing),
    );
    let measuring = Arc::clone(&node.vitals).run(node.peers.clone(), Arc::clone(&standing));
    let peers = node.peers.clone();
    jobs.spawn(GROUP_RECONCILER, keeper.run());
    jobs.spawn(PLACEMENT_RECONCILER, reconciler.run());
    jobs.spawn("peer addresses", addresses);
    jobs.spawn("node health", measuring);
    jobs.spawn(
        "membership guard",
        async move { standing.run(&peers).await },
    );
    jobs.spawn(
        "replica manager",
        Arc::clone(&node.hosting).run(node.router.clone()),
    );
    description(jobs, node);
    if let Ok(salts) = node.salts_follower() {
        salts.start(jobs);
    }
}

/// Tells the ring where this node is, as soon as the ring can be told and whenever it knows otherwise.
fn description(jobs: &mut JobRunner, node: &Node) {
    let (metadata, actor) = (node.metadata.clone(), node.actor().clone());
    let (id, mine) = (node.identity.node, node.description.clone());
    jobs.every("node registration", DESCRIPTION_INTERVAL, move || {
        let (metadata, actor, mine) = (metadata.clone(), actor.clone(), mine.clone());
        async move {
            let known = metadata.view().node(id);
            let is_right = known.as_ref().is_some_and(|known| {
                known.addresses == mine.addresses
                    && known.zone == mine.zone
                    && known.feature_level == mine.feature_level
            });
            if is_right {
                return Ok(());
            }
            if known.is_none() {
                let register = MetadataCommand::RegisterNode {
                    node: id,
                    addresses: mine.addresses.clone(),
                };
                metadata.execute(register, &actor, "start").await?;
            }
            metadata.describe(id, mine, &actor).await
        }
    });
}

/// Folds samples of histograms together, also while nobody scrapes them.
fn metrics_upkeep(jobs: &mut JobRunner, node: &Node) {
    let metrics = node.metrics.clone();
    jobs.call_every("metrics upkeep", METRICS_INTERVAL, move || {
        metrics.run_upkeep();
    });
}

/// Brings settings into the partitions' logs that a failed or abandoned change left behind.
fn settings(jobs: &mut JobRunner, node: &Node) {
    let settings = Arc::clone(&node.settings);
    jobs.every("settings push", SETTINGS_INTERVAL, move || {
        let settings = Arc::clone(&settings);
        async move {
            match settings.is_due() {
                true => settings.push_all().await.map(drop),
                false => Ok(()),
            }
        }
    });
}

/// Writes down when keys were last used.
fn key_uses(jobs: &mut JobRunner, node: &Node) {
    let (metadata, actor) = (node.metadata.clone(), node.actor().clone());
    jobs.every("key usage", KEY_USES_INTERVAL, move || {
        let (metadata, actor) = (metadata.clone(), actor.clone());
        async move { metadata.flush_key_uses(&actor).await.map(drop) }
    });
}

/// Lets the metadata's log go up to what the store holds.
fn metadata_floor(jobs: &mut JobRunner, node: &Node) {
    let (metadata, store) = (node.metadata.clone(), Arc::clone(&node.store));
    jobs.every("metadata checkpoint", METADATA_FLOOR_INTERVAL, move || {
        let (metadata, store) = (metadata.clone(), Arc::clone(&store));
        async move { metadata.advance_durable_index(store).await }
    });
}

/// Makes the salts of days to come and forgets those of days gone.
fn salts(jobs: &mut JobRunner, node: &Node) {
    let gateway = Arc::clone(&node.gateway);
    jobs.every("salt rotation", SALTS_INTERVAL, move || {
        let gateway = Arc::clone(&gateway);
        async move { gateway.rotate_salts() }
    });
}
