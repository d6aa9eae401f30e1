//! Repair of replicas whose rows are damaged. Such a replica is discarded, and its leader then fills it like a new one.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ringtail_metadata::METADATA_GROUP;
use ringtail_peers::{PeerState, Peers};
use ringtail_proto::{GroupId, NodeId};
use ringtail_raft::Group;

use crate::{MissingArchiveFiles, NodeHealthMonitor, ReplicaFaults, ReplicaManager};

/// The time without a heartbeat after which the leader may be gone.
const CONTACT_AGE_MAX: Duration = Duration::from_secs(1);
/// The number of checks for which a replica stays damaged before it is discarded. The leader may have found damage at
/// the same time, and its report arrives with the next health poll.
const CHECKS_MIN: u32 = 7;

/// Reports the faults of this node's replicas and starts their repair.
pub struct ReplicaRepair {
    replicas: Arc<ReplicaManager>,
    peers: Peers,
    node_health: Arc<NodeHealthMonitor>,
    /// The number of consecutive checks that found the same damaged groups.
    unchanged_checks: u32,
}

impl ReplicaRepair {
    /// The interval at which [`Self::check`] must be called.
    pub const INTERVAL: Duration = Duration::from_secs(1);

    /// Creates the job.
    #[must_use]
    pub const fn new(
        replicas: Arc<ReplicaManager>,
        peers: Peers,
        node_health: Arc<NodeHealthMonitor>,
    ) -> Self {
        Self {
            replicas,
            peers,
            node_health,
            unchanged_checks: 0,
        }
    }

    /// Publishes the faults, which makes a node with damage give up its leadership, and discards the damaged replicas
    /// that can be refilled.
    pub fn check(&mut self, missing_files: MissingArchiveFiles) {
        let faults = ReplicaFaults {
            lacks_archive_files: missing_files.waiting > 0,
            ..self.faults()
        };
        let previous = self.node_health.replica_faults(self.replicas.node);
        let is_unchanged = previous.is_some_and(|previous| previous.damaged == faults.damaged);
        self.unchanged_checks = if is_unchanged {
            self.unchanged_checks.saturating_add(1)
        } else {
            0
        };
        self.node_health.set_replica_faults(faults.clone());
        if self.unchanged_checks < CHECKS_MIN {
            return;
        }
        // The metadata cannot be closed while the node runs.
        for group in faults
            .damaged
            .into_iter()
            .filter(|it| *it != METADATA_GROUP)
        {
            let replica = self.replicas.raft.group(group);
            if replica.is_some_and(|replica| self.can_be_refilled(&replica)) {
                self.replicas.discarded.insert(group);
            }
        }
    }

    fn faults(&self) -> ReplicaFaults {
        let replicas = &self.replicas;
        let mut groups: BTreeSet<GroupId> = replicas.metadata.view().hosted_by(replicas.node);
        groups.insert(METADATA_GROUP);
        // The log is read directly, because a discarded replica is closed for a moment. A new replica has acknowledged
        // nothing, so it is complete.
        let is_complete = |group| replicas.raft.log().group(group).is_complete();
        let groups = groups.iter().copied();
        ReplicaFaults {
            incomplete: groups.clone().filter(|it| !is_complete(*it)).collect(),
            damaged: groups
                .filter(|it| replicas.partitions.is_damaged(*it))
                .collect(),
            has_damaged_log: replicas.raft.log().is_damaged(),
            ..ReplicaFaults::default()
        }
    }

    fn can_be_refilled(&self, replica: &Group) -> bool {
        let node = self.replicas.node;
        let age = replica.leader_contact_age();
        let leader = replica
            .leader()
            .filter(|_| age.is_some_and(|age| age <= CONTACT_AGE_MAX));
        let voters = replica.members().voters.into_iter();
        let others = voters.filter(|voter| *voter != node).map(|voter| {
            let is_up = self.peers.state(voter) == PeerState::Reached;
            (
                voter,
                self.node_health.replica_faults(voter).filter(|_| is_up),
            )
        });
        leader.is_some_and(|leader| may_discard(node, replica.id(), leader, &others.collect()))
    }
}

/// Returns true if another node leads the group with intact rows, and all other voters keep their replicas meanwhile.
/// The group could otherwise lose its last readable rows or its quorum. The faults of a voter that is down are `None`.
fn may_discard(
    node: NodeId,
    group: GroupId,
    leader: NodeId,
    other_voters: &BTreeMap<NodeId, Option<ReplicaFaults>>,
) -> bool {
    let is_ready = |(voter, faults): (&NodeId, &Option<ReplicaFaults>)| {
        faults.as_ref().is_some_and(|faults| {
            // Damaged followers take turns, in the order of their ids.
            let can_wait = *voter != leader && *voter > node;
            !faults.incomplete.contains(&group) && (can_wait || !faults.damaged.contains(&group))
        })
    };
    other_voters.contains_key(&leader) && other_voters.iter().all(is_ready)
}

#[cfg(test)]
mod tests {
    use super::*;

    const GROUP: GroupId = GroupId(1);

    /// Returns whether node 2 may discard its replica, given the states of nodes 1 and 3.
    fn check(leader: u64, states: [&str; 2]) -> bool {
        let faults = states.map(|state| {
            let groups = |name| (state == name).then_some(GROUP).into_iter().collect();
            (state != "down").then(|| ReplicaFaults {
                damaged: groups("damaged"),
                incomplete: groups("incomplete"),
                ..ReplicaFaults::default()
            })
        });
        let others = [1, 3].map(NodeId).into_iter().zip(faults).collect();
        may_discard(NodeId(2), GROUP, NodeId(leader), &others)
    }

    #[test]
    fn replica_is_discarded_only_if_the_group_keeps_intact_rows_and_its_other_voters() {
        assert!(check(1, ["intact", "intact"]));
        assert!(!check(2, ["intact", "intact"]));
        assert!(!check(3, ["intact", "damaged"]));
        assert!(!check(1, ["intact", "down"]));
        assert!(!check(1, ["intact", "incomplete"]));
    }

    #[test]
    fn damaged_followers_take_turns() {
        assert!(check(1, ["intact", "damaged"]));
        assert!(!check(3, ["damaged", "intact"]));
    }
}
