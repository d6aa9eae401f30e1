//! Throughput, CPU cost per event and acknowledgement latency of a stream with three replicas.

use std::time::Duration;

use bytes::Bytes;
use futures::future::try_join_all;
use hdrhistogram::Histogram;

use super::{
    load::send,
    servers::{NatsCluster, NatsSyncMode, can_always_sync, program},
};
use crate::{Figure, probe};

/// The size of one event.
const EVENT_BYTES: usize = 300;
/// The duration of one load.
const DURATION: Duration = Duration::from_secs(5);

/// The measurements of one load.
struct NatsThroughput {
    events_per_second: f64,
    micros: f64,
    latency: Histogram<u64>,
}

/// Runs the benchmark with one event per message, and then with a hundred.
pub(crate) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let (_, version) = program().await?;
    let mut figures = Vec::new();
    if can_always_sync().await? {
        let names = [
            ["nats_always", "nats_always_cpu", "nats_always_ack"],
            [
                "nats_always_100",
                "nats_always_100_cpu",
                "nats_always_100_ack",
            ],
        ];
        figures.extend(run(NatsSyncMode::Always, names, &version).await?);
    }
    let names = [
        ["nats_default", "nats_default_cpu", "nats_default_ack"],
        [
            "nats_default_100",
            "nats_default_100_cpu",
            "nats_default_100_ack",
        ],
    ];
    figures.extend(run(NatsSyncMode::Default, names, &version).await?);
    Ok(figures)
}

async fn run(
    sync: NatsSyncMode,
    names: [[&'static str; 3]; 2],
    version: &str,
) -> anyhow::Result<Vec<Figure>> {
    let servers = NatsCluster::start(sync).await?;
    let raw = probe::sync_latency(servers.folder.path(), 500)?;
    let mut figures = Vec::new();
    for ([rate, cpu, ack], batch) in names.into_iter().zip([1, 100]) {
        let full = load(&servers, batch, None).await?;
        let fifth = load(&servers, batch, Some(full.events_per_second / 5.0)).await?;
        figures.extend([
            Figure::new(rate, full.events_per_second, "events/s on a majority")
                .detail("events_in_a_message", batch)
                .detail("sync", format!("{sync:?}"))
                .detail("server", version),
            Figure::new(cpu, full.micros, "server CPU µs/event, three servers")
                .detail("events_per_cpu_second", 1e6 / full.micros),
            Figure::new(ack, probe::milliseconds(&fifth.latency, 0.5), "ms, p50")
                .detail("p99_ms", probe::milliseconds(&fifth.latency, 0.99))
                .detail("full_load_p99_ms", probe::milliseconds(&full.latency, 0.99))
                .detail("raw_sync_p50_ms", probe::milliseconds(&raw, 0.5))
                .detail("messages", fifth.latency.len()),
        ]);
    }
    servers.shut_down().await?;
    Ok(figures)
}

/// Sends over one connection per server, at full speed or at `rate` events per second.
async fn load(
    servers: &NatsCluster,
    batch: usize,
    rate: Option<f64>,
) -> anyhow::Result<NatsThroughput> {
    servers.wait_until_idle().await?;
    let payload = Bytes::from(vec![b'e'; EVENT_BYTES * batch]);
    let before = servers.processor_time()?;
    let up = servers.up();
    let pause = rate.map(|rate| Duration::from_secs_f64((batch * up.len()) as f64 / rate));
    let sending = up
        .into_iter()
        .map(|address| tokio::spawn(send(address, payload.clone(), DURATION, pause)));
    let mut latency = probe::microseconds();
    let (mut messages, mut took) = (0, 0.0);
    for sent in try_join_all(sending).await? {
        let sent = sent?;
        latency.add(&sent.latency)?;
        messages += sent.messages;
        took = f64::max(took, sent.took.as_secs_f64());
    }
    servers.wait_until_idle().await?;
    let used = servers.processor_time()? - before;
    let events = messages as f64 * batch as f64;
    Ok(NatsThroughput {
        events_per_second: events / took,
        micros: used.as_secs_f64() * 1e6 / events,
        latency,
    })
}
