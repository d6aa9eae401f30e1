//! The first question and the first event of sites that are not in memory, beside the second ones.

use std::time::{Duration, Instant};

use anyhow::ensure;
use futures::{StreamExt, TryStreamExt, stream};
use hdrhistogram::Histogram;
use reqwest::Method;
use serde_json::{Value, json};
use uuid::Uuid;

use super::{
    Figure,
    load::{Batches, send_closed},
    probe,
    stand::Stand,
};
use ringtail_harness::client::USER_AGENT;

const SITES: usize = 10_000;
/// Events of each site.
const EVENTS: usize = 200;
/// Sites that are asked first, and as many that get an event first.
const TOUCHED: usize = 2_000;
/// Requests at a time: as many as there are processors.
const AT_ONCE: usize = 2;

/// One run.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let stand = Stand::start().await?;
    let domains: Vec<String> = (0..SITES).map(|site| format!("s{site}.example")).collect();
    stand.add_sites(&domains).await?;
    let mut batches = Batches::new(1);
    let prepared = domains.iter().map(|domain| batches.next(domain, EVENTS));
    send_closed(&stand.node.grpc, &stand.token, prepared.collect()).await?;
    for domain in domains.iter().step_by(SITES / 20) {
        stand.wait_for_events(domain, EVENTS as u64).await?;
    }
    // After a stop no site is in memory, and none has to be replayed.
    let stand = stand.drain().await?;
    let mut asked = domains.iter().step_by(SITES / TOUCHED / 2);
    let (first, second): (Vec<&String>, Vec<&String>) = (
        asked.by_ref().take(TOUCHED).collect(),
        asked.take(TOUCHED).collect(),
    );
    let cold = latency(first.iter().map(|domain| ask(&stand, domain))).await?;
    let warm = latency(first.iter().map(|domain| ask(&stand, domain))).await?;
    let cold_event = latency(second.iter().map(|domain| tell(&stand, domain))).await?;
    let warm_event = latency(second.iter().map(|domain| tell(&stand, domain))).await?;
    stand.end().await?;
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
    touches: impl Iterator<Item = impl Future<Output = anyhow::Result<Duration>>>,
) -> anyhow::Result<Histogram<u64>> {
    let touches = stream::iter(touches).buffer_unordered(AT_ONCE);
    let touches = touches.try_fold(probe::microseconds(), |mut latency, took| async move {
        probe::record(&mut latency, took);
        Ok(latency)
    });
    touches.await
}

async fn ask(stand: &Stand, domain: &str) -> anyhow::Result<Duration> {
    let started = Instant::now();
    let events = stand.count(domain, "events").await?;
    ensure!(events >= EVENTS as u64, "{domain} counts {events} events");
    Ok(started.elapsed())
}

async fn tell(stand: &Stand, domain: &str) -> anyhow::Result<Duration> {
    let event = json!({
        "id": Uuid::new_v4().to_string(), "name": "pageview", "url": format!("https://{domain}/cold"),
        "visitor": "returning", "user_agent": USER_AGENT,
    });
    let started = Instant::now();
    let body = json!({ "site": domain, "events": [event] });
    let answer = stand.ask(Method::POST, "/api/v1/events", body).await?;
    let is_counted = answer.get("accepted").and_then(Value::as_u64) == Some(1);
    ensure!(is_counted, "{domain}: {answer}");
    Ok(started.elapsed())
}
