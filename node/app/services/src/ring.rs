//! Ring administration: nodes, group placement, join tokens, and draining and removing nodes.

mod archive_check;
mod audit_names;
mod cluster_status;
mod document;
mod gauges;
mod health;
mod ingest_pause;
mod node_status;
mod overview;
mod partitions;
mod rebalance;
mod removal_check;

use std::{collections::BTreeMap, sync::Arc};

use ringtail_api_model::{
    AuditEntryDocument, AuditLogDocument, ChangedNodeDocument, GroupHashesDocument,
    JoinTokenDocument, NewJoinToken, RingChange, RingDocument, RingSettingsDocument,
    StateHashesDocument, TextId,
};
use ringtail_membership::{NodeHealthMonitor, fingerprint};
use ringtail_metadata::{
    Metadata, MetadataCommand, NodeState, PeerReachability, Scope,
    reconcile::{ReplicaArchives, drain_progress},
};
use ringtail_partition::Partitions;
use ringtail_peers::NodeCredentials;
use ringtail_proto::{ErrorKind, NodeId, SiteId};

use self::{
    archive_check::{ArchivePoller, check_archive_loss},
    document::RingSnapshot,
    removal_check::RemovalCheck,
};
pub(crate) use self::{health::HealthSummary, rebalance::rebalance_by_weight};
use super::reprocess::ActiveBuilds;
use crate::{
    access::{AccessControl, ApiCaller},
    admin::AUDIT_REASON,
    error::ApiError,
    wire::api_time,
};

pub(crate) use cluster_status::{ClusterPoller, ClusterStatus};
pub(crate) use gauges::export_ring_metrics;
pub(crate) use node_status::NodeStatusService;
pub(crate) use overview::ClusterOverview;

const HOUR_MS: u64 = 3_600_000;
/// The default lifetime of a join token, in hours.
const TOKEN_HOURS: u32 = 24;
/// The maximum number of audit records in one response.
const AUDIT_RECORDS_MAX: usize = 10_000;

/// Inspects and changes the ring.
#[derive(Clone)]
pub struct RingAdminService {
    /// Checks the permissions of callers.
    pub access: AccessControl,
    pub(crate) metadata: Metadata,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) poller: ClusterPoller,
    pub(crate) node_health: Arc<NodeHealthMonitor>,
    /// Provides the fingerprint of the ring's certificate authority, which new nodes verify.
    pub(crate) credentials: Arc<NodeCredentials>,
}

impl RingAdminService {
    /// Creates a join token for one node. Its secret is returned only here.
    pub async fn create_token(
        &self,
        caller: &ApiCaller,
        token: &NewJoinToken,
    ) -> Result<JoinTokenDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        self.check_joinable()?;
        self.check_recovery_finished()?;
        let lifetime_ms = u64::from(token.expires_hours.unwrap_or(TOKEN_HOURS)) * HOUR_MS;
        let created = self
            .metadata
            .create_join_token(&token.name, lifetime_ms, &caller.actor(), AUDIT_REASON)
            .await?;
        let (token, secret) = created;
        Ok(JoinTokenDocument {
            id: TextId(token.id.0),
            name: token.name.clone(),
            expires: api_time(token.expires),
            token: format!("{}.{}", secret.expose(), fingerprint(&self.credentials)),
        })
    }

    /// Fails while a recovered partition uses the files of an ancestor. On another node, the ancestor would delete them.
    fn check_recovery_finished(&self) -> Result<(), ApiError> {
        let view = self.metadata.view();
        let is_unfinished = |group| {
            self.partitions
                .ownership(group)
                .is_ok_and(|it| it.is_new_child())
                && view.split().is_none_or(|it| it.child != group)
        };
        if view.nodes().len() == 1 && self.partitions.hosted().into_iter().any(is_unfinished) {
            let message = "a recovered partition is still rewriting its archive files; add nodes once `ringtail archive ls --paths` works";
            return Err(ApiError::new(ErrorKind::Conflict, message));
        }
        Ok(())
    }

    /// Fails if a member has a wildcard peer address, because a new node could not connect to it.
    fn check_joinable(&self) -> Result<(), ApiError> {
        let nodes = self.metadata.view().nodes();
        let unreachable = nodes.iter().find(|node| {
            node.is_member() && node.addresses.peer_reachability() == PeerReachability::Nowhere
        });
        let Some(node) = unreachable else {
            return Ok(());
        };
        let message = format!(
            "other nodes cannot connect to peer address {} of node {}; restart it with peer_advertised first",
            node.addresses.peer, node.id
        );
        Err(ApiError::new(ErrorKind::Conflict, message))
    }

    /// Returns the nodes, the groups, the placement plan and the active builds. The replication state is polled from
    /// the leaders.
    pub async fn document(&self, caller: &ApiCaller) -> Result<RingDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let builds = ActiveBuilds::from_metadata(&self.metadata.view());
        Ok(self.snapshot(&builds.sites()).await.ring(&builds))
    }

    /// Drains, reactivates or removes a node.
    pub async fn set_state(
        &self,
        caller: &ApiCaller,
        node: u64,
        state: NodeState,
        is_forced: bool,
    ) -> Result<ChangedNodeDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let node = NodeId(node);
        let command = MetadataCommand::SetNodeState {
            node,
            state,
            is_forced,
        };
        let mut warnings = Vec::new();
        if matches!(state, NodeState::Draining | NodeState::Left) {
            warnings.extend(self.check_replica_loss(node, state, is_forced).await?);
            warnings.extend(self.unhealthy_others(node));
        }
        if state == NodeState::Left {
            // A removal that would be rejected must not interrupt the node.
            self.metadata.check_removal(node, is_forced).await?;
            if self.poller.own.archive_service.is_local() {
                let cluster_status = self.poller.poll().await;
                warnings.extend(check_archive_loss(node, &cluster_status, is_forced)?);
            }
            warnings.extend(self.poller.pause_ingest(node, is_forced).await?);
        }
        self.metadata
            .execute(command, &caller.actor(), AUDIT_REASON)
            .await?;
        let found = self.metadata.view().node(node).ok_or_else(|| {
            ApiError::new(ErrorKind::NotFound, format!("there is no node {node}"))
        })?;
        let node = self.snapshot(&[]).await.node(&found);
        Ok(ChangedNodeDocument { node, warnings })
    }

    /// Returns a warning for each other node with damage. The groups that it hosts keep their replicas on `node` until it
    /// is repaired.
    fn unhealthy_others(&self, node: NodeId) -> Vec<String> {
        let view = self.metadata.view();
        let (groups, nodes) = (view.hosted_by(node), view.nodes());
        let others = nodes
            .iter()
            .filter(|other| other.id != node && other.is_active());
        let warnings = others.filter_map(|other| {
            let faults = self.node_health.replica_faults(other.id)?;
            let is_intact = groups.iter().all(|group| faults.is_intact(*group));
            (!is_intact).then(|| {
                format!(
                    "node {} has replicas that are not healthy, so node {node} is still needed",
                    other.id
                )
            })
        });
        warnings.collect()
    }

    /// Returns the source from which the group reconciler learns whether a replica is healthy and has its archive.
    pub fn replica_archives(&self) -> Arc<dyn ReplicaArchives> {
        Arc::new(ArchivePoller::new(self.poller.clone()))
    }

    /// Returns a warning if groups would lose replicas without the node. If the node still hosts replicas, this is an
    /// error unless forced.
    async fn check_replica_loss(
        &self,
        node: NodeId,
        state: NodeState,
        is_forced: bool,
    ) -> Result<Option<String>, ApiError> {
        let metadata_view = self.metadata.view();
        let (nodes, placement) = (metadata_view.nodes(), metadata_view.placement());
        let check = RemovalCheck {
            node,
            nodes: &nodes,
            responsive: &self.poller.poll().await.responsive_nodes(),
            placement: &placement,
            replicas_max: metadata_view.replicas_max(),
        };
        let loss = check.replica_loss();
        let has_replicas = !drain_progress(node, &placement, &BTreeMap::new()).is_done();
        match &loss {
            Some(loss) if has_replicas && !is_forced => {
                let message = check.advice(loss, state);
                Err(ApiError::new(ErrorKind::Conflict, message))
            }
            _ => Ok(loss),
        }
    }

    /// Returns the audit log of changes to the ring, sites and keys, newest first.
    pub fn audit(&self, caller: &ApiCaller, limit: usize) -> Result<AuditLogDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let records = self.metadata.audit(limit.min(AUDIT_RECORDS_MAX))?;
        let records = records.into_iter().map(|record| AuditEntryDocument {
            names: audit_names::names_in(&self.access, &format!("{} {}", record.what, record.why)),
            index: record.index.0,
            at: api_time(record.at),
            who: record.who,
            what: record.what,
            why: record.why,
            refused: record.refused.map(|error| error.to_string()),
        });
        Ok(AuditLogDocument {
            records: records.collect(),
        })
    }

    /// Returns the canonical state hash of every site on each initialized local replica, with the replica's log index.
    /// Replicas at the same index have the same hashes. This reads all sites, so it is meant for checks and not for
    /// dashboards.
    pub async fn hashes(&self, caller: &ApiCaller) -> Result<StateHashesDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let mut groups = Vec::new();
        for group in self.partitions.hosted() {
            // A replica that is being created or removed has no hashes.
            if let Ok(hashes) = self.partitions.site_hashes(group).await {
                let sites = hashes.sites.iter();
                let sites = sites.map(|(site, hash)| (site.to_string(), hex::encode(hash)));
                groups.push(GroupHashesDocument {
                    group: group.0,
                    index: hashes.index.0,
                    sites: sites.collect(),
                    building: hashes.building.iter().map(ToString::to_string).collect(),
                });
            }
        }
        Ok(StateHashesDocument { groups })
    }

    /// Sets the maximum number of replicas per group.
    pub async fn change(
        &self,
        caller: &ApiCaller,
        change: &RingChange,
    ) -> Result<RingSettingsDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let replicas_max = change.replicas_max;
        let command = MetadataCommand::SetReplicationFactor { replicas_max };
        self.metadata
            .execute(command, &caller.actor(), AUDIT_REASON)
            .await?;
        Ok(RingSettingsDocument {
            replicas_max: self.metadata.view().replicas_max(),
        })
    }

    async fn snapshot(&self, sites: &[SiteId]) -> RingSnapshot<'_> {
        RingSnapshot {
            metadata: &self.metadata,
            node_health: &self.node_health,
            cluster_status: self.poller.poll_sites(sites).await,
        }
    }
}
