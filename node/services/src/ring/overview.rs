//! What this node knows of the ring without asking anybody.

use std::{collections::BTreeSet, sync::Arc};

use ringtail_membership::{ExportFailures, HealthInput, PeerHealth, VoterCounts};
use ringtail_metadata::{
    Metadata, Node, NodeState,
    reconcile::{NodeHealthSource as _, PlanOptions, PlacementReconciler, under_replicated},
};
use ringtail_proto::{GroupId, NodeId};
use ringtail_raft::{Group, RaftNode};

use crate::{archive::Past, mirror::Mirroring};

/// Knows the ring from the metadata and from the connections to the other nodes, so that it answers at once, also while
/// most of them are gone.
#[derive(Clone)]
pub(crate) struct Overview {
    pub(crate) metadata: Metadata,
    pub(crate) health: PeerHealth,
    pub(crate) raft: Arc<RaftNode>,
    pub(crate) past: Past,
    pub(crate) mirroring: Mirroring,
}

impl Overview {
    pub(crate) fn known(&self) -> HealthInput {
        let directory = self.metadata.view();
        let (nodes, placement) = (directory.nodes(), directory.placement());
        let came = |node: &&Arc<Node>| node.is_member() && node.state != NodeState::Joining;
        let members: Vec<&Arc<Node>> = nodes.iter().filter(came).collect();
        let ids = members.iter().map(|node| node.id);
        let answering = ids.clone();
        let answering = answering.filter(|node| self.health.connected_for(*node).is_some());
        let answering: BTreeSet<NodeId> = answering.collect();
        // One that was drained may be off, and one whose address is another's by now is being replaced.
        let is_missed = |node: &&&Arc<Node>| {
            let holds = placement
                .values()
                .any(|place| place.voters.contains(&node.id));
            let is_needed = node.is_active() || holds;
            is_needed && !node.addresses.is_lost() && !answering.contains(&node.id)
        };
        let votes = placement.values().map(|place| VoterCounts {
            all: place.voters.len(),
            responsive: place
                .voters
                .iter()
                .filter(|node| answering.contains(node))
                .count(),
        });
        let replicas_max = directory.replicas_max();
        let failures = ids.clone().map(|node| (node, self.failures(node)));
        let failures: Vec<(NodeId, ExportFailures)> = failures.collect();
        let of = |failure: fn(&ExportFailures) -> &Option<String>| {
            let failures = failures.iter();
            failures
                .filter_map(|(node, failures)| Some((*node, failure(failures).clone()?)))
                .collect()
        };
        HealthInput {
            nodes: members.len(),
            unresponsive: members
                .iter()
                .filter(is_missed)
                .map(|node| node.id)
                .collect(),
            groups: votes.collect(),
            under_replicated: under_replicated(&nodes, &answering, &placement, replicas_max).len(),
            unconverged: self.unsettled(&answering),
            full: ids
                .filter(|node| self.health.node_health.is_full(*node))
                .collect(),
            mirror_failures: of(|failures| &failures.mirror),
            archive_failures: of(|failures| &failures.archive),
        }
    }

    fn failures(&self, node: NodeId) -> ExportFailures {
        match node == self.health.node {
            true => ExportFailures {
                mirror: self.mirroring.failure(),
                archive: self.past.failure(),
            },
            false => self.health.node_health.failures(node),
        }
    }

    /// Groups that are on their way, will be, or have no leader as far as the replica here knows.
    fn unsettled(&self, answering: &BTreeSet<NodeId>) -> usize {
        let plan = PlacementReconciler::plan(&self.metadata, answering, PlanOptions::default());
        let groups = self.raft.groups();
        let leaderless = groups.iter().filter(|group| group.leader().is_none());
        let mut unsettled: BTreeSet<GroupId> = leaderless.map(Group::id).collect();
        unsettled.extend(plan.unconverged);
        unsettled.extend(plan.all.moves.iter().map(|change| change.group));
        unsettled.len()
    }
}
