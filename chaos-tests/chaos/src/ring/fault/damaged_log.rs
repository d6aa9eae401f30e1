//! A node whose log loses acknowledged entries while it is down.

use std::fs;

use anyhow::Context as _;
use async_trait::async_trait;
use rand::Rng as _;
use rand_chacha::ChaCha8Rng;
use ringtail_harness::data_files::newest_segment;

use super::{RingFault, TestRing, pick};

#[derive(Clone, Copy)]
enum Damage {
    Deleted,
    Truncated,
    FlippedBit,
}

/// Kills a node and damages its newest segment. The node must start again and refill its log from the others.
pub(super) struct DamagedLog {
    number: u8,
    damage: Damage,
    /// The place of the damage, as a share of the segment's length.
    place: f64,
}

impl DamagedLog {
    pub(super) fn new(number: u8, random: &mut ChaCha8Rng) -> Self {
        let damage = match random.random_range(0..3) {
            0 => Damage::Deleted,
            1 => Damage::Truncated,
            _ => Damage::FlippedBit,
        };
        Self {
            number,
            damage,
            place: random.random_range(0.0..1.0),
        }
    }
}

#[async_trait]
impl RingFault for DamagedLog {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let victim = pick(&ring.slots(), self.number)?;
        ring.kill(victim).await?;
        let segment = newest_segment(&ring.member(victim)?.options.data_dir)?;
        let mut content = fs::read(&segment)?;
        let place = (content.len() as f64 * self.place) as usize;
        match self.damage {
            Damage::Deleted => return Ok(fs::remove_file(segment)?),
            Damage::Truncated => content.truncate(place),
            Damage::FlippedBit => *content.get_mut(place).context("the segment is empty")? ^= 4,
        }
        Ok(fs::write(segment, content)?)
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        ring.start_all().await
    }
}
