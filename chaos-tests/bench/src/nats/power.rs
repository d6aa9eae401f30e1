//! Messages lost after a power failure. One server is down while the other two acknowledge. One of those two then loses
//! its unsynced data and the other is killed. The two remaining servers must still have every message.

use std::time::{Duration, Instant};

use anyhow::Context;
use bytes::Bytes;
use tokio::time::sleep;

use super::{
    load::send,
    servers::{NatsCluster, NatsSyncMode, can_always_sync, program},
};
use crate::{Figure, volume::LoopVolume};

const EVENT_BYTES: usize = 300;
/// The duration of the load, with one message per `PAUSE`.
const DURATION: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(2);
/// Messages that are still missing after this time count as lost.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Runs the benchmark once for each sync mode.
pub(crate) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let mut figures = Vec::new();
    if can_always_sync().await? {
        figures.push(run(NatsSyncMode::Always, "nats_always_power").await?);
    }
    figures.push(run(NatsSyncMode::Default, "nats_default_power").await?);
    Ok(figures)
}

async fn run(sync: NatsSyncMode, name: &'static str) -> anyhow::Result<Figure> {
    let folder = tempfile::tempdir_in(".")?;
    let volumes = ["n0", "n1", "n2"].map(|name| LoopVolume::create(folder.path(), name));
    let volumes: Vec<LoopVolume> = volumes.into_iter().collect::<anyhow::Result<_>>()?;
    let stores = volumes.iter().map(|volume| volume.path().to_owned());
    let mut servers = NatsCluster::start_in(stores.collect(), sync).await?;
    let last = servers.leader().await?;
    let others: Vec<usize> = (0..volumes.len()).filter(|other| *other != last).collect();
    let [lagging, powered_off] = others.as_slice() else {
        anyhow::bail!("three servers are expected");
    };
    servers.kill(*lagging).await?;
    let address = servers.address(last)?;
    let payload = Bytes::from(vec![b'e'; EVENT_BYTES]);
    let sent = send(address, payload, DURATION, Some(PAUSE)).await?;
    servers.kill(*powered_off).await?;
    let volume = volumes
        .get(*powered_off)
        .context("each server has a volume")?;
    volume.drop_unsynced()?;
    servers.kill(last).await?;
    servers.restart(*lagging).await?;
    servers.restart(*powered_off).await?;
    let found = recovered_messages(&servers, sent.messages).await?;
    servers.shut_down().await?;
    let lost = sent.messages as f64 - found as f64;
    Ok(Figure::new(name, lost, "acknowledged events lost")
        .detail("acknowledged", sent.messages)
        .detail("server", program().await?.1))
}

/// Returns the highest message count that the stream reaches. Fails if the stream does not recover.
async fn recovered_messages(servers: &NatsCluster, acknowledged: u64) -> anyhow::Result<u64> {
    let started = Instant::now();
    let (mut counted, mut last_error) = (None, String::new());
    while counted < Some(acknowledged) && started.elapsed() < RECOVERY_TIMEOUT {
        match servers.messages().await {
            Ok(messages) => counted = counted.max(Some(messages)),
            Err(error) => last_error = format!("{error:#}"),
        }
        sleep(POLL_INTERVAL).await;
    }
    counted.with_context(|| format!("the stream did not recover: {last_error}"))
}
