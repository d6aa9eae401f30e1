//! openraft's network traits for one group's replica on another node.

use std::future::Future;
use std::iter;
use std::sync::Arc;
use std::time::Duration;

use futures::{Stream, StreamExt, stream};
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{
    NetworkError, RPCError, ReplicationClosed, StreamingError, Timeout, Unreachable,
};
use openraft::network::{
    Backoff, NetBackoff, NetSnapshot, NetStreamAppend, NetTransferLeader, NetVote, RPCOption,
    RPCTypes, RaftNetworkFactory,
};
use openraft::raft::{
    AppendEntriesRequest, SnapshotResponse, StreamAppendResult, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::{AnyError, EmptyNode, OptionalSend};
use parking_lot::Mutex;
use ringtail_proto::wire::peer::{self, raft_client::RaftClient};
use ringtail_proto::{GroupId, NodeId};
use tonic::transport::Channel;

use super::links::Links;
use super::pipe::{AppendSession, Pipe, ResponseReceiver};
use super::wire::{
    MESSAGE_BYTES_MAX, SessionResponse, from_append, from_log_id, from_vote, to_log_id, to_vote,
};
use crate::error::RaftError;
use crate::log_tail::LogTail;
use crate::snapshot::{SnapshotData, send_snapshot};
use crate::types::{Snapshot, TypeConfig, Vote};

/// Pause between attempts to reach a peer.
const BACKOFF: Duration = Duration::from_millis(50);
/// The additional pause after failed snapshots, each of which may have read many rows.
const SNAPSHOT_BACKOFF: ringtail_runtime::Backoff =
    ringtail_runtime::Backoff::new(BACKOFF, Duration::from_secs(10));

/// The number of failed snapshots after which further attempts no longer count as progress. A member that can never
/// install one would otherwise keep the leader's log from being purged.
const FRUITLESS_SNAPSHOTS_MAX: u32 = 10;
/// A snapshot that fails after this time has made progress, from which the next attempt resumes.
const FRUITFUL_SNAPSHOT_TIME_MIN: Duration = Duration::from_secs(60);

type RpcError = RPCError<TypeConfig>;

/// A function that returns true if a quorum has recently acknowledged this node as the group's leader.
pub(crate) type HasQuorum = Arc<dyn Fn(GroupId) -> bool + Send + Sync>;

/// The connection factory of one group.
pub(crate) struct Network {
    node: NodeId,
    group: GroupId,
    links: Arc<Links>,
    has_quorum: HasQuorum,
    tail: Arc<Mutex<LogTail>>,
}

impl Network {
    pub(crate) fn new(
        node: NodeId,
        group: GroupId,
        links: Arc<Links>,
        has_quorum: HasQuorum,
        tail: Arc<Mutex<LogTail>>,
    ) -> Self {
        Self {
            node,
            group,
            links,
            has_quorum,
            tail,
        }
    }

    fn connection(&self, target: u64, is_for_heartbeats: bool) -> Connection {
        Connection {
            node: self.node,
            group: self.group,
            target: NodeId(target),
            links: self.links.clone(),
            has_quorum: self.has_quorum.clone(),
            is_for_heartbeats,
            tail: self.tail.clone(),
            snapshot_failures: 0,
        }
    }
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Connection;

    async fn new_client(&mut self, target: u64, _node: &EmptyNode) -> Connection {
        self.connection(target, false)
    }

    async fn new_heartbeat_client(&mut self, target: u64, _node: &EmptyNode) -> Connection {
        self.connection(target, true)
    }
}

/// One group's connection to one node.
pub(crate) struct Connection {
    node: NodeId,
    group: GroupId,
    target: NodeId,
    links: Arc<Links>,
    has_quorum: HasQuorum,
    is_for_heartbeats: bool,
    tail: Arc<Mutex<LogTail>>,
    /// The number of consecutive snapshots that have failed.
    snapshot_failures: u32,
}

impl Connection {
    fn client(&self) -> Result<RaftClient<Channel>, Unreachable<TypeConfig>> {
        let channel = (self.links.channels())(self.target);
        let channel = channel.ok_or_else(|| self.unreachable("the node is unknown"))?;
        Ok(RaftClient::new(channel)
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX))
    }

    fn unreachable(&self, reason: impl std::fmt::Display) -> Unreachable<TypeConfig> {
        let (group, target) = (self.group, self.target);
        let text = format!("node {target} cannot be reached for group {group}: {reason}");
        Unreachable::new(&AnyError::error(text))
    }

    async fn request_vote(
        &self,
        request: VoteRequest<TypeConfig>,
        is_pre_vote: bool,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        let mut client = self.client()?;
        let message = peer::VoteRequest {
            group: self.group.0,
            vote: Some(from_vote(&request.vote)),
            last: request.last_log_id.as_ref().map(from_log_id),
            is_leadership_transfer: request.leadership_transfer,
            is_trial: is_pre_vote,
        };
        let call = tokio::time::timeout(option.hard_ttl(), client.vote(message));
        let reply = match call.await {
            Ok(Ok(reply)) => reply.into_inner(),
            Ok(Err(status)) => return Err(self.unreachable(status).into()),
            Err(_elapsed) => return Err(self.timeout(option.hard_ttl()).into()),
        };
        let vote = to_vote(reply.vote).map_err(network_error)?;
        Ok(VoteResponse::new(
            vote,
            reply.last.map(to_log_id),
            reply.is_granted,
        ))
    }

    fn timeout(&self, timeout: Duration) -> Timeout<TypeConfig> {
        Timeout {
            action: RPCTypes::Vote,
            id: self.node.0,
            target: self.target.0,
            timeout,
        }
    }
}

impl NetBackoff<TypeConfig> for Connection {
    fn backoff(&self) -> Option<Backoff> {
        Some(Backoff::new(iter::repeat(BACKOFF)))
    }
}

type AppendResults<'s> = BoxStream<'s, Result<StreamAppendResult<TypeConfig>, RpcError>>;

impl NetStreamAppend<TypeConfig> for Connection {
    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        _option: RPCOption,
    ) -> BoxFuture<'s, Result<AppendResults<'s>, RpcError>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        let link = self.links.link(self.target);
        Box::pin(async move {
            if self.is_for_heartbeats {
                return self.send_heartbeat(&link.heartbeats, input).await;
            }
            // openraft backs off after an error only when the next append is requested, which never happens without a
            // stream. Without this pause, a leader would spin while a peer is unreachable.
            let mut is_up = link.appends.watch();
            let _ = tokio::time::timeout(BACKOFF, is_up.wait_for(|is_up| *is_up)).await;
            self.pipeline_appends(&link.appends, input)
        })
    }
}

impl Connection {
    /// Sends a single append, a heartbeat, and returns its response.
    async fn send_heartbeat<'s, S>(
        &self,
        pipe: &Pipe,
        mut input: S,
    ) -> Result<AppendResults<'s>, RpcError>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        let opened = pipe.open(self.group.0);
        let (session, mut responses) =
            opened.ok_or_else(|| self.unreachable("the stream is not connected"))?;
        let Some(request) = input.next().await else {
            return Ok(Box::pin(stream::empty()));
        };
        let append = from_append(request).map_err(network_error)?;
        let has_quorum = (self.has_quorum)(self.group);
        if !session.send_heartbeat(append, has_quorum).await {
            return Err(self.unreachable("the stream broke").into());
        }
        let response = stream::once(async move {
            let response = responses.recv().await;
            drop(session);
            append_result(response)
        });
        Ok(Box::pin(response.filter_map(std::future::ready)))
    }

    /// Pipelines appends as fast as the receiver accepts them, and returns the responses in order.
    fn pipeline_appends<'s, S>(&self, pipe: &Pipe, input: S) -> Result<AppendResults<'s>, RpcError>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        let opened = pipe.open(self.group.0);
        let (session, responses) =
            opened.ok_or_else(|| self.unreachable("the stream is not connected"))?;
        let run = AppendRun {
            session,
            responses,
            input: Some(input),
            has_sent: false,
        };
        let results = stream::unfold(Some(run), |run| async move {
            let mut run = run?;
            let response = run.next().await?;
            let is_over = !matches!(response, Ok(Ok(_)));
            Some((response, (!is_over).then_some(run)))
        });
        Ok(Box::pin(results))
    }
}

/// An active sequence of appends. Dropping it also drops the input; a surviving reader would steal the first append of
/// the next run.
struct AppendRun<S> {
    session: AppendSession,
    responses: ResponseReceiver,
    /// `None` once the input has ended.
    input: Option<S>,
    has_sent: bool,
}

impl<S> AppendRun<S>
where
    S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Unpin,
{
    /// Sends pending appends until a response arrives. Returns `None` when the run ends normally.
    async fn next(&mut self) -> Option<Result<StreamAppendResult<TypeConfig>, RpcError>> {
        loop {
            let Some(input) = &mut self.input else {
                return append_result(self.responses.recv().await);
            };
            let request = tokio::select! {
                // Poll in a fixed order instead of a random one, so that simulations are reproducible.
                biased;
                response = self.responses.recv() => return append_result(response),
                request = input.next() => request,
            };
            match request.map(from_append) {
                Some(Ok(append)) => {
                    self.has_sent = true;
                    self.session.send(append).await;
                }
                Some(Err(error)) => {
                    tracing::error!(%error, "an entry cannot be sent");
                    return Some(Err(network_error(error)));
                }
                // The peer does not know about a run without appends, so it would not acknowledge its end.
                None if !self.has_sent => return None,
                None => {
                    self.session.end().await;
                    self.input = None;
                }
            }
        }
    }
}

/// Converts a response into openraft's result. Returns `None` when the run ends normally.
fn append_result(
    response: Option<SessionResponse>,
) -> Option<Result<StreamAppendResult<TypeConfig>, RpcError>> {
    match response {
        Some(SessionResponse::Append(result)) => Some(Ok(result)),
        Some(SessionResponse::Ended) => None,
        Some(SessionResponse::Broken(reason)) => Some(Err(network_error(reason))),
        None => Some(Err(network_error("the stream broke"))),
    }
}

fn network_error(reason: impl ToString) -> RpcError {
    let error = AnyError::error(reason.to_string());
    RPCError::Network(NetworkError::new(&error))
}

impl NetVote<TypeConfig> for Connection {
    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        self.request_vote(request, false, option).await
    }

    /// Sends a real pre-vote request, because openraft's default implementation treats the vote as granted.
    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        self.request_vote(request, true, option).await
    }
}

impl NetSnapshot<TypeConfig> for Connection {
    type SnapshotData = SnapshotData;

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let client = self.client().map_err(StreamingError::Unreachable)?;
        let sent = tokio::select! {
            closed = cancel => return Err(StreamingError::Closed(closed)),
            sent = self.send_when_reachable(client, vote, snapshot) => sent,
        };
        let error = match sent {
            Ok(vote) => {
                self.snapshot_failures = 0;
                return Ok(SnapshotResponse::new(vote));
            }
            Err(error) => error,
        };
        let (group, target) = (self.group, self.target);
        if self.snapshot_failures == 0 {
            tracing::warn!(%group, %target, %error, "snapshot transfer failed; retrying");
        } else {
            tracing::debug!(%group, %target, %error, "snapshot transfer failed");
        }
        self.snapshot_failures = self.snapshot_failures.saturating_add(1);
        Err(StreamingError::Unreachable(self.unreachable(error)))
    }
}

impl Connection {
    /// Backs off after earlier failures, waits until the peer is connected, and then sends a snapshot.
    async fn send_when_reachable(
        &mut self,
        client: RaftClient<Channel>,
        vote: Vote,
        snapshot: Snapshot,
    ) -> Result<Vote, RaftError> {
        if self.snapshot_failures > 0 {
            tokio::time::sleep(SNAPSHOT_BACKOFF.after(self.snapshot_failures)).await;
        }
        let mut is_up = self.links.link(self.target).appends.watch();
        // If the link is closed instead, the transfer fails with a better message.
        let _ = is_up.wait_for(|is_up| *is_up).await.map(drop);
        let is_promising = self.snapshot_failures < FRUITLESS_SNAPSHOTS_MAX;
        let _transfer = is_promising.then(|| self.tail.lock().begin_transfer(self.target));
        let started = tokio::time::Instant::now();
        let sent = send_snapshot(client, self.group, vote, snapshot).await;
        if started.elapsed() >= FRUITFUL_SNAPSHOT_TIME_MIN {
            self.snapshot_failures = 0;
        }
        sent
    }
}

impl NetTransferLeader<TypeConfig> for Connection {
    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RpcError> {
        let mut client = self.client()?;
        let message = peer::TransferLeaderRequest {
            group: self.group.0,
            from: Some(from_vote(request.from_leader())),
            to: *request.to_node_id(),
            last: request.last_log_id().map(from_log_id),
        };
        let call = tokio::time::timeout(option.hard_ttl(), client.transfer_leader(message));
        match call.await {
            Ok(Ok(reply)) => {
                let reply = reply.into_inner();
                if !reply.is_accepted {
                    return Err(network_error(reply.refusal));
                }
                Ok(Ok(()))
            }
            Ok(Err(status)) => Err(self.unreachable(status).into()),
            Err(_elapsed) => Err(self.timeout(option.hard_ttl()).into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn connection() -> Connection {
        let (links, _opened) = Links::new(Arc::new(|_| None));
        Network::new(
            NodeId(1),
            GroupId(1),
            links,
            Arc::new(|_| true),
            Arc::default(),
        )
        .connection(2, false)
    }

    #[tokio::test]
    async fn a_run_without_appends_ends_by_itself() {
        let pipe = Pipe::fake_connected();
        let results = connection().pipeline_appends(&pipe, stream::empty());
        let next = async { results.expect("the pipe is connected").next().await };
        let next = tokio::time::timeout(Duration::from_secs(10), next).await;
        assert!(next.expect("the run does not wait for the peer").is_none());
    }

    #[tokio::test]
    async fn dropping_a_run_closes_its_input() {
        let pipe = Pipe::fake_connected();
        let (appends, input) = futures::channel::mpsc::unbounded();
        let results = connection().pipeline_appends(&pipe, input);
        let mut results = results.expect("the pipe is connected");
        // The run is now waiting for its first append.
        assert!(futures::poll!(results.next()).is_pending());
        assert!(!appends.is_closed());
        drop(results);
        assert!(appends.is_closed());
    }
}
