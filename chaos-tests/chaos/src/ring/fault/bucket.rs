//! An object store that rejects requests.

use std::collections::BTreeMap;

use anyhow::{Context, ensure};
use async_trait::async_trait;
use reqwest::Method;
use s3s::S3ErrorCode;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::{RingFault, TestRing};
use crate::ring::cluster::POLL_INTERVAL;
use ringtail_harness::{process::WorkloadNode, ring_client::CONVERGENCE_TIMEOUT};

/// Fails every request with 503, or with 403 as after a change of credentials.
pub(super) struct BucketRejection(S3ErrorCode);

impl BucketRejection {
    pub(super) fn new(is_busy: bool) -> Self {
        Self(if is_busy {
            S3ErrorCode::SlowDown
        } else {
            S3ErrorCode::AccessDenied
        })
    }
}

#[async_trait]
impl RingFault for BucketRejection {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let bucket = ring.bucket.as_ref().context("the ring has a bucket")?;
        bucket.set_rejection(Some(self.0.clone()));
        Ok(())
    }

    /// Also checks that archiving resumes after the outage.
    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let bucket = ring.bucket.as_ref().context("the ring has a bucket")?;
        bucket.set_rejection(None);
        for slot in ring.slots() {
            wait_for_archive_progress(ring, ring.node(slot)?).await?;
        }
        Ok(())
    }
}

/// Waits until each of the node's groups is archived beyond its current index. Probes write to all of them.
async fn wait_for_archive_progress(ring: &TestRing, node: &WorkloadNode) -> anyhow::Result<()> {
    let started = Instant::now();
    let before = archived_indexes(ring, node).await?;
    loop {
        let now = archived_indexes(ring, node).await?;
        if before
            .iter()
            .all(|(group, index)| now.get(group) > Some(index))
        {
            return Ok(());
        }
        ensure!(
            started.elapsed() < CONVERGENCE_TIMEOUT,
            "the node at {} made no archive progress: {before:?}, {now:?}",
            node.http
        );
        sleep(POLL_INTERVAL).await;
    }
}

/// Returns the last archived log index of each group.
async fn archived_indexes(
    ring: &TestRing,
    node: &WorkloadNode,
) -> anyhow::Result<BTreeMap<u64, u64>> {
    let archive = ring
        .admin_request_to(node, Method::GET, "/api/v1/archive", Value::Null)
        .await?;
    let groups = archive.get("groups").and_then(Value::as_array);
    let groups = groups.context("the archive has groups")?.iter();
    let index = |group: &Value, name| group.get(name).and_then(Value::as_u64);
    let archived = groups.filter_map(|group| {
        Some((
            index(group, "group")?,
            index(group, "sealed").unwrap_or_default(),
        ))
    });
    Ok(archived.collect())
}
