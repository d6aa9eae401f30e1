//! Stops, restarts and removes the nodes of a ring.

use std::fs;

use anyhow::{Context, ensure};
use futures::future::try_join_all;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::cluster::{POLL_INTERVAL, TestRing};
use ringtail_harness::{process::WorkloadNode, ring_client::CONVERGENCE_TIMEOUT};

/// The exit code of a node that was removed from its ring.
const REMOVED_EXIT_CODE: i32 = 9;

impl TestRing {
    /// Kills a node with SIGKILL.
    pub(super) async fn kill(&mut self, slot: u8) -> anyhow::Result<()> {
        let node = self.take(slot)?;
        node.kill().await.map(drop)
    }

    /// Kills all nodes with SIGKILL. `guard`, which may block a node's exit, is dropped once all have been signalled.
    pub(super) async fn kill_all<T: Send>(&mut self, guard: T) -> anyhow::Result<()> {
        let mut killed = Vec::new();
        for slot in self.slots() {
            killed.push(self.take(slot)?.begin_kill()?);
        }
        drop(guard);
        for node in killed {
            node.wait().await?;
        }
        Ok(())
    }

    /// Shuts a node down gracefully with SIGTERM.
    pub(super) async fn terminate(&mut self, slot: u8) -> anyhow::Result<()> {
        let node = self.take(slot)?;
        node.terminate().await.map(drop)
    }

    /// Takes a node out of its slot, so that clients stop sending to it.
    fn take(&mut self, slot: u8) -> anyhow::Result<WorkloadNode> {
        let member = self.members.get_mut(&slot);
        let node = member.and_then(|member| member.node.take());
        self.publish();
        node.with_context(|| format!("the node at slot {slot} is down already"))
    }

    /// Starts stopped nodes concurrently, because one alone may not reach a quorum.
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
            self.mark_up(slot, node);
        }
        Ok(())
    }

    /// Starts all stopped nodes.
    pub(super) async fn start_all(&mut self) -> anyhow::Result<()> {
        let down = self
            .members
            .iter()
            .filter(|(_, member)| member.node.is_none());
        let down: Vec<u8> = down.map(|(slot, _)| *slot).collect();
        self.start(&down).await
    }

    /// Gracefully restarts the nodes one after another, waiting for the ring to converge after each.
    pub(super) async fn rolling_restart(&mut self) -> anyhow::Result<()> {
        for slot in self.slots() {
            self.terminate(slot).await?;
            self.start(&[slot]).await?;
            self.wait_until_converged().await?;
        }
        Ok(())
    }

    /// Drains a node and waits until it holds no replicas.
    pub(super) async fn drain(&mut self, slot: u8) -> anyhow::Result<()> {
        let id = self.member(slot)?.id;
        let path = format!("/api/v1/ring/nodes/{id}/drain?force=true");
        self.admin(Method::POST, &path, json!({})).await?;
        let started = Instant::now();
        loop {
            let ring = self.admin(Method::GET, "/api/v1/ring", Value::Null).await?;
            if is_drained(&ring, id) {
                return Ok(());
            }
            anyhow::ensure!(
                started.elapsed() < CONVERGENCE_TIMEOUT,
                "node {id} is not drained: {ring}"
            );
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Removes a stopped node from the ring.
    pub(super) async fn remove(&mut self, id: u64, is_forced: bool) -> anyhow::Result<()> {
        let path = format!("/api/v1/ring/nodes/{id}/remove?force={is_forced}");
        self.admin(Method::POST, &path, json!({})).await?;
        self.members.retain(|_, member| member.id != id);
        Ok(())
    }

    /// Removes a running node. It keeps receiving events until it detects the removal and exits.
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
            if let Some(end) = node.context("the node is not running")?.try_exit()? {
                break end;
            }
            ensure!(
                started.elapsed() < CONVERGENCE_TIMEOUT,
                "node {id} was removed but is still running"
            );
            sleep(POLL_INTERVAL).await;
        };
        ensure!(
            end.status.code() == Some(REMOVED_EXIT_CODE),
            "node {id} was removed and exited with {end}"
        );
        self.members.remove(&slot);
        self.publish();
        Ok(())
    }

    /// Copies the spool files of a removed node to a member, following the manual recovery procedure.
    pub(super) async fn recover_spool(&mut self, left: u8) -> anyhow::Result<()> {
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
        let receiver = self.slots().first().copied().context("a ring has nodes")?;
        self.terminate(receiver).await?;
        let spool = self.volume(receiver)?.data().join("spool");
        for file in files {
            fs::copy(file.path(), spool.join(file.file_name()))?;
        }
        self.start(&[receiver]).await
    }

    /// Describes the nodes that exited by themselves.
    pub(super) fn unexpected_exits(&mut self) -> anyhow::Result<Vec<String>> {
        let mut ended = Vec::new();
        for member in self.members.values_mut() {
            let id = member.id;
            let exit = member
                .node
                .as_mut()
                .map(WorkloadNode::try_exit)
                .transpose()?
                .flatten();
            ended.extend(exit.map(|exit| format!("node {id} exited unexpectedly with {exit}")));
        }
        Ok(ended)
    }
}

fn is_drained(ring: &Value, id: u64) -> bool {
    let nodes = ring.get("nodes").and_then(Value::as_array);
    let mut nodes = nodes.into_iter().flatten();
    let node = nodes.find(|node| node.get("id").and_then(Value::as_u64) == Some(id));
    let left = |name: &str| node.and_then(|node| node.get(name)?.as_u64());
    left("replicas") == Some(0) && left("leads") == Some(0)
}
