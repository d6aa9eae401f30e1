//! A rolling restart at half the full load, which counts the requests that no node accepted.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use super::{
    beacons::GrpcBatchSender,
    fixed_rate::FixedRateLoad,
    fixture::RingFixture,
    stream::{domains, load},
};
use crate::{Figure, FigureGoal, probe};

const SITES: usize = 100;
const PARTITIONS: u64 = 16;
const BATCH: usize = 100;
/// The number of events used to determine the full load.
const FULL_EVENTS: usize = 200_000;

/// Runs the benchmark.
pub(crate) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let mut ring = RingFixture::start(3, PARTITIONS).await?;
    let domains = domains(SITES);
    ring.add_sites(&domains).await?;
    let mut expected = BTreeMap::new();
    let full = load(&ring, &domains, BATCH, FULL_EVENTS, 1, &mut expected).await?;
    let half = full.events_per_second / 2.0;
    let grpc = ring.grpc_addresses();
    let new_sender = || GrpcBatchSender::new(&grpc, ring.token(), domains.clone(), BATCH);
    let counting = new_sender()?;
    let steady_load =
        FixedRateLoad::start(new_sender()?, Duration::from_secs_f64(BATCH as f64 / half));
    let started = Instant::now();
    let mut stops = Vec::new();
    for member in ring.up() {
        let stopping = Instant::now();
        ring.terminate(member).await?;
        stops.push(stopping.elapsed().as_secs_f64());
        ring.restart(member).await?;
        ring.wait_until_converged().await?;
    }
    let took = started.elapsed().as_secs_f64();
    let outcome = steady_load.finish().await?;
    if outcome.failed.is_empty() {
        for (domain, events) in counting.expected(outcome.accepted) {
            *expected.entry(domain).or_default() += events;
        }
        for member in ring.up() {
            for (domain, events) in &expected {
                ring.wait_for_count(member, domain, *events).await?;
            }
        }
    }
    ring.shut_down().await?;
    Ok(vec![
        Figure::new("ring_roll", outcome.failed.len() as f64, "failed requests")
            .goal(FigureGoal::AtMost(0.0))
            .detail("taken", outcome.accepted)
            .detail("taken_by_a_second_node", outcome.failed_over)
            .detail("events_per_second", half)
            .detail("p50_ms", probe::milliseconds(&outcome.latency, 0.5))
            .detail("p99_ms", probe::milliseconds(&outcome.latency, 0.99))
            .detail("slowest_ms", outcome.latency.max() as f64 / 1000.0)
            .detail("stops_s", stops)
            .detail("whole_s", took)
            .detail(
                "reasons",
                outcome.failed.into_iter().take(3).collect::<Vec<_>>(),
            ),
    ])
}
