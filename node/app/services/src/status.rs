//! The node's status report for operators.

use std::sync::Arc;

use futures::future::join_all;
use ringtail_api_model::{
    BundledListDocument, IngestProblemsDocument, LocalGroupDocument, MetadataReplicaDocument,
    NodeUsageDocument, StatusDocument,
};
use ringtail_checkpoint::CheckpointStore;
use ringtail_gateway::Gateway;
use ringtail_membership::{NodeLifecycle, data_directory::NodeIdentity, ingest_state};
use ringtail_metadata::{MetadataView, Scope};
use ringtail_partition::{PartitionStatus, Partitions};
use ringtail_proto::GroupId;
use ringtail_raft::{GroupMetrics, RaftNode};
use ringtail_router::Router;

use crate::{
    access::{AccessControl, ApiCaller},
    archive::ArchiveService,
    backfill::BackfillTracker,
    error::ApiError,
    mirror::MirrorService,
    ring::{ClusterOverview, ClusterPoller, HealthSummary},
    wire::{api_time, node_ids},
};

/// Builds the node's status report.
#[derive(Clone)]
pub struct StatusService {
    /// Checks the permissions of callers.
    pub access: AccessControl,
    pub(crate) health: Arc<NodeLifecycle>,
    pub(crate) identity: NodeIdentity,
    pub(crate) raft: Arc<RaftNode>,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) metadata_view: Arc<MetadataView>,
    pub(crate) store: Arc<dyn CheckpointStore>,
    pub(crate) router: Router,
    pub(crate) archive_service: ArchiveService,
    pub(crate) mirror_service: MirrorService,
    pub(crate) gateway: Arc<Gateway>,
    pub(crate) ring: ClusterOverview,
    pub(crate) poller: ClusterPoller,
    pub(crate) backfills: BackfillTracker,
}

impl StatusService {
    /// Returns the status of this node and its ring.
    pub async fn document(&self, caller: &ApiCaller) -> Result<StatusDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let store = Arc::clone(&self.store);
        let store_bytes = tokio::task::spawn_blocking(move || store.disk_bytes())
            .await
            .map_err(ApiError::internal)?;
        let log = self.raft.log();
        let partitions = self.partitions.status();
        let (logged, written) = partitions
            .iter()
            .fold((0, 0), |(logged, written), partition| {
                (
                    logged + partition.log_bytes,
                    written + partition.value_bytes,
                )
            });
        let summary = self.summary().await.document();
        let left_out = self.gateway.events_with_ignored_fields().into_iter();
        Ok(StatusDocument {
            summary,
            state: self.health.state().name().to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            ingest: ingest_state(&self.router.gate(), &self.metadata_view).to_owned(),
            node: NodeUsageDocument {
                id: self.identity.node.0,
                cluster: self.identity.cluster.to_string(),
                commit: self.poller.own.commit.to_owned(),
                sites: self.metadata_view.site_count(),
                keys: self.metadata_view.key_count(),
                bytes_in_flight: self.router.bytes_in_flight(),
                log_bytes: log.log_bytes(),
                kept_log_bytes: log.kept_bytes(),
                store_bytes,
                write_amplification: (logged > 0).then(|| written as f64 / logged as f64),
            },
            collecting: IngestProblemsDocument {
                overlooked_proxies: self
                    .gateway
                    .untrusted_proxies()
                    .iter()
                    .map(ToString::to_string)
                    .collect(),
                left_out: left_out
                    .map(|(field, events)| (field.to_owned(), events))
                    .collect(),
                drops_not_kept: self.gateway.drops_not_stored().values().sum(),
            },
            archive: self.archive_service.document(),
            last_backup: self.ring.backup_age.document(),
            renewals: self.backfills.document(&self.metadata_view),
            lists: lists(),
            metadata: self
                .raft
                .group(GroupId(0))
                .map(|group| raft_document(&group.metrics())),
            mirror: self.mirror_service.document(),
            groups: partitions
                .iter()
                .map(|partition| self.group(partition))
                .collect(),
        })
    }

    /// Assesses the ring's health. The nodes are asked for their spools, because their last reports are seconds old.
    async fn summary(&self) -> HealthSummary {
        let mut input = self.ring.health_input();
        let polls = input
            .spool_files
            .iter_mut()
            .map(|(node, files)| async move {
                if let Ok(reply) = self.poller.poll_node(*node).await {
                    *files = reply.spool_files;
                }
            });
        join_all(polls).await;
        HealthSummary::assess(&input)
    }

    fn group(&self, partition: &PartitionStatus) -> LocalGroupDocument {
        let raft = self
            .raft
            .group(partition.group)
            .map(|group| group.metrics());
        LocalGroupDocument {
            group: partition.group.0,
            leader: raft
                .as_ref()
                .and_then(|raft| raft.leader)
                .map(|node| node.0),
            is_leader: partition.is_leader,
            applied: partition.applied.map(|index| index.0),
            floor: partition.durable_index.map(|index| index.0),
            purged: raft
                .as_ref()
                .and_then(|raft| raft.purged)
                .map(|position| position.index.0),
            stamp: api_time(partition.leader_time),
            sites_active: partition.active_sites,
            sites_dirty: partition.dirty_sites,
            sites_failing: partition.failing_sites,
            dirty_age_ms: partition.dirty_age_ms,
            late_age_ms: partition.late_age_ms,
            events: partition.events,
            checkpoints: partition.checkpoints,
            poisoned_entries: partition.poisoned_entries,
            write_amplification: partition.write_amplification(),
            failure: partition.failure.clone(),
        }
    }
}

/// Returns the names and dates of the embedded lists of browsers, bots and similar data.
fn lists() -> Vec<BundledListDocument> {
    serde_json::from_str(ringtail_gateway::LISTS).unwrap_or_default()
}

fn raft_document(raft: &GroupMetrics) -> MetadataReplicaDocument {
    MetadataReplicaDocument {
        term: raft.term,
        leader: raft.leader.map(|node| node.0),
        applied: raft.applied.map(|position| position.index.0),
        floor: raft.durable_index.map(|position| position.index.0),
        purged: raft.purged.map(|position| position.index.0),
        voters: node_ids(&raft.voters),
    }
}
