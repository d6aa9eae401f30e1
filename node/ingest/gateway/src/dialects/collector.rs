//! The gRPC service `ringtail.v1.Collector`: single batches, or a stream that acknowledges each batch when it is
//! durable.

use std::{borrow::Cow, net::IpAddr, sync::Arc, time::Duration};

use futures::{FutureExt, StreamExt, stream::FuturesUnordered};
use ringtail_fields::{InvalidValue, parse_amount, parse_revenue};
use ringtail_proto::{
    EventId, UnixMillis,
    wire::v1::{
        CollectAck, CollectRequest, CollectResponse, Dropped, Event, Failure, LeftOut,
        collector_server::{Collector, CollectorServer},
    },
};
use ringtail_runtime::{
    stage_span,
    trace::{self, TraceParent},
};
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{
    Request, Response, Status, Streaming, codec::CompressionEncoding, metadata::MetadataMap,
};
use tracing::{Instrument as _, Span};
use uuid::Uuid;

use super::{
    collector_extras::add_extras,
    collector_messages::{LimitedMessages, status},
    order_fields,
};
use crate::{
    CollectError, CommittedBatch, Gateway, Hit, PrivacySignals, RequestContext,
    batch::InFlightBatch,
    event_ids::{non_zero_id, parse_event_id},
    ignored_fields::OptionalField,
    intake::Intake,
    request_context::{forwarded_for, header_text, joined},
    responses::{DroppedEvent, EventError, EventIgnoredFields},
    sender::{BatchSender, VisitorClaims},
    steps::limits::PROPERTIES_MAX,
};

/// A stream ends if its client reads no acknowledgement for this long, which frees the batches that are buffered for it.
const ACK_WAIT_MAX: Duration = Duration::from_secs(60);
/// Only the site can drop an event as too late, so a stream waits for the verdicts of a batch with an event of this age.
/// The shortest limit is a retention of one day, and an hour is left for clocks that differ.
const VERDICT_AGE_MS_MIN: i64 = 23 * 3_600_000;

/// The gRPC collector service, backed by a [`Gateway`].
#[derive(Clone)]
pub struct CollectorService {
    gateway: Arc<Gateway>,
}

impl CollectorService {
    /// Creates the service.
    #[must_use]
    pub const fn new(gateway: Arc<Gateway>) -> Self {
        Self { gateway }
    }

    /// Creates a server that is ready to be mounted, with the gateway's limits on messages.
    #[must_use]
    pub fn server(gateway: Arc<Gateway>) -> LimitedMessages<CollectorServer<Self>> {
        let bytes_max = gateway.settings().batch_body_bytes_max;
        let ratio_max = gateway.settings().inflate_ratio_max;
        let server = CollectorServer::new(Self::new(gateway))
            .max_decoding_message_size(bytes_max)
            // This only names gzip in the error for other encodings. The wrapper decompresses.
            .accept_compressed(CompressionEncoding::Gzip);
        LimitedMessages::new(server, bytes_max, ratio_max)
    }
}

#[tonic::async_trait]
impl Collector for CollectorService {
    async fn collect(
        &self,
        request: Request<CollectRequest>,
    ) -> Result<Response<CollectResponse>, Status> {
        let caller = Caller::from_request(&request);
        let span = collect_span(
            request
                .metadata()
                .get(trace::HEADER)
                .and_then(|value| value.to_str().ok()),
        );
        let in_flight = self
            .gateway
            .begin_collect(&caller.context(), request.get_ref())
            .instrument(span.clone())
            .await;
        let response = match in_flight {
            Ok(in_flight) => in_flight.applied().await,
            Err(error) => Err(error),
        };
        let response =
            response.inspect_err(|error| trace::record_error(&span, error.kind().name()));
        let response = response.map_err(|error| status(&error))?;
        Ok(Response::new(CollectResponse {
            accepted: response.accepted,
            duplicate: response.duplicate,
            pending: response.pending,
            dropped: response.dropped.into_iter().map(dropped).collect(),
            left_out: response.left_out.into_iter().map(ignored_fields).collect(),
        }))
    }

    type CollectStreamStream = ReceiverStream<Result<CollectAck, Status>>;

    async fn collect_stream(
        &self,
        request: Request<Streaming<CollectRequest>>,
    ) -> Result<Response<Self::CollectStreamStream>, Status> {
        let caller = Caller::from_request(&request);
        let batches_max = self.gateway.settings().stream_batches_max.max(1);
        let (acks, responses) = mpsc::channel(batches_max);
        let gateway = Arc::clone(&self.gateway);
        tokio::spawn(run_stream(
            gateway,
            caller,
            request.into_inner(),
            batches_max,
            acks,
        ));
        Ok(Response::new(ReceiverStream::new(responses)))
    }
}

impl Gateway {
    /// Submits a gRPC batch. The caller can then wait until it is durable or counted.
    async fn begin_collect(
        &self,
        context: &RequestContext<'_>,
        request: &CollectRequest,
    ) -> Result<InFlightBatch, CollectError> {
        let domain = request.site.as_str();
        let mut intake = Intake::new(self, context, &self.enricher.counters.hits.grpc);
        let in_flight = match intake.batch(domain, request.events.iter(), |event, sender| {
            hit(event, domain, sender)
        }) {
            Ok(batch) => batch.send(&*self.sink).await,
            Err(error) => Err(error),
        };
        in_flight.inspect_err(|error| self.count_rejected(error))
    }

    /// Returns true if the site might drop an event of the batch as too late.
    fn may_be_too_late(&self, request: &CollectRequest) -> bool {
        let old_before = self.enricher.clock.now().0 - VERDICT_AGE_MS_MIN;
        let mut events = request.events.iter();
        events.any(|event| (1..old_before).contains(&event.time_unix_ms))
    }
}

/// Waits until a batch is durable and, with `needs_verdicts`, until its site has applied it.
async fn stream_outcome(
    in_flight: InFlightBatch,
    needs_verdicts: bool,
) -> Result<CommittedBatch, CollectError> {
    if !needs_verdicts {
        return in_flight.committed().await;
    }
    let applied = in_flight.applied().await?;
    Ok(CommittedBatch {
        durable: applied.accepted + applied.duplicate + applied.pending,
        is_pending: applied.is_waiting,
        dropped: applied.dropped,
        ignored_fields: applied.left_out,
    })
}

/// Accepts batches while fewer than `batches_max` are pending, and acknowledges each when it is durable. Returns when
/// the client stops listening, or when all batches are acknowledged after the client has closed its side or the node
/// has begun to stop. A message that cannot be read ends the stream with its error, after the last acknowledgement.
async fn run_stream(
    gateway: Arc<Gateway>,
    caller: Caller,
    mut requests: Streaming<CollectRequest>,
    batches_max: usize,
    acks: mpsc::Sender<Result<CollectAck, Status>>,
) {
    let mut closing = gateway.streams_closing();
    let mut waiting = FuturesUnordered::new();
    let mut is_open = true;
    let mut read_error = None;
    while is_open || !waiting.is_empty() {
        tokio::select! {
            // Send acknowledgements before accepting more batches.
            biased;
            Some(ack) = waiting.next(), if !waiting.is_empty() => {
                if acks.send_timeout(Ok(ack), ACK_WAIT_MAX).await.is_err() {
                    return;
                }
            }
            () = closed(&mut closing), if is_open => is_open = false,
            request = requests.message(), if is_open && waiting.len() < batches_max => match request {
                Ok(Some(request)) => {
                    let span = collect_span(None);
                    let submitted = gateway.begin_collect(&caller.context(), &request).instrument(span.clone()).await;
                    let gateway = Arc::clone(&gateway);
                    let sequence = request.sequence;
                    let needs_verdicts = gateway.may_be_too_late(&request);
                    waiting.push(async move {
                        let outcome = match submitted {
                            Ok(in_flight) => stream_outcome(in_flight, needs_verdicts).await.inspect_err(|error| gateway.count_rejected(error)),
                            Err(error) => Err(error),
                        };
                        let outcome = outcome.inspect_err(|error| trace::record_error(&span, error.kind().name()));
                        acknowledgement(sequence, outcome)
                    }.boxed());
                }
                Ok(None) => is_open = false,
                Err(status) => {
                    // The client disconnected or sent an invalid message. Its earlier batches are still processed.
                    tracing::debug!(%status, "collect stream failed");
                    read_error = Some(status);
                    is_open = false;
                }
            },
        }
    }
    if let Some(status) = read_error {
        // This fails only if the client has stopped listening.
        let _ = acks.send_timeout(Err(status), ACK_WAIT_MAX).await;
    }
}

fn collect_span(traceparent: Option<&str>) -> Span {
    stage_span!(
        TraceParent::sample(|| traceparent),
        "collect",
        interface = "grpc"
    )
}

async fn closed(closing: &mut watch::Receiver<bool>) {
    // An error would mean that the gateway was dropped, but it outlives its streams.
    let _ = closing.wait_for(|is_closing| *is_closing).await;
}

fn acknowledgement(sequence: u64, outcome: Result<CommittedBatch, CollectError>) -> CollectAck {
    match outcome {
        Ok(collected) => CollectAck {
            sequence,
            is_pending: collected.is_pending,
            durable: collected.durable,
            dropped: collected.dropped.into_iter().map(dropped).collect(),
            left_out: collected
                .ignored_fields
                .into_iter()
                .map(ignored_fields)
                .collect(),
            failure: None,
        },
        Err(error) => CollectAck {
            sequence,
            is_pending: false,
            durable: 0,
            dropped: Vec::new(),
            left_out: Vec::new(),
            failure: Some(Failure {
                kind: error.kind().name().to_owned(),
                message: error.to_string(),
                is_retryable: error.kind().is_retryable(),
                retry_after_ms: error.retry_after_ms().unwrap_or_default(),
            }),
        },
    }
}

fn dropped(event: DroppedEvent) -> Dropped {
    Dropped {
        position: event.position,
        reason: event.reason.to_owned(),
        error: event.error,
    }
}

fn ignored_fields(event: EventIgnoredFields) -> LeftOut {
    LeftOut {
        position: event.position,
        parts: event.parts.into_iter().map(str::to_owned).collect(),
    }
}

/// The peer and metadata of a call, copied because a stream outlives its request.
struct Caller {
    peer: IpAddr,
    forwarded_for: Option<String>,
    user_agent: String,
    authorization: Option<String>,
    language: String,
    do_not_track: bool,
}

impl Caller {
    fn from_request<T>(request: &Request<T>) -> Self {
        let metadata = request.metadata();
        let peer = request.remote_addr().map(|peer| peer.ip());
        let text = |name| {
            let value = metadata.get(name);
            value.map(|value| header_text(value.as_bytes()).into_owned())
        };
        Self {
            peer: peer.unwrap_or(RequestContext::default().peer),
            forwarded_for: forwarded_for(|name| joined_values(metadata, name)).map(Cow::into_owned),
            user_agent: text("user-agent").unwrap_or_default(),
            authorization: text("authorization"),
            language: text("accept-language").unwrap_or_default(),
            do_not_track: ["dnt", "sec-gpc"]
                .iter()
                .any(|name| metadata.get(*name).is_some_and(|value| value == "1")),
        }
    }

    fn context(&self) -> RequestContext<'_> {
        RequestContext {
            peer: self.peer,
            forwarded_for: self.forwarded_for.as_deref().map(Cow::Borrowed),
            user_agent: Cow::Borrowed(&self.user_agent),
            authorization: self.authorization.as_deref(),
            accept_language: &self.language,
            signals: PrivacySignals {
                do_not_track: self.do_not_track,
                consent: None,
            },
            ..RequestContext::default()
        }
    }
}

/// Joins all values of a metadata key into one list, because a proxy may add its own value.
fn joined_values<'r>(metadata: &'r MetadataMap, name: &str) -> Option<Cow<'r, str>> {
    let values = metadata.get_all(name).iter();
    joined(values.map(|value| header_text(value.as_bytes())))
}

/// Converts a Protobuf event to a hit.
pub(crate) fn hit<'a>(
    event: &'a Event,
    domain: &'a str,
    sender: &BatchSender<'a>,
) -> Result<Hit<'a>, EventError> {
    let id = event_id(event)?;
    let mut ignored_fields = crate::IgnoredFields::default();
    let revenue = match &event.revenue {
        Some(revenue) => {
            let read = parse_revenue(&revenue.amount, &revenue.currency, parse_amount);
            ignored_fields
                .value_or_ignore(OptionalField::Revenue, read.map(Some).ok_or(InvalidValue))
        }
        None => None,
    };
    let some_text = |text: &'a str| (!text.is_empty()).then_some(Cow::Borrowed(text));
    let mut properties: Vec<_> = event
        .props
        .iter()
        .map(|(key, value)| (Cow::Borrowed(key.as_str()), Cow::Borrowed(value.as_str())))
        .collect();
    // A Protobuf map is unordered, so sort it to give the same event the same encoding.
    properties.sort_unstable();
    if properties.len() > PROPERTIES_MAX {
        properties.truncate(PROPERTIES_MAX);
        ignored_fields.add(OptionalField::Props);
    }
    let mut hit = Hit {
        id,
        name: Cow::Borrowed(&event.name),
        referrer: Cow::Borrowed(&event.referrer),
        time: (event.time_unix_ms != 0).then_some(UnixMillis(event.time_unix_ms)),
        user_id: some_text(&event.user_id),
        language: match event.language.as_str() {
            "" => Cow::Borrowed(sender.context.accept_language),
            language => Cow::Borrowed(language),
        },
        screen_width: event.screen_width,
        properties,
        revenue,
        signals: PrivacySignals {
            // A client with a write key is assumed to have obtained consent unless it states otherwise.
            consent: event.consent.or(sender.is_trusted.then_some(true)),
            ..sender.context.signals
        },
        ignored_fields,
        ..Hit::new(domain, event.url.as_str())
    };
    hit.set_engagement(event.scroll_depth, Some(event.engaged_ms));
    add_extras(event, &mut hit);
    if let Some(order) = &event.order {
        order_fields::add_message(order, &mut hit);
    }
    hit.set_presence(Ok(Cow::Borrowed(&event.presence)), event.interactive);
    let claims = VisitorClaims {
        visitor: some_text(&event.visitor),
        user_agent: Cow::Borrowed(event.user_agent.as_str()),
        ip: &event.ip,
    };
    sender.attribute(&mut hit, claims)?;
    Ok(hit)
}

/// Returns the id that the client chose, if any.
fn event_id(event: &Event) -> Result<Option<EventId>, EventError> {
    if let Some(id) = parse_event_id(&event.id_text, &event.name) {
        return Ok(Some(id));
    }
    if event.id.is_empty() {
        return Ok(None);
    }
    // The text of a UUID has at least 32 bytes, so the two forms cannot be confused.
    let uuid = Uuid::from_slice(&event.id).or_else(|_| Uuid::try_parse_ascii(&event.id));
    let problem = "must be 16 bytes long or a UUID; send other text as id_text";
    let uuid = uuid.map_err(|_| EventError::malformed("id", problem))?;
    Ok(non_zero_id(EventId(uuid.as_u128())))
}

#[cfg(test)]
mod tests {
    use tonic::metadata::AsciiMetadataValue;

    use super::*;

    #[test]
    fn repeated_metadata_values_are_joined() {
        let mut metadata = MetadataMap::new();
        let forwarded_list = |metadata: &MetadataMap| {
            joined_values(metadata, "x-forwarded-for").map(Cow::into_owned)
        };
        assert_eq!(forwarded_list(&metadata), None);
        for address in ["192.0.2.1, 192.0.2.2", "192.0.2.3"] {
            let address = AsciiMetadataValue::from_static(address);
            metadata.append("x-forwarded-for", address);
        }
        let expected = "192.0.2.1, 192.0.2.2,192.0.2.3".to_owned();
        assert_eq!(forwarded_list(&metadata), Some(expected));
    }
}
