//! Splits of partitions under load.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use async_trait::async_trait;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::{RingFault, TestRing, pick};

const PATH: &str = "/api/v1/ring/partitions";
const GROWN_NODES: usize = 6;
const GROWN_PARTITIONS: u32 = 16;
/// The time limit for one stage of a split.
const STAGE_TIMEOUT: Duration = Duration::from_secs(180);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const STAGES: [&str; 4] = ["copying", "switching", "dividing", "cleaning"];

/// Adds partitions.
pub(super) struct Splits {
    /// Selects the nodes to kill, if any.
    pub(super) victim: Option<u8>,
    /// Whether the ring grows to six nodes and 16 partitions, instead of by two partitions.
    pub(super) adds_nodes: bool,
}

#[async_trait]
impl RingFault for Splits {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let target = (ring.partition_count().await? + 2).max(if self.adds_nodes {
            GROWN_PARTITIONS
        } else {
            0
        });
        ring.admin(Method::PATCH, PATH, json!({"count": target}))
            .await?;
        let (mut last, mut changed) = (Value::Null, Instant::now());
        loop {
            let state = ring.admin(Method::GET, PATH, Value::Null).await?;
            if state == json!({"count": target, "target": target, "split": null}) {
                return Ok(());
            }
            if state != last {
                self.disturb(ring, &state).await?;
                (last, changed) = (state, Instant::now());
            }
            ensure!(
                changed.elapsed() < STAGE_TIMEOUT,
                "the split has stalled: {last}"
            );
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        while self.adds_nodes && ring.slots().len() < GROWN_NODES {
            ring.join(ring.free_slot()).await?;
        }
        Ok(())
    }
}

impl Splits {
    /// Kills a host of the parent in one stage of each split, and adds a node during every second split.
    async fn disturb(&self, ring: &mut TestRing, state: &Value) -> anyhow::Result<()> {
        let number = |name: &str| state.get("split")?.get(name)?.as_u64();
        let (Some(victim), Some(parent), Some(child)) =
            (self.victim, number("parent"), number("child"))
        else {
            return Ok(());
        };
        let turn = victim.wrapping_add(child as u8);
        if state.pointer("/split/stage").and_then(Value::as_str)
            != STAGES.get(usize::from(turn) % STAGES.len()).copied()
        {
            return Ok(());
        }
        let status = ring.admin(Method::GET, "/api/v1/ring", Value::Null).await?;
        let hosts = status
            .pointer(&format!("/groups/{parent}/hosts"))
            .and_then(Value::as_array)
            .context("the parent has no hosts")?;
        let mut slots = ring.slots();
        slots.retain(|slot| {
            ring.member(*slot)
                .is_ok_and(|it| hosts.contains(&it.id.into()))
        });
        let slot = pick(&slots, turn)?;
        ring.kill(slot).await?;
        ring.start(&[slot]).await?;
        if self.adds_nodes && child % 2 == 0 && ring.slots().len() < GROWN_NODES {
            ring.join(ring.free_slot()).await?;
        }
        Ok(())
    }
}

impl TestRing {
    pub(crate) async fn partition_count(&self) -> anyhow::Result<u32> {
        let state = self.admin(Method::GET, PATH, Value::Null).await?;
        Ok(state
            .get("count")
            .and_then(Value::as_u64)
            .context("the response has no count")? as u32)
    }
}
