//! The task that follows one group for one subscription, on a local or remote replica.

use std::time::Duration;

use prost::Message as _;
use ringtail_history::{EventPosition, HistoryError};
use ringtail_proto::{
    ErrorKind, NodeId,
    wire::{
        peer::{FollowRequest, feeds_client::FeedsClient},
        v1,
    },
};
use ringtail_runtime::Backoff;
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, timeout},
};
use tonic::{Code, Status, transport::Channel};

use super::{
    SubscriptionBatch, SubscriptionService,
    batches::{BATCH_WAIT_MAX, StreamRequest, SubscriptionReader},
    from_wire, to_wire,
};
use crate::error::ApiError;

/// The backoff between attempts.
const RETRY: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(5));
/// How long a group may be unavailable before the subscription fails.
const INTERRUPTED_MAX: Duration = Duration::from_secs(60);
/// The time limit for a page, after which another node is tried.
const PAGE_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum encoded size of a page: one megabyte plus one event of any size.
const PAGE_BYTES_MAX: usize = 16 << 20;

/// A message from a follower: a group's batch, or the error that ends the subscription.
pub(super) type FollowerMessage = Result<(ringtail_proto::GroupId, SubscriptionBatch), ApiError>;

/// Follows one group for one subscription.
pub(super) struct GroupFollower {
    pub(super) subscriptions: SubscriptionService,
    pub(super) request: StreamRequest,
    /// The position after the last batch sent, or `None` to start at the current end.
    pub(super) after: Option<EventPosition>,
    /// When the group last delivered a batch.
    pub(super) last_progress: Instant,
    /// Becomes `true` when events may be sent. Until then, the follower only reports its position.
    pub(super) is_started: watch::Receiver<bool>,
    pub(super) sender: mpsc::Sender<FollowerMessage>,
}

/// The reason why following a replica stopped.
enum StopReason {
    /// The subscriber has disconnected.
    SubscriberGone,
    /// The replica no longer has the requested events. Another one may have them.
    Lost(String),
    /// The replica cannot continue now. Another one may, or the same one later.
    Interrupted(String),
}

impl From<HistoryError> for StopReason {
    fn from(error: HistoryError) -> Self {
        match error {
            HistoryError::Purged { .. } => Self::Lost(error.to_string()),
            other => Self::Interrupted(other.to_string()),
        }
    }
}

impl From<Status> for StopReason {
    fn from(status: Status) -> Self {
        match status.code() {
            Code::OutOfRange => Self::Lost(status.message().to_owned()),
            _ => Self::Interrupted(status.message().to_owned()),
        }
    }
}

impl GroupFollower {
    /// Follows the group across replicas until the subscriber disconnects or the group fails.
    pub(super) async fn run(mut self) {
        let mut failures = 0;
        loop {
            let before = self.last_progress;
            let error = match self.follow_any_host().await {
                StopReason::SubscriberGone => return,
                StopReason::Lost(message) => Some(ApiError::new(ErrorKind::NotFound, message)),
                StopReason::Interrupted(message) => {
                    let group = self.request.group;
                    tracing::debug!(%group, message, "subscription interrupted");
                    let is_expired = self.last_progress.elapsed() >= INTERRUPTED_MAX;
                    let message = format!("group {group} is unavailable: {message}");
                    is_expired.then(|| ApiError::new(ErrorKind::Unavailable, message))
                }
            };
            if let Some(error) = error {
                // The subscriber may already be gone.
                let _ = self.sender.send(Err(error)).await;
                return;
            }
            failures = if self.last_progress == before {
                failures + 1
            } else {
                1
            };
            tokio::select! {
                () = tokio::time::sleep(RETRY.after(failures)) => {}
                () = self.sender.closed() => return,
            }
        }
    }

    /// Tries each host in turn. Events that one no longer has may be available from the next.
    async fn follow_any_host(&mut self) -> StopReason {
        let own = self.subscriptions.node;
        let (mut lost, mut interrupted) = (None, None);
        for node in self.candidate_hosts() {
            let stopped = if node == own {
                self.follow_local().await
            } else {
                self.follow_remote(node).await
            };
            match stopped {
                Ok(()) => {}
                Err(stop @ StopReason::SubscriberGone) => return stop,
                Err(stop @ StopReason::Lost(_)) => lost = Some(stop),
                Err(stop @ StopReason::Interrupted(_)) => interrupted = Some(stop),
            }
        }
        // The events are not lost as long as an unavailable node may have them.
        let no_host = || StopReason::Interrupted("no node hosts the group".to_owned());
        interrupted.or(lost).unwrap_or_else(no_host)
    }

    /// Returns the hosts of the group in the order in which they are tried.
    fn candidate_hosts(&self) -> Vec<NodeId> {
        let own = self.subscriptions.node;
        let placement = self.subscriptions.metadata_view.placement();
        let group_placement = placement.get(&self.request.group);
        let hosts = group_placement.map(|group_placement| group_placement.hosts.clone());
        let others = hosts.unwrap_or_default().into_iter();
        let mut candidate_hosts: Vec<NodeId> = others.filter(|node| *node != own).collect();
        if self
            .subscriptions
            .partitions
            .group(self.request.group)
            .is_ok()
        {
            if self.subscriptions.is_isolated(self.request.group) {
                candidate_hosts.push(own)
            } else {
                candidate_hosts.insert(0, own)
            }
        }
        candidate_hosts
    }

    async fn follow_local(&mut self) -> Result<(), StopReason> {
        if self.after.is_none() {
            let through = SubscriptionReader::end_position(&self.subscriptions, self.request)?;
            self.send(SubscriptionBatch::empty_at(through), None)
                .await?;
        }
        let after = self.after.unwrap_or_default();
        let mut batches = SubscriptionReader::open(&self.subscriptions, self.request, after);
        loop {
            let batch = tokio::select! {
                batch = batches.next() => batch?,
                () = self.sender.closed() => return Err(StopReason::SubscriberGone),
            };
            if batch.events.is_empty() && self.subscriptions.is_isolated(self.request.group) {
                return Err(StopReason::Interrupted(
                    "the local replica has lost contact with its group".to_owned(),
                ));
            }
            self.send(batch, Some(&mut batches)).await?;
        }
    }

    async fn follow_remote(&mut self, node: NodeId) -> Result<(), StopReason> {
        let channel = self.subscriptions.peers.channel(node);
        let channel = channel.ok_or_else(|| StopReason::Interrupted("not connected".to_owned()))?;
        let mut client = FeedsClient::new(channel).max_decoding_message_size(PAGE_BYTES_MAX);
        loop {
            let batch = self.page(&mut client).await?;
            self.send(batch, None).await?;
        }
    }

    async fn page(
        &self,
        client: &mut FeedsClient<Channel>,
    ) -> Result<SubscriptionBatch, StopReason> {
        let request = FollowRequest {
            group: self.request.group.0,
            splits: self.request.splits,
            site: self.request.site.map_or(0, |site| site.0),
            after: self.after.map(to_wire),
            every_verdict: self.request.includes_uncounted,
            with_counted: self.request.shows_counting,
        };
        let reply = tokio::select! {
            reply = timeout(PAGE_TIMEOUT, client.follow(request)) => reply,
            () = self.sender.closed() => return Err(StopReason::SubscriberGone),
        };
        let timed_out = |_| StopReason::Interrupted("timed out".to_owned());
        let reply = reply.map_err(timed_out)??.into_inner();
        let invalid = |_| StopReason::Interrupted("invalid response".to_owned());
        let events = v1::SubscribeResponse::decode(&reply.events[..]).map_err(invalid)?;
        let through = reply.through.map(from_wire);
        Ok(SubscriptionBatch {
            events: events.events,
            through: through.ok_or_else(|| {
                StopReason::Interrupted("the response has no position".to_owned())
            })?,
        })
    }

    /// Sends a batch, waiting while the queue is full. During a long wait, the reader's buffers are released.
    async fn send(
        &mut self,
        batch: SubscriptionBatch,
        batches: Option<&mut SubscriptionReader>,
    ) -> Result<(), StopReason> {
        let through = batch.through;
        let permit = match timeout(BATCH_WAIT_MAX, self.sender.reserve()).await {
            Ok(permit) => permit,
            Err(_elapsed) => {
                if let Some(batches) = batches {
                    batches.passivate();
                }
                self.sender.reserve().await
            }
        };
        let permit = permit.map_err(|_| StopReason::SubscriberGone)?;
        permit.send(Ok((self.request.group, batch)));
        self.after = Some(through);
        self.last_progress = Instant::now();
        let waited = self.is_started.wait_for(|is_started| *is_started).await;
        waited.map(drop).map_err(|_| StopReason::SubscriberGone)
    }
}
