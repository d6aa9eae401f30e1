//! How the node is, for operators.

use std::sync::Arc;

use ringtail_checkpoint::CheckpointStore;
use ringtail_gateway::Gateway;
use ringtail_membership::{Health, Summary, data_directory::Identity, ingest};
use ringtail_metadata::{Directory, Scope};
use ringtail_partition::{PartitionStatus, Partitions};
use ringtail_proto::GroupId;
use ringtail_raft::{GroupMetrics, RaftNode};
use ringtail_router::Router;
use serde_json::{Value, json};

use crate::{
    access::{Access, Caller},
    admin::Time,
    archive::Past,
    backfill::Renewals,
    error::ApiError,
    mirror::Mirroring,
    ring::Overview,
};

/// Tells how the node is.
#[derive(Clone)]
pub struct Status {
    /// Checks the permissions of callers.
    pub access: Access,
    pub(crate) health: Arc<Health>,
    pub(crate) identity: Identity,
    pub(crate) raft: Arc<RaftNode>,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) directory: Arc<Directory>,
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
    pub async fn document(&self, caller: &Caller) -> Result<Value, ApiError> {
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
        Ok(json!({
            "summary": Summary::of(&self.ring.known()).document(),
            "state": self.health.state().name(),
            "version": env!("CARGO_PKG_VERSION"),
            "ingest": ingest(&self.router.gate(), &self.directory),
            "node": {
                "id": self.identity.node,
                "cluster": self.identity.cluster,
                "sites": self.directory.site_count(),
                "keys": self.directory.key_count(),
                "bytes_in_flight": self.router.bytes_in_flight(),
                "log_bytes": log.log_bytes(),
                "kept_log_bytes": log.kept_bytes(),
                "store_bytes": store_bytes,
                "write_amplification": (logged > 0).then(|| written as f64 / logged as f64),
            },
            "collecting": {
                "overlooked_proxies": self.gateway.overlooked_proxies(),
                "left_out": self.gateway.events_left_out(),
                "drops_not_kept": self.gateway.drops_not_kept().values().sum::<u64>(),
            },
            "archive": self.past.document(),
            "renewals": self.renewals.document(&self.directory),
            "lists": lists(),
            "metadata": self.raft.group(GroupId(0)).map(|group| raft_document(&group.metrics())),
            "mirror": self.mirroring.document(),
            "groups": partitions.iter().map(|partition| self.group(partition)).collect::<Vec<_>>(),
        }))
    }

    fn group(&self, partition: &PartitionStatus) -> Value {
        let raft = self
            .raft
            .group(partition.group)
            .map(|group| group.metrics());
        json!({
            "group": partition.group,
            "leader": raft.as_ref().and_then(|raft| raft.leader),
            "is_leader": partition.is_leader,
            "applied": partition.applied,
            "floor": partition.floor,
            "purged": raft.as_ref().and_then(|raft| raft.purged).map(|position| position.index),
            "stamp": Time(partition.stamp),
            "sites_active": partition.active_sites,
            "sites_dirty": partition.dirty_sites,
            "sites_failing": partition.failing_sites,
            "dirty_age_ms": partition.dirty_age_ms,
            "late_age_ms": partition.late_age_ms,
            "events": partition.events,
            "checkpoints": partition.checkpoints,
            "poisoned_entries": partition.poisoned_entries,
            "write_amplification": partition.write_amplification(),
            "failure": partition.failure,
        })
    }
}

/// Which lists of browsers, robots and the like the binary carries, and of when.
fn lists() -> Value {
    serde_json::from_str(ringtail_gateway::LISTS).unwrap_or_default()
}

fn raft_document(raft: &GroupMetrics) -> Value {
    json!({
        "term": raft.term,
        "leader": raft.leader,
        "applied": raft.applied.map(|position| position.index),
        "floor": raft.floor.map(|position| position.index),
        "purged": raft.purged.map(|position| position.index),
        "voters": raft.voters,
    })
}
