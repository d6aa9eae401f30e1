//! Forwarding of requests to the leader of group 0 on another node.

use async_trait::async_trait;
use bytes::Bytes;
use ringtail_proto::{LogIndex, NodeId};

use crate::{error::MetadataError, handle::consensus::AppliedMetadataEntry};

/// A connection to the leader of group 0 on another node. Requests take one hop; the receiver never forwards them.
#[async_trait]
pub trait MetadataLeaderLink: Send + Sync + 'static {
    /// Proposes an entry through the leader.
    async fn propose(
        &self,
        leader: NodeId,
        entry: Bytes,
    ) -> Result<AppliedMetadataEntry, MetadataLinkError>;

    /// Requests the index that this node must apply for a linearizable read.
    async fn read_index(&self, leader: NodeId) -> Result<LogIndex, MetadataLinkError>;
}

/// The reason why a request to the leader failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MetadataLinkError {
    /// Nothing was written. A retry may reach the leader.
    #[error("{0}")]
    NotWritten(String),
    /// The entry may still be applied.
    #[error("{0}")]
    InDoubt(String),
    /// The leader rejected the request, and a retry would not help.
    #[error(transparent)]
    Rejected(MetadataError),
}

/// The link of a single-node ring, which fails every request.
pub(crate) struct NoLink;

#[async_trait]
impl MetadataLeaderLink for NoLink {
    async fn propose(
        &self,
        leader: NodeId,
        _entry: Bytes,
    ) -> Result<AppliedMetadataEntry, MetadataLinkError> {
        Err(no_connection_error(leader))
    }

    async fn read_index(&self, leader: NodeId) -> Result<LogIndex, MetadataLinkError> {
        Err(no_connection_error(leader))
    }
}

pub(crate) fn no_connection_error(leader: NodeId) -> MetadataLinkError {
    MetadataLinkError::NotWritten(format!("no connection to the leader, node {leader}"))
}

/// A request to the leader.
pub(crate) enum LeaderRequest {
    /// Appends an entry to the log.
    Write { entry: Bytes, is_idempotent: bool },
    /// Waits for all previously acknowledged writes.
    Read,
}
