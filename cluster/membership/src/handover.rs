//! Leadership transfer before shutdown, which saves the groups from waiting for an election timeout.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures::{StreamExt as _, stream};
use ringtail_metadata::{Metadata, NodeState};
use ringtail_peers::{PeerState, Peers};
use ringtail_proto::{GroupId, LogIndex, NodeId};
use ringtail_raft::{Group, RaftNode};
use tokio::time::timeout;

use crate::node_health::NodeHealthMonitor;

/// The maximum number of concurrent transfers.
const GROUPS_AT_ONCE_MAX: usize = 8;
/// How long a successor gets to flush its missing entries and win the election.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);
/// The maximum number of successors tried for one group.
const ATTEMPTS_MAX: usize = 3;
/// The maximum lag of a preferred successor.
const LAG_ENTRIES_MAX: u64 = 1_000;

/// Transfers the leadership of this node's groups to other nodes.
pub struct LeadershipHandover {
    /// The id of this node.
    pub node: NodeId,
    /// The Raft groups on this node.
    pub raft: Arc<RaftNode>,
    /// The handle of the metadata group.
    pub metadata: Metadata,
    /// The connections to the other nodes.
    pub peers: Peers,
    /// The health of all nodes, used to choose new leaders.
    pub node_health: Arc<NodeHealthMonitor>,
}

impl LeadershipHandover {
    /// Returns when all transferable groups have another leader, or after `time_limit`.
    pub async fn run(&self, time_limit: Duration) {
        let led = self.led_groups();
        if led.is_empty() {
            return;
        }
        let count = led.len();
        let transfers = stream::iter(led)
            .map(|group| async move { self.transfer(&group).await })
            .buffer_unordered(GROUPS_AT_ONCE_MAX)
            .collect::<()>();
        let is_in_time = timeout(time_limit, transfers).await.is_ok();
        let kept: Vec<u32> = self.led_groups().iter().map(|group| group.id().0).collect();
        tracing::info!(groups = count, ?kept, is_in_time, "leadership handed over");
    }

    fn led_groups(&self) -> Vec<Group> {
        let groups = self.raft.groups().into_iter();
        groups.filter(Group::is_leader).collect()
    }

    async fn transfer(&self, group: &Group) {
        let mut tried = BTreeSet::new();
        while group.is_leader() && tried.len() < ATTEMPTS_MAX {
            let Some(successor) = self.choose_successor(group, &tried) else {
                return;
            };
            tried.insert(successor);
            if let Err(error) = group.transfer_leader(successor).await {
                tracing::warn!(group = %group.id(), %successor, %error, "cannot transfer leadership");
                return;
            }
            // A slow successor may still win, but try the next one anyway.
            let _ = timeout(ATTEMPT_TIMEOUT, self.wait_for_new_leader(group)).await;
        }
    }

    async fn wait_for_new_leader(&self, group: &Group) {
        let mut leadership = group.watch_leadership();
        while let Some(current) = leadership.changed().await {
            if current.leader.is_some_and(|leader| leader != self.node) {
                return;
            }
        }
    }

    fn choose_successor(&self, group: &Group, tried: &BTreeSet<NodeId>) -> Option<NodeId> {
        let metadata_view = self.metadata.view();
        let is_eligible = |node: NodeId| {
            let is_active = metadata_view
                .node(node)
                .is_some_and(|node| node.state == NodeState::Active);
            // A node that is also shutting down would decline, leaving the group leaderless until that node is gone.
            let is_fit =
                self.peers.state(node) == PeerState::Reached && self.node_health.may_lead(node);
            is_active && is_fit && !tried.contains(&node)
        };
        let matched: BTreeMap<NodeId, LogIndex> = group
            .replication()?
            .into_iter()
            .filter_map(|(node, matched)| Some((node, matched?)))
            .filter(|(node, _)| is_eligible(*node))
            .collect();
        let last = group.metrics().last.unwrap_or_default();
        let voters = group.members().voters;
        choose(group.id(), last, &matched, &voters)
    }
}

/// Chooses among the nearly caught-up voters by group ID, which spreads the groups evenly. Falls back to the voter with
/// the smallest lag.
fn choose(
    group: GroupId,
    last: LogIndex,
    matched: &BTreeMap<NodeId, LogIndex>,
    voters: &BTreeSet<NodeId>,
) -> Option<NodeId> {
    let voting = matched.iter().filter(|(node, _)| voters.contains(node));
    let close: Vec<NodeId> = voting
        .clone()
        .filter(|(_, index)| last.0.saturating_sub(index.0) <= LAG_ENTRIES_MAX)
        .map(|(node, _)| *node)
        .collect();
    let preferred = close.get(group.0 as usize % close.len().max(1)).copied();
    preferred.or_else(|| {
        voting
            .max_by_key(|(_, index)| **index)
            .map(|(node, _)| *node)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(group: u32, matched: &[(u64, u64)], voters: &[u64], expected: Option<u64>) {
        let known = matched
            .iter()
            .map(|(node, index)| (NodeId(*node), LogIndex(*index)));
        let voters = voters.iter().copied().map(NodeId).collect();
        let chosen = choose(GroupId(group), LogIndex(5_000), &known.collect(), &voters);
        assert_eq!(chosen, expected.map(NodeId), "group {group}: {matched:?}");
    }

    #[test]
    fn groups_are_spread_among_caught_up_voters() {
        let matched = [(2, 5_000), (3, 4_990), (4, 5_000)];
        check(0, &matched, &[1, 2, 3], Some(2));
        check(1, &matched, &[1, 2, 3], Some(3));
        check(2, &matched, &[1, 2, 3], Some(2));
    }

    #[test]
    fn lagging_voter_is_chosen_only_if_all_lag() {
        check(1, &[(2, 5_000), (3, 100)], &[1, 2, 3], Some(2));
        check(1, &[(2, 300), (3, 100)], &[1, 2, 3], Some(2));
        check(1, &[(4, 5_000)], &[1, 2, 3], None);
        check(1, &[], &[1], None);
    }
}
