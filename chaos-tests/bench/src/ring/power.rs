//! Events lost after a power failure. One node is down while the other two acknowledge. One of those two then loses its
//! unsynced data and the other is killed. The two remaining nodes must still have every event.

use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::fixture::RingFixture;
use crate::{
    Figure, FigureGoal,
    load::{BatchGenerator, send_closed},
    volume::LoopVolume,
};

const SITE: &str = "power.example";
const BATCH: usize = 10;
const BATCHES: usize = 200;
/// Events that are still missing after this time count as lost.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Runs the benchmark.
pub(crate) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let folder = tempfile::tempdir_in(".")?;
    let volumes = ["node1", "node2", "node3"].map(|name| LoopVolume::create(folder.path(), name));
    let volumes: Vec<LoopVolume> = volumes.into_iter().collect::<anyhow::Result<_>>()?;
    let data = volumes
        .iter()
        .map(|volume| Some(volume.path().join("data")));
    let mut ring = RingFixture::start_in(data.collect(), 1).await?;
    ring.add_sites(&[SITE.to_owned()]).await?;
    let (last, _) = ring.busiest_leader().await?;
    let others: Vec<usize> = ring
        .up()
        .into_iter()
        .filter(|member| *member != last)
        .collect();
    let [lagging, powered_off] = others.as_slice() else {
        anyhow::bail!("three nodes are expected");
    };
    ring.kill(*lagging).await?;
    let mut batches = BatchGenerator::new(1);
    let batches = (0..BATCHES).map(|_| batches.next(SITE, BATCH)).collect();
    let grpc = ring.node(last)?.grpc.clone();
    let sent = send_closed(&grpc, ring.token(), batches).await?;
    ensure!(
        sent.pending == 0,
        "{} batches were only spooled",
        sent.pending
    );
    ring.kill(*powered_off).await?;
    let volume = volumes
        .get(*powered_off)
        .context("each node has a volume")?;
    volume.drop_unsynced()?;
    ring.kill(last).await?;
    ring.restart_all(&[*lagging, *powered_off]).await?;
    let acknowledged = (BATCHES * BATCH) as u64;
    let found = recovered_events(&ring, *powered_off, acknowledged).await?;
    ring.shut_down().await?;
    Ok(vec![
        Figure::new(
            "ring_power",
            acknowledged as f64 - found as f64,
            "acknowledged events lost",
        )
        .goal(FigureGoal::AtMost(0.0))
        .detail("acknowledged", acknowledged),
    ])
}

/// Returns the highest event count that the node reaches.
async fn recovered_events(
    ring: &RingFixture,
    member: usize,
    acknowledged: u64,
) -> anyhow::Result<u64> {
    let query = json!({ "site_id": SITE, "date_range": "all", "metrics": ["events"] });
    let started = Instant::now();
    let mut counted = None;
    while counted < Some(acknowledged) && started.elapsed() < RECOVERY_TIMEOUT {
        let response = ring
            .admin_request(
                member,
                reqwest::Method::POST,
                "/api/v2/query",
                query.clone(),
            )
            .await;
        let number = response.as_ref().ok().map(|response| {
            let number = response.pointer("/results/0/metrics/0");
            number.and_then(Value::as_u64).unwrap_or_default()
        });
        counted = counted.max(number);
        sleep(POLL_INTERVAL).await;
    }
    counted.context("the node did not respond to any query")
}
