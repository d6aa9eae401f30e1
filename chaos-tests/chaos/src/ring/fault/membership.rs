//! Nodes that come and go under load.

use anyhow::ensure;
use async_trait::async_trait;

use super::{Fault, Ring, pick};
use crate::ring::check::until_spools_empty;

/// A new node takes the place of another one.
pub(super) struct JoinAndDrain {
    number: u8,
}

impl JoinAndDrain {
    pub(super) fn new(number: u8) -> Self {
        Self { number }
    }
}

#[async_trait]
impl Fault for JoinAndDrain {
    async fn inject(&mut self, ring: &mut Ring) -> anyhow::Result<()> {
        let leaving = pick(&ring.slots(), self.number)?;
        ring.join(ring.free_slot()).await?;
        ring.until_settled().await?;
        ring.drain(leaving).await?;
        let id = ring.member(leaving)?.id;
        ring.terminate(leaving).await?;
        ring.remove(id, false).await?;
        // Whoever gets the place later comes without memories.
        let volume = ring.volume(leaving)?;
        volume.lose()
    }

    async fn heal(&mut self, _ring: &mut Ring) -> anyhow::Result<()> {
        Ok(())
    }
}

/// What an upgrade does.
pub(super) struct RollingRestart;

#[async_trait]
impl Fault for RollingRestart {
    async fn inject(&mut self, ring: &mut Ring) -> anyhow::Result<()> {
        ring.roll().await
    }

    async fn heal(&mut self, _ring: &mut Ring) -> anyhow::Result<()> {
        Ok(())
    }
}

/// A dead disk. The machine comes back where it was, which takes that the old node is removed first; or another machine
/// takes its place, which joins before that.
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
impl Fault for LostData {
    async fn inject(&mut self, ring: &mut Ring) -> anyhow::Result<()> {
        // What a node took while nobody was in reach is on its disk alone until it has forwarded that.
        until_spools_empty(ring).await?;
        let victim = pick(&ring.slots(), self.number)?;
        self.lost = Some((victim, ring.member(victim)?.id));
        ring.kill(victim).await?;
        let volume = ring.volume(victim)?;
        volume.lose()
    }

    async fn heal(&mut self, ring: &mut Ring) -> anyhow::Result<()> {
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

/// A node that is removed while it runs, drained before or not.
pub(super) struct RemovedRunsOn {
    number: u8,
    is_drained: bool,
}

impl RemovedRunsOn {
    pub(super) fn new(number: u8, is_drained: bool) -> Self {
        Self { number, is_drained }
    }
}

#[async_trait]
impl Fault for RemovedRunsOn {
    async fn inject(&mut self, ring: &mut Ring) -> anyhow::Result<()> {
        let leaving = pick(&ring.slots(), self.number)?;
        ring.join(ring.free_slot()).await?;
        ring.until_settled().await?;
        if self.is_drained {
            ring.drain(leaving).await?;
        }
        ring.remove_running(leaving, !self.is_drained).await?;
        ring.adopt_spool(leaving).await?;
        ring.volume(leaving)?.lose()
    }

    async fn heal(&mut self, _ring: &mut Ring) -> anyhow::Result<()> {
        Ok(())
    }
}

/// Exit code of a node that cannot use its data directory.
const DATA_DIRECTORY: i32 = 5;

/// What a snapshot of a machine does when it is put back: the node has forgotten what it has acknowledged since. It has to
/// find out at its start; then a new one takes its place.
pub(super) struct OldCopy(LostData);

impl OldCopy {
    pub(super) fn new(number: u8, comes_back: bool) -> Self {
        Self(LostData::new(number, comes_back))
    }
}

#[async_trait]
impl Fault for OldCopy {
    async fn inject(&mut self, ring: &mut Ring) -> anyhow::Result<()> {
        let victim = pick(&ring.slots(), self.0.number)?;
        self.0.lost = Some((victim, ring.member(victim)?.id));
        ring.terminate(victim).await?;
        ring.volume(victim)?.copy()?;
        ring.start(&[victim]).await
    }

    async fn heal(&mut self, ring: &mut Ring) -> anyhow::Result<()> {
        let Some((victim, id)) = self.0.lost else {
            return Ok(());
        };
        until_spools_empty(ring).await?;
        ring.kill(victim).await?;
        ring.volume(victim)?.put_copy_back()?;
        let end = ring.member(victim)?.options.start_expecting_failure().await?;
        ensure!(
            end.status.code() == Some(DATA_DIRECTORY) && end.message.contains("is an old copy"),
            "node {id} started from an old copy and ended with {end}"
        );
        ring.volume(victim)?.lose()?;
        self.0.heal(ring).await
    }
}
