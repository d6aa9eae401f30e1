//! The rules for nodes and tokens.

use std::sync::Arc;

use ringtail_proto::{Feature, NodeId, UnixMillis};

use crate::{
    access::{
        join_token::{JoinAttempt, JoinToken, JoinTokenUse},
        key::SecretHash,
    },
    error::MetadataError,
    ids::JoinTokenId,
    machine::{
        command::CommandOutcome,
        decision::{Change, CommandRules, Decision, is_at_limit},
    },
    node_state::NodeState,
    ring::{
        node::{Node, NodeAddresses, NodeInfo, PeerReachability},
        ring_state::RingState,
    },
};

/// The maximum number of join tokens. Used and expired tokens are evicted for new ones. This limit affects the outcome
/// of commands, so it must be the same in all binaries of a ring.
pub const JOIN_TOKENS_MAX: u32 = 256;

/// The maximum lifetime of a join token.
pub const JOIN_TOKEN_MS_MAX: i64 = 31 * 24 * 3_600_000;

/// The maximum number of removed nodes that stay listed. The oldest are evicted.
pub const LEFT_NODES_MAX: usize = 256;

/// A node's request to join the ring.
pub(crate) struct NodeJoinRequest {
    pub(crate) token: JoinTokenId,
    pub(crate) secret_hash: SecretHash,
    pub(crate) attempt: JoinAttempt,
    pub(crate) node_info: NodeInfo,
}

impl CommandRules<'_> {
    /// Registers the first node, which needs no token.
    pub(crate) fn register_node(
        &self,
        id: NodeId,
        addresses: NodeAddresses,
    ) -> Result<Decision, MetadataError> {
        let max = self.limits()?.nodes_max;
        let node = match self.view.node(id) {
            Some(node) if !node.is_member() => return Err(MetadataError::NodeLeft { node: id }),
            Some(node) => {
                let peer = node.addresses.peer.clone();
                let addresses = NodeAddresses { peer, ..addresses };
                if node.addresses == addresses {
                    return Decision::unchanged(CommandOutcome::Done);
                }
                Node {
                    addresses,
                    ..Node::clone(&node)
                }
            }
            None if is_at_limit(self.view.member_count(), max) => {
                return Err(MetadataError::TooManyNodes { max });
            }
            None => Node {
                id,
                joined: self.at,
                addresses: NodeAddresses {
                    peer: String::new(),
                    ..addresses
                },
                zone: String::new(),
                state: NodeState::Active,
                feature_level: 0,
            },
        };
        Decision::node(node)
    }

    pub(crate) fn describe_node(
        &self,
        id: NodeId,
        node_info: NodeInfo,
    ) -> Result<Decision, MetadataError> {
        let node = self.member(id)?;
        self.check_node_info(&node_info, Some(id))?;
        let described = Node {
            addresses: node_info.addresses,
            zone: node_info.zone,
            feature_level: node_info.feature_level,
            ..node.clone()
        };
        if described == node {
            return Decision::unchanged(CommandOutcome::Done);
        }
        Decision::node(described)
    }

    pub(crate) fn create_join_token(
        &self,
        name: String,
        secret_hash: SecretHash,
        expires: UnixMillis,
    ) -> Result<Decision, MetadataError> {
        self.cluster()?;
        if expires <= self.at {
            return Err(MetadataError::invalid("expires", "it is in the past"));
        }
        if expires.0.saturating_sub(self.at.0) > JOIN_TOKEN_MS_MAX {
            return Err(MetadataError::invalid(
                "expires",
                "it is more than 31 days ahead",
            ));
        }
        let tokens = self.view.join_tokens();
        let mut changes = Vec::new();
        if is_at_limit(tokens.len(), JOIN_TOKENS_MAX) {
            let Some(unusable_token) = tokens.iter().find(|token| !token.is_usable(self.at)) else {
                let max = JOIN_TOKENS_MAX;
                return Err(MetadataError::TooManyJoinTokens { max });
            };
            changes.push(Change::RemoveToken(unusable_token.id));
        }
        let mut ring = self.view.ring_state();
        ring.last_token += 1;
        let id = JoinTokenId(ring.last_token);
        changes.push(Change::Ring(ring));
        changes.push(Change::Token(Arc::new(JoinToken {
            id,
            name,
            secret_hash,
            created: self.at,
            expires,
            used: None,
        })));
        Ok(Decision {
            outcome: CommandOutcome::JoinToken(id),
            changes,
        })
    }

    pub(crate) fn revoke_join_token(&self, token: JoinTokenId) -> Result<Decision, MetadataError> {
        match self.view.join_token(token) {
            Some(_) => Decision::change(CommandOutcome::Done, Change::RemoveToken(token)),
            None => Err(MetadataError::UnknownJoinToken { token }),
        }
    }

    pub(crate) fn join_node(
        &self,
        join_request: NodeJoinRequest,
    ) -> Result<Decision, MetadataError> {
        let max = self.limits()?.nodes_max;
        let id = join_request.token;
        let token = self.view.join_token(id);
        // A wrong secret gives the same error as a wrong id, so that guessing reveals nothing.
        let token = token
            .filter(|token| token.secret_hash == join_request.secret_hash)
            .ok_or(MetadataError::UnknownJoinToken { token: id })?;
        if let Some(used) = token.used {
            return self.join_again(&token, used, join_request);
        }
        if !token.is_usable(self.at) {
            let expires = token.expires;
            return Err(MetadataError::JoinTokenExpired { token: id, expires });
        }
        if is_at_limit(self.view.member_count(), max) {
            return Err(MetadataError::TooManyNodes { max });
        }
        self.check_node_info(&join_request.node_info, None)?;
        let ring = self.with_last_node(1);
        let node = Node {
            id: NodeId(ring.last_node),
            joined: self.at,
            addresses: join_request.node_info.addresses,
            zone: join_request.node_info.zone,
            state: NodeState::Joining,
            feature_level: join_request.node_info.feature_level,
        };
        let used = Some(JoinTokenUse {
            at: self.at,
            attempt: join_request.attempt,
            node: node.id,
        });
        let unusable_token = JoinToken {
            used,
            ..JoinToken::clone(&token)
        };
        Ok(Decision {
            outcome: CommandOutcome::Node(node.id),
            changes: vec![
                Change::Ring(ring),
                Change::Token(Arc::new(unusable_token)),
                Change::Node(Arc::new(node)),
            ],
        })
    }

    /// Handles a repeated join. The first response may have been lost, and the node's addresses may have changed since.
    /// Once the node is active, it has received the response, so a later request must come from a copy of the token and
    /// the attempt.
    fn join_again(
        &self,
        token: &JoinToken,
        used: JoinTokenUse,
        join_request: NodeJoinRequest,
    ) -> Result<Decision, MetadataError> {
        let node = self.view.node(used.node);
        let waiting = node.filter(|node| node.state == NodeState::Joining);
        let Some(waiting) = waiting.filter(|_| used.attempt == join_request.attempt) else {
            return Err(MetadataError::JoinTokenUsed {
                token: token.id,
                node: used.node,
            });
        };
        let described = self.describe_node(waiting.id, join_request.node_info)?;
        Ok(Decision {
            outcome: CommandOutcome::Node(waiting.id),
            ..described
        })
    }

    pub(crate) fn set_node_state(
        &self,
        id: NodeId,
        state: NodeState,
        is_forced: bool,
    ) -> Result<Decision, MetadataError> {
        let Some(node) = self.view.node(id) else {
            return Err(MetadataError::UnknownNode { node: id });
        };
        if node.state == state {
            return Decision::unchanged(CommandOutcome::Done);
        }
        match (node.state, state) {
            (NodeState::Left, _) => return Err(MetadataError::NodeLeft { node: id }),
            (from, NodeState::Joining) | (from @ NodeState::Joining, NodeState::Draining) => {
                return Err(MetadataError::NodeStateUnreachable {
                    node: id,
                    from,
                    to: state,
                });
            }
            (_, NodeState::Active) => {}
            (_, NodeState::Draining | NodeState::Left) => self.check_not_last_active(&node)?,
        }
        if state == NodeState::Left {
            self.check_removable(id, is_forced)?;
        }
        let mut decision = Decision::node(Node {
            state,
            ..Node::clone(&node)
        })?;
        if state == NodeState::Left {
            decision.changes.extend(self.evict_oldest_left_node());
            decision
                .changes
                .extend(self.erasures_completed_by_removal(id));
        }
        Ok(decision)
    }

    fn check_not_last_active(&self, node: &Node) -> Result<(), MetadataError> {
        let nodes = self.view.nodes();
        let others = nodes.iter().filter(|other| other.id != node.id);
        if others.clone().any(|other| other.is_active()) {
            return Ok(());
        }
        Err(MetadataError::LastActiveNode { node: node.id })
    }

    /// Evicts the oldest removed node if the list is full. Its id is never reused.
    fn evict_oldest_left_node(&self) -> Vec<Change> {
        let placements = self.view.placement();
        let nodes = self.view.nodes();
        let left: Vec<_> = nodes.iter().filter(|node| !node.is_member()).collect();
        if left.len() < LEFT_NODES_MAX {
            return Vec::new();
        }
        let is_host = |id: NodeId| {
            placements
                .values()
                .any(|placement| placement.hosts.contains(&id))
        };
        let Some(oldest) = left.iter().find(|node| !is_host(node.id)) else {
            return Vec::new();
        };
        vec![
            Change::Ring(self.with_last_node(0)),
            Change::RemoveNode(oldest.id),
        ]
    }

    pub(crate) fn raise_feature_gate(&self, level: u32) -> Result<Decision, MetadataError> {
        self.cluster()?;
        let ring = self.view.ring_state();
        let nodes = self.view.nodes();
        let mut members = nodes.iter().filter(|node| node.is_member());
        if let Some(older) = members.find(|node| node.feature_level < level) {
            return Err(MetadataError::FeatureGateTooHigh {
                node: older.id,
                level: older.feature_level,
            });
        }
        if level <= ring.feature_gate {
            return Decision::unchanged(CommandOutcome::Done);
        }
        let changed = RingState {
            feature_gate: level,
            order_records_since: ring
                .order_records_since
                .or((level >= Feature::OrderRecords.level()).then_some(self.at)),
            ..ring
        };
        let mut changes = Vec::new();
        // The retentions change first, so that no job sees the new level without them.
        if !self.view.has_feature(Feature::VisitRetention) && level >= Feature::KeptVisits.level() {
            let retentions = self.view.own_retentions().into_iter();
            changes.extend(retentions.map(|mut retention| {
                retention.keeps_visits = true;
                Change::Retention(retention)
            }));
        }
        changes.push(Change::Ring(changed));
        let outcome = CommandOutcome::Done;
        Ok(Decision { outcome, changes })
    }

    /// Returns the ring's state with `more` additional node ids allocated.
    fn with_last_node(&self, more: u64) -> RingState {
        let mut ring = self.view.ring_state();
        let nodes = self.view.nodes();
        let greatest = nodes.last().map_or(0, |node| node.id.0);
        ring.last_node = ring.last_node.max(greatest) + more;
        ring
    }

    pub(crate) fn member(&self, id: NodeId) -> Result<Node, MetadataError> {
        match self.view.node(id) {
            None => Err(MetadataError::UnknownNode { node: id }),
            Some(node) if !node.is_member() => Err(MetadataError::NodeLeft { node: id }),
            Some(node) => Ok(Node::clone(&node)),
        }
    }

    /// Fails if the node's binary is older than the feature gate, or if its peer address is unreachable or taken.
    fn check_node_info(
        &self,
        node_info: &NodeInfo,
        existing_node: Option<NodeId>,
    ) -> Result<(), MetadataError> {
        let (level, needed) = (node_info.feature_level, self.view.ring_state().feature_gate);
        if level < needed {
            return Err(MetadataError::FeatureLevelTooLow { level, needed });
        }
        let nodes = self.view.nodes();
        let others = nodes
            .iter()
            .filter(|node| node.is_member() && Some(node.id) != existing_node);
        for other in others {
            for addresses in [&node_info.addresses, &other.addresses] {
                check_peer_address(addresses)?;
            }
            if node_info.addresses.shares_peer_with(&other.addresses) {
                return Err(MetadataError::AddressTaken {
                    address: other.addresses.peer.clone(),
                    node: other.id,
                });
            }
        }
        Ok(())
    }
}

/// Fails if other nodes cannot connect to the peer address.
fn check_peer_address(addresses: &NodeAddresses) -> Result<(), MetadataError> {
    if addresses.peer_reachability() == PeerReachability::Nowhere {
        let address = addresses.peer.clone();
        return Err(MetadataError::AddressUnreachable { address });
    }
    Ok(())
}
