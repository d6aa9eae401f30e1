//! The time to move a partition with a million events to another node under load, and the effect on acknowledgement
//! latency.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use anyhow::{Context, ensure};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::{
    beacons::GrpcBatchSender,
    fixed_rate::{FixedRateLoad, FixedRateOutcome},
    fixture::RingFixture,
    stream::{domains, load},
};
use crate::{Figure, FigureGoal, probe};

const SITES: usize = 50;
const EVENTS: usize = 1_000_000;
const BATCH: usize = 100;
/// The interval between batches before and during the move (5,000 events/s).
const PAUSE: Duration = Duration::from_millis(20);
/// The duration of the load before the move.
const BASELINE_DURATION: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
const MOVE_TIMEOUT: Duration = Duration::from_secs(120);

/// Places one partition on three of four nodes and drains one of its followers.
pub(crate) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let mut ring = RingFixture::start(3, 1).await?;
    let domains = domains(SITES);
    ring.add_sites(&domains).await?;
    ring.join(None).await?;
    ring.wait_until_converged().await?;
    let filling = Instant::now();
    load(&ring, &domains, 1_000, EVENTS, 1, &mut BTreeMap::new()).await?;
    let filled = filling.elapsed();
    let drained = follower_to_drain(&ring).await?;
    let request_sender =
        GrpcBatchSender::new(&ring.grpc_addresses(), ring.token(), domains, BATCH)?;
    let steady_load = FixedRateLoad::start(request_sender, PAUSE);
    sleep(BASELINE_DURATION).await;
    let before = steady_load.take_outcome();
    let started = Instant::now();
    let path = format!("/api/v1/ring/nodes/{drained}/drain");
    ring.admin_request(0, Method::POST, &path, json!({}))
        .await?;
    wait_until_drained(&ring, drained).await?;
    let took = started.elapsed();
    let meanwhile = steady_load.take_outcome();
    let after = steady_load.finish().await?;
    ring.shut_down().await?;
    let failed = [&before, &meanwhile, &after].map(|outcome| outcome.failed.len());
    ensure!(failed == [0; 3], "batches failed: {failed:?}");
    let p99 = |outcome: &FixedRateOutcome| probe::milliseconds(&outcome.latency, 0.99);
    Ok(vec![
        Figure::new(
            "ring_move",
            took.as_secs_f64(),
            "s to move a partition of 1 M events",
        )
        .detail("events_per_second", EVENTS as f64 / took.as_secs_f64())
        .detail("filling_s", filled.as_secs_f64()),
        Figure::new(
            "ring_move_p99",
            p99(&meanwhile) / p99(&before),
            "times the p99 before",
        )
        .goal(FigureGoal::AtMost(1.5))
        .detail("before_p99_ms", p99(&before))
        .detail("meanwhile_p99_ms", p99(&meanwhile))
        .detail("before_p50_ms", probe::milliseconds(&before.latency, 0.5))
        .detail(
            "meanwhile_p50_ms",
            probe::milliseconds(&meanwhile.latency, 0.5),
        )
        .detail("batches_before", before.accepted)
        .detail("batches_meanwhile", meanwhile.accepted),
    ])
}

/// Returns the id of a follower of the partition other than the first node, which receives the admin requests.
async fn follower_to_drain(ring: &RingFixture) -> anyhow::Result<u64> {
    let document = ring.ring_status(0).await?;
    let groups = document.get("groups").and_then(Value::as_array);
    let mut groups = groups.into_iter().flatten();
    let group = groups.find(|group| group.get("group") == Some(&json!(1)));
    let group = group.context("there is one partition")?;
    let leader = group.get("leader").and_then(Value::as_u64);
    let first = document.pointer("/nodes/0/id").and_then(Value::as_u64);
    let voters = group.get("voters").and_then(Value::as_array);
    let voters = voters.into_iter().flatten().filter_map(Value::as_u64);
    let mut followers = voters.filter(|voter| ![leader, first].contains(&Some(*voter)));
    followers.next().context("the partition has followers")
}

async fn wait_until_drained(ring: &RingFixture, id: u64) -> anyhow::Result<()> {
    let started = Instant::now();
    loop {
        let document = ring.ring_status(0).await?;
        let nodes = document.get("nodes").and_then(Value::as_array);
        let mut nodes = nodes.into_iter().flatten();
        let node = nodes.find(|node| node.get("id") == Some(&json!(id)));
        let replicas = node.and_then(|node| node.get("replicas")?.as_u64());
        if replicas == Some(0) {
            return Ok(());
        }
        ensure!(
            started.elapsed() < MOVE_TIMEOUT,
            "node {id} is not drained: {document}"
        );
        sleep(POLL_INTERVAL).await;
    }
}
