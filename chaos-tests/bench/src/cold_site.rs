//! Latency of the first query and the first event of sites that are not in memory, compared with the second.

use std::time::{Duration, Instant};

use anyhow::ensure;
use futures::{StreamExt, TryStreamExt, stream};
use hdrhistogram::Histogram;
use reqwest::Method;
use serde_json::{Value, json};
use uuid::Uuid;

use super::{
    Figure,
    fixture::NodeFixture,
    load::{BatchGenerator, send_closed},
    probe,
};
use ringtail_harness::client::USER_AGENT;

const SITES: usize = 10_000;
/// The number of events per site.
const EVENTS: usize = 200;
/// The number of sites that get a query first. As many others get an event first.
const SAMPLED_SITES: usize = 2_000;
/// The number of concurrent requests, equal to the number of processors.
const CONCURRENCY: usize = 2;

/// Runs the benchmark.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let fixture = NodeFixture::start().await?;
    let domains: Vec<String> = (0..SITES).map(|site| format!("s{site}.example")).collect();
    fixture.add_sites(&domains).await?;
    let mut batches = BatchGenerator::new(1);
    let prepared = domains.iter().map(|domain| batches.next(domain, EVENTS));
    send_closed(&fixture.node.grpc, &fixture.token, prepared.collect()).await?;
    for domain in domains.iter().step_by(SITES / 20) {
        fixture.wait_for_events(domain, EVENTS as u64).await?;
    }
    // After a graceful restart no site is in memory and none needs a replay.
    let fixture = fixture.restart_gracefully().await?;
    let mut sampled = domains.iter().step_by(SITES / SAMPLED_SITES / 2);
    let (first, second): (Vec<&String>, Vec<&String>) = (
        sampled.by_ref().take(SAMPLED_SITES).collect(),
        sampled.take(SAMPLED_SITES).collect(),
    );
    let cold = latency(first.iter().map(|domain| time_query(&fixture, domain))).await?;
    let warm = latency(first.iter().map(|domain| time_query(&fixture, domain))).await?;
    let cold_event = latency(second.iter().map(|domain| time_event(&fixture, domain))).await?;
    let warm_event = latency(second.iter().map(|domain| time_event(&fixture, domain))).await?;
    fixture.shut_down().await?;
    Ok(vec![
        figure(
            "cold_site_query",
            "ms, p99 of a cold site's first report",
            &cold,
            &warm,
        ),
        figure(
            "cold_site_event",
            "ms, p99 until a cold site's first event is counted",
            &cold_event,
            &warm_event,
        ),
    ])
}

fn figure(
    name: &'static str,
    unit: &'static str,
    cold: &Histogram<u64>,
    warm: &Histogram<u64>,
) -> Figure {
    let p99 = |latency| probe::milliseconds(latency, 0.99);
    Figure::new(name, p99(cold), unit)
        .detail("p50_ms", probe::milliseconds(cold, 0.5))
        .detail("warm_p99_ms", p99(warm))
        .detail("warm_p50_ms", probe::milliseconds(warm, 0.5))
        .detail("sites", cold.len())
}

async fn latency(
    requests: impl Iterator<Item = impl Future<Output = anyhow::Result<Duration>>>,
) -> anyhow::Result<Histogram<u64>> {
    let requests = stream::iter(requests).buffer_unordered(CONCURRENCY);
    let requests = requests.try_fold(probe::microseconds(), |mut latency, took| async move {
        probe::record(&mut latency, took);
        Ok(latency)
    });
    requests.await
}

async fn time_query(fixture: &NodeFixture, domain: &str) -> anyhow::Result<Duration> {
    let started = Instant::now();
    let events = fixture.count(domain, "events").await?;
    ensure!(events >= EVENTS as u64, "{domain} counts {events} events");
    Ok(started.elapsed())
}

async fn time_event(fixture: &NodeFixture, domain: &str) -> anyhow::Result<Duration> {
    let event = json!({
        "id": Uuid::new_v4().to_string(), "name": "pageview", "url": format!("https://{domain}/cold"),
        "visitor": "returning", "user_agent": USER_AGENT,
    });
    let started = Instant::now();
    let body = json!({ "site": domain, "events": [event] });
    let response = fixture
        .admin_request(Method::POST, "/api/v1/events", body)
        .await?;
    let is_counted = response.get("accepted").and_then(Value::as_u64) == Some(1);
    ensure!(is_counted, "{domain}: {response}");
    Ok(started.elapsed())
}
