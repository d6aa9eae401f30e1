//! A rolling upgrade from a released binary under load, with a crash at each stage. Every node must count each
//! acknowledged event exactly once, while the versions are mixed and after the new feature level is enabled.

use std::{
    collections::BTreeMap,
    path::PathBuf,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use reqwest::Method;
use ringtail_harness::{
    process::binary,
    ring_client::{CONVERGENCE_TIMEOUT, parse_hashes},
};
use serde_json::Value;
use tokio::time::sleep;

use super::{
    beacons::{GrpcBatchSender, HttpBeaconSender},
    fixed_rate::{FixedRateLoad, FixedRateOutcome},
    fixture::RingFixture,
};
use crate::Figure;

const NODES: usize = 3;
/// The released binary is a development build, which is too slow for more partitions or a higher load.
const PARTITIONS: u64 = 4;
const BEACON_INTERVAL: Duration = Duration::from_millis(10);
const BATCH_INTERVAL: Duration = Duration::from_millis(100);
const BATCH: usize = 20;
/// The number of sites in each load.
const SITES: usize = 8;
/// The time for which the ring takes the load after each restart. It includes several checkpoints.
const STAGE: Duration = Duration::from_secs(4);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Runs the benchmark.
pub(crate) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let released = std::env::var_os("RINGTAIL_RELEASED_BIN").map(PathBuf::from);
    let released = released.context("RINGTAIL_RELEASED_BIN must name a released binary")?;
    let settings = [("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1")];
    let mut ring = RingFixture::start_binary(released, &settings, NODES, PARTITIONS).await?;
    let level_before = feature_level(&ring).await?;
    let domains = add_sites(&ring, 0, "batches").await?;
    let grpc = ring.grpc_addresses();
    let new_sender = || GrpcBatchSender::new(&grpc, ring.token(), domains.clone(), BATCH);
    let counting = new_sender()?;
    let batches = FixedRateLoad::start(new_sender()?, BATCH_INTERVAL);
    let mut expected = BTreeMap::new();
    for member in 0..NODES {
        expected.extend(upgrade(&mut ring, member).await?);
        check_counts(&ring, &expected).await?;
    }
    let level = feature_level(&ring).await?;
    expected.extend(counting.expected(accepted(batches.finish().await?)?));
    check_counts(&ring, &expected).await?;
    wait_for_equal_hashes(&ring).await?;
    ring.shut_down().await?;
    let events = expected.values().sum::<u64>() as f64;
    let unit = "events counted exactly once by every node";
    Ok(vec![
        Figure::new("ring_upgrade", events, unit)
            .detail("feature_levels", vec![level_before, level]),
    ])
}

/// Upgrades a member and then crashes the next one, while beacons arrive. Returns the number of accepted beacons for
/// each site.
async fn upgrade(ring: &mut RingFixture, member: usize) -> anyhow::Result<BTreeMap<String, u64>> {
    let domains = add_sites(ring, member, &format!("stage{member}")).await?;
    let sender = HttpBeaconSender {
        http: ring.http().clone(),
        nodes: ring.http_addresses(),
        domains,
    };
    let beacons = FixedRateLoad::start(sender.clone(), BEACON_INTERVAL);
    let level = feature_level(ring).await?;
    ring.terminate(member).await?;
    ring.set_binary(member, binary()?)?;
    restart_and_run(ring, member).await?;
    let next = (member + 1) % NODES;
    if next == 0 {
        wait_for_level_above(ring, level).await?;
    }
    ring.kill(next).await?;
    restart_and_run(ring, next).await?;
    Ok(sender.expected(accepted(beacons.finish().await?)?))
}

async fn restart_and_run(ring: &mut RingFixture, member: usize) -> anyhow::Result<()> {
    ring.restart(member).await?;
    ring.wait_until_converged().await?;
    sleep(STAGE).await;
    Ok(())
}

/// Adds sites through a member and returns their domains.
async fn add_sites(ring: &RingFixture, member: usize, name: &str) -> anyhow::Result<Vec<String>> {
    let domains = (0..SITES).map(|site| format!("{name}-{site}.example"));
    let domains: Vec<String> = domains.collect();
    ring.add_sites_through(member, &domains).await?;
    Ok(domains)
}

/// Returns the number of requests in a load. Fails unless all were accepted.
fn accepted(outcome: FixedRateOutcome) -> anyhow::Result<u64> {
    let failed = outcome.failed;
    ensure!(failed.is_empty(), "requests failed: {failed:?}");
    Ok(outcome.accepted)
}

async fn check_counts(ring: &RingFixture, expected: &BTreeMap<String, u64>) -> anyhow::Result<()> {
    for member in ring.up() {
        for (domain, events) in expected {
            ring.wait_for_count(member, domain, *events).await?;
        }
    }
    Ok(())
}

async fn feature_level(ring: &RingFixture) -> anyhow::Result<u64> {
    let status = ring.ring_status(0).await?;
    let level = status.get("feature_gate").and_then(Value::as_u64);
    level.with_context(|| format!("no feature level in {status}"))
}

async fn wait_for_level_above(ring: &RingFixture, level: u64) -> anyhow::Result<()> {
    let started = Instant::now();
    while feature_level(ring).await? <= level {
        let is_in_time = started.elapsed() < CONVERGENCE_TIMEOUT;
        ensure!(is_in_time, "the feature level is still {level}");
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

/// Waits until all replicas have the same log indexes and state hashes.
async fn wait_for_equal_hashes(ring: &RingFixture) -> anyhow::Result<()> {
    let started = Instant::now();
    loop {
        let mut hashes = Vec::new();
        for member in ring.up() {
            let path = "/api/v1/ring/hashes";
            let document = ring.admin_request(member, Method::GET, path, Value::Null);
            let groups = parse_hashes(&document.await?)?;
            // A node omits the groups that it cannot hash.
            ensure!(
                groups.len() as u64 == PARTITIONS,
                "partitions are missing in {groups:?}"
            );
            hashes.push(groups);
        }
        hashes.dedup();
        if hashes.len() == 1 {
            return Ok(());
        }
        let is_in_time = started.elapsed() < CONVERGENCE_TIMEOUT;
        ensure!(is_in_time, "the replicas differ: {hashes:?}");
        sleep(POLL_INTERVAL).await;
    }
}
