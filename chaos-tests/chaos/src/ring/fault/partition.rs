//! Network partitions.

use std::time::Duration;

use async_trait::async_trait;
use tokio::time::{Instant, sleep};

use super::{RingFault, TestRing, pick};

/// The time between two state changes of a flapping link.
const FLAP_INTERVAL: Duration = Duration::from_millis(400);

impl TestRing {
    /// Drops all traffic from `from` to `to`.
    fn cut(&mut self, from: u8, to: u8) -> anyhow::Result<()> {
        if self.cuts.insert((from, to)) {
            self.network.cut(from, to)?;
        }
        Ok(())
    }

    pub(super) fn cut_both(&mut self, one: u8, other: u8) -> anyhow::Result<()> {
        self.cut(one, other)?;
        self.cut(other, one)
    }

    fn cut_off(&mut self, slot: u8) -> anyhow::Result<()> {
        for other in self.slots() {
            if other != slot {
                self.cut_both(slot, other)?;
            }
        }
        Ok(())
    }

    pub(super) fn heal_all_links(&mut self) -> anyhow::Result<()> {
        while let Some((from, to)) = self.cuts.pop_first() {
            self.network.heal_link(from, to)?;
        }
        Ok(())
    }
}

enum PartitionShape {
    Isolated,
    /// If `is_deaf`, the node can send but not receive. Otherwise it can receive but not send.
    OneWay {
        is_deaf: bool,
    },
    Pair,
}

/// A network partition that lasts until it is healed.
pub(super) struct NetworkPartition {
    victim: u8,
    shape: PartitionShape,
}

impl NetworkPartition {
    pub(super) fn isolate(victim: u8) -> Self {
        let shape = PartitionShape::Isolated;
        Self { victim, shape }
    }

    pub(super) fn one_way(victim: u8, is_deaf: bool) -> Self {
        let shape = PartitionShape::OneWay { is_deaf };
        Self { victim, shape }
    }

    pub(super) fn pair(victim: u8) -> Self {
        let shape = PartitionShape::Pair;
        Self { victim, shape }
    }
}

#[async_trait]
impl RingFault for NetworkPartition {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let victim = pick(&ring.slots(), self.victim)?;
        let mut others = ring.slots();
        others.retain(|slot| *slot != victim);
        match self.shape {
            PartitionShape::Isolated => ring.cut_off(victim),
            PartitionShape::Pair => ring.cut_both(victim, pick(&others, self.victim)?),
            PartitionShape::OneWay { is_deaf } => {
                for other in others {
                    if is_deaf {
                        ring.cut(other, victim)?;
                    } else {
                        ring.cut(victim, other)?;
                    }
                }
                Ok(())
            }
        }
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        ring.heal_all_links()
    }
}

/// Repeatedly isolates and reconnects a node.
pub(super) struct FlappingLink {
    victim: u8,
}

impl FlappingLink {
    pub(super) fn new(victim: u8) -> Self {
        Self { victim }
    }
}

#[async_trait]
impl RingFault for FlappingLink {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let victim = pick(&ring.slots(), self.victim)?;
        ring.cut_off(victim)
    }

    async fn hold(&mut self, ring: &mut TestRing, duration: Duration) -> anyhow::Result<()> {
        let until = Instant::now() + duration;
        while Instant::now() < until {
            sleep(FLAP_INTERVAL).await;
            ring.heal_all_links()?;
            sleep(FLAP_INTERVAL).await;
            self.inject(ring).await?;
        }
        Ok(())
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        ring.heal_all_links()
    }
}

/// Isolates all nodes so that there is no quorum, and then kills them all.
pub(super) struct CutAllKillAll;

#[async_trait]
impl RingFault for CutAllKillAll {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        for slot in ring.slots() {
            ring.cut_off(slot)?;
        }
        Ok(())
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        for slot in ring.slots() {
            ring.kill(slot).await?;
        }
        ring.heal_all_links()?;
        ring.start_all().await
    }
}
