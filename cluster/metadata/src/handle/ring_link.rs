//! The client and server sides of the `Ring` gRPC service, which forwards requests to the leader.
//!
//! | status | meaning |
//! |---|---|
//! | failed precondition | this node is not the leader; nothing was written, so retry |
//! | resource exhausted | the disk is full; nothing was written |
//! | invalid argument | the entry is invalid for this ring; nothing was written |
//! | any other | the entry may still be applied |

use std::{error::Error, time::Duration};

use async_trait::async_trait;
use bytes::Bytes;
use ringtail_proto::{
    LogIndex, NodeId,
    wire::peer::{
        ProposeReply, ProposeRequest, ReadIndexReply, ReadIndexRequest, ring_client::RingClient,
    },
};
use ringtail_raft::Channels;
use ringtail_runtime::boxed;
use tonic::{Code, Request, Status, transport::Channel};

use crate::{
    error::MetadataError,
    handle::{
        consensus::AppliedMetadataEntry,
        leader_link::{MetadataLeaderLink, MetadataLinkError, no_connection_error},
        metadata::{ENTRY_BYTES_MAX, Metadata},
    },
};

/// The timeout of one request. It is shorter than the metadata's deadline, which leaves time for a retry.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(4_000);

/// The maximum message size, which exceeds the largest reply plus its framing.
const REPLY_BYTES_MAX: usize = 1 << 20;

/// A [`MetadataLeaderLink`] over gRPC.
pub struct RingLink {
    channels: Channels,
}

impl RingLink {
    /// Creates a link that uses these channels.
    #[must_use]
    pub fn new(channels: Channels) -> Self {
        Self { channels }
    }

    fn client(&self, leader: NodeId) -> Result<RingClient<Channel>, MetadataLinkError> {
        let channel = (self.channels)(leader).ok_or_else(|| no_connection_error(leader))?;
        Ok(RingClient::new(channel)
            .max_decoding_message_size(REPLY_BYTES_MAX)
            .max_encoding_message_size(2 * ENTRY_BYTES_MAX))
    }
}

#[async_trait]
impl MetadataLeaderLink for RingLink {
    async fn propose(
        &self,
        leader: NodeId,
        entry: Bytes,
    ) -> Result<AppliedMetadataEntry, MetadataLinkError> {
        let mut request = Request::new(ProposeRequest { entry });
        request.set_timeout(REQUEST_TIMEOUT);
        let response = self.client(leader)?.propose(request).await;
        let reply = response.map_err(from_status)?.into_inner();
        Ok(AppliedMetadataEntry {
            reply: reply.reply,
            index: LogIndex(reply.index),
        })
    }

    async fn read_index(&self, leader: NodeId) -> Result<LogIndex, MetadataLinkError> {
        let mut request = Request::new(ReadIndexRequest {});
        request.set_timeout(REQUEST_TIMEOUT);
        let response = self.client(leader)?.read_index(request).await;
        Ok(LogIndex(response.map_err(from_status)?.into_inner().index))
    }
}

/// The server side: the leader's handlers for requests from its peers.
impl Metadata {
    /// Handles `Ring.Propose`. The caller must authenticate the peer.
    ///
    /// # Errors
    /// See the table in the module documentation.
    #[boxed]
    pub async fn handle_propose(&self, request: ProposeRequest) -> Result<ProposeReply, Status> {
        let written = self.propose_for_peer(request.entry).await;
        let written = written.map_err(|error| to_status(&error))?;
        Ok(ProposeReply {
            reply: written.reply,
            index: written.index.0,
        })
    }

    /// Handles `Ring.ReadIndex`.
    ///
    /// # Errors
    /// Fails if this node is not the leader or cannot confirm its leadership.
    #[boxed]
    pub async fn handle_read_index(&self) -> Result<ReadIndexReply, Status> {
        let index = self.read_index_for_peer().await;
        let index = index.map_err(|error| to_status(&error))?;
        Ok(ReadIndexReply { index: index.0 })
    }
}

fn to_status(error: &MetadataError) -> Status {
    let code = match error {
        MetadataError::Unavailable { .. } => Code::FailedPrecondition,
        MetadataError::StorageFull { .. } => Code::ResourceExhausted,
        MetadataError::InDoubt { .. } | MetadataError::Storage { .. } => Code::Unknown,
        _ => Code::InvalidArgument,
    };
    Status::new(code, error.to_string())
}

fn from_status(status: Status) -> MetadataLinkError {
    let message = status.message().to_owned();
    match status.code() {
        Code::FailedPrecondition => MetadataLinkError::NotWritten(message),
        Code::ResourceExhausted => {
            MetadataLinkError::Rejected(MetadataError::StorageFull { message })
        }
        Code::InvalidArgument
        | Code::Unimplemented
        | Code::Unauthenticated
        | Code::PermissionDenied => {
            MetadataLinkError::Rejected(MetadataError::invalid("command", message))
        }
        _ if never_connected(&status) => MetadataLinkError::NotWritten(status.to_string()),
        _ => MetadataLinkError::InDoubt(status.to_string()),
    }
}

/// Returns true if no connection was established, in which case nothing was written.
fn never_connected(status: &Status) -> bool {
    let mut cause = status.source();
    while let Some(error) = cause {
        if error.is::<tonic::ConnectError>() {
            return true;
        }
        cause = error.source();
    }
    false
}
