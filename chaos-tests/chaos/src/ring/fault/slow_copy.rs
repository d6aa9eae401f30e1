//! A replica whose copy is interrupted, and takes longer than the time between two purges of the log.

use std::fs;

use async_trait::async_trait;
use ringtail_harness::{data_files::files_below, file_damage::FileDamage};

use super::{RingFault, TestRing, pick};
use crate::ring::verification::wait_until_verified;

const SETTING: &str = "RINGTAIL_SNAPSHOT_BYTES_PER_SECOND_MAX";
const BYTES_PER_SECOND: u64 = 256 << 10;

/// Throttles the snapshots of all nodes, and restarts one node without its store.
pub(super) struct SlowCopy {
    pub(super) number: u8,
    pub(super) damage: FileDamage,
}

#[async_trait]
impl RingFault for SlowCopy {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        for member in ring.members.values_mut() {
            member
                .options
                .environment
                .push((SETTING.to_owned(), BYTES_PER_SECOND.to_string()));
        }
        ring.rolling_restart().await?;
        let victim = pick(&ring.slots(), self.number)?;
        ring.kill(victim).await?;
        fs::remove_dir_all(ring.member(victim)?.options.data_dir.join("store"))?;
        ring.start_all().await
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let victim = pick(&ring.slots(), self.number)?;
        ring.kill(victim).await?;
        for file in files_below(&ring.member(victim)?.options.data_dir, "/snapshots/") {
            self.damage.apply(&file)?;
        }
        ring.start_all().await?;
        wait_until_verified(ring).await?;
        for member in ring.members.values_mut() {
            member
                .options
                .environment
                .retain(|(name, _)| name != SETTING);
        }
        ring.rolling_restart().await
    }
}
