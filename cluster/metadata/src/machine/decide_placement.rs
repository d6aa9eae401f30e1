//! The rules for group placement and for the effect of a node's removal on it.

use ringtail_proto::{GroupId, NodeId};

use crate::{
    error::MetadataError,
    machine::{
        command::CommandOutcome,
        decision::{Change, CommandRules, Decision},
    },
    reconcile::PlanOptions,
    ring::{
        group_placement::{GroupPlacement, METADATA_GROUP, set_of},
        ring_state::RingState,
    },
};

impl CommandRules<'_> {
    pub(crate) fn set_replication_factor(
        &self,
        replicas_max: u8,
    ) -> Result<Decision, MetadataError> {
        self.cluster()?;
        let ring = self.view.ring_state();
        let nodes = self.view.nodes();
        let active = nodes.iter().filter(|node| node.is_active()).count();
        if ring.replicas_max == replicas_max {
            return Decision::unchanged(CommandOutcome::Done);
        }
        let is_default = replicas_max == RingState::default().replicas_max;
        // The ring grows into the default factor as nodes join. Any other factor requires enough active nodes.
        if !is_default && usize::from(replicas_max) > active {
            return Err(MetadataError::TooFewNodes {
                replicas: u32::from(replicas_max),
                nodes: active as u32,
            });
        }
        let changed = RingState {
            replicas_max,
            ..ring
        };
        Decision::change(CommandOutcome::Done, Change::Ring(changed))
    }

    pub(crate) fn move_group(
        &self,
        group: GroupId,
        target: Vec<NodeId>,
    ) -> Result<Decision, MetadataError> {
        let placement = self.group_placement(group)?;
        let replicas_max = PlanOptions::default()
            .for_ring(self.view)
            .replicas_max(group);
        if target.len() > replicas_max {
            let reason = format!("{} nodes are more than the ring keeps", target.len());
            return Err(MetadataError::invalid("target", reason));
        }
        for id in &target {
            let node = self.member(*id)?;
            if !node.is_active() {
                return Err(MetadataError::NodeNotActive {
                    node: *id,
                    state: node.state,
                });
            }
        }
        // A move is ignored during a switch, because the child inherits its parent's members. The next plan repeats it.
        let is_switching = self
            .view
            .switching_split()
            .is_some_and(|it| it.involves(group));
        if placement.target == target || is_switching {
            return Decision::unchanged(CommandOutcome::Done);
        }
        Decision::placement(group, placement.moved_to(group, target))
    }

    pub(crate) fn confirm_group_converged(
        &self,
        group: GroupId,
        revision: u64,
        voters: &[NodeId],
    ) -> Result<Decision, MetadataError> {
        let placement = self.group_placement(group)?;
        if placement.revision != revision || set_of(voters) != set_of(&placement.target) {
            return Err(MetadataError::MoveOutdated {
                group,
                revision: placement.revision,
            });
        }
        if placement.is_converged(group) {
            return Decision::unchanged(CommandOutcome::Done);
        }
        Decision::placement(group, placement.converged())
    }

    /// Fails unless the node can be removed without losing data: it holds no replicas or, if forced, each of its groups
    /// keeps a majority in every possible voter set.
    pub(crate) fn check_removable(&self, id: NodeId, is_forced: bool) -> Result<(), MetadataError> {
        let placements = self.view.placement();
        let holds = |group: GroupId, placement: &GroupPlacement| match group {
            METADATA_GROUP => placement.voters.contains(&id) || placement.target.contains(&id),
            _ => placement.hosts.contains(&id),
        };
        let held: Vec<_> = placements
            .iter()
            .filter(|(group, placement)| holds(**group, placement))
            .collect();
        let Some((first, _)) = held.first() else {
            return Ok(());
        };
        for (group, placement) in &held {
            self.check_keeps_majority(id, **group, placement)?;
        }
        if is_forced {
            return Ok(());
        }
        Err(MetadataError::NodeHoldsGroups {
            node: id,
            groups: held.len() as u32,
            first: **first,
        })
    }

    /// Fails unless the group keeps a majority without the node. During a move, the voters are either the previous
    /// ones, or the target plus some previous ones. The worst case of the latter is the target plus only those previous
    /// voters that have left.
    fn check_keeps_majority(
        &self,
        leaving: NodeId,
        group: GroupId,
        placement: &GroupPlacement,
    ) -> Result<(), MetadataError> {
        if placement.is_diverted {
            let node = leaving;
            return Err(MetadataError::GroupDiverted { node, group });
        }
        let is_gone = |id: &NodeId| {
            let node = self.view.node(*id);
            *id == leaving || node.is_none_or(|node| !node.is_member())
        };
        let target = set_of(&placement.target);
        let before = set_of(&placement.voters);
        let gone = before.iter().filter(|id| is_gone(id)).copied();
        let worst = target.iter().copied().chain(gone).collect();
        for voters in [before, target, worst] {
            let remaining = voters.iter().filter(|id| !is_gone(id)).count();
            if voters.contains(&leaving) && 2 * remaining <= voters.len() {
                return Err(MetadataError::QuorumLost {
                    node: leaving,
                    group,
                    remaining: remaining as u32,
                    voters: voters.len() as u32,
                });
            }
        }
        Ok(())
    }

    pub(super) fn group_placement(&self, group: GroupId) -> Result<GroupPlacement, MetadataError> {
        let placements = self.view.placement();
        let placement = placements.get(&group).cloned();
        placement.ok_or(MetadataError::UnknownGroup { group })
    }
}
