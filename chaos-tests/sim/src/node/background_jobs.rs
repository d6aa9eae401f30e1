//! The server's background jobs on a simulated node, with intervals short enough for a short run to exercise them.

use std::{sync::Arc, time::Duration};

use ringtail_checkpoint::CheckpointStore;
use ringtail_membership::ReplicaManager;
use ringtail_metadata::{
    Actor, Metadata,
    reconcile::{
        GroupControl, GroupReconciler, GroupReconcilerOptions, OpenGroups, PlacementReconciler,
        PlacementReconcilerOptions, StepOptions,
    },
};
use ringtail_router::Router;
use ringtail_runtime::ticker;
use tokio::task::JoinHandle;

use super::settings;
use crate::{
    host::SimHost,
    peers::{SimPeers, follow_addresses},
};

const METADATA_DURABLE_INDEX_INTERVAL: Duration = Duration::from_secs(5);

/// Starts all background jobs. They run until they are aborted.
pub(super) fn start(
    host: &Arc<SimHost>,
    replicas: &Arc<ReplicaManager>,
    router: &Router,
    peers: &SimPeers,
    actor: &Actor,
) -> Vec<JoinHandle<()>> {
    let (node, metadata, raft) = (replicas.node, &replicas.metadata, &replicas.raft);
    let health = Arc::new(peers.clone());
    let open = Arc::clone(raft);
    let groups: OpenGroups = Arc::new(move || {
        let groups = open.groups().into_iter();
        groups
            .map(|group| Arc::new(group) as Arc<dyn GroupControl>)
            .collect()
    });
    let group_reconciler = GroupReconcilerOptions {
        step: StepOptions {
            transfer_pause: Duration::from_secs(1),
            preferred_pause: Duration::from_secs(3),
            ..StepOptions::default()
        },
        ..GroupReconcilerOptions::default()
    };
    let group_reconciler = GroupReconciler::new(
        node,
        metadata.clone(),
        groups,
        health.clone(),
        group_reconciler,
        actor.clone(),
    );
    let reconciler = PlacementReconcilerOptions {
        interval: Duration::from_secs(1),
        ..PlacementReconcilerOptions::default()
    };
    let reconciler = PlacementReconciler::new(metadata.clone(), health, reconciler, actor.clone());
    vec![
        tokio::spawn(follow_addresses(
            metadata.clone(),
            peers.clone(),
            Arc::clone(raft),
        )),
        tokio::task::spawn_local(Arc::clone(replicas).run(router.clone())),
        tokio::spawn(group_reconciler.run()),
        tokio::spawn(reconciler.run()),
        tokio::spawn(settings::push(
            metadata.clone(),
            router.clone(),
            actor.clone(),
        )),
        tokio::spawn(advance_metadata_durable_index(
            metadata.clone(),
            Arc::new(host.store.clone()),
        )),
    ]
}

async fn advance_metadata_durable_index(metadata: Metadata, store: Arc<dyn CheckpointStore>) {
    let mut ticks = ticker(METADATA_DURABLE_INDEX_INTERVAL);
    loop {
        ticks.tick().await;
        if let Err(error) = metadata.advance_durable_index(Arc::clone(&store)).await {
            tracing::debug!(%error, "cannot advance the durable index of the metadata");
        }
    }
}
