//! Disks that are slow or full.

use std::time::Duration;

use async_trait::async_trait;
use tokio::time::{Instant, sleep};

use super::{RingFault, TestRing, pick};
use crate::ring::cluster::RESERVE_BYTES;

/// How long the disk is frozen in each pulse, and how long it then works.
const FROZEN_FOR: Duration = Duration::from_millis(250);
const THAWED_FOR: Duration = Duration::from_millis(50);
/// How long space that a node frees stays free.
const REFILL_INTERVAL: Duration = Duration::from_millis(100);

/// Freezes the file system in pulses, so that any write or fsync may take a quarter of a second.
pub(super) struct SlowDisk {
    number: u8,
}

impl SlowDisk {
    pub(super) fn new(number: u8) -> Self {
        Self { number }
    }
}

#[async_trait]
impl RingFault for SlowDisk {
    async fn inject(&mut self, _ring: &mut TestRing) -> anyhow::Result<()> {
        Ok(())
    }

    async fn hold(&mut self, ring: &mut TestRing, duration: Duration) -> anyhow::Result<()> {
        let victim = pick(&ring.slots(), self.number)?;
        let volume = ring.volume(victim)?;
        let until = Instant::now() + duration;
        while Instant::now() < until {
            let frozen = volume.freeze()?;
            sleep(FROZEN_FOR).await;
            drop(frozen);
            sleep(THAWED_FOR).await;
        }
        Ok(())
    }

    async fn heal(&mut self, _ring: &mut TestRing) -> anyhow::Result<()> {
        Ok(())
    }
}

/// Keeps disks full, even if their nodes free space.
pub(super) struct FullDisk {
    /// Selects the victim, or all nodes if `None`.
    number: Option<u8>,
    free_bytes: u64,
    /// Whether to kill the victims while their disks are full and restart them afterwards.
    is_killed: bool,
    victims: Vec<u8>,
}

impl FullDisk {
    /// Leaves less free space than the node's reserve.
    pub(super) fn below_reserve(number: u8) -> Self {
        Self {
            free_bytes: RESERVE_BYTES / 2,
            ..Self::to_the_last_byte(Some(number), false)
        }
    }

    pub(super) fn to_the_last_byte(number: Option<u8>, is_killed: bool) -> Self {
        Self {
            number,
            free_bytes: 0,
            is_killed,
            victims: Vec::new(),
        }
    }

    fn fill(&self, ring: &TestRing) -> anyhow::Result<()> {
        for victim in &self.victims {
            ring.volume(*victim)?.fill(self.free_bytes)?;
        }
        Ok(())
    }
}

#[async_trait]
impl RingFault for FullDisk {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        self.victims = match self.number {
            Some(number) => vec![pick(&ring.slots(), number)?],
            None => ring.slots(),
        };
        self.fill(ring)
    }

    async fn hold(&mut self, ring: &mut TestRing, duration: Duration) -> anyhow::Result<()> {
        let until = Instant::now() + duration;
        while Instant::now() < until {
            sleep(REFILL_INTERVAL).await;
            self.fill(ring)?;
        }
        Ok(())
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        for victim in self.victims.drain(..) {
            if self.is_killed {
                ring.kill(victim).await?;
            }
            ring.volume(victim)?.clear()?;
        }
        ring.start_all().await
    }
}
