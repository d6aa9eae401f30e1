//! A running node whose copy of an archive file is damaged.

use anyhow::ensure;
use async_trait::async_trait;
use rand_chacha::ChaCha8Rng;
use ringtail_harness::{
    data_files::files_below, file_damage::FileDamage, ring_client::CONVERGENCE_TIMEOUT,
};
use tokio::time::{Instant, sleep};

use super::{RingFault, TestRing, pick};
use crate::ring::{cluster::POLL_INTERVAL, verification::wait_until_verified};

/// Damages all event files of one node. A verification must find them, and the node must fetch them from the others.
pub(super) struct DamagedArchive {
    number: u8,
    damage: FileDamage,
}

impl DamagedArchive {
    pub(super) fn new(number: u8, random: &mut ChaCha8Rng) -> Self {
        let damage = FileDamage::choose(random);
        Self { number, damage }
    }
}

#[async_trait]
impl RingFault for DamagedArchive {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let victim = pick(&ring.slots(), self.number)?;
        let archive = ring.member(victim)?.options.data_dir.join("archive");
        let started = Instant::now();
        loop {
            let mut files = files_below(&archive, "table=events");
            files.retain(|file| file.extension().is_some_and(|end| end == "parquet"));
            // A merge may delete a file at any time.
            files.retain(|file| self.damage.apply(file).is_ok());
            if !files.is_empty() {
                return Ok(());
            }
            ensure!(
                started.elapsed() < CONVERGENCE_TIMEOUT,
                "the node at slot {victim} has no archive file"
            );
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        wait_until_verified(ring).await?;
        // This check is independent of the verification, which could have overlooked the damage.
        let victim = ring.node(pick(&ring.slots(), self.number)?)?;
        victim
            .command_json_as(ring.token(), &["archive", "verify"])
            .await
            .map(drop)
    }
}
