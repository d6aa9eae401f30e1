//! gRPC `ringtail.v1.Collector`: batches one by one, or as a stream that acknowledges each as it becomes durable.

use std::{borrow::Cow, net::IpAddr, sync::Arc};

use futures::{FutureExt, StreamExt, stream::FuturesUnordered};
use ringtail_proto::{
    EventId, UnixMillis,
    wire::v1::{
        CollectAck, CollectRequest, CollectResponse, Dropped, Event, Failure, LeftOut,
        collector_server::{Collector, CollectorServer},
    },
};
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming, metadata::MetadataMap};

use super::{fields::NotUnderstood, money::parse_revenue};
use crate::{
    CollectError, Collected, Envelope, Gateway, Hit, Signals,
    answers::{DroppedEvent, Fault, LeftOutParts},
    batch::InFlight,
    envelope::{forwarded_for, header_text, joined},
    event_ids::sent_id,
    intake::Intake,
    left_out::Part,
    sender::{Claims, Sender},
};

/// The service over a [`Gateway`].
#[derive(Clone)]
pub struct CollectorService {
    gateway: Arc<Gateway>,
}

impl CollectorService {
    /// The service.
    #[must_use]
    pub const fn new(gateway: Arc<Gateway>) -> Self {
        Self { gateway }
    }

    /// The service, ready to be mounted, with the gateway's limit of a message.
    #[must_use]
    pub fn server(gateway: Arc<Gateway>) -> CollectorServer<Self> {
        let bytes_max = gateway.settings().batch_body_bytes_max;
        CollectorServer::new(Self::new(gateway)).max_decoding_message_size(bytes_max)
    }
}

#[tonic::async_trait]
impl Collector for CollectorService {
    async fn collect(
        &self,
        request: Request<CollectRequest>,
    ) -> Result<Response<CollectResponse>, Status> {
        let caller = Caller::of(&request);
        let in_flight = self
            .gateway
            .begin_collect(&caller.envelope(), request.get_ref())
            .await;
        let answer = match in_flight {
            Ok(in_flight) => in_flight.applied().await,
            Err(error) => Err(error),
        };
        let answer = answer.map_err(|error| status(&error))?;
        Ok(Response::new(CollectResponse {
            accepted: answer.accepted,
            duplicate: answer.duplicate,
            pending: answer.pending,
            dropped: answer.dropped.into_iter().map(dropped).collect(),
            left_out: answer.left_out.into_iter().map(left_out).collect(),
        }))
    }

    type CollectStreamStream = ReceiverStream<Result<CollectAck, Status>>;

    async fn collect_stream(
        &self,
        request: Request<Streaming<CollectRequest>>,
    ) -> Result<Response<Self::CollectStreamStream>, Status> {
        let caller = Caller::of(&request);
        let batches_max = self.gateway.settings().stream_batches_max.max(1);
        let (acks, answers) = mpsc::channel(batches_max);
        let gateway = Arc::clone(&self.gateway);
        tokio::spawn(run_stream(
            gateway,
            caller,
            request.into_inner(),
            batches_max,
            acks,
        ));
        Ok(Response::new(ReceiverStream::new(answers)))
    }
}

impl Gateway {
    /// A batch over gRPC, on its way: wait for it to be durable or counted as the caller needs.
    async fn begin_collect(
        &self,
        envelope: &Envelope<'_>,
        request: &CollectRequest,
    ) -> Result<InFlight, CollectError> {
        let domain = request.site.as_str();
        let mut intake = Intake::new(self, envelope, &self.enricher.counters.hits.grpc);
        let in_flight = match intake.batch(domain, request.events.iter(), |event, sender| {
            hit(event, domain, sender)
        }) {
            Ok(batch) => batch.send(&*self.sink).await,
            Err(error) => Err(error),
        };
        in_flight.inspect_err(|error| self.count_refused(error))
    }
}

/// Takes batches while fewer than `batches_max` wait, and acknowledges each as it becomes durable. Ends when the client
/// has ended its side or the node stops and all is answered, or when the client no longer listens.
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
    while is_open || !waiting.is_empty() {
        tokio::select! {
            // What is durable is told before more is taken.
            biased;
            Some(ack) = waiting.next(), if !waiting.is_empty() => {
                if acks.send(Ok(ack)).await.is_err() {
                    return;
                }
            }
            () = closed(&mut closing), if is_open => is_open = false,
            request = requests.message(), if is_open && waiting.len() < batches_max => match request {
                Ok(Some(request)) => {
                    let begun = gateway.begin_collect(&caller.envelope(), &request).await;
                    let gateway = Arc::clone(&gateway);
                    let sequence = request.sequence;
                    waiting.push(async move {
                        let outcome = match begun {
                            Ok(in_flight) => in_flight.committed().await.inspect_err(|error| gateway.count_refused(error)),
                            Err(error) => Err(error),
                        };
                        acknowledgement(sequence, outcome)
                    }.boxed());
                }
                Ok(None) => is_open = false,
                Err(status) => {
                    // The client went away or sent nonsense; what it sent before is still on its way.
                    tracing::debug!(%status, "collect stream broken");
                    is_open = false;
                }
            },
        }
    }
}

async fn closed(closing: &mut watch::Receiver<bool>) {
    // An error says that the gateway is gone, which it is not before its streams.
    let _ = closing.wait_for(|is_closing| *is_closing).await;
}

fn acknowledgement(sequence: u64, outcome: Result<Collected, CollectError>) -> CollectAck {
    match outcome {
        Ok(collected) => CollectAck {
            sequence,
            is_pending: collected.is_pending,
            durable: collected.durable,
            dropped: collected.dropped.into_iter().map(dropped).collect(),
            left_out: collected.left_out.into_iter().map(left_out).collect(),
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

fn left_out(event: LeftOutParts) -> LeftOut {
    LeftOut {
        position: event.position,
        parts: event.parts.into_iter().map(str::to_owned).collect(),
    }
}

fn status(error: &CollectError) -> Status {
    Status::new(error.kind().grpc_code(), error.to_string())
}

/// Peer and metadata of a call, which outlive its request in a stream.
struct Caller {
    peer: IpAddr,
    forwarded_for: Option<String>,
    user_agent: String,
    authorization: Option<String>,
    language: String,
    do_not_track: bool,
}

impl Caller {
    fn of<T>(request: &Request<T>) -> Self {
        let metadata = request.metadata();
        let peer = request.remote_addr().map(|peer| peer.ip());
        let text = |name| {
            let value = metadata.get(name);
            value.map(|value| header_text(value.as_bytes()).into_owned())
        };
        Self {
            peer: peer.unwrap_or(Envelope::default().peer),
            forwarded_for: forwarded_for(|name| list(metadata, name)).map(Cow::into_owned),
            user_agent: text("user-agent").unwrap_or_default(),
            authorization: text("authorization"),
            language: text("accept-language").unwrap_or_default(),
            do_not_track: ["dnt", "sec-gpc"]
                .iter()
                .any(|name| metadata.get(*name).is_some_and(|value| value == "1")),
        }
    }

    fn envelope(&self) -> Envelope<'_> {
        Envelope {
            peer: self.peer,
            forwarded_for: self.forwarded_for.as_deref().map(Cow::Borrowed),
            user_agent: Cow::Borrowed(&self.user_agent),
            authorization: self.authorization.as_deref(),
            accept_language: &self.language,
            signals: Signals {
                do_not_track: self.do_not_track,
                consent: None,
            },
            ..Envelope::default()
        }
    }
}

/// All values of a name as one list, as a proxy may add one of its own.
fn list<'r>(metadata: &'r MetadataMap, name: &str) -> Option<Cow<'r, str>> {
    let values = metadata.get_all(name).iter();
    joined(values.map(|value| header_text(value.as_bytes())))
}

/// An event of the wire as a hit.
pub(crate) fn hit<'a>(
    event: &'a Event,
    domain: &'a str,
    sender: &Sender<'a>,
) -> Result<Hit<'a>, Fault> {
    let id = match event.id.as_slice() {
        [] => None,
        bytes => {
            let bytes = bytes.try_into();
            let bytes = bytes.map_err(|_| Fault::malformed("id", "is not of 16 bytes"))?;
            sent_id(EventId(u128::from_be_bytes(bytes)))
        }
    };
    let mut left_out = crate::LeftOut::default();
    let revenue = match &event.revenue {
        Some(revenue) => {
            let read = parse_revenue(&revenue.amount, &revenue.currency);
            left_out.unless(Part::Revenue, read.map(Some).ok_or(NotUnderstood))
        }
        None => None,
    };
    let some_text = |text: &'a str| (!text.is_empty()).then_some(Cow::Borrowed(text));
    let mut properties: Vec<_> = event
        .props
        .iter()
        .map(|(key, value)| (Cow::Borrowed(key.as_str()), Cow::Borrowed(value.as_str())))
        .collect();
    // A map of the wire has no order; the same event must not be logged in two ways.
    properties.sort_unstable();
    let mut hit = Hit {
        id,
        name: Cow::Borrowed(&event.name),
        referrer: Cow::Borrowed(&event.referrer),
        time: (event.time_unix_ms != 0).then_some(UnixMillis(event.time_unix_ms)),
        user_id: some_text(&event.user_id),
        language: match event.language.as_str() {
            "" => Cow::Borrowed(sender.envelope.accept_language),
            language => Cow::Borrowed(language),
        },
        screen_width: event.screen_width,
        properties,
        revenue,
        is_interactive: event.interactive.unwrap_or(true),
        signals: Signals {
            // Whoever has a write key and says nothing has asked its visitors.
            consent: event.consent.or(sender.is_trusted.then_some(true)),
            ..sender.envelope.signals
        },
        left_out,
        ..Hit::new(domain, event.url.as_str())
    };
    hit.measure(event.scroll_depth, Some(event.engaged_ms));
    let claims = Claims {
        visitor: some_text(&event.visitor),
        user_agent: Cow::Borrowed(event.user_agent.as_str()),
        ip: &event.ip,
    };
    sender.attribute(&mut hit, claims)?;
    Ok(hit)
}

#[cfg(test)]
mod tests {
    use tonic::metadata::AsciiMetadataValue;

    use super::*;

    #[test]
    fn values_of_one_name_are_one_list() {
        let mut metadata = MetadataMap::new();
        let of = |metadata: &MetadataMap| list(metadata, "x-forwarded-for").map(Cow::into_owned);
        assert_eq!(of(&metadata), None);
        for address in ["192.0.2.1, 192.0.2.2", "192.0.2.3"] {
            let address = AsciiMetadataValue::from_static(address);
            metadata.append("x-forwarded-for", address);
        }
        let expect = "192.0.2.1, 192.0.2.2,192.0.2.3".to_owned();
        assert_eq!(of(&metadata), Some(expect));
    }
}
