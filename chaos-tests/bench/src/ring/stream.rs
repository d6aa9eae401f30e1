//! Throughput of the gRPC stream into three nodes in events durable on a quorum, and the CPU cost per event over all
//! nodes, compared with a ring of one.

use std::{collections::BTreeMap, time::Instant};

use futures::future::try_join_all;
use ringtail_proto::wire::v1::CollectRequest;

use super::fixture::RingFixture;
use crate::{
    Figure,
    load::{BatchGenerator, Zipf, send_closed},
    probe,
};

const SITES: usize = 1_000;
const PARTITIONS: u64 = 16;
/// The number of streams, spread round-robin over the nodes.
const STREAMS: u64 = 6;
/// The approximate number of events per load. They are prepared before the clock starts.
const EVENTS: usize = 400_000;

/// The measurements of one load.
pub(crate) struct RingThroughput {
    pub(crate) events_per_second: f64,
    /// Server CPU time per event in microseconds, by member.
    micros: Vec<f64>,
    latency_p99_ms: f64,
    pub(crate) events: u64,
    /// The number of batches that were spooled because their partition had no leader at the time.
    spooled: u64,
}

impl RingThroughput {
    /// Returns the CPU time of all nodes per event in microseconds.
    pub(crate) fn micros(&self) -> f64 {
        self.micros.iter().sum()
    }
}

/// Runs the benchmark.
pub(crate) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let alone = loads(1).await?;
    let ring = loads(3).await?;
    let mut figures = Vec::new();
    let names = [
        ("ring_stream_100", "ring_stream_100_cpu"),
        ("ring_stream_1000", "ring_stream_1000_cpu"),
    ];
    for ((name, cpu_name), (alone, ring)) in names.into_iter().zip(alone.iter().zip(&ring)) {
        figures.push(
            Figure::new(
                name,
                ring.events_per_second,
                "events/s durable on a majority",
            )
            .detail("events", ring.events)
            .detail("ring_of_one_events_per_second", alone.events_per_second)
            .detail(
                "part_of_ring_of_one",
                ring.events_per_second / alone.events_per_second,
            )
            .detail("ack_p99_ms", ring.latency_p99_ms)
            .detail("batches_spooled", ring.spooled),
        );
        figures.push(
            Figure::new(cpu_name, ring.micros(), "server CPU µs/event, three nodes")
                .detail("by_node", ring.micros.clone())
                .detail("events_per_cpu_second", 1e6 / ring.micros())
                .detail("ring_of_one", alone.micros())
                .detail("times_ring_of_one", ring.micros() / alone.micros()),
        );
    }
    Ok(figures)
}

/// Sends batches of 100 and then batches of 1,000 to a fresh ring.
async fn loads(nodes: usize) -> anyhow::Result<Vec<RingThroughput>> {
    let ring = RingFixture::start(nodes, PARTITIONS).await?;
    let domains = domains(SITES);
    ring.add_sites(&domains).await?;
    let mut expected = BTreeMap::new();
    let mut loads = Vec::new();
    for (seed, batch) in [(1, 100), (2, 1_000)] {
        loads.push(load(&ring, &domains, batch, EVENTS, seed, &mut expected).await?);
    }
    // Each node must count each event once, including those received by other nodes.
    for member in ring.up() {
        for (domain, events) in &expected {
            ring.wait_for_count(member, domain, *events).await?;
        }
    }
    ring.shut_down().await?;
    Ok(loads)
}

/// Returns the domains of `sites` sites.
pub(super) fn domains(sites: usize) -> Vec<String> {
    (0..sites)
        .map(|site| format!("site-{site}.example"))
        .collect()
}

/// Returns the batches of each stream, with about `events` events in total. Equal seeds give equal events.
pub(crate) fn prepare(
    domains: &[String],
    batch: usize,
    events: usize,
    seed: u64,
) -> Vec<Vec<CollectRequest>> {
    let batches = events / batch / STREAMS as usize;
    let mut streams: Vec<Vec<CollectRequest>> = Vec::new();
    for stream in 0..STREAMS {
        let seed = seed * STREAMS + stream;
        let mut zipf = Zipf::new(domains.len(), seed);
        let mut generator = BatchGenerator::new(seed);
        let mut prepared = Vec::with_capacity(batches);
        for _ in 0..batches {
            if let Some(domain) = domains.get(zipf.next()) {
                prepared.push(generator.next(domain, batch));
            }
        }
        streams.push(prepared);
    }
    streams
}

/// Sends about `events` events as fast as they are acknowledged, and waits until they are applied everywhere.
pub(crate) async fn load(
    ring: &RingFixture,
    domains: &[String],
    batch: usize,
    events: usize,
    seed: u64,
    expected: &mut BTreeMap<String, u64>,
) -> anyhow::Result<RingThroughput> {
    let streams = prepare(domains, batch, events, seed);
    let mut sent = 0;
    for request in streams.iter().flatten() {
        *expected.entry(request.site.clone()).or_default() += batch as u64;
        sent += batch as u64;
    }
    ring.wait_until_idle().await?;
    let grpc = ring.grpc_addresses();
    let (before, started) = (ring.processor_times()?, Instant::now());
    let sending = streams
        .into_iter()
        .zip(grpc.iter().cycle())
        .map(|(batches, grpc)| {
            let (grpc, token) = (grpc.clone(), ring.token().to_owned());
            tokio::spawn(async move { send_closed(&grpc, &token, batches).await })
        });
    let mut latency = probe::microseconds();
    let mut spooled = 0;
    for stream in try_join_all(sending).await? {
        let stream = stream?;
        spooled += stream.pending;
        latency.add(&stream.latency)?;
    }
    let took = started.elapsed().as_secs_f64();
    ring.wait_until_idle().await?;
    let after = ring.processor_times()?;
    let micros = after.iter().zip(&before);
    let micros = micros.map(|(after, before)| (*after - *before).as_secs_f64() * 1e6 / sent as f64);
    Ok(RingThroughput {
        events_per_second: sent as f64 / took,
        micros: micros.collect(),
        latency_p99_ms: probe::milliseconds(&latency, 0.99),
        events: sent,
        spooled,
    })
}
