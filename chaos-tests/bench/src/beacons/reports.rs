//! Small reports of random sites, requested at a fixed rate while beacons arrive.

use std::time::Duration;

use futures::{StreamExt as _, stream::FuturesUnordered};
use hdrhistogram::Histogram;
use rand::{Rng as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};
use tokio::time::{Instant, interval};

use super::{latency_figure, traffic};
use crate::{Figure, fixture::NodeFixture, probe};

const INTERVAL: Duration = Duration::from_millis(20);

/// The reports of one run.
pub(super) struct ReportLoad {
    /// Measured from the time at which each report was due, so it includes stalls.
    latency: Histogram<u64>,
    stale: u64,
}

impl ReportLoad {
    /// Requests reports for `duration`. Fails if one of them does.
    pub(super) async fn run(
        node: &NodeFixture,
        sites: usize,
        duration: Duration,
    ) -> anyhow::Result<Self> {
        let mut load = Self {
            latency: probe::microseconds(),
            stale: 0,
        };
        let (mut ticks, mut random) = (interval(INTERVAL), ChaCha8Rng::seed_from_u64(0));
        let (end, mut pending) = (Instant::now() + duration, FuturesUnordered::new());
        loop {
            tokio::select! {
                due = ticks.tick(), if Instant::now() < end => {
                    pending.push(request(node, random.random_range(0..sites), due));
                }
                Some(response) = pending.next() => {
                    let (latency, is_fresh) = response?;
                    probe::record(&mut load.latency, latency);
                    load.stale += u64::from(!is_fresh);
                }
                else => return Ok(load),
            }
        }
    }

    pub(super) fn figure(&self, name: &'static str) -> Figure {
        latency_figure(name, &self.latency).detail("stale", self.stale)
    }
}

/// Returns the latency of one report and whether it was fresh.
async fn request(
    node: &NodeFixture,
    site: usize,
    due: Instant,
) -> anyhow::Result<(Duration, bool)> {
    let query =
        json!({"site_id": traffic::domain(site), "date_range": "day", "metrics": ["visitors"]});
    let report = node
        .client
        .query(&node.node.http, &node.token, &query)
        .await?;
    Ok((
        due.elapsed(),
        report.pointer("/meta/is_fresh") == Some(&Value::Bool(true)),
    ))
}
