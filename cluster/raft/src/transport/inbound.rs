//! The receiving end of a stream of appends.

use std::collections::HashMap;
use std::sync::Arc;

use futures::StreamExt;
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse};
use ringtail_proto::GroupId;
use ringtail_proto::wire::peer::{self, append_reply::Outcome};
use tokio::sync::{Semaphore, mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};

use super::wire::{from_outcome, to_append};
use crate::group::Group;
use crate::raft_node::{Groups, find_group};
use crate::types::{Raft, TypeConfig};

/// The maximum number of queued appends per group. Beyond that, the whole stream waits.
const APPENDS_WAITING_MAX: usize = 64;
/// The maximum number of heartbeats handled concurrently. Further ones are dropped, like lost packets.
const HEARTBEATS_MAX: usize = 4096;
/// The maximum number of replies in one message.
const REPLIES_MAX: usize = 1024;

/// Dispatches appends to their groups and sends the groups' replies to the stream.
pub(super) struct Inbound {
    groups: Arc<Groups>,
    replies: mpsc::Sender<peer::AppendReply>,
    /// The current run of appends of each group. A newer run replaces an older one.
    runs: HashMap<u32, InboundRun>,
    heartbeats: Arc<Semaphore>,
}

struct InboundRun {
    session: u64,
    appends: mpsc::Sender<AppendEntriesRequest<TypeConfig>>,
}

impl Inbound {
    pub(super) fn new(groups: Arc<Groups>, replies: mpsc::Sender<peer::AppendReply>) -> Self {
        Self {
            groups,
            replies,
            runs: HashMap::new(),
            heartbeats: Arc::new(Semaphore::new(HEARTBEATS_MAX)),
        }
    }

    /// Reads frames until the stream ends or the node stops.
    pub(super) async fn run(
        mut self,
        mut frames: Streaming<peer::AppendFrames>,
        mut stopped: watch::Receiver<bool>,
    ) {
        loop {
            let message = tokio::select! {
                message = frames.message() => message,
                _ = stopped.wait_for(|is_stopped| *is_stopped) => return,
            };
            match message {
                Ok(Some(message)) => {
                    for frame in message.frames {
                        self.handle_frame(frame).await;
                    }
                }
                Ok(None) => return,
                Err(status) => {
                    tracing::debug!(%status, "the stream from a peer broke");
                    return;
                }
            }
        }
    }

    async fn handle_frame(&mut self, frame: peer::AppendFrame) {
        let (session, group) = (frame.session, frame.group);
        let Some(append) = frame.append else {
            self.end_run(group, session);
            return;
        };
        let request = match to_append(append) {
            Ok(request) => request,
            Err(error) => {
                metrics::counter!("ringtail_replicate_malformed_messages_total").increment(1);
                tracing::warn!(group, %error, "rejected a malformed append");
                self.end_run(group, session);
                self.close(session, error.to_string()).await;
                return;
            }
        };
        let Some(replica) = find_group(&self.groups, GroupId(group)) else {
            self.close(session, "the group is not open on this node".to_owned())
                .await;
            return;
        };
        if frame.is_heartbeat {
            self.handle_heartbeat(replica, session, request, frame.is_backed);
        } else {
            let raft = replica.raft().clone();
            self.append(raft, group, session, request).await;
        }
    }

    fn end_run(&mut self, group: u32, session: u64) {
        if self
            .runs
            .get(&group)
            .is_some_and(|run| run.session == session)
        {
            self.runs.remove(&group);
        }
    }

    async fn append(
        &mut self,
        raft: Raft,
        group: u32,
        session: u64,
        request: AppendEntriesRequest<TypeConfig>,
    ) {
        let run = match self.runs.get(&group) {
            Some(run) if run.session == session => run,
            // Close the outdated session so that its sender starts a new one instead of waiting for replies forever.
            Some(run) if run.session > session => {
                self.close(
                    session,
                    "the session was replaced by a newer one".to_owned(),
                )
                .await;
                return;
            }
            _ => {
                let run = self.start_run(raft, session);
                self.runs.insert(group, run);
                match self.runs.get(&group) {
                    Some(run) => run,
                    None => return,
                }
            }
        };
        if run.appends.send(request).await.is_err() {
            self.end_run(group, session);
        }
    }

    fn start_run(&self, raft: Raft, session: u64) -> InboundRun {
        let (appends, waiting) = mpsc::channel(APPENDS_WAITING_MAX);
        let replies = self.replies.clone();
        tokio::spawn(async move {
            let responses = raft.stream_append(ReceiverStream::new(waiting));
            futures::pin_mut!(responses);
            let mut end = Outcome::Ended(peer::Ended {});
            while let Some(response) = responses.next().await {
                let outcome = match response {
                    Ok(result) => from_outcome(result),
                    Err(error) => {
                        end = Outcome::Closed(error.to_string());
                        break;
                    }
                };
                if replies.send(reply(session, outcome)).await.is_err() {
                    return;
                }
            }
            // The receiver is gone if the stream has closed.
            let _ = replies.send(reply(session, end)).await;
        });
        InboundRun { session, appends }
    }

    fn handle_heartbeat(
        &self,
        replica: Group,
        session: u64,
        request: AppendEntriesRequest<TypeConfig>,
        has_quorum: bool,
    ) {
        let Ok(permit) = self.heartbeats.clone().try_acquire_owned() else {
            return;
        };
        let replies = self.replies.clone();
        tokio::spawn(async move {
            let previous = request.prev_log_id;
            let last = request.entries.last().map(|entry| entry.log_id);
            let outcome = match replica.raft().append_entries(request).await {
                Ok(AppendEntriesResponse::Conflict) if previous.is_none() => {
                    Outcome::Closed("conflict reported before the first log entry".to_owned())
                }
                Ok(response) => {
                    // A leader without a quorum may be outdated, and so may the followers that it still reaches.
                    if response.is_success() && has_quorum {
                        replica.record_leader_contact();
                    }
                    from_outcome(response.into_stream_result(previous, last.or(previous)))
                }
                Err(error) => Outcome::Closed(error.to_string()),
            };
            // The receiver is gone if the stream has closed.
            let _ = replies.send(reply(session, outcome)).await;
            drop(permit);
        });
    }

    async fn close(&self, session: u64, reason: String) {
        // The receiver is gone if the stream has closed.
        let _ = self
            .replies
            .send(reply(session, Outcome::Closed(reason)))
            .await;
    }
}

fn reply(session: u64, outcome: Outcome) -> peer::AppendReply {
    peer::AppendReply {
        session,
        outcome: Some(outcome),
    }
}

/// Batches replies into messages until either channel closes.
pub(super) async fn send_replies(
    mut replies: mpsc::Receiver<peer::AppendReply>,
    messages: mpsc::Sender<Result<peer::AppendReplies, Status>>,
) {
    let mut batch = Vec::new();
    while replies.recv_many(&mut batch, REPLIES_MAX).await > 0 {
        let message = peer::AppendReplies {
            replies: std::mem::take(&mut batch),
        };
        if messages.send(Ok(message)).await.is_err() {
            return;
        }
    }
}
