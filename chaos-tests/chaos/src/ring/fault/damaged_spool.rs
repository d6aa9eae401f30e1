//! A node that loses spooled events of which another node has a copy.

use std::{path::PathBuf, time::Duration};

use anyhow::bail;
use async_trait::async_trait;
use ringtail_harness::{data_files::files_below, file_damage::FileDamage};
use tokio::time::{Instant, sleep};

use super::{RingFault, TestRing};
use crate::ring::cluster::POLL_INTERVAL;

/// The time for which one link is cut before the next is tried.
const SPOOL_TIMEOUT: Duration = Duration::from_secs(15);

/// Cuts a link until a node spools for a leader behind it, kills that node, and damages its spool files.
pub(super) struct DamagedSpool(pub(super) FileDamage);

#[async_trait]
impl RingFault for DamagedSpool {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let slots = ring.slots();
        for (one, other) in slots.iter().zip(slots.iter().cycle().skip(1)) {
            ring.cut_both(*one, *other)?;
            let started = Instant::now();
            while started.elapsed() < SPOOL_TIMEOUT {
                for victim in [*one, *other] {
                    if !copied_files(ring, victim)?.is_empty() {
                        ring.kill(victim).await?;
                        let files = copied_files(ring, victim)?;
                        if !files.is_empty() {
                            return files.iter().try_for_each(|file| self.0.apply(file));
                        }
                        // The node forwarded its files just before the kill.
                        ring.start_all().await?;
                    }
                }
                sleep(POLL_INTERVAL).await;
            }
            ring.heal_all_links()?;
        }
        bail!("no cut made a node spool events with a copy")
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        ring.heal_all_links()?;
        ring.start_all().await
    }
}

/// Returns a node's spool files that another node has too.
fn copied_files(ring: &TestRing, slot: u8) -> anyhow::Result<Vec<PathBuf>> {
    let others = ring.members.iter().filter(|(other, _)| **other != slot);
    let spools = Vec::from_iter(others.map(|(_, other)| other.options.data_dir.join("spool")));
    let mut files = files_below(&ring.member(slot)?.options.data_dir.join("spool"), ".spool");
    files.retain(|file| {
        let name = file.file_name().unwrap_or_default();
        spools.iter().any(|spool| spool.join(name).exists())
    });
    Ok(files)
}
