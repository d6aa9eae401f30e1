//! The permanent loss of a group's majority, followed by `ringtail recover`.

use std::{collections::BTreeMap, fs, path::Path, time::Duration};

use anyhow::{Context, ensure};
use async_trait::async_trait;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::{
    process::Command,
    time::{Instant, sleep},
};

use super::{RingFault, TestRing, pick};
use crate::ring::{check::wait_until_spools_empty, cluster::POLL_INTERVAL};
use ringtail_harness::{process::TestNodeOptions, ring_client::CONVERGENCE_TIMEOUT};

/// The exit code of a node that is no longer a member.
const REMOVED_EXIT_CODE: i32 = 9;
/// The setting that names a node's archive.
const ARCHIVE_VARIABLE: &str = "RINGTAIL_ARCHIVE";
/// The time after which no acknowledgement of a killed node is still in transit.
const IN_TRANSIT_MAX: Duration = Duration::from_secs(1);

/// Loses two voters of a partition and recovers a new ring from the other nodes.
///
/// The second node fails only after every group has committed an entry without the first. The survivors then hold all
/// committed entries, so the usual checks apply: no acknowledged event may be lost or doubled.
pub(super) struct LostMajority {
    number: u8,
    lost: Vec<u8>,
}

impl LostMajority {
    pub(super) fn new(number: u8) -> Self {
        Self {
            number,
            lost: Vec::new(),
        }
    }
}

#[async_trait]
impl RingFault for LostMajority {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        wait_until_spools_empty(ring).await?;
        let status = ring.admin(Method::GET, "/api/v1/ring", Value::Null).await?;
        let voters = status.pointer("/groups/1/voters").and_then(Value::as_array);
        let voters = voters.with_context(|| format!("no voters in {status}"))?;
        let members = ring.members.iter();
        let members = members.filter(|(_, member)| voters.contains(&json!(member.id)));
        let mut candidates: Vec<u8> = members.map(|(slot, _)| *slot).collect();
        ensure!(candidates.len() >= 3, "this fault needs three replicas");
        let first = pick(&candidates, self.number)?;
        candidates.retain(|slot| *slot != first);
        let second = pick(&candidates, self.number / 3)?;
        self.lost = vec![first, second];
        ring.kill(first).await?;
        sleep(IN_TRANSIT_MAX).await;
        wait_until_every_group_commits(ring).await?;
        ring.kill(second).await
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let mut survivors = ring.slots();
        survivors.retain(|slot| !self.lost.contains(slot));
        for slot in &survivors {
            ring.kill(*slot).await?;
        }
        let founder = pick(&survivors, self.number)?;
        let options = recover(ring, &survivors, founder).await?;
        let mut former = std::mem::take(&mut ring.members);
        let mut member = former.remove(&founder).context("the founder is a member")?;
        (member.id, member.options) = (1, options);
        ring.members.insert(founder, member);
        ring.start(&[founder]).await?;
        // The lost machines return after all. They must exit, and their spools are then handed over as the manual says.
        for (slot, member) in &former {
            if self.lost.contains(slot) {
                let end = member.options.start_expecting_failure().await?;
                let id = member.id;
                ensure!(
                    end.status.code() == Some(REMOVED_EXIT_CODE),
                    "node {id} returned after the recovery and exited with {end}"
                );
                ring.recover_spool(*slot).await?;
            }
            ring.volume(*slot)?.erase_data()?;
        }
        for slot in former.into_keys() {
            ring.join(slot).await?;
        }
        Ok(())
    }
}

/// Waits until every group has committed a new entry. The probes write to the partitions.
async fn wait_until_every_group_commits(ring: &TestRing) -> anyhow::Result<()> {
    let started = Instant::now();
    let mut first_seen = BTreeMap::new();
    loop {
        let status = ring.admin(Method::GET, "/api/v1/ring", Value::Null).await?;
        let groups = status.get("groups").and_then(Value::as_array);
        let groups = groups.with_context(|| format!("no groups in {status}"))?;
        let mut is_waiting = false;
        for (position, group) in groups.iter().enumerate().skip(1) {
            let committed = group.get("committed").and_then(Value::as_u64);
            is_waiting |=
                committed.is_none_or(|now| now <= *first_seen.entry(position).or_insert(now));
        }
        if !is_waiting {
            let token = ring.admin(Method::POST, "/api/v1/ring/tokens", json!({}));
            return token.await.map(drop);
        }
        ensure!(
            started.elapsed() < CONVERGENCE_TIMEOUT,
            "a group does not commit without one node: {status}"
        );
        sleep(POLL_INTERVAL).await;
    }
}

/// Replaces the founder's data directory with one that is recovered from the survivors, and returns the options with
/// which it starts.
async fn recover(
    ring: &mut TestRing,
    survivors: &[u8],
    founder: u8,
) -> anyhow::Result<TestNodeOptions> {
    let mut options = ring.member(founder)?.options.clone();
    let target = options.data_dir.with_file_name("recovered");
    let mut command = Command::new(&options.binary);
    command
        .args(["recover", "--yes", "--data-dir"])
        .arg(&target);
    for slot in survivors {
        command.arg("--from").arg(ring.volume(*slot)?.data());
    }
    if let Some(bucket) = &mut ring.bucket {
        command.args(["--old-archive", &bucket.archive_url()]);
        bucket.use_new_prefix();
        options
            .environment
            .retain(|(name, _)| name != ARCHIVE_VARIABLE);
        options
            .environment
            .push((ARCHIVE_VARIABLE.to_owned(), bucket.archive_url()));
    }
    let output = command.envs(options.environment.clone()).output().await?;
    ensure!(
        output.status.success(),
        "`ringtail recover` failed: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    replace_directory(&options.data_dir, &target)?;
    Ok(options)
}

fn replace_directory(old: &Path, new: &Path) -> anyhow::Result<()> {
    fs::remove_dir_all(old)?;
    Ok(fs::rename(new, old)?)
}
