//! Graceful shutdown: stop accepting requests, finish those in flight, write checkpoints and close the log.

use std::{fmt::Display, sync::Arc, time::Duration};

use ringtail_gateway::CollectorService;
use ringtail_membership::{LeadershipHandover, LifecycleState};
use ringtail_proto::wire::v1::collector_server::CollectorServer;
use tokio::time::{sleep, timeout};
use tonic::server::NamedService;
use tonic_health::ServingStatus;

use crate::{
    jobs::{GROUP_RECONCILER, PLACEMENT_RECONCILER},
    wiring::RunningNode,
};

/// The minimum time that a node in a multi-node ring keeps serving during shutdown. Load balancers poll once a second.
const NOTICE_MIN: Duration = Duration::from_secs(1);
/// The time limit for handing over any leadership regained while draining.
const LAST_HANDOVER_TIMEOUT: Duration = Duration::from_secs(2);
/// The time limit for bookkeeping writes.
const BOOKKEEPING_TIMEOUT: Duration = Duration::from_secs(1);
/// The time limit for the final checkpoints. Unwritten state is replayed from the log at the next start.
const CHECKPOINT_TIMEOUT: Duration = Duration::from_secs(30);
/// The time limit for closing the groups and the log.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

impl RunningNode {
    /// Transfers leadership to other nodes while this node still serves, and stops it from becoming leader again. Does
    /// nothing in a single-node ring.
    pub(crate) async fn hand_over(&self, time_limit: Duration) {
        if !self.is_single_node() {
            tokio::join!(
                self.transfer_leadership(time_limit),
                sleep(NOTICE_MIN.min(time_limit))
            );
        }
    }

    async fn transfer_leadership(&self, time_limit: Duration) {
        self.jobs.stop(GROUP_RECONCILER);
        self.jobs.stop(PLACEMENT_RECONCILER);
        self.raft.withdraw_candidacy();
        self.node_health.announce_shutdown(&self.peers).await;
        let handover = LeadershipHandover {
            node: self.identity.node,
            raft: Arc::clone(&self.raft),
            metadata: self.metadata.clone(),
            peers: self.peers.clone(),
            node_health: Arc::clone(&self.node_health),
        };
        handover.run(time_limit).await;
    }

    /// Ends the long-lived streams, each after its last acknowledgement.
    pub(crate) async fn close_streams(&self) {
        self.gateway.close_streams();
        let mut health = self.grpc_health.clone();
        for service in ["", CollectorServer::<CollectorService>::NAME] {
            health
                .set_service_status(service, ServingStatus::NotServing)
                .await;
            // Watchers receive the new status, and then their stream ends.
            health.clear_service_status(service).await;
        }
    }

    /// Stops all components in data flow order. Each step has a deadline, because any of them can hang on a full disk.
    /// Failures are only logged, because the log on disk allows recovery.
    pub(crate) async fn stop(self, drain: Duration) {
        let uses = self.metadata.flush_key_uses(self.actor());
        run_step(
            "cannot record the last uses of keys",
            BOOKKEEPING_TIMEOUT,
            uses,
        )
        .await;
        // In-flight entries still need the background jobs that track the leaders.
        if !self.router.shutdown(drain).await {
            tracing::warn!(?drain, "entries were still in flight");
        }
        tracing::debug!("no entries are in flight");
        // This node may have won a pending election after the first handover.
        if self.health.state() != LifecycleState::Failed && !self.is_single_node() {
            self.transfer_leadership(LAST_HANDOVER_TIMEOUT).await;
        }
        self.jobs.stop_all();
        tracing::debug!("background jobs stopped");
        // Stop receiving entries that could no longer be applied. They are sent again after the next start.
        drop((self.peer_server, self.sql));
        let checkpoints = self.partitions.shutdown();
        run_step(
            "cannot checkpoint the sites",
            CHECKPOINT_TIMEOUT,
            checkpoints,
        )
        .await;
        let durable_index = self.metadata.advance_durable_index(Arc::clone(&self.store));
        run_step(
            "cannot advance the metadata's durable index",
            BOOKKEEPING_TIMEOUT,
            durable_index,
        )
        .await;
        run_step(
            "cannot stop the groups cleanly",
            CLOSE_TIMEOUT,
            self.raft.shutdown(),
        )
        .await;
        tracing::info!("stopped");
    }
}

async fn run_step<T, E: Display>(
    failure: &str,
    time_limit: Duration,
    work: impl Future<Output = Result<T, E>>,
) {
    match timeout(time_limit, work).await {
        Ok(Ok(_)) => {}
        Ok(Err(error)) => tracing::warn!(%error, "{failure}"),
        Err(_) => tracing::warn!(?time_limit, "{failure} in time"),
    }
}
