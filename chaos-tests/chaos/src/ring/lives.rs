//! How nodes of a ring end and come back.

use std::fs;

use anyhow::{Context, ensure};
use futures::future::try_join_all;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::cluster::{LOOK, Ring};
use ringtail_harness::{process::WorkloadNode, ring_client::CONVERGENCE_TIMEOUT};

/// Exit code of a node that was removed from its ring.
const LEFT: i32 = 9;

impl Ring {
    /// SIGKILL.
    pub(super) async fn kill(&mut self, slot: u8) -> anyhow::Result<()> {
        let node = self.take(slot)?;
        node.kill().await.map(drop)
    }

    /// SIGKILL of all nodes that are up; what holds one of them up in its death is let go when all are hit.
    pub(super) async fn kill_all<T: Send>(&mut self, held: T) -> anyhow::Result<()> {
        let mut killed = Vec::new();
        for slot in self.slots() {
            killed.push(self.take(slot)?.begin_kill()?);
        }
        drop(held);
        for node in killed {
            node.wait().await?;
        }
        Ok(())
    }

    /// SIGTERM, and the drain that follows.
    pub(super) async fn terminate(&mut self, slot: u8) -> anyhow::Result<()> {
        let node = self.take(slot)?;
        node.terminate().await.map(drop)
    }

    /// From now on clients are not sent there.
    fn take(&mut self, slot: u8) -> anyhow::Result<WorkloadNode> {
        let member = self.members.get_mut(&slot);
        let node = member.and_then(|member| member.node.take());
        self.publish();
        node.with_context(|| format!("the node at slot {slot} is down already"))
    }

    /// Starts nodes that are down, all at once: alone none of them may have a majority.
    pub(super) async fn start(&mut self, slots: &[u8]) -> anyhow::Result<()> {
        let mut starting = Vec::new();
        for slot in slots.iter().copied() {
            let options = self.member(slot)?.options.clone();
            starting.push(async move {
                let node = WorkloadNode::start(options).await;
                let node = node.with_context(|| format!("the node at slot {slot}"))?;
                anyhow::Ok((slot, node))
            });
        }
        for (slot, node) in try_join_all(starting).await? {
            self.is_up(slot, node);
        }
        Ok(())
    }

    /// Everything that is down is up again.
    pub(super) async fn start_all(&mut self) -> anyhow::Result<()> {
        let down = self
            .members
            .iter()
            .filter(|(_, member)| member.node.is_none());
        let down: Vec<u8> = down.map(|(slot, _)| *slot).collect();
        self.start(&down).await
    }

    /// One after the other is stopped in order and started again, each when the ring is whole.
    pub(super) async fn roll(&mut self) -> anyhow::Result<()> {
        for slot in self.slots() {
            self.terminate(slot).await?;
            self.start(&[slot]).await?;
            self.until_settled().await?;
        }
        Ok(())
    }

    /// Moves everything away from a node and waits until that is done.
    pub(super) async fn drain(&mut self, slot: u8) -> anyhow::Result<()> {
        let id = self.member(slot)?.id;
        let path = format!("/api/v1/ring/nodes/{id}/drain?force=true");
        self.admin(Method::POST, &path, json!({})).await?;
        let started = Instant::now();
        loop {
            let ring = self.admin(Method::GET, "/api/v1/ring", Value::Null).await?;
            if is_empty(&ring, id) {
                return Ok(());
            }
            anyhow::ensure!(
                started.elapsed() < CONVERGENCE_TIMEOUT,
                "node {id} is not drained: {ring}"
            );
            sleep(LOOK).await;
        }
    }

    /// Takes a node that is down out of the ring.
    pub(super) async fn remove(&mut self, id: u64, is_forced: bool) -> anyhow::Result<()> {
        let path = format!("/api/v1/ring/nodes/{id}/remove?force={is_forced}");
        self.admin(Method::POST, &path, json!({})).await?;
        self.members.retain(|_, member| member.id != id);
        Ok(())
    }

    /// Removes a node that runs on. It is sent events all the while, until it has found out and ended.
    pub(super) async fn remove_running(&mut self, slot: u8, is_forced: bool) -> anyhow::Result<()> {
        let id = self.member(slot)?.id;
        let others = self.members.iter().filter(|(other, _)| **other != slot);
        let others = others.filter_map(|(_, other)| other.node.as_ref());
        let others: Vec<&WorkloadNode> = others.collect();
        let path = format!("/api/v1/ring/nodes/{id}/remove?force={is_forced}");
        self.client
            .request_any(&others, Method::POST, &path, json!({}))
            .await?;
        let started = Instant::now();
        let end = loop {
            let member = self.members.get_mut(&slot);
            let node = member.and_then(|member| member.node.as_mut());
            if let Some(end) = node.context("it was up")?.try_exit()? {
                break end;
            }
            ensure!(
                started.elapsed() < CONVERGENCE_TIMEOUT,
                "node {id} was removed and runs on"
            );
            sleep(LOOK).await;
        };
        ensure!(
            end.status.code() == Some(LEFT),
            "node {id} was removed and ended with {end}"
        );
        self.members.remove(&slot);
        self.publish();
        Ok(())
    }

    /// Brings what waits in the spool of a node that has left to the ring, as the manual has it done by hand.
    pub(super) async fn adopt_spool(&mut self, left: u8) -> anyhow::Result<()> {
        let mut files = Vec::new();
        for file in fs::read_dir(self.volume(left)?.data().join("spool"))? {
            let file = file?;
            if file.path().extension() == Some("spool".as_ref()) {
                files.push(file);
            }
        }
        if files.is_empty() {
            return Ok(());
        }
        let keeper = self.slots().first().copied().context("a ring has nodes")?;
        self.terminate(keeper).await?;
        let spool = self.volume(keeper)?.data().join("spool");
        for file in files {
            fs::copy(file.path(), spool.join(file.file_name()))?;
        }
        self.start(&[keeper]).await
    }

    /// The end of nodes that ended by themselves.
    pub(super) fn ended(&mut self) -> anyhow::Result<Vec<String>> {
        let mut ended = Vec::new();
        for member in self.members.values_mut() {
            let id = member.id;
            let how = member.node.as_mut().map(WorkloadNode::try_exit).transpose()?.flatten();
            ended.extend(how.map(|how| format!("node {id} ended by itself with {how}")));
        }
        Ok(ended)
    }
}

fn is_empty(ring: &Value, id: u64) -> bool {
    let nodes = ring.get("nodes").and_then(Value::as_array);
    let mut nodes = nodes.into_iter().flatten();
    let node = nodes.find(|node| node.get("id").and_then(Value::as_u64) == Some(id));
    let left = |name: &str| node.and_then(|node| node.get(name)?.as_u64());
    left("replicas") == Some(0) && left("leads") == Some(0)
}
