//! Group membership, which any member can read and only the leader can change.

use std::collections::{BTreeMap, BTreeSet};

use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::{ClientWriteError, RaftError as OpenraftError};
use openraft::raft::ClientWriteResponse;
use openraft::{ChangeMembers, EmptyNode};
use ringtail_proto::{LogIndex, NodeId};
use ringtail_runtime::boxed;

use crate::error::RaftError;
use crate::group::Group;
use crate::types::TypeConfig;

/// The members of a group as this node knows them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Members {
    /// The nodes that count towards a quorum. During a change, this includes both the old and the new voters.
    pub voters: BTreeSet<NodeId>,
    /// The nodes that receive entries but do not vote.
    pub learners: BTreeSet<NodeId>,
    /// True while a change of voters is in progress.
    pub is_changing: bool,
}

type MembershipChangeResult = Result<
    ClientWriteResponse<TypeConfig>,
    OpenraftError<TypeConfig, ClientWriteError<TypeConfig>>,
>;

impl Group {
    /// Returns the members known to this node, including uncommitted changes.
    #[must_use]
    pub fn members(&self) -> Members {
        let receiver = self.raft().server_metrics();
        let metrics = receiver.borrow_watched();
        let stored = &metrics.membership_config;
        let is_committed = stored == &metrics.committed_membership_config;
        let membership = stored.membership();
        Members {
            voters: membership.voter_ids().map(NodeId).collect(),
            learners: membership.learner_ids().map(NodeId).collect(),
            is_changing: membership.get_joint_config().len() > 1 || !is_committed,
        }
    }

    /// Returns true if this node is a voter.
    #[must_use]
    pub fn is_voter(&self) -> bool {
        self.members().voters.contains(&self.node())
    }

    /// Returns each member's last matching log index, or `None` if this node is not the leader.
    #[must_use]
    pub fn replication(&self) -> Option<BTreeMap<NodeId, Option<LogIndex>>> {
        let receiver = self.raft().metrics();
        let metrics = receiver.borrow_watched();
        let replication = metrics.replication.as_ref()?;
        let progress = replication.iter().map(|(node, matched)| {
            let index = matched.as_ref().map(|id| LogIndex(id.index));
            (NodeId(*node), index)
        });
        Some(progress.collect())
    }

    /// Adds a learner. Returns once the change is committed, without waiting for the node to catch up.
    ///
    /// # Errors
    /// Fails if this node is not the leader or another change is in progress.
    #[boxed]
    pub async fn add_learner(&self, node: NodeId) -> Result<(), RaftError> {
        let added = self.raft().add_learner(node.0, EmptyNode::default(), false);
        self.membership_result(added.await)
    }

    /// Removes a learner from the group.
    ///
    /// # Errors
    /// See [`Self::add_learner`].
    #[boxed]
    pub async fn remove_learner(&self, node: NodeId) -> Result<(), RaftError> {
        let change = ChangeMembers::RemoveNodes(BTreeSet::from([node.0]));
        self.membership_result(self.raft().change_membership(change, false).await)
    }

    /// Replaces the voters with the given nodes, which must already be members. Former voters leave the group, or
    /// become learners if `keep_learners` is true.
    ///
    /// # Errors
    /// See [`Self::add_learner`].
    #[boxed]
    pub async fn change_voters(
        &self,
        voters: &BTreeSet<NodeId>,
        keep_learners: bool,
    ) -> Result<(), RaftError> {
        let ids: BTreeSet<u64> = voters.iter().map(|node| node.0).collect();
        let change = ChangeMembers::ReplaceAllVoters(ids);
        self.membership_result(self.raft().change_membership(change, keep_learners).await)
    }

    /// Starts a leadership transfer to a voter. Watch the leadership to see whether it succeeds.
    ///
    /// # Errors
    /// Fails if the group has stopped.
    #[boxed]
    pub async fn transfer_leader(&self, to: NodeId) -> Result<(), RaftError> {
        let result = self.raft().trigger().transfer_leader(to.0).await;
        result.map_err(|error| self.stopped_error(error))
    }

    fn membership_result(&self, changed: MembershipChangeResult) -> Result<(), RaftError> {
        let group = self.id();
        match changed {
            Ok(_) => Ok(()),
            Err(OpenraftError::APIError(ClientWriteError::ForwardToLeader(forward))) => {
                Err(RaftError::NotLeader {
                    group,
                    leader: forward.leader_id.map(NodeId),
                })
            }
            Err(OpenraftError::APIError(error)) => Err(RaftError::Membership {
                group,
                cause: error.to_string(),
            }),
            Err(OpenraftError::Fatal(error)) => Err(self.stopped_error(error)),
        }
    }
}
