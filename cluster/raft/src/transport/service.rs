//! The gRPC service that handles Raft requests from other nodes.

use std::sync::Arc;

use bytes::Bytes;
use openraft::raft::{TransferLeaderRequest, VoteRequest};
use ringtail_proto::GroupId;
use ringtail_proto::wire::peer::{
    self,
    raft_server::{Raft as RaftRpc, RaftServer},
    snapshot_chunk::Part,
};
use tokio::sync::{Semaphore, mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming, async_trait};

use super::inbound::{Inbound, send_replies};
use super::{MESSAGE_BYTES_MAX, from_log_id, from_vote, to_log_id, to_vote};
use crate::convert;
use crate::group::Group;
use crate::raft_node::{Groups, find_group};
use crate::snapshot::{HeldParts, SnapshotData, SnapshotStaging, receive_snapshot};
use crate::types::{LogId, Snapshot};

/// The maximum number of replies queued for a slow stream.
const REPLIES_WAITING_MAX: usize = 4096;
/// The maximum number of unsent messages buffered by the connection.
const MESSAGES_AHEAD_MAX: usize = 4;
/// The maximum number of snapshots received concurrently. Each uses disk and log bandwidth.
const SNAPSHOTS_RECEIVED_MAX: usize = 2;

/// Handles requests from other nodes for all groups on this node.
pub(crate) struct RaftService {
    groups: Arc<Groups>,
    staging: Option<SnapshotStaging>,
    snapshots: Semaphore,
    stopped: watch::Receiver<bool>,
}

impl RaftService {
    /// Creates the server. Its streams end when `stopped` becomes true.
    pub(crate) fn server(
        groups: Arc<Groups>,
        staging: Option<SnapshotStaging>,
        stopped: watch::Receiver<bool>,
    ) -> RaftServer<Self> {
        let service = Self {
            groups,
            staging,
            stopped,
            snapshots: Semaphore::new(SNAPSHOTS_RECEIVED_MAX),
        };
        RaftServer::new(service)
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX)
    }

    fn group(&self, group: u32) -> Result<Group, Status> {
        find_group(&self.groups, GroupId(group))
            .ok_or_else(|| Status::not_found(format!("group {group} is not open on this node")))
    }
}

/// Returns a rejection if the candidate's log is behind the log that this replica discarded. The replica helped to
/// commit those entries, so a candidate that lacks them must not lead, and openraft no longer knows about them.
fn reject_outdated_candidate(group: &Group, last: Option<LogId>) -> Option<peer::VoteReply> {
    let log = group.log();
    let forgotten = log.forgotten().map(convert::log_id);
    let vote = log.vote().map(|vote| from_vote(&convert::vote(vote)));
    (last < forgotten).then(|| peer::VoteReply {
        vote: Some(vote.unwrap_or_default()),
        last: forgotten.as_ref().map(from_log_id),
        is_granted: false,
    })
}

#[async_trait]
impl RaftRpc for RaftService {
    type ReplicateStream = ReceiverStream<Result<peer::AppendReplies, Status>>;

    async fn replicate(
        &self,
        request: Request<Streaming<peer::AppendFrames>>,
    ) -> Result<Response<Self::ReplicateStream>, Status> {
        let (replies, queued_replies) = mpsc::channel(REPLIES_WAITING_MAX);
        let (messages, outgoing) = mpsc::channel(MESSAGES_AHEAD_MAX);
        tokio::spawn(send_replies(queued_replies, messages));
        let inbound = Inbound::new(self.groups.clone(), replies);
        tokio::spawn(inbound.run(request.into_inner(), self.stopped.clone()));
        Ok(Response::new(ReceiverStream::new(outgoing)))
    }

    async fn vote(
        &self,
        request: Request<peer::VoteRequest>,
    ) -> Result<Response<peer::VoteReply>, Status> {
        let message = request.into_inner();
        let group = self.group(message.group)?;
        let raft = group.raft().clone();
        let vote = to_vote(message.vote).map_err(malformed)?;
        let last = message.last.map(to_log_id);
        if let Some(rejection) = reject_outdated_candidate(&group, last) {
            return Ok(Response::new(rejection));
        }
        let mut request = VoteRequest::new(vote, last);
        request.leadership_transfer = message.is_leadership_transfer;
        let result = if message.is_trial {
            raft.pre_vote(request).await
        } else {
            raft.vote(request).await
        };
        let response = result.map_err(stopped)?;
        Ok(Response::new(peer::VoteReply {
            vote: Some(from_vote(&response.vote)),
            last: response.last_log_id.as_ref().map(from_log_id),
            is_granted: response.vote_granted,
        }))
    }

    async fn transfer_leader(
        &self,
        request: Request<peer::TransferLeaderRequest>,
    ) -> Result<Response<peer::TransferLeaderReply>, Status> {
        let message = request.into_inner();
        let group = self.group(message.group)?;
        if message.to == group.node().0 && group.has_withdrawn() {
            return Ok(Response::new(peer::TransferLeaderReply {
                is_accepted: false,
                refusal: "the node is shutting down".to_owned(),
            }));
        }
        let raft = group.raft().clone();
        let from = to_vote(message.from).map_err(malformed)?;
        let request = TransferLeaderRequest::new(from, message.to, message.last.map(to_log_id));
        let response = raft
            .handle_transfer_leader(request)
            .await
            .map_err(stopped)?;
        Ok(Response::new(peer::TransferLeaderReply {
            is_accepted: response.is_ok(),
            refusal: response
                .err()
                .map(|rejection| rejection.to_string())
                .unwrap_or_default(),
        }))
    }

    async fn install_snapshot(
        &self,
        request: Request<Streaming<peer::SnapshotChunk>>,
    ) -> Result<Response<peer::SnapshotReply>, Status> {
        let mut chunks = request.into_inner();
        let first = chunks.message().await?.and_then(|chunk| chunk.part);
        let Some(Part::Head(head)) = first else {
            return Err(Status::invalid_argument(
                "a snapshot must start with a header",
            ));
        };
        let group = self.group(head.group)?;
        let vote = to_vote(head.vote).map_err(malformed)?;
        let meta = convert::snapshot_meta(&head.meta).map_err(malformed)?;
        // openraft assumes without checking that a snapshot and its vote are valid for a leader.
        let leader = meta.last_log_id.map(|id| id.leader_id);
        if leader.is_none_or(|leader| leader.term > vote.leader_id.term) || !vote.committed {
            return Err(Status::invalid_argument(
                "the snapshot is inconsistent with the sender's vote",
            ));
        }
        let staging = self.staging.as_ref();
        let staging = staging
            .ok_or_else(|| Status::unimplemented("this node has no snapshot staging directory"))?;
        let _permit = self.snapshots.acquire().await.map_err(stopped)?;
        tracing::info!(group = head.group, %meta, "receiving a snapshot");
        let file = receive_snapshot(staging, &head, chunks).await?;
        let snapshot = Snapshot {
            meta,
            snapshot: SnapshotData::Received(file),
        };
        let installed = group.raft().install_full_snapshot(vote, snapshot).await;
        let response = installed.map_err(stopped)?;
        Ok(Response::new(peer::SnapshotReply {
            vote: Some(from_vote(&response.vote)),
        }))
    }

    async fn held_parts(
        &self,
        request: Request<peer::HeldPartsRequest>,
    ) -> Result<Response<peer::HeldPartsReply>, Status> {
        let group = self.group(request.into_inner().group)?;
        let staging = self.staging.as_ref();
        let staging = staging
            .ok_or_else(|| Status::unimplemented("this node has no snapshot staging directory"))?;
        let held = staging.held_parts(group.id()).await;
        let held = held.map_err(|error| Status::internal(error.to_string()))?;
        let (hashes, is_prefetching) = match held {
            HeldParts::Hashes(hashes) => (hashes.concat().into(), false),
            HeldParts::Prefetching => (Bytes::new(), true),
        };
        Ok(Response::new(peer::HeldPartsReply {
            hashes,
            is_gathering: is_prefetching,
            // Senders of released versions check this flag. Without it, they send each row's hash in a separate
            // message.
            takes_several: true,
        }))
    }
}

fn malformed(error: impl ToString) -> Status {
    metrics::counter!("ringtail_replicate_malformed_messages_total").increment(1);
    Status::invalid_argument(error.to_string())
}

fn stopped(error: impl ToString) -> Status {
    Status::unavailable(error.to_string())
}
