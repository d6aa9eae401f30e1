//! The nodes and groups of the ring.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{ActiveBuildDocument, ApiTime, TextId};

/// The nodes and groups of the ring.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RingDocument {
    /// The largest number of replicas of a group.
    pub replicas_max: usize,
    /// The highest feature level that all nodes support.
    pub feature_level: u32,
    /// The feature level that is switched on.
    pub feature_gate: u32,
    /// All nodes, including removed ones.
    pub nodes: Vec<RingNodeDocument>,
    /// All groups. Group 0 holds the metadata.
    pub groups: Vec<RingGroupDocument>,
    /// The planned and running moves of groups.
    pub plan: RebalanceDocument,
    /// The generations that are being built, for up to 100 sites.
    #[serde(default)]
    pub reprocessing: Vec<ActiveBuildDocument>,
}

/// The membership of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum MembershipState {
    /// The node has an id but has not reported yet.
    Joining,
    /// The node hosts groups.
    Active,
    /// The node's groups are moving to other nodes.
    Draining,
    /// The node was removed.
    Left,
}

/// One node of the ring.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RingNodeDocument {
    /// The id of the node.
    pub id: u64,
    /// The membership of the node.
    pub state: MembershipState,
    /// The failure zone; may be empty.
    pub zone: String,
    /// The HTTP address.
    pub http: String,
    /// The gRPC address.
    pub grpc: String,
    /// The address for other nodes.
    pub peer: String,
    /// When the node joined.
    pub joined: ApiTime,
    /// The highest feature level that the node supports.
    pub feature_level: u32,
    /// Whether the node responded to this request.
    pub heard: bool,
    /// Why the node did not respond.
    pub silent_because: Option<String>,
    /// When the node last responded to a health poll.
    pub answered: Option<ApiTime>,
    /// `replaying`, `ready`, `draining` or `failed`.
    pub health: Option<String>,
    /// The version of the node's binary.
    pub version: Option<String>,
    /// The commit from which it was built, or null if the node does not report it.
    #[serde(default)]
    #[schema(required)]
    pub commit: Option<String>,
    /// The offset of the node's clock from the clock of the responding node.
    pub clock_offset_ms: Option<i64>,
    /// The free space on the node's disk.
    pub disk_free_bytes: Option<u64>,
    /// Whether the disk is too full to accept events.
    #[serde(default)]
    pub disk_full: bool,
    /// The number of groups that the node leads.
    pub leads: usize,
    /// Whether the node leads the metadata group.
    pub leads_metadata: bool,
    /// The number of replicas on the node.
    pub replicas: usize,
    /// The number of spool files with events that await a leader.
    pub spool_files: Option<u64>,
}

/// A node after a change of its membership.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ChangedNodeDocument {
    /// The node.
    #[serde(flatten)]
    pub node: RingNodeDocument,
    /// Consequences of the change, such as groups with fewer replicas.
    #[serde(default)]
    pub warnings: Vec<String>,
}

/// Overrides the safety checks of a membership change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ForceParameters {
    /// Proceeds even if groups lose replicas or spooled events may be lost.
    #[serde(default)]
    pub force: bool,
}

/// One Raft group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RingGroupDocument {
    /// The id of the group.
    pub group: u32,
    /// The node that leads the group.
    pub leader: Option<u64>,
    /// Why the leader is unknown.
    pub unknown: Option<String>,
    /// The leader's term.
    pub term: Option<u64>,
    /// The last index in the leader's log.
    pub last: Option<u64>,
    /// The last committed index.
    pub committed: Option<u64>,
    /// The last index that the leader applied.
    pub applied: Option<u64>,
    /// The nodes that vote.
    pub voters: Vec<u64>,
    /// The nodes that replicate without voting.
    pub learners: Vec<u64>,
    /// The progress of each replica.
    pub replicas: Vec<ReplicaDocument>,
    /// The nodes that should host the group.
    pub target: Vec<u64>,
    /// The nodes that host the group now.
    pub hosts: Vec<u64>,
    /// Whether the group is on its target nodes.
    pub settled: bool,
    /// Whether the group has fewer responding replicas than it should.
    #[serde(default)]
    pub lacks_replicas: bool,
}

/// The progress of one replica.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ReplicaDocument {
    /// The id of the node.
    pub node: u64,
    /// Whether the replica votes.
    pub voter: Option<bool>,
    /// The last index that the replica applied.
    pub applied: Option<u64>,
    /// The last index that the leader knows the replica to hold.
    pub matched: Option<u64>,
    /// The number of entries by which the replica trails the leader.
    pub lag: Option<u64>,
}

/// The planned and running moves of groups.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RebalanceDocument {
    /// Whether every group is on its target nodes.
    pub done: bool,
    /// The plan as text.
    pub text: String,
    /// The number of groups that have yet to move.
    pub waiting: usize,
    /// The groups that are moving.
    pub moves: Vec<GroupMoveDocument>,
}

/// A group that is moving.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct GroupMoveDocument {
    /// The id of the group.
    pub group: u32,
    /// The current voters.
    pub from: Vec<u64>,
    /// The target nodes.
    pub to: Vec<u64>,
    /// The last index in the leader's log.
    pub last: Option<u64>,
    /// The progress of each target node.
    pub nodes: Vec<MoveTargetDocument>,
}

/// The progress of a node that receives a group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct MoveTargetDocument {
    /// The id of the node.
    pub node: u64,
    /// Whether the node already votes.
    pub voter: bool,
    /// The last index that the node holds.
    pub matched: Option<u64>,
    /// The share of the log that the node holds.
    pub percent: Option<u64>,
}

/// A change to the settings of the ring.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RingChange {
    /// The largest number of replicas of a group: 1, 3 or 5.
    pub replicas_max: u8,
}

/// The settings of the ring.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RingSettingsDocument {
    /// The largest number of replicas of a group.
    pub replicas_max: usize,
}

/// A join token to create.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct NewJoinToken {
    /// A label for the token.
    pub name: String,
    /// Hours until the token expires. The default is 24.
    pub expires_hours: Option<u32>,
}

/// A token with which one node can join.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct JoinTokenDocument {
    /// The id of the token.
    pub id: TextId,
    /// The label of the token.
    pub name: String,
    /// When the token expires.
    pub expires: ApiTime,
    /// The value for `ringtail serve --join-token`. It is returned only once.
    pub token: String,
}

/// The state hashes of the replicas on one node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct StateHashesDocument {
    /// The hashes of each group.
    pub groups: Vec<GroupHashesDocument>,
}

/// The state hashes of one replica. Replicas at the same index have the same hashes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct GroupHashesDocument {
    /// The id of the group.
    pub group: u32,
    /// The log index that the hashes reflect.
    pub index: u64,
    /// The hash of each site and generation.
    pub sites: BTreeMap<String, String>,
    /// The generations that are being built.
    pub building: Vec<String>,
}
