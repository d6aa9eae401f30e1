//! Resource use of an idle ring, compared with an idle single node.

use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::fixture::RingFixture;
use crate::{Figure, FigureGoal, probe};

const PARTITIONS: u64 = 16;
/// The duration of the idle measurement.
const DURATION: Duration = Duration::from_secs(10);
/// The time that is skipped because it still belongs to startup.
const WARM_UP: Duration = Duration::from_secs(3);

/// Runs the benchmark.
pub(crate) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let (alone, _) = idle(1).await?;
    let (each, bytes) = idle(3).await?;
    let busiest = each.iter().copied().fold(0.0, f64::max);
    Ok(vec![
        Figure::new(
            "ring_idle_cpu",
            busiest,
            "% of a core, busiest of three nodes",
        )
        .goal(FigureGoal::AtMost(2.0))
        .detail("each", each)
        .detail("ring_of_one", alone)
        .detail("memory_mb", bytes),
    ])
}

/// Returns the CPU use of each node of a ring without traffic, in percent of a core.
pub(super) async fn percent_of_core(ring: &RingFixture) -> anyhow::Result<Vec<f64>> {
    sleep(WARM_UP).await;
    let (before, started) = (ring.processor_times()?, Instant::now());
    sleep(DURATION).await;
    let took = started.elapsed().as_secs_f64();
    let after = ring.processor_times()?;
    let used = after.iter().zip(&before);
    let percent = used.map(|(after, before)| 100.0 * (*after - *before).as_secs_f64() / took);
    Ok(percent.collect())
}

/// Returns each node's CPU use in percent of a core and its memory in megabytes.
async fn idle(nodes: usize) -> anyhow::Result<(Vec<f64>, Vec<f64>)> {
    let ring = RingFixture::start(nodes, PARTITIONS).await?;
    let percent = percent_of_core(&ring).await?;
    let mut bytes = Vec::new();
    for member in ring.up() {
        bytes.push(probe::resident_bytes(ring.node(member)?.pid()?)? as f64 / 1e6);
    }
    ring.shut_down().await?;
    Ok((percent, bytes))
}
