//! Membership changes under load.

use anyhow::ensure;
use async_trait::async_trait;

use super::{RingFault, TestRing, pick};
use crate::ring::check::wait_until_spools_empty;

/// Replaces a node with a new one.
pub(super) struct JoinAndDrain {
    number: u8,
}

impl JoinAndDrain {
    pub(super) fn new(number: u8) -> Self {
        Self { number }
    }
}

#[async_trait]
impl RingFault for JoinAndDrain {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        // The removal of a stopped node cannot check its spool, to which an earlier fault may have added files.
        wait_until_spools_empty(ring).await?;
        let leaving = pick(&ring.slots(), self.number)?;
        ring.join(ring.free_slot()).await?;
        ring.wait_until_converged().await?;
        ring.drain(leaving).await?;
        let id = ring.member(leaving)?.id;
        ring.terminate(leaving).await?;
        ring.remove(id, false).await?;
        // The next node in this slot must start without data.
        let volume = ring.volume(leaving)?;
        volume.erase_data()
    }

    async fn heal(&mut self, _ring: &mut TestRing) -> anyhow::Result<()> {
        Ok(())
    }
}

/// Restarts all nodes one after another, as in an upgrade.
pub(super) struct RollingRestart;

#[async_trait]
impl RingFault for RollingRestart {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        ring.rolling_restart().await
    }

    async fn heal(&mut self, _ring: &mut TestRing) -> anyhow::Result<()> {
        Ok(())
    }
}

/// A failed disk. Either the machine returns in the same slot, which requires removing the old node first, or another
/// machine joins before the old node is removed.
pub(super) struct LostData {
    number: u8,
    comes_back: bool,
    lost: Option<(u8, u64)>,
}

impl LostData {
    pub(super) fn new(number: u8, comes_back: bool) -> Self {
        Self {
            number,
            comes_back,
            lost: None,
        }
    }
}

#[async_trait]
impl RingFault for LostData {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        // Events that a node accepted while isolated exist only on its disk until it has forwarded them.
        wait_until_spools_empty(ring).await?;
        let victim = pick(&ring.slots(), self.number)?;
        self.lost = Some((victim, ring.member(victim)?.id));
        ring.kill(victim).await?;
        let volume = ring.volume(victim)?;
        volume.erase_data()
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let Some((slot, id)) = self.lost.take() else {
            return Ok(());
        };
        if self.comes_back {
            ring.remove(id, true).await?;
            ring.join(slot).await
        } else {
            ring.join(ring.free_slot()).await?;
            ring.remove(id, true).await
        }
    }
}

/// Removes a running node, with or without draining it first.
pub(super) struct RemovedKeepsRunning {
    number: u8,
    is_drained: bool,
}

impl RemovedKeepsRunning {
    pub(super) fn new(number: u8, is_drained: bool) -> Self {
        Self { number, is_drained }
    }
}

#[async_trait]
impl RingFault for RemovedKeepsRunning {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let leaving = pick(&ring.slots(), self.number)?;
        ring.join(ring.free_slot()).await?;
        ring.wait_until_converged().await?;
        if self.is_drained {
            ring.drain(leaving).await?;
        }
        ring.remove_running(leaving, !self.is_drained).await?;
        ring.recover_spool(leaving).await?;
        ring.volume(leaving)?.erase_data()
    }

    async fn heal(&mut self, _ring: &mut TestRing) -> anyhow::Result<()> {
        Ok(())
    }
}

/// The exit code of a node that cannot use its data directory.
const DATA_DIRECTORY_EXIT_CODE: i32 = 5;

/// Simulates restoring a machine snapshot, after which the node lacks data that it has acknowledged. The node must
/// detect this at startup, and is then replaced by a new one.
pub(super) struct OldCopy(LostData);

impl OldCopy {
    pub(super) fn new(number: u8, comes_back: bool) -> Self {
        Self(LostData::new(number, comes_back))
    }
}

#[async_trait]
impl RingFault for OldCopy {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let victim = pick(&ring.slots(), self.0.number)?;
        self.0.lost = Some((victim, ring.member(victim)?.id));
        ring.terminate(victim).await?;
        ring.volume(victim)?.save_copy()?;
        ring.start(&[victim]).await
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let Some((victim, id)) = self.0.lost else {
            return Ok(());
        };
        wait_until_spools_empty(ring).await?;
        ring.kill(victim).await?;
        ring.volume(victim)?.restore_copy()?;
        let end = ring
            .member(victim)?
            .options
            .start_expecting_failure()
            .await?;
        ensure!(
            end.status.code() == Some(DATA_DIRECTORY_EXIT_CODE)
                && end.message.contains("is an old copy"),
            "node {id} started from an old copy and exited with {end}"
        );
        ring.volume(victim)?.erase_data()?;
        self.0.heal(ring).await
    }
}
