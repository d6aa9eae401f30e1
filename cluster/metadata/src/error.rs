//! Errors of metadata commands.

use ringtail_proto::{ErrorKind, GroupId, NodeId, SiteId, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::{
    domain::Domain,
    ids::{ClusterId, ErasureId, GoalId, JoinTokenId, KeyId},
    node_state::NodeState,
};

/// The reason why a command failed. A rejection by the state machine is returned in the entry's reply and stored in the
/// audit log, so the order of the variants is a stored format: only append to it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[allow(missing_docs)]
pub enum MetadataError {
    /// The domain is already a site's name or alias.
    #[error("domain {domain} already belongs to site {site}")]
    SiteExists {
        domain: Domain,
        /// The site that owns the domain.
        site: SiteId,
    },
    /// No site has this id.
    #[error("there is no site {site}")]
    UnknownSite { site: SiteId },
    /// The domain is not a valid host name.
    #[error("domain {domain:?} is not valid: {reason}")]
    InvalidDomain {
        /// The input, truncated to 253 characters.
        domain: String,
        reason: String,
    },
    /// The time zone is not in the IANA database.
    #[error("time zone {timezone:?} is not in the IANA database")]
    InvalidTimezone {
        /// The input, truncated to 100 characters.
        timezone: String,
    },
    /// A field of the command is not valid.
    #[error("{field} is not valid: {reason}")]
    InvalidField { field: String, reason: String },
    /// The ring has the maximum number of sites.
    #[error("the ring has reached its limit of {max} sites; the setting `sites_max` raises it")]
    TooManySites {
        /// The limit.
        max: u32,
    },
    /// The site would exceed the maximum number of aliases.
    #[error("site {site} can have at most {max} aliases")]
    TooManyAliases {
        site: SiteId,
        /// The limit.
        max: u32,
    },
    /// The site has the maximum number of goals.
    #[error("site {site} has reached its limit of {max} goals")]
    TooManyGoals {
        site: SiteId,
        /// The limit.
        max: u32,
    },
    /// The ring has the maximum number of keys.
    #[error("the ring has reached its limit of {max} keys; revoke one first")]
    TooManyKeys {
        /// The limit.
        max: u32,
    },
    /// The ring has the maximum number of nodes.
    #[error("the ring has reached its limit of {max} nodes")]
    TooManyNodes {
        /// The limit.
        max: u32,
    },
    /// The site already has a goal with this name or condition.
    #[error("goal {goal} already has this name or condition")]
    GoalExists {
        /// The existing goal.
        goal: GoalId,
    },
    /// The site has no goal with this id.
    #[error("site {site} has no goal {goal}")]
    UnknownGoal { site: SiteId, goal: GoalId },
    /// A key with this secret already exists.
    #[error("key {key} already has this secret")]
    KeyExists {
        /// The existing key.
        key: KeyId,
    },
    /// No key has this id.
    #[error("there is no key {key}")]
    UnknownKey { key: KeyId },
    /// The node is not registered and the command does not register it.
    #[error("there is no node {node}")]
    UnknownNode { node: NodeId },
    /// The ring has not been bootstrapped yet.
    #[error("the ring is not initialised")]
    NotInitialised,
    /// The ring has already been bootstrapped with another id.
    #[error("the ring is already initialised as {cluster}")]
    AlreadyInitialised {
        /// The id of the existing ring.
        cluster: ClusterId,
    },
    /// The group has no leader, or the node is shutting down. Nothing was written.
    #[error("the metadata cannot be changed now: {message}")]
    Unavailable {
        /// The underlying error.
        message: String,
    },
    /// The disk is full; nothing was written.
    #[error("the metadata cannot be changed now: {message}")]
    StorageFull {
        /// The underlying error.
        message: String,
    },
    /// The outcome is unknown: the command may still be executed.
    #[error("the outcome of the command is unknown: {message}")]
    InDoubt {
        /// The underlying error.
        message: String,
    },
    /// This binary cannot decode a row, command or reply.
    #[error("{subject} cannot be read: {message}")]
    Unreadable {
        /// The row or entry that failed to decode.
        subject: String,
        message: String,
    },
    /// The store failed.
    #[error("the metadata store failed: {message}")]
    Storage {
        /// The underlying error.
        message: String,
    },
    /// No token has this id and this secret, or it was revoked.
    #[error("join token {token} is unknown")]
    UnknownJoinToken { token: JoinTokenId },
    /// The join token has expired.
    #[error("join token {token} has expired")]
    JoinTokenExpired {
        token: JoinTokenId,
        /// The expiry time.
        expires: UnixMillis,
    },
    /// A node has already joined with the token.
    #[error("join token {token} was used by node {node}")]
    JoinTokenUsed {
        token: JoinTokenId,
        /// The node that used the token.
        node: NodeId,
    },
    /// The ring has the maximum number of usable join tokens.
    #[error("the ring has reached its limit of {max} join tokens; revoke one first")]
    TooManyJoinTokens {
        /// The limit.
        max: u32,
    },
    /// Another node of the ring has this peer address.
    #[error("address {address} belongs to node {node}")]
    AddressTaken {
        address: String,
        /// The node that has the address.
        node: NodeId,
    },
    /// The binary is older than the ring's feature gate.
    #[error("the binary supports feature level {level}, but the ring requires {needed}")]
    FeatureLevelTooLow {
        /// The binary's feature level.
        level: u32,
        /// The ring's feature gate.
        needed: u32,
    },
    /// The new feature gate would exclude a member of the ring.
    #[error("node {node} only supports feature level {level}")]
    FeatureGateTooHigh {
        /// A node with a lower feature level.
        node: NodeId,
        /// That node's feature level.
        level: u32,
    },
    /// The node has permanently left the ring.
    #[error("node {node} has left the ring")]
    NodeLeft { node: NodeId },
    /// The state transition is not allowed.
    #[error("node {node} is {from} and cannot become {to}")]
    NodeStateUnreachable {
        node: NodeId,
        /// The current state.
        from: NodeState,
        /// The requested state.
        to: NodeState,
    },
    /// No active node would remain to hold the groups.
    #[error("node {node} is the last active node")]
    LastActiveNode { node: NodeId },
    /// The node has replicas that must be moved first.
    #[error("node {node} still holds {groups} groups, group {first} among them; drain it first")]
    NodeHoldsGroups {
        node: NodeId,
        /// The number of groups on the node.
        groups: u32,
        /// One of those groups.
        first: GroupId,
    },
    /// Without the node, a group would permanently lose its quorum.
    #[error(
        "without node {node}, {remaining} of {voters} voters of group {group} would be left, fewer than a majority"
    )]
    QuorumLost {
        node: NodeId,
        /// A group that needs the node.
        group: GroupId,
        /// Voters that would be left.
        remaining: u32,
        /// Voters of the group.
        voters: u32,
    },
    /// The group's target changed during a move, so only its leader knows the current voters.
    #[error(
        "group {group} was redirected during a move and may need node {node}; wait until the move has finished"
    )]
    GroupDiverted { node: NodeId, group: GroupId },
    /// The replication factor exceeds the number of active nodes.
    #[error("{replicas} replicas require as many active nodes, but the ring has {nodes}")]
    TooFewNodes {
        /// The requested replication factor.
        replicas: u32,
        /// Active nodes.
        nodes: u32,
    },
    /// No group has this id.
    #[error("there is no group {group}")]
    UnknownGroup { group: GroupId },
    /// Groups can be moved only to active nodes.
    #[error("node {node} is {state} and cannot receive groups")]
    NodeNotActive {
        node: NodeId,
        /// The node's current state.
        state: NodeState,
    },
    /// The group has been given a newer target.
    #[error("the move is outdated: group {group} is at placement revision {revision}")]
    MoveOutdated {
        group: GroupId,
        /// The current placement revision.
        revision: u64,
    },
    /// A node of the ring may not support the command yet.
    #[error(
        "the command requires feature level {needed} on all nodes, but the ring is at {gate}; upgrade all \
         nodes first"
    )]
    FeatureNotReady {
        /// The feature level that the command requires.
        needed: u32,
        /// The ring's feature gate.
        gate: u32,
    },
    /// The peer address is a wildcard listen address, to which other nodes cannot connect.
    #[error(
        "other nodes cannot connect to peer address {address}; set peer_advertised on that node"
    )]
    AddressUnreachable { address: String },
    /// The site already has a next generation.
    #[error(
        "site {site} is already being reprocessed into generation {generation}; switch to it or cancel it first"
    )]
    AlreadyReprocessed {
        site: SiteId,
        /// The site's next generation.
        generation: u32,
    },
    /// The site has no next generation.
    #[error("site {site} is not being reprocessed")]
    NotReprocessed { site: SiteId },
    /// The given generation is not the site's next generation.
    #[error("generation {generation} is not the next one of site {site}")]
    UnknownGeneration {
        site: SiteId,
        /// The number that was given.
        generation: u32,
    },
    /// The site has no former generation to switch back to.
    #[error("site {site} has no former generation")]
    NoFormerGeneration { site: SiteId },
    /// An erasure of the site is in progress.
    #[error(
        "erasure {erasure} of site {site} is in progress, and other generations might not exclude its \
         subject; wait until its generation is serving"
    )]
    ErasureUnderWay { site: SiteId, erasure: ErasureId },
    /// No erasure has this id.
    #[error("there is no erasure {erasure}")]
    UnknownErasure { erasure: ErasureId },
    /// The erasure has advanced to another stage.
    #[error("erasure {erasure} has moved to another stage")]
    ErasureOutdated { erasure: ErasureId },
    /// The site's generations have changed since the rules were computed.
    #[error("the generations of site {site} have changed in the meantime")]
    GenerationsChanged { site: SiteId },
    /// The maximum number of erasures is in progress.
    #[error("the limit of {max} erasures in progress is reached; wait for one to finish")]
    TooManyErasures {
        /// The limit.
        max: u32,
    },
    /// The site has no record with this kind and id.
    #[error("there is no {kind} {id}")]
    UnknownRecord { kind: String, id: u64 },
    /// Another record of the kind has this name.
    #[error("{kind} {id} already has this name")]
    RecordExists {
        kind: String,
        /// The existing record.
        id: u64,
    },
    /// The site has the maximum number of records of this kind.
    #[error("the site has reached its limit of {max} {kind}s")]
    TooManyRecords {
        kind: String,
        /// The limit.
        max: u32,
    },
    /// Another change was committed after the rows were computed.
    #[error("the records of site {site} have changed in the meantime")]
    RecordsChanged { site: SiteId },
    /// A cluster record was updated between the read and the write.
    #[error("{kind} {id} was changed concurrently; try again")]
    ClusterRecordChanged {
        /// The kind of the record.
        kind: String,
        /// The id of the record.
        id: u64,
    },
    /// A kind of cluster record has reached its limit.
    #[error("the ring has reached its limit of {max} {kind} records; remove one first")]
    TooManyClusterRecords {
        /// The kind of the records.
        kind: String,
        /// The most records of the kind.
        max: u32,
    },
    /// A site has as many valid keys as its quota allows.
    #[error("the site has reached its quota of {max} keys; revoke one first")]
    TooManySiteKeys {
        /// The limit.
        max: u32,
    },
}

impl MetadataError {
    /// Returns the error kind that APIs report.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::SiteExists { .. }
            | Self::GoalExists { .. }
            | Self::KeyExists { .. }
            | Self::AlreadyInitialised { .. }
            | Self::AddressTaken { .. }
            | Self::FeatureLevelTooLow { .. }
            | Self::FeatureGateTooHigh { .. }
            | Self::NodeLeft { .. }
            | Self::NodeStateUnreachable { .. }
            | Self::LastActiveNode { .. }
            | Self::NodeHoldsGroups { .. }
            | Self::QuorumLost { .. }
            | Self::GroupDiverted { .. }
            | Self::TooFewNodes { .. }
            | Self::NodeNotActive { .. }
            | Self::MoveOutdated { .. }
            | Self::FeatureNotReady { .. }
            | Self::ErasureUnderWay { .. }
            | Self::ErasureOutdated { .. }
            | Self::GenerationsChanged { .. }
            | Self::RecordExists { .. }
            | Self::RecordsChanged { .. }
            | Self::ClusterRecordChanged { .. }
            | Self::AlreadyReprocessed { .. }
            | Self::NotReprocessed { .. }
            | Self::UnknownGeneration { .. }
            | Self::NoFormerGeneration { .. }
            | Self::AddressUnreachable { .. } => ErrorKind::Conflict,
            Self::UnknownJoinToken { .. }
            | Self::JoinTokenExpired { .. }
            | Self::JoinTokenUsed { .. } => ErrorKind::Unauthenticated,
            Self::UnknownSite { .. }
            | Self::UnknownGoal { .. }
            | Self::UnknownKey { .. }
            | Self::UnknownGroup { .. }
            | Self::UnknownErasure { .. }
            | Self::UnknownRecord { .. }
            | Self::UnknownNode { .. } => ErrorKind::NotFound,
            Self::InvalidDomain { .. }
            | Self::InvalidTimezone { .. }
            | Self::InvalidField { .. } => ErrorKind::InvalidRequest,
            Self::TooManySites { .. }
            | Self::TooManyAliases { .. }
            | Self::TooManyGoals { .. }
            | Self::TooManyKeys { .. }
            | Self::TooManySiteKeys { .. }
            | Self::TooManyJoinTokens { .. }
            | Self::TooManyErasures { .. }
            | Self::TooManyRecords { .. }
            | Self::TooManyClusterRecords { .. }
            | Self::TooManyNodes { .. } => ErrorKind::TooLarge,
            Self::NotInitialised | Self::Unavailable { .. } => ErrorKind::Unavailable,
            Self::StorageFull { .. } => ErrorKind::StorageFull,
            Self::InDoubt { .. } => ErrorKind::InDoubt,
            Self::Unreadable { .. } | Self::Storage { .. } => ErrorKind::Internal,
        }
    }

    pub(crate) fn invalid(field: &str, reason: impl Into<String>) -> Self {
        Self::InvalidField {
            field: field.to_owned(),
            reason: reason.into(),
        }
    }

    pub(crate) fn unreadable(subject: impl Into<String>, message: impl ToString) -> Self {
        Self::Unreadable {
            subject: subject.into(),
            message: message.to_string(),
        }
    }

    pub(crate) fn storage(error: impl ToString) -> Self {
        Self::Storage {
            message: error.to_string(),
        }
    }
}
