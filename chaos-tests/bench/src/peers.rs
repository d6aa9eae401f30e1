//! Events per second of server CPU time in a ring of three, compared with three Kafka brokers that store the same events.
//!
//! The systems run one after the other. `KAFKA_JARS`, which `cargo xtask` sets, names the folder with Kafka's jars.

mod brokers;
mod java;
mod kafka;
mod producers;

use std::{iter, time::Duration};

use self::kafka::{KafkaCost, KafkaFixture};
use crate::{
    Figure, FigureGoal,
    beacons::{
        CpuSample,
        generator::{BeaconGenerator, LoadMode},
        traffic::{Traffic, domain, domains},
    },
    ring::{fixture::RingFixture, stream},
};

const SITES: usize = 1_000;
/// The number of partitions of the ring and of the topic.
const PARTITIONS: u64 = crate::beacons::PARTITIONS;
const BEACONS_WARM_UP: Duration = Duration::from_secs(5);
const BEACONS_DURATION: Duration = Duration::from_secs(15);
const BATCH: usize = 100;
/// The number of events in the measured batches.
const BATCHED_EVENTS: usize = 1_200_000;
/// The seed of the measured batches.
const SEED: u64 = 1;
/// The least number of single events that warm up the brokers.
const KAFKA_WARM_UP_SINGLE: u64 = 600_000;
/// The least number of batched events that warm up the brokers afterwards.
const KAFKA_WARM_UP_BATCHED: u64 = 3_600_000;
const DURABILITY: &str = "Ringtail acknowledges an event once two of three nodes have synced it to disk, and also enriches, \
    deduplicates and counts it. Kafka (acks=all, min.insync.replicas=2) acknowledges once all replicas in sync have it in \
    their page caches, so a power loss on all brokers can lose acknowledged events.";

/// The cost of one load in one system.
struct IngestCost {
    events: u64,
    events_per_second: f64,
    /// The CPU time of all servers per event in microseconds.
    micros: f64,
}

/// Runs the benchmark.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    // Fail before the first load if Kafka is missing.
    java::jars()?;
    let (single, mut traffic) = measure_beacons().await?;
    let batched = measure_batches().await?;

    let mut kafka = KafkaFixture::start().await?;
    let views = iter::repeat_with(|| traffic.next_view()).take(single.events as usize);
    let events = views.map(|view| (domain(view.site), view.to_event()));
    let kafka_single = kafka.measure(events, 1, KAFKA_WARM_UP_SINGLE).await?;
    let streams = stream::prepare(&domains(SITES), BATCH, BATCHED_EVENTS, SEED);
    let requests = streams.into_iter().flatten();
    let events = requests.flat_map(|request| iter::repeat(request.site).zip(request.events));
    let kafka_batched = kafka.measure(events, BATCH, KAFKA_WARM_UP_BATCHED).await?;
    let version = kafka.producers.version.clone();
    kafka.finish().await?;
    Ok(vec![
        figure("peers_kafka_single", &single, kafka_single, &version),
        figure("peers_kafka_100", &batched, kafka_batched, &version),
    ])
}

/// Returns the cost of single beacons in a fresh ring, and a source that repeats the measured events.
async fn measure_beacons() -> anyhow::Result<(IngestCost, Traffic)> {
    let ring = RingFixture::start(3, PARTITIONS).await?;
    ring.add_sites(&domains(SITES)).await?;
    let generator = BeaconGenerator::new(&ring.http_addresses(), SITES);
    generator.run(LoadMode::Closed, BEACONS_WARM_UP).await?;
    let traffic = generator.upcoming_traffic();
    let sample = CpuSample::take(LoadMode::Closed, &generator, BEACONS_DURATION, || {
        ring.processor_time()
    })
    .await?;
    ring.wait_for_counts(&generator.expected_counts()).await?;
    ring.shut_down().await?;
    let cost = IngestCost {
        events: sample.load.latency.len(),
        events_per_second: sample.load.per_second(),
        micros: sample.micros(),
    };
    Ok((cost, traffic))
}

/// Returns the cost of gRPC batches in a fresh ring.
async fn measure_batches() -> anyhow::Result<IngestCost> {
    let ring = RingFixture::start(3, PARTITIONS).await?;
    let (domains, mut expected) = (domains(SITES), Default::default());
    ring.add_sites(&domains).await?;
    let warm_up_events = BATCHED_EVENTS / 4;
    stream::load(
        &ring,
        &domains,
        BATCH,
        warm_up_events,
        SEED + 1,
        &mut expected,
    )
    .await?;
    let load = stream::load(&ring, &domains, BATCH, BATCHED_EVENTS, SEED, &mut expected).await?;
    ring.wait_for_counts(&expected).await?;
    ring.shut_down().await?;
    Ok(IngestCost {
        events: load.events,
        events_per_second: load.events_per_second,
        micros: load.micros(),
    })
}

/// Returns the ring's figure, whose goal is Kafka's result.
fn figure(name: &'static str, ring: &IngestCost, kafka: KafkaCost, version: &str) -> Figure {
    let per_cpu_second = |cost: &IngestCost| (1e6 / cost.micros).round();
    Figure::new(
        name,
        per_cpu_second(ring),
        "events per CPU-second, three nodes",
    )
    .goal(FigureGoal::AtLeast(per_cpu_second(&kafka.cost)))
    .detail("events", ring.events)
    .detail("events_per_second", ring.events_per_second.round())
    .detail("kafka_events_per_cpu_second", per_cpu_second(&kafka.cost))
    .detail(
        "kafka_events_per_second",
        kafka.cost.events_per_second.round(),
    )
    .detail("kafka_events_per_request", kafka.events_per_request)
    .detail("kafka_warm_up_cpu_us_per_event", kafka.warm_up_micros)
    .detail("kafka_version", version)
    .detail("durability", DURABILITY)
}
