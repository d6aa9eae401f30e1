//! Latency of a report over an in-memory hour with 100,000 visitors. Each query runs after a new event, so that it is
//! not cached, and then a second time.

use std::time::Instant;

use serde_json::json;

use super::{
    Figure, FigureGoal,
    fixture::NodeFixture,
    load::{BatchGenerator, send_closed},
    probe,
};

const VISITORS: u32 = 100_000;
const BATCH: u32 = 500;
const ROUNDS: u32 = 50;
const DOMAIN: &str = "crowd.example";

/// Runs the benchmark.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let fixture = NodeFixture::start().await?;
    fixture.add_sites(&[DOMAIN.to_owned()]).await?;
    let mut batches = BatchGenerator::new(1);
    let prepared = (0..VISITORS / BATCH)
        .map(|number| batches.next_visitors(DOMAIN, number * BATCH..(number + 1) * BATCH))
        .collect();
    send_closed(&fixture.node.grpc, &fixture.token, prepared).await?;
    fixture.wait_for_events(DOMAIN, u64::from(VISITORS)).await?;
    let (mut figures, mut visitors) = (Vec::new(), VISITORS);
    for (name, dimensions) in [
        ("hot_hour", json!([])),
        ("hot_hour_pages", json!(["event:page"])),
    ] {
        let query = json!({
            "site_id": DOMAIN,
            "date_range": "day",
            "metrics": ["visitors", "visits", "pageviews", "bounce_rate"],
            "dimensions": dimensions,
        });
        let (mut latency, mut again) = (probe::microseconds(), probe::microseconds());
        for _ in 0..ROUNDS {
            let one_more = batches.next_visitors(DOMAIN, visitors..visitors + 1);
            visitors += 1;
            send_closed(&fixture.node.grpc, &fixture.token, vec![one_more]).await?;
            fixture.wait_for_events(DOMAIN, u64::from(visitors)).await?;
            for latency in [&mut latency, &mut again] {
                let started = Instant::now();
                fixture
                    .client
                    .query(&fixture.node.http, &fixture.token, &query)
                    .await?;
                probe::record(latency, started.elapsed());
            }
        }
        figures.push(
            Figure::new(name, probe::milliseconds(&latency, 0.5), "ms, p50")
                .goal(FigureGoal::AtMost(20.0))
                .detail("p99_ms", probe::milliseconds(&latency, 0.99))
                .detail("again_p50_ms", probe::milliseconds(&again, 0.5))
                .detail("resident_bytes", probe::resident_bytes(fixture.pid()?)?),
        );
    }
    fixture.shut_down().await?;
    Ok(figures)
}
