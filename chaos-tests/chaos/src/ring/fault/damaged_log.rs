//! A node whose log loses acknowledged entries while it is down.

use async_trait::async_trait;
use rand_chacha::ChaCha8Rng;
use ringtail_harness::{data_files::newest_segment, file_damage::FileDamage};

use super::{RingFault, TestRing, pick};

/// Kills a node and damages its newest segment. The node must start again and refill its log from the others.
pub(super) struct DamagedLog {
    number: u8,
    damage: FileDamage,
}

impl DamagedLog {
    pub(super) fn new(number: u8, random: &mut ChaCha8Rng) -> Self {
        let damage = FileDamage::choose(random);
        Self { number, damage }
    }
}

#[async_trait]
impl RingFault for DamagedLog {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let victim = pick(&ring.slots(), self.number)?;
        ring.kill(victim).await?;
        let segment = newest_segment(&ring.member(victim)?.options.data_dir)?;
        self.damage.apply(&segment)
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        ring.start_all().await
    }
}
