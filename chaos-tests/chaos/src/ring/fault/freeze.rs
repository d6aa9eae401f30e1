//! A frozen process, as during a long machine pause or in a suspended virtual machine.

use std::time::Duration;

use async_trait::async_trait;
use tokio::time::{Instant, sleep};

use super::{RingFault, TestRing, pick};

const FROZEN: Duration = Duration::from_millis(1_200);
const THAWED: Duration = Duration::from_millis(400);

/// Alternates SIGSTOP and SIGCONT.
pub(super) struct FreezePulses {
    number: u8,
    victim: Option<u8>,
}

impl FreezePulses {
    pub(super) fn new(number: u8) -> Self {
        Self {
            number,
            victim: None,
        }
    }
}

#[async_trait]
impl RingFault for FreezePulses {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let victim = pick(&ring.slots(), self.number)?;
        self.victim = Some(victim);
        ring.node(victim)?.freeze()
    }

    async fn hold(&mut self, ring: &mut TestRing, duration: Duration) -> anyhow::Result<()> {
        let Some(victim) = self.victim else {
            return Ok(());
        };
        let until = Instant::now() + duration;
        while Instant::now() < until {
            sleep(FROZEN).await;
            ring.node(victim)?.thaw()?;
            sleep(THAWED).await;
            ring.node(victim)?.freeze()?;
        }
        Ok(())
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        match self.victim.take() {
            Some(victim) => ring.node(victim)?.thaw(),
            None => Ok(()),
        }
    }
}
