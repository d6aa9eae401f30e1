//! The CPU share of the scrub, and the cost of rebuilding a store from the archive.

use std::{
    fs,
    time::{Duration, Instant},
};

use reqwest::Method;
use ringtail_harness::process::WorkloadNode;
use serde_json::json;
use tokio::time::sleep;

use super::{
    Figure, FigureGoal,
    fixture::NodeFixture,
    history::{EVENTS, EVENTS_PER_SITE, filled_node},
};

/// Covers the start, and the delay before the first pass.
const WARM_UP: Duration = Duration::from_secs(10);
const DURATION: Duration = Duration::from_secs(60);

/// Scrubs a million events without a pause between passes, and then starts the node without its store.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let (fixture, domains) = filled_node().await?;
    let ingest = fixture.processor_time()?.as_secs_f64();
    let fixture = fixture
        .restart_with(&[("RINGTAIL_SCRUB_PERCENT_MAX", "0")])
        .await?;
    // The shutdown has checkpointed all events, so one request archives them.
    fixture
        .admin_request(Method::POST, "/api/v1/archive/seal", json!({}))
        .await?;
    let idle = percent_of_core(&fixture).await?;
    let mut fixture = fixture
        .restart_with(&[("RINGTAIL_SCRUB_INTERVAL_SECONDS", "1")])
        .await?;
    let scrubbing = percent_of_core(&fixture).await?;

    let options = fixture.node.terminate().await?;
    fs::remove_dir_all(options.data_dir.join("store"))?;
    fixture.node = WorkloadNode::start(options).await?;
    let rebuild = fixture.processor_time()?.as_secs_f64();
    for domain in &domains {
        fixture.wait_for_events(domain, EVENTS_PER_SITE).await?;
    }
    let figures = vec![
        Figure::new("scrub_cpu", scrubbing - idle, "% of a core")
            .goal(FigureGoal::AtMost(2.0))
            .detail("idle_percent", idle),
        Figure::new(
            "rebuild_cpu",
            rebuild / ingest,
            "times the CPU time of ingesting the events",
        )
        .detail("events", EVENTS)
        .detail("took_s", fixture.node.ready_after.as_secs_f64()),
    ];
    fixture.shut_down().await?;
    Ok(figures)
}

async fn percent_of_core(fixture: &NodeFixture) -> anyhow::Result<f64> {
    sleep(WARM_UP).await;
    let (before, started) = (fixture.processor_time()?, Instant::now());
    sleep(DURATION).await;
    let processor = fixture.processor_time()? - before;
    Ok(100.0 * processor.as_secs_f64() / started.elapsed().as_secs_f64())
}
