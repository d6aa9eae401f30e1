//! An open-loop driver that sends a plan at a fixed rate, regardless of how the nodes respond.

use std::{collections::HashMap, sync::Arc, time::Duration};

use anyhow::Context;
use parking_lot::Mutex;
use tokio::{
    sync::{Semaphore, mpsc, watch},
    task::JoinHandle,
    time::{Instant, MissedTickBehavior, interval, sleep, timeout},
};

use super::{EventLedger, WorkloadBatch, WorkloadGenerator, WorkloadOptions, grpc};
use crate::client::TestClient;

/// The maximum number of requests in flight.
const IN_FLIGHT_MAX: usize = 256;
/// The delay between two attempts of one batch.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// The maximum time for a retried batch to be acknowledged while a node is up.
const ACK_TIMEOUT: Duration = Duration::from_secs(60);

/// The addresses and incarnation of a running node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeEndpoint {
    /// The HTTP address.
    pub http: String,
    /// The gRPC address.
    pub grpc: String,
    /// The number of this start, counted across all nodes.
    pub incarnation: u32,
}

/// Options for sending a workload.
#[derive(Clone, Debug)]
pub struct WorkloadDriverOptions {
    /// The options of the batch generator.
    pub plan: WorkloadOptions,
    /// A write key for each domain.
    pub keys: HashMap<String, String>,
    /// The number of batches started per second.
    pub batches_per_second: u32,
    /// The domain whose batches are sent over the gRPC stream, which uses a single key.
    pub grpc_domain: String,
}

/// The running clients of a workload.
#[derive(Debug)]
pub struct WorkloadDriver {
    ledger: Arc<Mutex<EventLedger>>,
    stop: watch::Sender<bool>,
    pause: watch::Sender<bool>,
    progress: watch::Receiver<u64>,
    task: JoinHandle<anyhow::Result<()>>,
}

/// The state that all client tasks share.
#[derive(Clone)]
pub(super) struct DriverContext {
    pub(super) ledger: Arc<Mutex<EventLedger>>,
    pub(super) endpoints: watch::Receiver<Vec<NodeEndpoint>>,
    pub(super) keys: Arc<HashMap<String, String>>,
    progress: Arc<watch::Sender<u64>>,
}

impl DriverContext {
    /// Waits for a running node and returns it. Successive values of `attempt` rotate through the nodes.
    pub(super) async fn endpoint(&self, attempt: u64) -> anyhow::Result<NodeEndpoint> {
        let mut endpoints = self.endpoints.clone();
        let up = endpoints
            .wait_for(|up| !up.is_empty())
            .await
            .context("the run has ended")?;
        let index = usize::try_from(attempt)? % up.len();
        up.get(index).cloned().context("the index is out of range")
    }

    /// Waits until any node starts with a later incarnation.
    async fn wait_for_restart_after(&self, incarnation: u32) -> anyhow::Result<()> {
        let mut endpoints = self.endpoints.clone();
        let is_later = |up: &Vec<NodeEndpoint>| up.iter().any(|now| now.incarnation > incarnation);
        endpoints
            .wait_for(is_later)
            .await
            .map(drop)
            .context("the run has ended")
    }

    pub(super) fn key(&self, batch: &WorkloadBatch) -> anyhow::Result<&str> {
        let key = self.keys.get(&batch.domain);
        key.map(String::as_str)
            .with_context(|| format!("no key for {}", batch.domain))
    }

    pub(super) fn record_response(
        &self,
        batch: &WorkloadBatch,
        response: &crate::client::BatchResponse,
    ) {
        let mut ledger = self.ledger.lock();
        ledger.record_response(batch, response);
        self.progress.send_replace(ledger.acknowledged_batches());
    }
}

impl WorkloadDriver {
    /// Starts sending to the running nodes.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be created.
    pub fn start(
        options: WorkloadDriverOptions,
        endpoints: watch::Receiver<Vec<NodeEndpoint>>,
    ) -> anyhow::Result<Self> {
        let client = TestClient::new()?;
        let ledger = Arc::new(Mutex::new(EventLedger::default()));
        let (stop, stopped) = watch::channel(false);
        let (progress, progress_seen) = watch::channel(0);
        let context = DriverContext {
            ledger: ledger.clone(),
            endpoints,
            keys: Arc::new(options.keys.clone()),
            progress: Arc::new(progress),
        };
        let (pause, paused) = watch::channel(false);
        let task = tokio::spawn(send_all(options, client, context, stopped, paused));
        Ok(Self {
            ledger,
            stop,
            pause,
            progress: progress_seen,
            task,
        })
    }

    /// Pauses or resumes the start of new batches.
    pub fn set_paused(&self, is_paused: bool) {
        self.pause.send_replace(is_paused);
    }

    /// Returns the clients' ledger.
    #[must_use]
    pub fn ledger(&self) -> &Arc<Mutex<EventLedger>> {
        &self.ledger
    }

    /// Waits until `batches` more batches are acknowledged.
    ///
    /// # Errors
    /// Fails after one minute.
    pub async fn wait_for_acknowledgements(&mut self, batches: u64) -> anyhow::Result<()> {
        let goal = *self.progress.borrow() + batches;
        timeout(ACK_TIMEOUT, self.progress.wait_for(|now| *now >= goal))
            .await
            .context("batches are no longer being acknowledged")?
            .context("the clients have ended")?;
        Ok(())
    }

    /// Stops sending new batches and waits until every retried batch has a response. A node must be up.
    ///
    /// # Errors
    /// Fails if a retried batch gets no response in time.
    pub async fn finish(self) -> anyhow::Result<Arc<Mutex<EventLedger>>> {
        self.stop.send_replace(true);
        timeout(ACK_TIMEOUT, self.task)
            .await
            .context("a retried batch got no response")???;
        Ok(self.ledger)
    }
}

async fn send_all(
    options: WorkloadDriverOptions,
    client: TestClient,
    context: DriverContext,
    mut stopped: watch::Receiver<bool>,
    paused: watch::Receiver<bool>,
) -> anyhow::Result<()> {
    let slots = Arc::new(Semaphore::new(IN_FLIGHT_MAX));
    let (to_stream, stream_batches) = mpsc::channel(IN_FLIGHT_MAX);
    let stream = tokio::spawn(grpc::send_all(context.clone(), stream_batches));
    let mut requests = tokio::task::JoinSet::new();
    let mut ticks = interval(Duration::from_secs(1) / options.batches_per_second);
    // Open loop: a slow node does not reduce the request rate.
    ticks.set_missed_tick_behavior(MissedTickBehavior::Burst);
    for batch in WorkloadGenerator::new(options.plan) {
        let due = async {
            ticks.tick().await;
            while *paused.borrow() {
                ticks.tick().await;
            }
        };
        tokio::select! {
            () = due => {}
            _ = stopped.wait_for(|stop| *stop) => break,
        }
        if batch.domain == options.grpc_domain {
            to_stream
                .send(batch)
                .await
                .context("the stream's client has ended")?;
            continue;
        }
        let slot = slots.clone().acquire_owned().await?;
        let (client, context, stopped) = (client.clone(), context.clone(), stopped.clone());
        requests.spawn(async move {
            let sent = send(&client, &context, &batch, stopped).await;
            drop(slot);
            sent
        });
    }
    drop(to_stream);
    while let Some(sent) = requests.join_next().await {
        sent??;
    }
    stream.await?
}

/// Sends one batch until it gets a response or the client gives up.
async fn send(
    client: &TestClient,
    context: &DriverContext,
    batch: &WorkloadBatch,
    mut stopped: watch::Receiver<bool>,
) -> anyhow::Result<()> {
    let key = context.key(batch)?;
    let Some(incarnation) = send_with_retries(client, context, batch, key).await? else {
        return Ok(());
    };
    if batch.loses_response {
        // A client that lost the response sends the batch again, after a restart if one happens.
        tokio::select! {
            later = context.wait_for_restart_after(incarnation) => later?,
            _ = stopped.wait_for(|stop| *stop) => {}
        }
        send_with_retries(client, context, batch, key).await?;
    }
    Ok(())
}

/// Returns the incarnation of the node that responded, or `None` if the client gave up.
async fn send_with_retries(
    client: &TestClient,
    context: &DriverContext,
    batch: &WorkloadBatch,
    key: &str,
) -> anyhow::Result<Option<u32>> {
    let started = Instant::now();
    let mut attempt = batch.number;
    loop {
        let endpoint = context.endpoint(attempt).await?;
        attempt += 1;
        context.ledger.lock().record_attempt(batch);
        match client.send(&endpoint.http, key, batch).await {
            Ok(response) => {
                context.record_response(batch, &response);
                return Ok(Some(endpoint.incarnation));
            }
            Err(_) if !batch.is_retried => return Ok(None),
            Err(error) if started.elapsed() > 2 * ACK_TIMEOUT => {
                return Err(error.context(format!("batch {} got no response", batch.number)));
            }
            Err(_) => sleep(RETRY_INTERVAL).await,
        }
    }
}
