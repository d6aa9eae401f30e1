//! The size and CPU cost of the archive, and the cost of reprocessing while a site is under load.

use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use futures::future::try_join_all;
use hdrhistogram::Histogram;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::{
    Figure, FigureGoal,
    fixture::NodeFixture,
    load::{BatchGenerator, send_closed, send_open},
    probe,
};

const SITES: usize = 20;
const BATCH: usize = 100;
/// The number of batches per site.
const BATCHES: usize = 500;
pub(super) const EVENTS_PER_SITE: u64 = (BATCHES * BATCH) as u64;
pub(super) const EVENTS: u64 = SITES as u64 * EVENTS_PER_SITE;
/// The interval between batches while the node is measured under load (5,000 events/s).
const PAUSE: Duration = Duration::from_millis(20);
/// The number of batches in one round of that load.
const ROUND: usize = 100;
/// The number of baseline rounds before reprocessing starts.
const ROUNDS_BEFORE: usize = 6;
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const WAIT_TIMEOUT: Duration = Duration::from_secs(600);

/// Archives a million events and then reprocesses all of them.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let (fixture, domains) = filled_node().await?;
    let mut figures = measure_archiving(&fixture).await?;
    figures.extend(reprocess(&fixture, &domains).await?);
    fixture.shut_down().await?;
    Ok(figures)
}

/// Starts a node with an archive, and returns it with the domains of its sites once they have all their events.
pub(super) async fn filled_node() -> anyhow::Result<(NodeFixture, Vec<String>)> {
    let archived = [
        ("RINGTAIL_ARCHIVE", "own"),
        ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
    ];
    let fixture = NodeFixture::start_with(&archived).await?;
    let domains: Vec<String> = (0..SITES)
        .map(|site| format!("site-{site}.example"))
        .collect();
    fixture.add_sites(&domains).await?;
    fill(&fixture, &domains).await?;
    Ok((fixture, domains))
}

async fn fill(fixture: &NodeFixture, domains: &[String]) -> anyhow::Result<()> {
    let sending = domains.iter().enumerate().map(|(site, domain)| async move {
        let mut batches = BatchGenerator::new(site as u64);
        let batches = (0..BATCHES).map(|_| batches.next(domain, BATCH)).collect();
        send_closed(&fixture.node.grpc, &fixture.token, batches).await
    });
    try_join_all(sending).await?;
    for domain in domains {
        fixture.wait_for_events(domain, EVENTS_PER_SITE).await?;
    }
    Ok(())
}

/// Archives all events and measures the archive's size and CPU cost.
async fn measure_archiving(fixture: &NodeFixture) -> anyhow::Result<Vec<Figure>> {
    let (started, before) = (Instant::now(), fixture.processor_time()?);
    let (bytes, sealing) = archive_all(fixture, EVENTS).await?;
    let processor = fixture.processor_time()? - before;
    Ok(vec![
        Figure::new(
            "archive_bytes",
            bytes as f64 / EVENTS as f64,
            "bytes/event in the archive",
        )
        .detail("events", EVENTS),
        Figure::new(
            "archive_cpu",
            processor.as_secs_f64() * 1e6 / EVENTS as f64,
            "server CPU µs/event to checkpoint and archive",
        )
        .detail("sealing_s", sealing.as_secs_f64())
        .detail("waiting_s", started.elapsed().as_secs_f64()),
    ])
}

/// Seals the archive until it holds `events` events. Returns their size in bytes and the time that sealing took.
pub(super) async fn archive_all(
    fixture: &NodeFixture,
    events: u64,
) -> anyhow::Result<(u64, Duration)> {
    let (started, mut sealing) = (Instant::now(), Duration::ZERO);
    loop {
        let request_started = Instant::now();
        fixture
            .admin_request(Method::POST, "/api/v1/archive/seal", json!({}))
            .await?;
        sealing += request_started.elapsed();
        let archive = fixture
            .admin_request(Method::GET, "/api/v1/archive", Value::Null)
            .await?;
        let (rows, bytes) = archived_rows_and_bytes(&archive);
        if rows == events {
            return Ok((bytes, sealing));
        }
        ensure!(
            rows < events && started.elapsed() < WAIT_TIMEOUT,
            "the archive holds {rows} of {events} events"
        );
        sleep(POLL_INTERVAL).await;
    }
}

/// Returns the rows and bytes of the events in the archive.
fn archived_rows_and_bytes(archive: &Value) -> (u64, u64) {
    let groups = archive.get("groups").and_then(Value::as_array);
    let objects = groups.into_iter().flatten().flat_map(|group| {
        let objects = group.get("objects").and_then(Value::as_array);
        objects.into_iter().flatten()
    });
    let of_events = objects.filter(|object| object.get("table") == Some(&json!("events")));
    let number = |object: &Value, name: &str| object.get(name).and_then(Value::as_u64).unwrap_or(0);
    of_events.fold((0, 0), |(rows, bytes), object| {
        (
            rows + number(object, "rows"),
            bytes + number(object, "bytes"),
        )
    })
}

/// Reprocesses all sites while one of them receives events.
async fn reprocess(fixture: &NodeFixture, domains: &[String]) -> anyhow::Result<Vec<Figure>> {
    let live = domains.first().context("there are sites")?;
    let mut load = BatchGenerator::new(SITES as u64);
    let (mut before, mut meanwhile) = (probe::microseconds(), probe::microseconds());
    let pid = fixture.pid()?;
    let idle = probe::processor_time(pid)?;
    for _ in 0..ROUNDS_BEFORE {
        round(fixture, live, &mut load, &mut before).await?;
    }
    let started = probe::processor_time(pid)?;
    let per_round = (started - idle) / ROUNDS_BEFORE as u32;
    let started_at = Instant::now();
    for domain in domains {
        let path = format!("/api/v1/sites/{domain}/reprocess");
        fixture
            .admin_request(Method::POST, &path, json!({}))
            .await?;
    }
    let mut rounds = 0;
    while !is_built(fixture, domains).await? {
        ensure!(
            started_at.elapsed() < WAIT_TIMEOUT,
            "reprocessing takes too long"
        );
        round(fixture, live, &mut load, &mut meanwhile).await?;
        rounds += 1;
    }
    let took = started_at.elapsed();
    let processor = probe::processor_time(pid)? - started;
    let processor = processor.saturating_sub(per_round * rounds);
    let events = EVENTS as f64;
    let p99 = |latency: &Histogram<u64>| probe::milliseconds(latency, 0.99);
    Ok(vec![
        Figure::new(
            "reprocess",
            events / processor.as_secs_f64(),
            "events/s per core, reprocessed",
        )
        .goal(FigureGoal::AtLeast(1_000_000.0))
        .detail("events", events)
        .detail("events_per_second", events / took.as_secs_f64())
        .detail("took_s", took.as_secs_f64()),
        Figure::new(
            "reprocess_p99",
            p99(&meanwhile) / p99(&before),
            "times the p99 of acknowledgements before",
        )
        .goal(FigureGoal::AtMost(1.1))
        .detail("before_p99_ms", p99(&before))
        .detail("meanwhile_p99_ms", p99(&meanwhile))
        .detail("before_p50_ms", probe::milliseconds(&before, 0.5))
        .detail("meanwhile_p50_ms", probe::milliseconds(&meanwhile, 0.5))
        .detail("batches_before", before.len())
        .detail("batches_meanwhile", meanwhile.len()),
    ])
}

async fn round(
    fixture: &NodeFixture,
    domain: &str,
    load: &mut BatchGenerator,
    latency: &mut Histogram<u64>,
) -> anyhow::Result<()> {
    let batches = (0..ROUND).map(|_| load.next(domain, BATCH)).collect();
    let sent = send_open(&fixture.node.grpc, &fixture.token, batches, PAUSE).await?;
    latency.add(&sent.latency)?;
    Ok(())
}

async fn is_built(fixture: &NodeFixture, domains: &[String]) -> anyhow::Result<bool> {
    for domain in domains {
        let path = format!("/api/v1/sites/{domain}/reprocess");
        let state = fixture
            .admin_request(Method::GET, &path, Value::Null)
            .await?;
        if state.pointer("/next/is_complete") != Some(&Value::Bool(true)) {
            return Ok(false);
        }
    }
    Ok(true)
}
