//! The time until the stream acknowledges again after its leader is killed, over several kills.

use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use tokio::{task::JoinSet, time::interval};

use super::servers::{NatsCluster, NatsSyncMode, STREAM, can_always_sync, connect};
use crate::Figure;

const KILLS: usize = 5;
/// The interval between messages, which is the resolution of the measurement.
const PAUSE: Duration = Duration::from_millis(20);
/// The benchmark fails if the stream is unavailable for longer.
const UNAVAILABLE_MAX: Duration = Duration::from_secs(60);

/// Runs the benchmark.
pub(crate) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let sync = if can_always_sync().await? {
        NatsSyncMode::Always
    } else {
        NatsSyncMode::Default
    };
    let mut servers = NatsCluster::start(sync).await?;
    let mut gaps = Vec::new();
    for _ in 0..KILLS {
        let leader = servers.leader().await?;
        let killed = servers.kill(leader).await?;
        gaps.push(
            wait_for_acknowledgement(&servers, killed)
                .await?
                .as_secs_f64(),
        );
        servers.restart(leader).await?;
        servers.wait_until_healthy().await?;
    }
    servers.shut_down().await?;
    gaps.sort_by(f64::total_cmp);
    let median = gaps.get(gaps.len() / 2).copied().unwrap_or_default();
    let longest = gaps.last().copied().unwrap_or_default();
    Ok(vec![
        Figure::new(
            "nats_kill_gap_p50",
            median,
            "s until the stream acknowledges",
        )
        .detail("sync", format!("{sync:?}"))
        .detail("all", gaps),
        Figure::new(
            "nats_kill_gap_max",
            longest,
            "s until the stream acknowledges",
        ),
    ])
}

/// Returns the time from the kill to the first acknowledgement of a message sent after it.
async fn wait_for_acknowledgement(
    servers: &NatsCluster,
    killed: Instant,
) -> anyhow::Result<Duration> {
    let up = servers.up();
    let stream = connect(up.first().context("a server is up")?).await?;
    let mut ticks = interval(PAUSE);
    let mut acknowledged = JoinSet::new();
    while killed.elapsed() < UNAVAILABLE_MAX {
        tokio::select! {
            _ = ticks.tick() => {
                let acknowledgement = stream.publish(STREAM, "after the kill".into()).await?;
                acknowledged.spawn(async move { acknowledgement.await.is_ok() });
            }
            Some(Ok(true)) = acknowledged.join_next() => return Ok(killed.elapsed()),
        }
    }
    bail!("the stream did not acknowledge any message")
}
