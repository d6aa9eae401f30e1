//! The methods of [`Metadata`] through which nodes join and leave the ring.

use std::sync::Arc;

use ringtail_proto::{NodeId, UnixMillis};
use ringtail_runtime::boxed;

use crate::{
    access::{
        join_token::{JoinAttempt, JoinSecret, JoinToken},
        key::SecretHash,
    },
    error::MetadataError,
    handle::metadata::{Actor, Metadata, unexpected_outcome},
    machine::{
        command::{CommandOutcome, MetadataCommand},
        decide_ring::NodeJoinRequest,
        decision::CommandRules,
    },
    node_state::NodeState,
    ring::node::{Node, NodeInfo},
};

/// A node that requests to join the ring.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub struct NewNode {
    /// The secret of the join token.
    pub secret: JoinSecret,
    /// The idempotency key that the node chose, which is the same for every retry.
    pub attempt: JoinAttempt,
    pub node_info: NodeInfo,
}

impl Metadata {
    /// Creates a join token for one node and returns it with its secret, which cannot be retrieved later.
    ///
    /// # Errors
    /// See [`Self::execute`].
    #[boxed]
    pub async fn create_join_token(
        &self,
        name: &str,
        lifetime_ms: u64,
        by: &Actor,
        why: &str,
    ) -> Result<(Arc<JoinToken>, JoinSecret), MetadataError> {
        let secret = JoinSecret::secret_of(self.deps.random());
        let lifetime_ms = i64::try_from(lifetime_ms).unwrap_or(i64::MAX);
        let command = MetadataCommand::CreateJoinToken {
            name: name.to_owned(),
            secret_hash: SecretHash::of(&secret),
            expires: UnixMillis(self.deps.now().0.saturating_add(lifetime_ms)),
        };
        match self.execute(command, by, why).await? {
            CommandOutcome::JoinToken(token) => {
                let created = self.view().join_token(token);
                let created = created.ok_or(MetadataError::UnknownJoinToken { token })?;
                Ok((created, JoinSecret::new(token, secret)))
            }
            other => Err(unexpected_outcome(other)),
        }
    }

    /// Checks against the local view whether a node would be admitted, so that invalid requests do not reach the log.
    ///
    /// # Errors
    /// Returns the reason why the join would be rejected.
    pub fn check_join(&self, join_request: &NewNode) -> Result<(), MetadataError> {
        let view = self.view();
        let rules = CommandRules {
            view: &view,
            at: self.deps.now(),
        };
        let join_request = NodeJoinRequest {
            token: join_request.secret.token,
            secret_hash: join_request.secret.hash(),
            attempt: join_request.attempt,
            node_info: join_request.node_info.clone(),
        };
        rules.join_node(join_request).map(drop)
    }

    /// Checks whether a node could be removed now, without changing anything.
    ///
    /// # Errors
    /// Returns the reason why the removal would be rejected, or fails like [`Self::read_barrier`].
    #[boxed]
    pub async fn check_removal(&self, node: NodeId, is_forced: bool) -> Result<(), MetadataError> {
        self.read_barrier().await?;
        let (view, at) = (self.view(), self.deps.now());
        let rules = CommandRules { view: &view, at };
        rules
            .set_node_state(node, NodeState::Left, is_forced)
            .map(drop)
    }

    /// Consumes a token and adds the node to the ring. The node stays in the joining state until it connects.
    ///
    /// # Errors
    /// See [`Self::execute`].
    #[boxed]
    pub async fn join(
        &self,
        join_request: NewNode,
        by: &Actor,
    ) -> Result<Arc<Node>, MetadataError> {
        let command = MetadataCommand::JoinNode {
            token: join_request.secret.token,
            secret_hash: join_request.secret.hash(),
            attempt: join_request.attempt,
            addresses: join_request.node_info.addresses,
            zone: join_request.node_info.zone,
            feature_level: join_request.node_info.feature_level,
        };
        match self.execute(command, by, "join").await? {
            CommandOutcome::Node(node) => self
                .view()
                .node(node)
                .ok_or(MetadataError::UnknownNode { node }),
            other => Err(unexpected_outcome(other)),
        }
    }

    /// Updates a node's addresses, zone and feature level. Each node calls this for itself at startup.
    ///
    /// # Errors
    /// See [`Self::execute`].
    #[boxed]
    pub async fn describe(
        &self,
        node: NodeId,
        node_info: NodeInfo,
        by: &Actor,
    ) -> Result<(), MetadataError> {
        let command = MetadataCommand::DescribeNode {
            node,
            addresses: node_info.addresses,
            zone: node_info.zone,
            feature_level: node_info.feature_level,
        };
        self.execute(command, by, "start").await.map(drop)
    }
}
