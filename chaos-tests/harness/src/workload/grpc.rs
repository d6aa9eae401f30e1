//! A client of the gRPC stream that sends batches without waiting and matches acknowledgements by sequence number.

use std::{collections::BTreeMap, time::Duration};

use ringtail_proto::wire::v1::{
    CollectAck, CollectRequest, Event, collector_client::CollectorClient,
};
use tokio::{
    sync::mpsc::{self, Receiver},
    time::sleep,
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Streaming, transport::Channel};

use super::{PlannedEventName, WorkloadBatch, driver::DriverContext};
use crate::client::{BatchResponse, USER_AGENT};

/// The maximum number of unacknowledged batches on one stream.
const PENDING_MAX: usize = 64;
/// The delay between two attempts to open the stream.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// Sends until the channel is closed and all retried batches are acknowledged.
pub(super) async fn send_all(
    context: DriverContext,
    mut batches: Receiver<WorkloadBatch>,
) -> anyhow::Result<()> {
    let mut waiting = BTreeMap::new();
    let mut is_open = true;
    let mut attempt = 0;
    while is_open || !waiting.is_empty() {
        if waiting.is_empty() {
            match batches.recv().await {
                Some(batch) => waiting.insert(batch.number, batch),
                None => break,
            };
        }
        // However the stream ends, the outcome of pending batches is unknown. It stays so for those that are not
        // retried.
        if let Err(error) =
            run_stream(&context, attempt, &mut batches, &mut waiting, &mut is_open).await
        {
            if error.is::<MissingKeyError>() {
                return Err(error);
            }
            sleep(RETRY_INTERVAL).await;
        }
        attempt += 1;
        waiting.retain(|_, batch| batch.is_retried);
    }
    Ok(())
}

/// The plan names a site that has no key, which is a bug in the test.
#[derive(Debug)]
struct MissingKeyError(String);

impl std::fmt::Display for MissingKeyError {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl std::error::Error for MissingKeyError {}

async fn run_stream(
    context: &DriverContext,
    attempt: u64,
    batches: &mut Receiver<WorkloadBatch>,
    waiting: &mut BTreeMap<u64, WorkloadBatch>,
    is_open: &mut bool,
) -> anyhow::Result<()> {
    let endpoint = context.endpoint(attempt).await?;
    let Some(first) = waiting.values().next() else {
        return Ok(());
    };
    let key = context
        .key(first)
        .map_err(|error| MissingKeyError(error.to_string()))?;
    let (requests, acknowledgements) = open(&endpoint.grpc, key).await?;
    let mut acknowledgements = acknowledgements;
    for batch in waiting.values() {
        context.ledger.lock().record_attempt(batch);
        requests.send(request(batch)).await?;
    }
    loop {
        tokio::select! {
            batch = batches.recv(), if *is_open && waiting.len() < PENDING_MAX => match batch {
                Some(batch) => {
                    context.ledger.lock().record_attempt(&batch);
                    let message = request(&batch);
                    waiting.insert(batch.number, batch);
                    requests.send(message).await?;
                }
                None => *is_open = false,
            },
            ack = acknowledgements.message() => match ack? {
                Some(ack) => handle_ack(context, waiting, &ack)?,
                None => anyhow::bail!("the node closed the stream"),
            },
        }
        if !*is_open && waiting.is_empty() {
            return Ok(());
        }
    }
}

async fn open(
    grpc: &str,
    key: &str,
) -> anyhow::Result<(mpsc::Sender<CollectRequest>, Streaming<CollectAck>)> {
    let channel = Channel::from_shared(format!("http://{grpc}"))?
        .connect()
        .await?;
    let (requests, outgoing) = mpsc::channel(PENDING_MAX);
    let mut request = Request::new(ReceiverStream::new(outgoing));
    request
        .metadata_mut()
        .insert("authorization", format!("Bearer {key}").parse()?);
    let acknowledgements = CollectorClient::new(channel)
        .collect_stream(request)
        .await?;
    Ok((requests, acknowledgements.into_inner()))
}

fn handle_ack(
    context: &DriverContext,
    waiting: &mut BTreeMap<u64, WorkloadBatch>,
    ack: &CollectAck,
) -> anyhow::Result<()> {
    if let Some(failure) = &ack.failure {
        anyhow::bail!("{}: {}", failure.kind, failure.message);
    }
    let Some(batch) = waiting.remove(&ack.sequence) else {
        anyhow::bail!("unexpected acknowledgement of batch {}", ack.sequence);
    };
    let dropped = ack
        .dropped
        .iter()
        .map(|dropped| (dropped.position as usize, dropped.reason.clone()));
    let response = BatchResponse {
        accepted: u64::from(ack.durable),
        duplicate: 0,
        dropped: dropped.collect(),
    };
    context.record_response(&batch, &response);
    Ok(())
}

/// Builds the request message for a batch.
pub(super) fn request(batch: &WorkloadBatch) -> CollectRequest {
    let events = batch.events.iter().map(|event| Event {
        id: event.id.as_bytes().to_vec(),
        name: match event.name {
            PlannedEventName::Pageview => "pageview".to_owned(),
            PlannedEventName::Custom => "signup".to_owned(),
        },
        url: batch.url(),
        time_unix_ms: event.time.as_millisecond(),
        visitor: event.visitor_name(),
        user_agent: USER_AGENT.to_owned(),
        ..Event::default()
    });
    CollectRequest {
        site: batch.domain.clone(),
        events: events.collect(),
        sequence: batch.number,
    }
}
