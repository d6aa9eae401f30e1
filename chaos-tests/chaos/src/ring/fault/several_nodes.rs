//! Faults that take several nodes at once from a ring of at least five, which must keep working without them.

use anyhow::Context;
use async_trait::async_trait;
use reqwest::Method;
use serde_json::json;

use super::{RingFault, TestRing, pick};
use crate::ring::cluster::ZONES;

const NODES_MIN: usize = 5;

/// Adds nodes until the ring has `nodes` of them, and returns their slots.
async fn grow(ring: &mut TestRing, nodes: usize) -> anyhow::Result<Vec<u8>> {
    let mut added = Vec::new();
    while ring.slots().len() < nodes {
        let slot = ring.free_slot();
        ring.join(slot).await?;
        added.push(slot);
    }
    ring.wait_until_converged().await?;
    Ok(added)
}

/// Kills nodes, and checks that the metadata can still be changed.
async fn kill_minority(ring: &mut TestRing, slots: &[u8]) -> anyhow::Result<()> {
    for slot in slots {
        ring.kill(*slot).await?;
    }
    let created = ring
        .admin(Method::POST, "/api/v1/keys", json!({"scope": "read"}))
        .await;
    created.map(drop).context("the metadata cannot be changed")
}

async fn set_replicas(ring: &TestRing, replicas_max: usize) -> anyhow::Result<()> {
    let change = json!({"replicas_max": replicas_max});
    ring.admin(Method::PATCH, "/api/v1/ring", change).await?;
    ring.wait_until_converged().await
}

/// Kills all nodes of the largest zone. Healing restarts them, and removes the added nodes while they receive events.
#[derive(Default)]
pub(super) struct LostZone {
    added: Vec<u8>,
}

#[async_trait]
impl RingFault for LostZone {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        // Earlier faults may have emptied a zone, which the next node fills.
        let nodes = NODES_MIN.max(ring.slots().len() + 1);
        self.added = grow(ring, nodes).await?;
        let zones = ZONES.into_iter().map(|zone| ring.slots_in(zone));
        let largest = zones.max_by_key(Vec::len).unwrap_or_default();
        kill_minority(ring, &largest).await
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        ring.start_all().await?;
        ring.wait_until_converged().await?;
        for slot in self.added.drain(..) {
            ring.drain(slot).await?;
            ring.remove_running(slot, false).await?;
            // The spool is not recovered, because a node that is removed without force leaves nothing behind.
            ring.volume(slot)?.erase_data()?;
        }
        Ok(())
    }
}

/// Kills the metadata leader and another node of a ring with five replicas. Healing removes both.
pub(super) struct TwoOfFiveLost {
    number: u8,
    lost: Vec<u8>,
}

impl TwoOfFiveLost {
    pub(super) fn new(number: u8) -> Self {
        Self {
            number,
            lost: Vec::new(),
        }
    }
}

#[async_trait]
impl RingFault for TwoOfFiveLost {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        grow(ring, NODES_MIN.max(ring.slots().len() + 2)).await?;
        set_replicas(ring, 5).await?;
        let leader = ring.leader().await?;
        let mut others = ring.slots();
        others.retain(|slot| *slot != leader);
        self.lost = vec![leader, pick(&others, self.number)?];
        kill_minority(ring, &self.lost).await
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        for slot in &self.lost {
            ring.remove(ring.member(*slot)?.id, true).await?;
        }
        set_replicas(ring, 3).await?;
        for slot in self.lost.drain(..) {
            // A spool file has only one copy, which may have been on the other lost node.
            ring.recover_spool(slot).await?;
            ring.volume(slot)?.erase_data()?;
        }
        Ok(())
    }
}
