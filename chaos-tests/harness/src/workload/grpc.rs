//! Sends the batches of one site through the Rust client, and records the outcomes that it reports.
//!
//! The client forms its own batches and retries all of them, so `is_retried` has no effect here.

use std::{collections::HashMap, sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use parking_lot::Mutex;
use ringtail_client::{Client, DropCause, Event};
use tokio::{sync::mpsc::Receiver, task::spawn_blocking};

use super::{NodeEndpoint, PlannedEvent, PlannedEventName, WorkloadBatch, driver::DriverContext};
use crate::client::{BatchResponse, USER_AGENT};

/// The client's delays are short, so that batches are in flight during most faults.
const BATCH_DELAY: Duration = Duration::from_millis(5);
const RETRY_DELAY_MAX: Duration = Duration::from_millis(200);
/// This is below the driver's own time limit, so that a failure includes the client's last error.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(55);

/// Sends until the channel is closed and all events have an outcome.
pub(super) async fn send_all(
    mut context: DriverContext,
    mut batches: Receiver<WorkloadBatch>,
) -> anyhow::Result<()> {
    let Some(first) = batches.recv().await else {
        return Ok(());
    };
    let outcomes = Arc::new(Mutex::new(Outcomes {
        context: context.clone(),
        pending: HashMap::new(),
        positions: HashMap::new(),
        problems: Vec::new(),
    }));
    let (stored, dropped) = (Arc::clone(&outcomes), Arc::clone(&outcomes));
    let client = Client::builder(&first.domain, [address(&context.endpoint(0).await?)])
        .key(context.key(&first)?)
        .gzip(true)
        .batch_delay(BATCH_DELAY)
        .retry_delay_max(RETRY_DELAY_MAX)
        .drop_timeout(Duration::ZERO)
        .on_stored(move |event, _| stored.lock().record(event, None))
        .on_dropped(move |event, cause| dropped.lock().record(event, Some(cause)))
        .start()?;
    let client = Arc::new(client);
    let sending = async {
        send(&client, &outcomes, first)?;
        while let Some(batch) = batches.recv().await {
            send(&client, &outcomes, batch)?;
        }
        let client = Arc::clone(&client);
        anyhow::Ok(spawn_blocking(move || client.close(CLOSE_TIMEOUT)).await??)
    };
    tokio::select! {
        sent = sending => sent?,
        followed = follow_nodes(&client, &mut context) => followed?,
    }
    let Outcomes {
        pending, problems, ..
    } = &*outcomes.lock();
    ensure!(problems.is_empty(), "the client failed: {problems:?}");
    ensure!(
        pending.is_empty(),
        "the client did not report all events of {} batches",
        pending.len()
    );
    Ok(())
}

/// Gives the client the addresses of the running nodes whenever they change. Returns only on an error.
async fn follow_nodes(client: &Client, context: &mut DriverContext) -> anyhow::Result<()> {
    loop {
        client.set_nodes(context.endpoints.borrow_and_update().iter().map(address))?;
        context
            .endpoints
            .changed()
            .await
            .context("the run has ended")?;
    }
}

fn address(endpoint: &NodeEndpoint) -> String {
    format!("http://{}", endpoint.grpc)
}

fn send(
    client: &Client,
    outcomes: &Mutex<Outcomes>,
    batch: WorkloadBatch,
) -> Result<(), DropCause> {
    let events: Vec<_> = batch.events.iter().map(|it| event(&batch, it)).collect();
    outcomes.lock().record_attempt(batch);
    events.into_iter().try_for_each(|event| client.send(event))
}

fn event(batch: &WorkloadBatch, event: &PlannedEvent) -> Event {
    let mut sent = Event {
        id: event.id.as_bytes().to_vec(),
        name: match event.name {
            PlannedEventName::Pageview => "pageview".to_owned(),
            PlannedEventName::Custom => "purchase".to_owned(),
        },
        url: batch.url(),
        time_unix_ms: event.time.as_millisecond(),
        visitor: event.visitor_name(),
        user_agent: USER_AGENT.to_owned(),
        ..Event::default()
    };
    if let Some(order) = event.order() {
        (sent.order_id, sent.user_id) = (order.id, order.user);
        let revenue = sent.revenue.get_or_insert_default();
        (revenue.amount, revenue.currency) = (order.amount.to_string(), "USD".to_owned());
    }
    sent
}

/// Collects the outcomes of single events. A batch stays unknown in the ledger until all its events have one.
struct Outcomes {
    context: DriverContext,
    /// The batches without a complete response, by number.
    pending: HashMap<u64, (WorkloadBatch, BatchResponse)>,
    /// The batch number and the position of each event without an outcome, by id.
    positions: HashMap<Vec<u8>, (u64, usize)>,
    /// The reports that a correct client never makes in this workload.
    problems: Vec<String>,
}

impl Outcomes {
    /// Records a batch before the client gets it.
    fn record_attempt(&mut self, batch: WorkloadBatch) {
        self.context.ledger.lock().record_attempt(&batch);
        for (position, event) in batch.events.iter().enumerate() {
            self.positions
                .insert(event.id.as_bytes().to_vec(), (batch.number, position));
        }
        let response = BatchResponse {
            accepted: 0,
            duplicate: 0,
            dropped: Vec::new(),
        };
        self.pending.insert(batch.number, (batch, response));
    }

    fn record(&mut self, event: &Event, cause: Option<&DropCause>) {
        let place = self.positions.remove(&event.id);
        let pending =
            place.and_then(|(number, position)| Some((self.pending.get_mut(&number)?, position)));
        let Some(((batch, response), position)) = pending else {
            return self
                .problems
                .push(format!("an event of {} was reported twice", event.url));
        };
        match cause {
            None => response.accepted += 1,
            Some(DropCause::Rejected { reason, .. }) => {
                response.dropped.push((position, reason.clone()))
            }
            Some(cause) => return self.problems.push(format!("{}: {cause}", event.url)),
        }
        if response.accepted + response.dropped.len() as u64 == batch.events.len() as u64 {
            self.context.record_response(batch, response);
            let number = batch.number;
            self.pending.remove(&number);
        }
    }
}
