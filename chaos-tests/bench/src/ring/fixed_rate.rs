//! A fixed-rate load of single requests. Like a proxy or a tracker, it tries one node after another until one accepts.
//! A request that no node accepts has failed.

use std::{
    future::Future,
    sync::Arc,
    time::{Duration, Instant},
};

use anyhow::ensure;
use hdrhistogram::Histogram;
use parking_lot::Mutex;
use tokio::{
    sync::{Semaphore, watch},
    task::JoinHandle,
    time::{MissedTickBehavior, interval, sleep, timeout},
};

use crate::probe::{microseconds, record};

/// After this time the request is retried on the next node.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
/// A request that no node accepts within this time has failed.
const ACCEPT_TIMEOUT: Duration = Duration::from_secs(15);
/// The pause after all nodes have rejected a request.
const ROUND_PAUSE: Duration = Duration::from_millis(20);
/// The maximum number of requests in flight. A load that reaches it is no longer steady, and the benchmark fails.
const IN_FLIGHT_MAX: usize = 4_096;

/// Creates requests and sends them to nodes.
pub(super) trait RequestSender: Send + Sync + 'static {
    /// The request type. The same request is retried on each node.
    type Request: Send + Sync + 'static;

    /// Returns the number of nodes.
    fn nodes(&self) -> usize;
    /// Creates the request with this number.
    fn make_request(&self, number: u64) -> Self::Request;
    /// Sends the request to one node. Fails if the node does not accept it.
    fn try_send(
        &self,
        node: usize,
        request: &Self::Request,
    ) -> impl Future<Output = anyhow::Result<()>> + Send;
}

/// The results of the requests.
#[derive(Debug)]
pub(super) struct FixedRateOutcome {
    pub(super) accepted: u64,
    /// The number of requests accepted only after a retry.
    pub(super) failed_over: u64,
    /// The last error of each request that no node accepted.
    pub(super) failed: Vec<String>,
    /// The time from when a request was due until it was accepted.
    pub(super) latency: Histogram<u64>,
}

impl FixedRateOutcome {
    fn new() -> Self {
        Self {
            accepted: 0,
            failed_over: 0,
            failed: Vec::new(),
            latency: microseconds(),
        }
    }
}

/// A running fixed-rate load.
pub(super) struct FixedRateLoad {
    stop: watch::Sender<bool>,
    sender: JoinHandle<anyhow::Result<()>>,
    outcome: Arc<Mutex<FixedRateOutcome>>,
    slots: Arc<Semaphore>,
}

impl FixedRateLoad {
    /// Starts sending one request every `pause`.
    pub(super) fn start(request_sender: impl RequestSender, pause: Duration) -> Self {
        let (stop, stopped) = watch::channel(false);
        let outcome = Arc::new(Mutex::new(FixedRateOutcome::new()));
        let slots = Arc::new(Semaphore::new(IN_FLIGHT_MAX));
        let sending = send(
            Arc::new(request_sender),
            pause,
            stopped,
            outcome.clone(),
            slots.clone(),
        );
        Self {
            stop,
            sender: tokio::spawn(sending),
            outcome,
            slots,
        }
    }

    /// Returns the results since the last call and resets them.
    pub(super) fn take_outcome(&self) -> FixedRateOutcome {
        std::mem::replace(&mut self.outcome.lock(), FixedRateOutcome::new())
    }

    /// Stops the load and waits until every request is accepted or has failed.
    pub(super) async fn finish(self) -> anyhow::Result<FixedRateOutcome> {
        self.stop.send_replace(true);
        self.sender.await??;
        let all = u32::try_from(IN_FLIGHT_MAX)?;
        drop(self.slots.acquire_many(all).await?);
        let outcome = std::mem::replace(&mut *self.outcome.lock(), FixedRateOutcome::new());
        Ok(outcome)
    }
}

async fn send(
    request_sender: Arc<impl RequestSender>,
    pause: Duration,
    mut stopped: watch::Receiver<bool>,
    outcome: Arc<Mutex<FixedRateOutcome>>,
    slots: Arc<Semaphore>,
) -> anyhow::Result<()> {
    let mut ticks = interval(pause);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Burst);
    for number in 0.. {
        let due = tokio::select! {
            due = ticks.tick() => due.into_std(),
            _ = stopped.changed() => return Ok(()),
        };
        let slot = slots.clone().try_acquire_owned();
        ensure!(
            slot.is_ok(),
            "{IN_FLIGHT_MAX} requests are waiting for a response"
        );
        let (request_sender, outcome) = (request_sender.clone(), outcome.clone());
        tokio::spawn(async move {
            let request = request_sender.make_request(number);
            let result = send_with_failover(&*request_sender, number, &request).await;
            let mut outcome = outcome.lock();
            match result {
                Ok(attempts) => {
                    outcome.accepted += 1;
                    outcome.failed_over += u64::from(attempts > 1);
                    record(&mut outcome.latency, due.elapsed());
                }
                Err(error) => outcome.failed.push(format!("{error:#}")),
            }
            drop(slot);
        });
    }
    Ok(())
}

/// Tries the nodes in turn until one accepts the request, and returns the number of attempts.
async fn send_with_failover<D: RequestSender>(
    request_sender: &D,
    number: u64,
    request: &D::Request,
) -> anyhow::Result<usize> {
    let started = Instant::now();
    let nodes = request_sender.nodes();
    let first = (number % nodes as u64) as usize;
    for attempt in 0.. {
        let result = timeout(
            RESPONSE_TIMEOUT,
            request_sender.try_send((first + attempt) % nodes, request),
        )
        .await;
        let error = match result {
            Ok(Ok(())) => return Ok(attempt + 1),
            Ok(Err(error)) => error,
            Err(late) => late.into(),
        };
        if started.elapsed() > ACCEPT_TIMEOUT {
            return Err(error);
        }
        if (attempt + 1) % nodes == 0 {
            sleep(ROUND_PAUSE).await;
        }
    }
    unreachable!("the loop ends only on success or timeout")
}

#[cfg(test)]
mod tests {
    use anyhow::bail;

    use super::*;

    /// Two nodes, the first of which rejects everything.
    struct FirstNodeRejects;

    impl RequestSender for FirstNodeRejects {
        type Request = u64;

        fn nodes(&self) -> usize {
            2
        }

        fn make_request(&self, number: u64) -> u64 {
            number
        }

        async fn try_send(&self, node: usize, _: &u64) -> anyhow::Result<()> {
            if node == 0 {
                bail!("closed");
            }
            Ok(())
        }
    }

    #[tokio::test]
    async fn request_rejected_by_one_node_is_accepted_by_another() {
        let steady_load = FixedRateLoad::start(FirstNodeRejects, Duration::from_millis(1));
        while steady_load.outcome.lock().accepted < 10 {
            tokio::task::yield_now().await;
        }
        let outcome = steady_load.finish().await.expect("the load ends");
        assert_eq!(outcome.failed, Vec::<String>::new());
        assert!(outcome.accepted >= 10, "{outcome:?}");
        // Every second request starts with the rejecting node.
        assert!(
            outcome.failed_over.abs_diff(outcome.accepted / 2) <= 1,
            "{outcome:?}"
        );
    }
}
