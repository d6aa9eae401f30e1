//! Publishes messages and records when a majority acknowledges each.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use bytes::Bytes;
use hdrhistogram::Histogram;
use tokio::{
    sync::Semaphore,
    task::JoinSet,
    time::{MissedTickBehavior, interval},
};

use super::servers::{STREAM, connect};
use crate::probe::{microseconds, record};

/// The maximum number of unacknowledged messages on one connection.
const IN_FLIGHT_MAX: usize = 512;

/// The message count, duration and latencies of a load.
pub(super) struct NatsLoadResult {
    pub(super) messages: u64,
    pub(super) took: Duration,
    pub(super) latency: Histogram<u64>,
}

/// Sends for `duration`, either as fast as acknowledgements return or one message every `pause`.
pub(super) async fn send(
    address: String,
    payload: Bytes,
    duration: Duration,
    pause: Option<Duration>,
) -> anyhow::Result<NatsLoadResult> {
    let stream = connect(&address).await?;
    let slots = Arc::new(Semaphore::new(IN_FLIGHT_MAX));
    let mut ticks = pause.map(|pause| {
        let mut ticks = interval(pause);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Burst);
        ticks
    });
    let mut acknowledged = JoinSet::new();
    let started = Instant::now();
    while started.elapsed() < duration {
        let (slot, due) = match &mut ticks {
            Some(ticks) => (None, ticks.tick().await.into_std()),
            None => (Some(slots.clone().acquire_owned().await?), Instant::now()),
        };
        let acknowledgement = stream.publish(STREAM, payload.clone()).await?;
        acknowledged.spawn(async move {
            acknowledgement.await?;
            drop(slot);
            anyhow::Ok(due.elapsed())
        });
    }
    let mut latency = microseconds();
    while let Some(took) = acknowledged.join_next().await {
        record(&mut latency, took??);
    }
    Ok(NatsLoadResult {
        messages: latency.len(),
        took: started.elapsed(),
        latency,
    })
}
