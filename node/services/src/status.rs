//! How the node is, for operators.

use std::sync::Arc;

use ringtail_api_model::{
    BundledListDocument, IngestProblemsDocument, LocalGroupDocument, MetadataReplicaDocument,
    NodeUsageDocument, StatusDocument,
};
use ringtail_checkpoint::CheckpointStore;
use ringtail_gateway::Gateway;
use ringtail_membership::{NodeLifecycle, HealthSummary, data_directory::NodeIdentity, ingest_state};
use ringtail_metadata::{MetadataView, Scope};
use ringtail_partition::{PartitionStatus, Partitions};
use ringtail_proto::GroupId;
use ringtail_raft::{GroupMetrics, RaftNode};
use ringtail_router::Router;

use crate::{
    access::{Access, Caller},
    archive::Past,
    backfill::Renewals,
    error::ApiError,
    mirror::Mirroring,
    ring::Overview,
    wire::{api_time, node_ids},
};

/// Tells how the node is.
#[derive(Clone)]
pub struct Status {
    /// Checks the permissions of callers.
    pub access: Access,
    pub(crate) health: Arc<NodeLifecycle>,
    pub(crate) identity: NodeIdentity,
    pub(crate) raft: Arc<RaftNode>,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) directory: Arc<MetadataView>,
    pub(crate) store: Arc<dyn CheckpointStore>,
    pub(crate) router: Router,
    pub(crate) past: Past,
    pub(crate) mirroring: Mirroring,
    pub(crate) gateway: Arc<Gateway>,
    pub(crate) ring: Overview,
    pub(crate) renewals: Renewals,
}

impl Status {
    /// Returns the status of this node and its ring.
    pub async fn document(&self, caller: &Caller) -> Result<StatusDocument, ApiError> {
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
        let summary = HealthSummary::assess(&self.ring.known()).document();
        let left_out = self.gateway.events_with_ignored_fields().into_iter();
        Ok(StatusDocument {
            summary: serde_json::from_value(summary).map_err(ApiError::internal)?,
            state: self.health.state().name().to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            ingest: ingest_state(&self.router.gate(), &self.directory).to_owned(),
            node: NodeUsageDocument {
                id: self.identity.node.0,
                cluster: self.identity.cluster.to_string(),
                sites: self.directory.site_count(),
                keys: self.directory.key_count(),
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
            archive: self.past.document(),
            renewals: self.renewals.document(&self.directory),
            lists: lists(),
            metadata: self
                .raft
                .group(GroupId(0))
                .map(|group| raft_document(&group.metrics())),
            mirror: self.mirroring.document(),
            groups: partitions
                .iter()
                .map(|partition| self.group(partition))
                .collect(),
        })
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

/// Which lists of browsers, robots and the like the binary carries, and of when.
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
