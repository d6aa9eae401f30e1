//! The interfaces through which the reconcilers observe and control groups and nodes.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use async_trait::async_trait;
use ringtail_proto::{GroupId, LogIndex, NodeId};
use ringtail_raft::RaftError;

/// The members of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupMembers {
    /// The nodes that count towards a quorum. During a change, this includes both the old and the new voters.
    pub voters: BTreeSet<NodeId>,
    /// The nodes that receive entries but do not vote.
    pub learners: BTreeSet<NodeId>,
    /// True while a membership change is in progress.
    pub is_changing: bool,
}

/// The range of entries in the leader's log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogBounds {
    /// The last purged entry. A replica that is behind it needs a snapshot.
    pub purged: LogIndex,
    /// The last entry.
    pub last: LogIndex,
}

/// The operations on a local group that the group reconciler needs.
#[async_trait]
pub trait GroupControl: Send + Sync + 'static {
    /// Returns the group's id.
    fn id(&self) -> GroupId;

    /// Returns true if this node considers itself the leader.
    fn is_leader(&self) -> bool;

    /// Returns the members known to this node.
    fn members(&self) -> GroupMembers;

    /// Returns each member's last matching log index, or `None` if this node is not the leader.
    fn replication(&self) -> Option<BTreeMap<NodeId, Option<LogIndex>>>;

    /// Returns the range of entries in this node's log.
    fn log_bounds(&self) -> LogBounds;

    /// Adds a learner and waits until the change is committed.
    async fn add_learner(&self, node: NodeId) -> Result<(), RaftError>;

    /// Removes a learner from the group.
    async fn remove_learner(&self, node: NodeId) -> Result<(), RaftError>;

    /// Replaces the voters with these members. Former voters leave the group, or become learners if `keep_learners` is
    /// true.
    async fn change_voters(
        &self,
        voters: &BTreeSet<NodeId>,
        keep_learners: bool,
    ) -> Result<(), RaftError>;

    /// Starts a leadership transfer to a voter.
    async fn transfer_leader(&self, to: NodeId) -> Result<(), RaftError>;
}

/// A function that returns the groups that are currently open on this node.
pub type OpenGroups = Arc<dyn Fn() -> Vec<Arc<dyn GroupControl>> + Send + Sync>;

/// A source of information about the health of the ring's nodes.
pub trait NodeHealthSource: Send + Sync + 'static {
    /// Returns how long the node has been connected, or `None` if it is disconnected. Never returns `None` for the
    /// local node.
    fn connected_for(&self, node: NodeId) -> Option<Duration>;

    /// Returns false if the node should not lead regardless of the placement, for example because its clock is off or
    /// its disk is full.
    fn may_lead(&self, _node: NodeId) -> bool {
        true
    }
}

/// A source of information about the replicas' own copies of the archive, which they fetch outside of Raft.
#[async_trait]
pub trait ReplicaArchives: Send + Sync + 'static {
    /// Returns true if the node's replica is healthy and has every obtainable archive file that the group listed at `index`, or is too old to
    /// report that.
    async fn is_complete(&self, node: NodeId, group: GroupId, index: LogIndex) -> bool;
}
