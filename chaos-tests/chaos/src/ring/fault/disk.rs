//! Disks that are slow or full.

use std::time::Duration;

use async_trait::async_trait;
use tokio::time::{Instant, sleep};

use super::{Fault, Ring, pick};
use crate::ring::cluster::RESERVE_BYTES;

/// How long the disk stands still, and then works.
const STANDS: Duration = Duration::from_millis(250);
const WORKS: Duration = Duration::from_millis(50);
/// How long what a node gives back stays free.
const REFILLED_AFTER: Duration = Duration::from_millis(100);

/// A disk of which every write and every fsync may take a quarter of a second: the file system is frozen in pulses.
pub(super) struct Slow {
    number: u8,
}

impl Slow {
    pub(super) fn new(number: u8) -> Self {
        Self { number }
    }
}

#[async_trait]
impl Fault for Slow {
    async fn inject(&mut self, _ring: &mut Ring) -> anyhow::Result<()> {
        Ok(())
    }

    async fn hold(&mut self, ring: &mut Ring, lasting: Duration) -> anyhow::Result<()> {
        let victim = pick(&ring.slots(), self.number)?;
        let volume = ring.volume(victim)?;
        let until = Instant::now() + lasting;
        while Instant::now() < until {
            let frozen = volume.freeze()?;
            sleep(STANDS).await;
            drop(frozen);
            sleep(WORKS).await;
        }
        Ok(())
    }

    async fn heal(&mut self, _ring: &mut Ring) -> anyhow::Result<()> {
        Ok(())
    }
}

/// Disks without room, whatever their nodes give back meanwhile.
pub(super) struct Full {
    /// None: those of all nodes.
    number: Option<u8>,
    free_bytes: u64,
    /// SIGKILL when there is no room, and a restart when there is.
    is_killed: bool,
    victims: Vec<u8>,
}

impl Full {
    /// Less room than a node has to keep free.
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

    fn fill(&self, ring: &Ring) -> anyhow::Result<()> {
        for victim in &self.victims {
            ring.volume(*victim)?.fill(self.free_bytes)?;
        }
        Ok(())
    }
}

#[async_trait]
impl Fault for Full {
    async fn inject(&mut self, ring: &mut Ring) -> anyhow::Result<()> {
        self.victims = match self.number {
            Some(number) => vec![pick(&ring.slots(), number)?],
            None => ring.slots(),
        };
        self.fill(ring)
    }

    async fn hold(&mut self, ring: &mut Ring, lasting: Duration) -> anyhow::Result<()> {
        let until = Instant::now() + lasting;
        while Instant::now() < until {
            sleep(REFILLED_AFTER).await;
            self.fill(ring)?;
        }
        Ok(())
    }

    async fn heal(&mut self, ring: &mut Ring) -> anyhow::Result<()> {
        for victim in self.victims.drain(..) {
            if self.is_killed {
                ring.kill(victim).await?;
            }
            ring.volume(victim)?.clear()?;
        }
        ring.start_all().await
    }
}
