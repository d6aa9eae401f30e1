//! The node's CPU time for an event in another product's batch, relative to the same event in `/api/v1/events`.

mod requests;

use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use reqwest::Method;
use serde_json::json;

use self::requests::{NATIVE, PROTOCOLS, Protocol, Sample};
use super::{Figure, FigureGoal, fixture::NodeFixture};

const EVENTS_PER_ROUND: u64 = 40_000;
/// The protocol and the baseline alternate, so that a change of the machine's speed affects both.
const ROUNDS: u64 = 7;
const CONNECTIONS: usize = 16;

/// Measures each protocol on a fresh node.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let mut figures = Vec::new();
    for protocol in PROTOCOLS {
        figures.push(compare(protocol).await?);
    }
    Ok(figures)
}

async fn compare(protocol: &Protocol) -> anyhow::Result<Figure> {
    let fixture = NodeFixture::start().await?;
    let domains = [NATIVE.domain(), protocol.domain()];
    fixture.add_sites(&domains).await?;
    let source = json!({"vendor": protocol.vendor, "public_id": requests::SOURCE_ID});
    let sources = format!("/api/v1/sites/{}/sources", protocol.domain());
    fixture
        .admin_request(Method::POST, &sources, source)
        .await?;

    let mut rounds = Vec::new();
    // The first round fills the caches and is not counted.
    for round in 0..=ROUNDS {
        let native = send(&fixture, &NATIVE, protocol, round).await?;
        let own = send(&fixture, protocol, protocol, round).await?;
        rounds.extend((round > 0).then_some((own / native, own, native)));
    }
    for domain in &domains {
        fixture
            .wait_for_events(domain, (ROUNDS + 1) * EVENTS_PER_ROUND)
            .await?;
    }
    fixture.shut_down().await?;
    rounds.sort_by(|one, other| one.0.total_cmp(&other.0));
    let (ratio, own, native) = *rounds
        .get(rounds.len() / 2)
        .context("no round was measured")?;
    Ok(
        Figure::new(protocol.figure, ratio, "times the native batch")
            .goal(FigureGoal::AtMost(1.5))
            .detail("cpu_us_per_event", own)
            .detail("native_cpu_us_per_event", native)
            .detail("events_per_batch", protocol.batch_events)
            .detail(
                "ratios",
                rounds
                    .iter()
                    .map(|round| (round.0 * 100.0).round() / 100.0)
                    .collect::<Vec<_>>(),
            ),
    )
}

/// Sends one round in `format`, with the batches of `shape`, and returns the node's microseconds per event.
async fn send(
    fixture: &NodeFixture,
    format: &Protocol,
    shape: &Protocol,
    round: u64,
) -> anyhow::Result<f64> {
    let now_ms = SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis() as i64;
    let numbers: Vec<u64> = (round * EVENTS_PER_ROUND..(round + 1) * EVENTS_PER_ROUND).collect();
    let requests = numbers.chunks(shape.batch_events).map(|numbers| {
        let sample = |number: &u64| Sample::new(*number, shape.events_per_visitor, now_ms);
        (format.request)(&numbers.iter().map(sample).collect::<Vec<_>>())
    });
    let requests: Vec<_> = requests.collect();
    let client = reqwest::Client::new();
    let before = fixture.processor_time()?;
    let sending = requests.into_iter().map(async |(path, body)| {
        let mut request = client.post(format!("http://{}{path}", fixture.node.http));
        if format.vendor == NATIVE.vendor {
            request = request.bearer_auth(&fixture.token);
        }
        let response = request
            .header("user-agent", requests::AGENT)
            .body(body)
            .send()
            .await?;
        let status = response.status();
        ensure!(
            status.is_success(),
            "{path}: {status} {}",
            response.text().await?
        );
        response.bytes().await?;
        anyhow::Ok(())
    });
    stream::iter(sending)
        .buffer_unordered(CONNECTIONS)
        .try_collect::<()>()
        .await?;
    let used = fixture.processor_time()? - before;
    Ok(used.as_secs_f64() * 1e6 / EVENTS_PER_ROUND as f64)
}
