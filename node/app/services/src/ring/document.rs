//! The JSON representation of the ring.

use std::collections::BTreeMap;

use ringtail_api_model::{
    GroupMoveDocument, MembershipState, MoveTargetDocument, RebalanceDocument, ReplicaDocument,
    RingDocument, RingGroupDocument, RingNodeDocument,
};
use ringtail_membership::NodeHealthMonitor;
use ringtail_metadata::{
    GroupPlacement, METADATA_GROUP, Metadata, Node, NodeState,
    reconcile::{PlacementReconciler, PlanOptions, drain_progress, under_replicated},
};
use ringtail_proto::{GroupId, NodeId, wire::peer::GroupLook};

use super::{ActiveBuilds, cluster_status::ClusterStatus};

use crate::wire::{api_time, node_ids};

/// The ring's metadata together with the status that the nodes reported.
pub(super) struct RingSnapshot<'a> {
    pub(super) metadata: &'a Metadata,
    pub(super) node_health: &'a NodeHealthMonitor,
    pub(super) cluster_status: ClusterStatus,
}

impl RingSnapshot<'_> {
    pub(super) fn ring(&self, builds: &ActiveBuilds) -> RingDocument {
        let metadata_view = self.metadata.view();
        let placement = metadata_view.placement();
        let responsive = self.cluster_status.responsive_nodes();
        let plan = PlacementReconciler::plan(self.metadata, &responsive, PlanOptions::default());
        let nodes = metadata_view.nodes();
        let under_replicated_groups = under_replicated(
            &nodes,
            &responsive,
            &placement,
            &PlanOptions::default().for_ring(&metadata_view),
        );
        let nodes = nodes.iter().map(|node| self.node(node));
        let groups = placement.iter();
        let groups = groups.map(|(group, group_placement)| {
            self.group(
                *group,
                group_placement,
                under_replicated_groups.contains(group),
            )
        });
        let moves = plan.unconverged.iter();
        let moves =
            moves.filter_map(|group| Some(self.move_progress(*group, placement.get(group)?)));
        RingDocument {
            replicas_max: metadata_view.replicas_max(),
            feature_level: metadata_view.feature_level(),
            feature_gate: metadata_view.feature_gate(),
            nodes: nodes.collect(),
            groups: groups.collect(),
            plan: RebalanceDocument {
                done: plan.is_done(),
                text: plan.to_string(),
                waiting: plan.all.moves.len(),
                moves: moves.collect(),
            },
            reprocessing: builds.documents(&metadata_view, &self.cluster_status),
        }
    }

    pub(super) fn node(&self, node: &Node) -> RingNodeDocument {
        let placement = self.metadata.view().placement();
        let leaders = self.cluster_status.leaders();
        let remaining = drain_progress(node.id, &placement, &leaders);
        let response = self.cluster_status.nodes.get(&node.id);
        let reply = response.and_then(|response| response.as_ref().ok());
        RingNodeDocument {
            id: node.id.0,
            state: match node.state {
                NodeState::Joining => MembershipState::Joining,
                NodeState::Active => MembershipState::Active,
                NodeState::Draining => MembershipState::Draining,
                NodeState::Left => MembershipState::Left,
            },
            zone: node.zone.clone(),
            http: node.addresses.http.clone(),
            grpc: node.addresses.grpc.clone(),
            peer: node.addresses.peer.clone(),
            joined: api_time(node.joined),
            feature_level: node.feature_level,
            heard: reply.is_some(),
            silent_because: response
                .and_then(|response| response.as_ref().err())
                .cloned(),
            answered: self.node_health.last_response_time(node.id).map(api_time),
            health: reply.map(|reply| &reply.state).cloned(),
            version: reply.map(|reply| &reply.version).cloned(),
            commit: reply
                .map(|reply| reply.commit.clone())
                .filter(|it| !it.is_empty()),
            clock_offset_ms: self.node_health.offset_ms(node.id),
            disk_free_bytes: self.node_health.disk_free_bytes(node.id),
            disk_full: self.node_health.is_full(node.id),
            leads: remaining.leads.len(),
            leads_metadata: leaders.get(&METADATA_GROUP) == Some(&node.id),
            replicas: remaining.replicas.len(),
            spool_files: reply.map(|reply| reply.spool_files),
        }
    }

    fn group(
        &self,
        group: GroupId,
        group_placement: &GroupPlacement,
        lacks_replicas: bool,
    ) -> RingGroupDocument {
        let led = self.cluster_status.leader_of(group);
        let (leader, status) = (led.map(|(node, _)| node), led.map(|(_, status)| status));
        let unknown = led.is_none().then(|| {
            self.cluster_status
                .explain_unknown_leader(group, &group_placement.voters)
        });
        let members = |is_voter: bool| {
            let replicas = status.into_iter().flat_map(|status| &status.replicas);
            let members = replicas.filter(|replica| replica.is_voter == is_voter);
            members
                .map(|replica| NodeId(replica.node))
                .collect::<Vec<_>>()
        };
        let voters = match led {
            Some(_) => members(true),
            None => group_placement.voters.clone(),
        };
        RingGroupDocument {
            group: group.0,
            leader: leader.map(|node| node.0),
            unknown,
            term: status.map(|status| status.term),
            last: status.map(|status| status.last),
            committed: status.map(|status| status.committed),
            applied: status.map(|status| status.applied),
            voters: node_ids(&voters),
            learners: node_ids(&members(false)),
            replicas: self.replicas(group, status),
            target: node_ids(&group_placement.target),
            hosts: node_ids(&group_placement.hosts),
            settled: group_placement.is_converged(group),
            lacks_replicas,
        }
    }

    /// Describes each replica, combining its own status with the leader's view of it.
    fn replicas(&self, group: GroupId, leader: Option<&GroupLook>) -> Vec<ReplicaDocument> {
        let own = self.cluster_status.group_replicas(group);
        let known = leader.into_iter().flat_map(|status| &status.replicas);
        let known: BTreeMap<NodeId, _> = known
            .map(|replica| (NodeId(replica.node), replica))
            .collect();
        let mut nodes: Vec<NodeId> = own.keys().chain(known.keys()).copied().collect();
        nodes.sort_unstable();
        nodes.dedup();
        let replica = |node: NodeId| {
            let applied = own.get(&node).map(|status| status.applied);
            let known = known.get(&node);
            let matched = known.and_then(|replica| replica.matched);
            let last = leader.map(|status| status.last);
            ReplicaDocument {
                node: node.0,
                voter: known.map(|replica| replica.is_voter),
                applied,
                matched,
                lag: last
                    .zip(matched)
                    .map(|(last, matched)| last.saturating_sub(matched)),
            }
        };
        nodes.into_iter().map(replica).collect()
    }

    /// Describes a group's move: how much of the leader's log each target node has.
    fn move_progress(&self, group: GroupId, group_placement: &GroupPlacement) -> GroupMoveDocument {
        let status = self
            .cluster_status
            .leader_of(group)
            .map(|(_, status)| status);
        let node_progress = |node: &NodeId| {
            let replicas = status.into_iter().flat_map(|status| &status.replicas);
            let replica = replicas.clone().find(|replica| replica.node == node.0);
            let (matched, is_voter) =
                replica.map_or((None, false), |replica| (replica.matched, replica.is_voter));
            let percent = status.zip(matched).map(|(status, matched)| {
                // A node that is behind the start of the log is receiving a snapshot of unknown size.
                let (begin, end) = (status.purged, status.last.max(1));
                if matched < begin {
                    0
                } else {
                    100 * (matched.min(end)) / end
                }
            });
            MoveTargetDocument {
                node: node.0,
                voter: is_voter,
                matched,
                percent,
            }
        };
        let target = group_placement.target.iter().map(node_progress);
        GroupMoveDocument {
            group: group.0,
            from: node_ids(&group_placement.voters),
            to: node_ids(&group_placement.target),
            last: status.map(|status| status.last),
            nodes: target.collect(),
        }
    }
}
