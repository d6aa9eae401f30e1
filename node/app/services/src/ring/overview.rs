//! This node's local view of the ring.

use std::{collections::BTreeSet, sync::Arc};

use ringtail_membership::{
    ExportFailures, MissingArchiveFiles, PeerHealth, ReplicaFaults, groups_ahead_of_clock,
};
use ringtail_metadata::{
    Metadata, Node, NodeState,
    reconcile::{
        NodeHealthSource as _, PlacementReconciler, PlanOptions, groups_stopped_by_zone,
        under_replicated,
    },
};
use ringtail_partition::Partitions;
use ringtail_proto::{GroupId, NodeId};
use ringtail_raft::{Group, RaftNode};
use ringtail_router::Router;

use super::health::{HealthInput, VoterCounts};
use crate::{archive::ArchiveService, backups::BackupAge, mirror::MirrorService};

/// Describes the ring from the metadata and the peer connections. It makes no remote calls, so it is fast even if most
/// nodes are down.
#[derive(Clone)]
pub(crate) struct ClusterOverview {
    pub(crate) metadata: Metadata,
    pub(crate) health: PeerHealth,
    pub(crate) raft: Arc<RaftNode>,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) backup_age: BackupAge,
    pub(crate) router: Router,
    pub(crate) archive_service: ArchiveService,
    pub(crate) mirror_service: MirrorService,
}

impl ClusterOverview {
    pub(crate) fn health_input(&self) -> HealthInput {
        let metadata_view = self.metadata.view();
        let (nodes, placement) = (metadata_view.nodes(), metadata_view.placement());
        let has_joined = |node: &&Arc<Node>| node.is_member() && node.state != NodeState::Joining;
        let members: Vec<&Arc<Node>> = nodes.iter().filter(has_joined).collect();
        let ids = members.iter().map(|node| node.id);
        let responsive = ids.clone();
        let responsive = responsive.filter(|node| self.health.connected_for(*node).is_some());
        let responsive: BTreeSet<NodeId> = responsive.collect();
        // A drained node may be off, and a node whose address was taken over is being replaced.
        let is_missing = |node: &&&Arc<Node>| {
            let is_voter = placement
                .values()
                .any(|group| group.voters.contains(&node.id));
            let is_needed = node.is_active() || is_voter;
            is_needed && !node.addresses.is_lost() && !responsive.contains(&node.id)
        };
        let votes = placement.values().map(|group| VoterCounts {
            all: group.voters.len(),
            responsive: group
                .voters
                .iter()
                .filter(|node| responsive.contains(node))
                .count(),
        });
        let options = PlanOptions::default().for_ring(&metadata_view);
        let failures = ids.clone().map(|node| (node, self.failures(node)));
        let failures: Vec<(NodeId, ExportFailures)> = failures.collect();
        let collect_failures = |failure: fn(&ExportFailures) -> &Option<String>| {
            let failures = failures.iter();
            failures
                .filter_map(|(node, failures)| Some((*node, failure(failures).clone()?)))
                .collect()
        };
        HealthInput {
            nodes: members.len(),
            unresponsive: members
                .iter()
                .filter(is_missing)
                .map(|node| node.id)
                .collect(),
            groups: votes.collect(),
            under_replicated: under_replicated(&nodes, &responsive, &placement, &options).len(),
            unconverged: self.unconverged_groups(&responsive),
            full: ids
                .filter(|node| self.health.node_health.is_full(*node))
                .collect(),
            mirror_failures: collect_failures(|failures| &failures.mirror),
            archive_failures: collect_failures(|failures| &failures.archive),
            spool_files: responsive
                .iter()
                .map(|node| (*node, self.spool_files(*node)))
                .collect(),
            missing_files: responsive
                .iter()
                .map(|node| (*node, self.missing_files(*node)))
                .collect(),
            replica_faults: responsive
                .iter()
                .map(|node| (*node, self.replica_faults(*node)))
                .collect(),
            site_faults: responsive
                .iter()
                .map(|node| (*node, self.health.node_health.site_faults(*node)))
                .collect(),
            ahead_of_clock: groups_ahead_of_clock(&self.metadata, &self.partitions),
            hours_without_backup: self.backup_age.hours_overdue(),
            stopped_by_zone: groups_stopped_by_zone(&nodes, &placement),
        }
    }

    pub(super) fn replica_faults(&self, node: NodeId) -> ReplicaFaults {
        self.health
            .node_health
            .replica_faults(node)
            .unwrap_or_default()
    }

    fn spool_files(&self, node: NodeId) -> u64 {
        if node == self.health.node {
            self.router.spool_files_waiting() as u64
        } else {
            self.health.node_health.spool_files(node)
        }
    }

    fn missing_files(&self, node: NodeId) -> MissingArchiveFiles {
        if node == self.health.node {
            self.archive_service.missing_files()
        } else {
            self.health.node_health.missing_files(node)
        }
    }

    fn failures(&self, node: NodeId) -> ExportFailures {
        if node == self.health.node {
            ExportFailures {
                mirror: self.mirror_service.failure(),
                archive: self.archive_service.failure(),
            }
        } else {
            self.health.node_health.failures(node)
        }
    }

    /// Counts the groups that are moving, are planned to move, have an incomplete replica, or have no leader according to
    /// the local replica.
    fn unconverged_groups(&self, responsive: &BTreeSet<NodeId>) -> usize {
        let plan = PlacementReconciler::plan(&self.metadata, responsive, PlanOptions::default());
        let groups = self.raft.groups();
        let leaderless = groups.iter().filter(|group| group.leader().is_none());
        let mut unconverged: BTreeSet<GroupId> = leaderless.map(Group::id).collect();
        unconverged.extend(plan.unconverged);
        unconverged.extend(
            responsive
                .iter()
                .flat_map(|node| self.replica_faults(*node).incomplete),
        );
        unconverged.extend(plan.all.moves.iter().map(|change| change.group));
        unconverged.len()
    }
}
