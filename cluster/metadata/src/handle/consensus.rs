//! The interface between the metadata and its Raft group.

use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use ringtail_proto::{ErrorKind, LogIndex, NodeId};
use ringtail_raft::{Group, LogPosition, RaftError};

use crate::error::MetadataError;

/// The Raft operations that the metadata needs. Tests implement this trait to simulate a group of several nodes.
#[async_trait]
pub trait Consensus: Send + Sync + 'static {
    /// Proposes an entry and waits until it is applied on this node. Fails if this node is not the leader.
    async fn propose(&self, entry: Bytes) -> Result<AppliedMetadataEntry, RaftError>;

    /// Returns true if this node considers itself the leader.
    fn is_leader(&self) -> bool;

    /// Returns the leader, as known to this node.
    fn leader(&self) -> Option<NodeId>;

    /// Returns the time since the last contact with the leader or, on the leader, with a quorum. Returns `None` if
    /// there has been none.
    fn leader_contact_age(&self) -> Option<Duration>;

    /// Waits until the leader differs from `from`.
    async fn leader_changed(&self, from: Option<NodeId>);

    /// Returns an index that covers all previously acknowledged writes, once it is applied on this node. Fails if this
    /// node is not the leader.
    async fn read_index(&self) -> Result<LogIndex, RaftError>;

    /// Allows the log to be purged up to the durable index.
    async fn advance_durable_index(&self, durable_index: LogPosition) -> Result<(), RaftError>;
}

/// A committed and applied entry of the metadata log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AppliedMetadataEntry {
    /// The state machine's reply.
    pub reply: Bytes,
    /// The entry's index in the log.
    pub index: LogIndex,
}

#[async_trait]
impl Consensus for Group {
    async fn propose(&self, entry: Bytes) -> Result<AppliedMetadataEntry, RaftError> {
        let applied = Self::propose(self, entry).await?.applied().await?;
        Ok(AppliedMetadataEntry {
            reply: applied.reply,
            index: applied.position.index,
        })
    }

    fn is_leader(&self) -> bool {
        Self::is_leader(self)
    }

    fn leader(&self) -> Option<NodeId> {
        Self::leader(self)
    }

    fn leader_contact_age(&self) -> Option<Duration> {
        Self::leader_contact_age(self)
    }

    async fn leader_changed(&self, from: Option<NodeId>) {
        let mut leadership = self.watch_leadership();
        while let Some(current) = leadership.changed().await {
            if current.leader != from {
                return;
            }
        }
        // The group has stopped. Waiting forever is safe, because every caller has a deadline.
        std::future::pending::<()>().await;
    }

    async fn read_index(&self) -> Result<LogIndex, RaftError> {
        let position = Self::read_index(self).await?;
        Ok(position.index)
    }

    async fn advance_durable_index(&self, durable_index: LogPosition) -> Result<(), RaftError> {
        Self::advance_durable_index(self, durable_index).await
    }
}

pub(crate) fn from_raft(error: RaftError) -> MetadataError {
    let message = error.to_string();
    if error.may_commit() {
        return MetadataError::InDoubt { message };
    }
    match error.kind() {
        ErrorKind::StorageFull => MetadataError::StorageFull { message },
        ErrorKind::Unavailable => MetadataError::Unavailable { message },
        _ => MetadataError::Storage { message },
    }
}
