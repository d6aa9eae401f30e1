//! Forwarding to one peer: one bounded stream behind a circuit breaker.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use futures::{FutureExt as _, future::BoxFuture};
use metrics::{Counter, Gauge, counter, gauge};
use parking_lot::Mutex;
use ringtail_proto::{
    GroupId, NodeId,
    wire::peer::{ForwardRequest, events_client::EventsClient},
};
use ringtail_runtime::{Backoff, Breaker, Clock};
use tokio::{
    runtime::Handle,
    sync::{OwnedSemaphorePermit, Semaphore, mpsc},
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;

use super::forward_stream::{ForwardStream, ResponseReceivers};
use crate::{Proposed, RouteError, RouterOptions};

/// The size allowed for a reply in addition to its verdicts.
const REPLY_OVERHEAD_BYTES: usize = 64 << 10;

/// The forwarding state of one peer.
pub(crate) struct Peer {
    node: NodeId,
    clock: Arc<dyn Clock>,
    runtime: Handle,
    options: RouterOptions,
    breaker: Mutex<Breaker>,
    /// The time of the peer's last response, in milliseconds of [`Clock::elapsed`].
    last_response_ms: AtomicU64,
    sequence: AtomicU64,
    stream: Mutex<Option<Arc<ForwardStream>>>,
    entries: Arc<Semaphore>,
    bytes: Arc<Semaphore>,
    forwards: Counter,
    breaker_gauge: Gauge,
}

impl Peer {
    pub(crate) fn new(
        node: NodeId,
        options: RouterOptions,
        clock: Arc<dyn Clock>,
        runtime: Handle,
    ) -> Self {
        let open = Duration::from_millis(options.breaker_open_ms);
        let breaker = Breaker::new(options.breaker_failures_max, Backoff::new(open, open), open);
        Self {
            node,
            clock,
            runtime,
            options,
            breaker: Mutex::new(breaker),
            last_response_ms: AtomicU64::new(0),
            sequence: AtomicU64::new(0),
            stream: Mutex::new(None),
            entries: Arc::new(Semaphore::new(options.forward_entries_max)),
            bytes: Arc::new(Semaphore::new(options.forward_bytes_max)),
            forwards: counter!("ringtail_route_forwards_total"),
            breaker_gauge: gauge!("ringtail_route_breaker_state", "peer" => node.to_string()),
        }
    }

    /// Waits for capacity and sends an entry; see [`crate::LeaderLink::forward`].
    pub(crate) async fn forward(
        self: Arc<Self>,
        channel: Option<Channel>,
        group: GroupId,
        entry: Bytes,
        traceparent: String,
    ) -> Result<Box<dyn Proposed>, RouteError> {
        let unavailable = |message: String| RouteError::Unavailable { group, message };
        if !self.try_admit() {
            counter!("ringtail_route_breaker_refused_total").increment(1);
            let message = format!("the circuit breaker for node {} is open", self.node);
            return Err(unavailable(message));
        }
        let Some(channel) = channel else {
            self.record_failure();
            let message = format!("there is no connection to node {}", self.node);
            return Err(unavailable(message));
        };
        let permits = self.acquire_permits(entry.len()).await;
        let sequence = self.sequence.fetch_add(1, Ordering::Relaxed);
        let lost = || unavailable(format!("the connection to node {} was lost", self.node));
        let stream = self.stream(channel);
        let responses = stream.register(sequence, group).ok_or_else(lost)?;
        // From here on, dropping `forwarded` unregisters the sequence number.
        let forwarded = Forwarded {
            peer: Arc::clone(&self),
            stream: Arc::clone(&stream),
            group,
            sequence,
            sent_ms: self.now_ms(),
            has_response: false,
            responses: Some(responses),
            _permits: permits,
        };
        let request = ForwardRequest {
            sequence,
            group: group.0,
            entry,
            traceparent,
        };
        if !stream.send(request).await {
            return Err(lost());
        }
        self.forwards.increment(1);
        Ok(Box::new(forwarded))
    }

    fn try_admit(&self) -> bool {
        let mut breaker = self.breaker.lock();
        let is_admitted = breaker.admit(self.clock.elapsed()).is_ok();
        self.breaker_gauge.set(breaker.gauge());
        is_admitted
    }

    pub(crate) fn record_failure(&self) {
        let mut breaker = self.breaker.lock();
        breaker.failed(self.clock.elapsed(), 0.0);
        self.breaker_gauge.set(breaker.gauge());
    }

    pub(crate) fn record_success(&self) {
        self.last_response_ms
            .store(self.now_ms(), Ordering::Relaxed);
        let mut breaker = self.breaker.lock();
        breaker.succeeded();
        self.breaker_gauge.set(breaker.gauge());
    }

    fn now_ms(&self) -> u64 {
        self.clock.elapsed().as_millis() as u64
    }

    async fn acquire_permits(&self, bytes: usize) -> ForwardPermits {
        let bytes = bytes.min(self.options.forward_bytes_max) as u32;
        let entry = Arc::clone(&self.entries).acquire_owned().await;
        let bytes = Arc::clone(&self.bytes).acquire_many_owned(bytes).await;
        // Acquiring fails only on a closed semaphore, and these are never closed.
        ForwardPermits(entry.ok(), bytes.ok())
    }

    /// Returns the current stream, or opens a new one if it was lost.
    fn stream(self: &Arc<Self>, channel: Channel) -> Arc<ForwardStream> {
        let mut current = self.stream.lock();
        if let Some(stream) = current.as_ref().filter(|stream| !stream.is_lost()) {
            return Arc::clone(stream);
        }
        let (sender, requests) = mpsc::channel(self.options.forward_entries_max);
        let stream = Arc::new(ForwardStream::new(sender));
        *current = Some(Arc::clone(&stream));
        let running = run(Arc::clone(self), Arc::clone(&stream), channel, requests);
        self.runtime.spawn(running);
        stream
    }
}

/// Runs one stream until it is lost.
async fn run(
    peer: Arc<Peer>,
    stream: Arc<ForwardStream>,
    channel: Channel,
    requests: mpsc::Receiver<ForwardRequest>,
) {
    let reply_bytes_max = peer.options.batch_events_max + REPLY_OVERHEAD_BYTES;
    let mut client = EventsClient::new(channel).max_decoding_message_size(reply_bytes_max);
    let reason = match client.forward(ReceiverStream::new(requests)).await {
        Err(status) => status.to_string(),
        Ok(response) => {
            let mut replies = response.into_inner();
            loop {
                match replies.message().await {
                    Ok(Some(reply)) => {
                        peer.record_success();
                        if !stream.deliver(reply) {
                            counter!("ringtail_route_unexpected_replies_total").increment(1);
                        }
                    }
                    Ok(None) => break "the stream was closed".to_owned(),
                    Err(status) => break status.to_string(),
                }
            }
        }
    };
    tracing::debug!(peer = %peer.node, %reason, "route: stream of entries ended");
    peer.record_failure();
    stream.mark_lost(peer.node, &reason);
}

/// An entry's share of the limits on data in flight to the peer.
struct ForwardPermits(
    #[allow(dead_code, reason = "held")] Option<OwnedSemaphorePermit>,
    #[allow(dead_code, reason = "held")] Option<OwnedSemaphorePermit>,
);

/// An entry that was sent to the peer. Dropping it stops waiting, and counts as a failure if the peer has not responded
/// to anything since.
struct Forwarded {
    peer: Arc<Peer>,
    stream: Arc<ForwardStream>,
    group: GroupId,
    sequence: u64,
    sent_ms: u64,
    has_response: bool,
    responses: Option<ResponseReceivers>,
    _permits: ForwardPermits,
}

impl Proposed for Forwarded {
    fn committed(&mut self) -> BoxFuture<'_, Result<(), RouteError>> {
        async move {
            let lost = lost(self.group);
            let Some(responses) = &mut self.responses else {
                return Err(lost);
            };
            let committed = (&mut responses.committed).await;
            self.has_response = true;
            committed.unwrap_or(Err(lost))
        }
        .boxed()
    }

    fn applied(mut self: Box<Self>) -> BoxFuture<'static, Result<Bytes, RouteError>> {
        async move {
            let lost = lost(self.group);
            let Some(responses) = self.responses.take() else {
                return Err(lost);
            };
            responses.applied.await.unwrap_or(Err(lost))
        }
        .boxed()
    }
}

impl Drop for Forwarded {
    fn drop(&mut self) {
        self.stream.unregister(self.sequence);
        let is_silent = self.peer.last_response_ms.load(Ordering::Relaxed) < self.sent_ms;
        if !self.has_response && is_silent {
            self.peer.record_failure();
        }
    }
}

fn lost(group: GroupId) -> RouteError {
    RouteError::InDoubt {
        group,
        message: "the response was lost".to_owned(),
    }
}
