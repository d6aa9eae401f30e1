//! One stream to one node, with the batches that it has not acknowledged yet.

use std::{collections::BTreeMap, error::Error, time::Duration};

use futures::{StreamExt as _, TryFutureExt as _, stream::BoxStream};
use ringtail_proto::{
    ErrorKind,
    wire::v1::{CollectAck, CollectRequest, Failure, collector_client::CollectorClient},
};
use tokio::{sync::mpsc, time::Instant};
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::{Request, Status, codec::CompressionEncoding, metadata::AsciiMetadataValue};

use crate::{
    node::{LazyTls, NodeAddress},
    queue::Batch,
};

pub(crate) struct StreamSettings {
    pub(crate) authorization: Option<AsciiMetadataValue>,
    pub(crate) tls: LazyTls,
    pub(crate) is_gzip: bool,
    /// The time limit for the acknowledgement of a batch, which includes connecting.
    pub(crate) timeout: Duration,
}

pub(crate) struct NodeStream {
    pub(crate) node: NodeAddress,
    /// The worker limits the number of unacknowledged batches, which bounds this channel.
    requests: mpsc::UnboundedSender<CollectRequest>,
    acks: BoxStream<'static, Result<CollectAck, Status>>,
    /// The unacknowledged batches and their deadlines, by sequence number.
    in_flight: BTreeMap<u64, (Batch, Instant)>,
    sequence: u64,
    timeout: Duration,
}

impl NodeStream {
    /// Creates a stream, which connects when [`Self::next_ack`] is first polled.
    pub(crate) fn new(node: NodeAddress, settings: &StreamSettings) -> Self {
        let (requests, outgoing) = mpsc::unbounded_channel();
        let mut request = Request::new(UnboundedReceiverStream::new(outgoing));
        if let Some(value) = settings.authorization.clone() {
            request.metadata_mut().insert("authorization", value);
        }
        let connecting = node.clone().connect(settings.tls.clone(), settings.timeout);
        let is_gzip = settings.is_gzip;
        let opening = async move {
            let channel = connecting.await;
            let channel = channel.map_err(|error| {
                Status::unavailable(format!("cannot connect: {}", root_cause(&error)))
            })?;
            let mut client = CollectorClient::new(channel);
            if is_gzip {
                client = client.send_compressed(CompressionEncoding::Gzip);
            }
            Ok::<_, Status>(client.collect_stream(request).await?.into_inner())
        };
        Self {
            node,
            requests,
            acks: opening.try_flatten_stream().boxed(),
            in_flight: BTreeMap::new(),
            sequence: 0,
            timeout: settings.timeout,
        }
    }

    pub(crate) fn send(&mut self, site: &str, batch: Batch) {
        self.sequence += 1;
        // If the stream has ended, `next_ack` returns the reason.
        let _ = self.requests.send(CollectRequest {
            site: site.to_owned(),
            events: batch.events.clone(),
            sequence: self.sequence,
        });
        self.in_flight
            .insert(self.sequence, (batch, Instant::now() + self.timeout));
    }

    /// Waits for the next acknowledgement and returns it with its batch. After an error the stream is unusable.
    ///
    /// This method is cancel safe.
    pub(crate) async fn next_ack(&mut self) -> Result<(Batch, CollectAck), Failure> {
        let oldest = self.in_flight.values().next();
        let next = match oldest.map(|(_, deadline)| *deadline) {
            Some(deadline) => tokio::time::timeout_at(deadline, self.acks.next()).await,
            None => Ok(self.acks.next().await),
        };
        let next =
            next.map_err(|_| unavailable(format!("no acknowledgement within {:?}", self.timeout)))?;
        let next = next.ok_or_else(|| unavailable("the node closed the stream".to_owned()))?;
        let ack = next.map_err(|status| failure(&status))?;
        match self.in_flight.remove(&ack.sequence) {
            Some((batch, _)) => Ok((batch, ack)),
            None => Err(unavailable(format!(
                "unexpected acknowledgement {}",
                ack.sequence
            ))),
        }
    }

    pub(crate) fn batches_in_flight(&self) -> usize {
        self.in_flight.len()
    }

    /// Closes the stream and returns its unacknowledged batches, oldest first.
    pub(crate) fn into_batches(self) -> impl DoubleEndedIterator<Item = Batch> {
        self.in_flight.into_values().map(|(batch, _)| batch)
    }
}

/// Returns a failure that another attempt may avoid.
pub(crate) fn unavailable(message: String) -> Failure {
    Failure {
        kind: ErrorKind::Unavailable.name().to_owned(),
        message,
        is_retryable: true,
        retry_after_ms: 0,
    }
}

/// Converts the error that ended a stream. It has a kind only if it came from a node.
fn failure(status: &Status) -> Failure {
    let text = |key| {
        status
            .metadata()
            .get(key)
            .and_then(|value| value.to_str().ok())
    };
    let mut failure = unavailable(match status.message() {
        "" => status.code().description().to_owned(),
        message => message.to_owned(),
    });
    if let Some(kind) = text(ErrorKind::GRPC_KIND_KEY) {
        failure.kind = kind.to_owned();
    }
    let retry_after_ms = text(ErrorKind::GRPC_RETRY_AFTER_KEY).and_then(|text| text.parse().ok());
    failure.retry_after_ms = retry_after_ms.unwrap_or_default();
    failure
}

fn root_cause<'a>(mut error: &'a (dyn Error + 'static)) -> &'a dyn Error {
    while let Some(source) = error.source() {
        error = source;
    }
    error
}
