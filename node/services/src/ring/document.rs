//! The ring as a document.

use std::collections::BTreeMap;

use ringtail_api_model::{
    GroupMoveDocument, MembershipState, MoveTargetDocument, RebalanceDocument, ReplicaDocument,
    RingDocument, RingGroupDocument, RingNodeDocument,
};
use ringtail_membership::NodeHealthMonitor;
use ringtail_metadata::{
    GroupPlacement, METADATA_GROUP, Metadata, Node, NodeState,
    reconcile::{PlanOptions, PlacementReconciler, drain_progress, under_replicated},
};
use ringtail_proto::{GroupId, NodeId, wire::peer::GroupLook};

use super::{Building, survey::Survey};

use crate::wire::{api_time, node_ids};

/// The ring at one moment: what the metadata say, and what the nodes do.
pub(super) struct Seen<'a> {
    pub(super) metadata: &'a Metadata,
    pub(super) vitals: &'a NodeHealthMonitor,
    pub(super) survey: Survey,
}

impl Seen<'_> {
    pub(super) fn ring(&self, building: &Building) -> RingDocument {
        let directory = self.metadata.view();
        let placement = directory.placement();
        let answering = self.survey.answering();
        let plan = PlacementReconciler::plan(self.metadata, &answering, PlanOptions::default());
        let nodes = directory.nodes();
        let few = under_replicated(&nodes, &answering, &placement, directory.replicas_max());
        let nodes = nodes.iter().map(|node| self.node(node));
        let groups = placement.iter();
        let groups = groups.map(|(group, place)| self.group(*group, place, few.contains(group)));
        let moves = plan.unconverged.iter();
        let moves = moves.filter_map(|group| Some(self.moving(*group, placement.get(group)?)));
        RingDocument {
            replicas_max: directory.replicas_max(),
            feature_level: directory.feature_level(),
            feature_gate: directory.feature_gate(),
            nodes: nodes.collect(),
            groups: groups.collect(),
            plan: RebalanceDocument {
                done: plan.is_done(),
                text: plan.to_string(),
                waiting: plan.all.moves.len(),
                moves: moves.collect(),
            },
            reprocessing: building.documents(&directory, &self.survey),
        }
    }

    pub(super) fn node(&self, node: &Node) -> RingNodeDocument {
        let placement = self.metadata.view().placement();
        let leaders = self.survey.leaders();
        let left = drain_progress(node.id, &placement, &leaders);
        let answer = self.survey.nodes.get(&node.id);
        let reply = answer.and_then(|answer| answer.as_ref().ok());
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
            silent_because: answer.and_then(|answer| answer.as_ref().err()).cloned(),
            answered: self.vitals.last_response_time(node.id).map(api_time),
            health: reply.map(|reply| &reply.state).cloned(),
            version: reply.map(|reply| &reply.version).cloned(),
            clock_offset_ms: self.vitals.offset_ms(node.id),
            disk_free_bytes: self.vitals.disk_free_bytes(node.id),
            disk_full: self.vitals.is_full(node.id),
            leads: left.leads.len(),
            leads_metadata: leaders.get(&METADATA_GROUP) == Some(&node.id),
            replicas: left.replicas.len(),
            spool_files: reply.map(|reply| reply.spool_files),
        }
    }

    fn group(
        &self,
        group: GroupId,
        place: &GroupPlacement,
        lacks_replicas: bool,
    ) -> RingGroupDocument {
        let led = self.survey.leader_of(group);
        let (leader, look) = (led.map(|(node, _)| node), led.map(|(_, look)| look));
        let unknown = led
            .is_none()
            .then(|| self.survey.why_unknown(group, &place.voters));
        let members = |is_voter: bool| {
            let replicas = look.into_iter().flat_map(|look| &look.replicas);
            let members = replicas.filter(|replica| replica.is_voter == is_voter);
            members
                .map(|replica| NodeId(replica.node))
                .collect::<Vec<_>>()
        };
        let voters = match led {
            Some(_) => members(true),
            None => place.voters.clone(),
        };
        RingGroupDocument {
            group: group.0,
            leader: leader.map(|node| node.0),
            unknown,
            term: look.map(|look| look.term),
            last: look.map(|look| look.last),
            committed: look.map(|look| look.committed),
            applied: look.map(|look| look.applied),
            voters: node_ids(&voters),
            learners: node_ids(&members(false)),
            replicas: self.replicas(group, look),
            target: node_ids(&place.target),
            hosts: node_ids(&place.hosts),
            settled: place.is_converged(group),
            lacks_replicas,
        }
    }

    /// Of each replica what it says itself and what the leader knows of it.
    fn replicas(&self, group: GroupId, leader: Option<&GroupLook>) -> Vec<ReplicaDocument> {
        let own = self.survey.of(group);
        let known = leader.into_iter().flat_map(|look| &look.replicas);
        let known: BTreeMap<NodeId, _> = known
            .map(|replica| (NodeId(replica.node), replica))
            .collect();
        let mut nodes: Vec<NodeId> = own.keys().chain(known.keys()).copied().collect();
        nodes.sort_unstable();
        nodes.dedup();
        let replica = |node: NodeId| {
            let applied = own.get(&node).map(|look| look.applied);
            let known = known.get(&node);
            let matched = known.and_then(|replica| replica.matched);
            let last = leader.map(|look| look.last);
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

    /// How far a group on its way has come: how much of the leader's log each node that is to hold it has.
    fn moving(&self, group: GroupId, place: &GroupPlacement) -> GroupMoveDocument {
        let look = self.survey.leader_of(group).map(|(_, look)| look);
        let arrival = |node: &NodeId| {
            let replicas = look.into_iter().flat_map(|look| &look.replicas);
            let replica = replicas.clone().find(|replica| replica.node == node.0);
            let (matched, is_voter) =
                replica.map_or((None, false), |replica| (replica.matched, replica.is_voter));
            let percent = look.zip(matched).map(|(look, matched)| {
                // Before the log's beginning a snapshot is on its way, whose size nobody knows.
                let (begin, end) = (look.purged, look.last.max(1));
                match matched < begin {
                    true => 0,
                    false => 100 * (matched.min(end)) / end,
                }
            });
            MoveTargetDocument {
                node: node.0,
                voter: is_voter,
                matched,
                percent,
            }
        };
        let target = place.target.iter().map(arrival);
        GroupMoveDocument {
            group: group.0,
            from: node_ids(&place.voters),
            to: node_ids(&place.target),
            last: look.map(|look| look.last),
            nodes: target.collect(),
        }
    }
}
