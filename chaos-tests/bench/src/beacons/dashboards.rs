//! The CPU cost of a dashboard's first page, for sites that are mostly not in memory.

use std::time::Instant;

use anyhow::ensure;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use rand::{SeedableRng as _, seq::index};
use rand_chacha::ChaCha8Rng;

use super::traffic;
use crate::{
    Figure,
    dashboard_query::{open_page, queries},
    fixture::NodeFixture,
    probe,
};

/// One in this many sites has its dashboard opened, once.
const SAMPLE_ONE_IN: usize = 10;
/// The number of dashboards that load at the same time.
const CONCURRENCY: usize = 8;

/// Opens the dashboards of random sites. Fails if most sites are already in memory.
pub(super) async fn measure(node: &NodeFixture, sites: usize) -> anyhow::Result<Figure> {
    let in_memory = node.metric("ringtail_aggregate_sites_active").await?;
    ensure!(
        in_memory < sites as u64 / 2,
        "{in_memory} of {sites} sites are already in memory"
    );
    let mut random = ChaCha8Rng::seed_from_u64(0);
    let sample = index::sample(&mut random, sites, sites / SAMPLE_ONE_IN);
    let (started, before) = (Instant::now(), node.processor_time()?);
    let mut pages = stream::iter(sample)
        .map(async |site| open_page(node, &queries(&traffic::domain(site), None)).await)
        .buffer_unordered(CONCURRENCY);
    let mut latency = probe::microseconds();
    while let Some(took) = pages.try_next().await? {
        probe::record(&mut latency, took);
    }
    let (took, processor) = (started.elapsed(), node.processor_time()? - before);
    let dashboards = latency.len() as f64;
    Ok(Figure::new(
        "dashboards_100000_sites",
        dashboards / processor.as_secs_f64(),
        "dashboards/s per core",
    )
    .detail("dashboards", latency.len())
    .detail(
        "dashboards_per_second",
        (dashboards / took.as_secs_f64()).round(),
    )
    .detail("p50_ms", probe::milliseconds(&latency, 0.5))
    .detail("p99_ms", probe::milliseconds(&latency, 0.99))
    .detail("sites_in_memory_before", in_memory))
}
