//! Faults that kill nodes with SIGKILL.

use std::time::Duration;

use async_trait::async_trait;
use tokio::time::sleep;

use super::{RingFault, TestRing, pick};

enum KillTarget {
    Leader,
    Follower(u8),
    All,
}

/// Kills nodes. Healing restarts them.
pub(super) struct KillNodes(KillTarget);

impl KillNodes {
    pub(super) fn leader() -> Self {
        Self(KillTarget::Leader)
    }

    pub(super) fn follower(number: u8) -> Self {
        Self(KillTarget::Follower(number))
    }

    pub(super) fn all() -> Self {
        Self(KillTarget::All)
    }
}

#[async_trait]
impl RingFault for KillNodes {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let leader = ring.leader().await?;
        let victims = match self.0 {
            KillTarget::Leader => vec![leader],
            KillTarget::Follower(number) => {
                let mut slots = ring.slots();
                slots.retain(|slot| *slot != leader);
                vec![pick(&slots, number)?]
            }
            KillTarget::All => ring.slots(),
        };
        for slot in victims {
            ring.kill(slot).await?;
        }
        Ok(())
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        ring.start_all().await
    }
}

/// Kills all nodes while the leader's disk is frozen, so that the followers hold entries that the leader replicated but
/// never wrote.
pub(super) struct KillAllUnsynced;

#[async_trait]
impl RingFault for KillAllUnsynced {
    async fn inject(&mut self, _ring: &mut TestRing) -> anyhow::Result<()> {
        Ok(())
    }

    async fn hold(&mut self, ring: &mut TestRing, duration: Duration) -> anyhow::Result<()> {
        let leader = ring.leader().await?;
        let volume = ring.volume(leader)?;
        let frozen = volume.freeze()?;
        sleep(duration).await;
        // A process that is blocked on disk I/O exits only after the disk is thawed.
        ring.kill_all(frozen).await
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        ring.start_all().await
    }
}
