//! The latency from an acknowledgement to the first query that shows the event.

use std::time::{Duration, Instant};

use super::{
    Figure, FigureGoal,
    fixture::NodeFixture,
    load::{BatchGenerator, Zipf, send_closed, send_open},
    probe,
};

const SITES: usize = 1_000;
const BATCH: usize = 100;
const PAUSE: Duration = Duration::from_millis(2);
/// Enough batches for the load to outlast the sampling.
const BATCHES: usize = 6_000;
const SAMPLES: u64 = 300;
const DOMAIN: &str = "visible.example";

/// Runs the benchmark under a fifth of the target load.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let fixture = NodeFixture::start().await?;
    let domains: Vec<String> = (0..SITES)
        .map(|site| format!("site-{site}.example"))
        .collect();
    fixture.add_sites(&domains).await?;
    fixture.add_sites(&[DOMAIN.to_owned()]).await?;
    let (mut zipf, mut batches) = (Zipf::new(SITES, 1), BatchGenerator::new(1));
    let prepared = (0..BATCHES)
        .filter_map(|_| {
            domains
                .get(zipf.next())
                .map(|domain| batches.next(domain, BATCH))
        })
        .collect();
    let (grpc, token) = (fixture.node.grpc.clone(), fixture.token.clone());
    let load = tokio::spawn(async move { send_open(&grpc, &token, prepared, PAUSE).await });
    let mut latency = probe::microseconds();
    let mut one = BatchGenerator::new(2);
    let mut samples = 0;
    // Only samples taken under load count.
    while samples < SAMPLES && !load.is_finished() {
        samples += 1;
        // The stream acknowledges an event once it is durable, before it is applied.
        send_closed(
            &fixture.node.grpc,
            &fixture.token,
            vec![one.next(DOMAIN, 1)],
        )
        .await?;
        let acknowledged = Instant::now();
        fixture.wait_for_events(DOMAIN, samples).await?;
        probe::record(&mut latency, acknowledged.elapsed());
    }
    load.await??;
    fixture.shut_down().await?;
    Ok(vec![
        Figure::new(
            "visible_latency",
            probe::milliseconds(&latency, 0.99) / 1000.0,
            "s, p99",
        )
        .goal(FigureGoal::AtMost(1.0))
        .detail("p50_ms", probe::milliseconds(&latency, 0.5))
        .detail("samples", samples),
    ])
}
