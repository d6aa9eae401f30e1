//! The ring's own check of its files and replicas.

use anyhow::{Context as _, ensure};
use ringtail_harness::ring_client::CONVERGENCE_TIMEOUT;
use tokio::time::{Instant, sleep};

use super::{TestRing, cluster::POLL_INTERVAL};

/// Repeats `ringtail verify` until it finds nothing, which happens once all damage has been repaired.
pub(super) async fn wait_until_verified(ring: &TestRing) -> anyhow::Result<()> {
    let first = ring.slots().first().copied().context("a ring has nodes")?;
    let started = Instant::now();
    loop {
        let verified = ring
            .node(first)?
            .command_as(ring.token(), &["verify"])
            .await?;
        if verified.status.success() {
            return Ok(());
        }
        ensure!(
            started.elapsed() < CONVERGENCE_TIMEOUT,
            "the verification still fails: {}{}",
            String::from_utf8_lossy(&verified.stdout),
            String::from_utf8_lossy(&verified.stderr)
        );
        sleep(POLL_INTERVAL).await;
    }
}
