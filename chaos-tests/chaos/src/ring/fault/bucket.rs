//! An object store that refuses what it is asked.

use std::collections::BTreeMap;

use anyhow::{Context, ensure};
use async_trait::async_trait;
use reqwest::Method;
use s3s::S3ErrorCode;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::{Fault, Ring};
use crate::ring::cluster::LOOK;
use ringtail_harness::{process::WorkloadNode, ring_client::CONVERGENCE_TIMEOUT};

/// Every request is answered 503, or 403 as after a change of its keys.
pub(super) struct Refuses(S3ErrorCode);

impl Refuses {
    pub(super) fn new(is_busy: bool) -> Self {
        Self(match is_busy {
            true => S3ErrorCode::SlowDown,
            false => S3ErrorCode::AccessDenied,
        })
    }
}

#[async_trait]
impl Fault for Refuses {
    async fn inject(&mut self, ring: &mut Ring) -> anyhow::Result<()> {
        let bucket = ring.bucket.as_ref().context("the ring has a bucket")?;
        bucket.refuse(Some(self.0.clone()));
        Ok(())
    }

    /// What could not be archived has to be there in the end.
    async fn heal(&mut self, ring: &mut Ring) -> anyhow::Result<()> {
        let bucket = ring.bucket.as_ref().context("the ring has a bucket")?;
        bucket.refuse(None);
        for slot in ring.slots() {
            until_sealed(ring, ring.node(slot)?).await?;
        }
        Ok(())
    }
}

/// Waits until each group that the node has is archived further than it is now. Probes go to all of them.
async fn until_sealed(ring: &Ring, node: &WorkloadNode) -> anyhow::Result<()> {
    let started = Instant::now();
    let before = sealed(ring, node).await?;
    loop {
        let now = sealed(ring, node).await?;
        if before
            .iter()
            .all(|(group, index)| now.get(group) > Some(index))
        {
            return Ok(());
        }
        ensure!(
            started.elapsed() < CONVERGENCE_TIMEOUT,
            "the node at {} archives nothing: {before:?}, {now:?}",
            node.http
        );
        sleep(LOOK).await;
    }
}

/// By group, up to which entry of its log the archive goes.
async fn sealed(ring: &Ring, node: &WorkloadNode) -> anyhow::Result<BTreeMap<u64, u64>> {
    let archive = ring
        .ask(node, Method::GET, "/api/v1/archive", Value::Null)
        .await?;
    let groups = archive.get("groups").and_then(Value::as_array);
    let groups = groups.context("the archive has groups")?.iter();
    let index = |group: &Value, name| group.get(name).and_then(Value::as_u64);
    let sealed = groups.filter_map(|group| {
        Some((
            index(group, "group")?,
            index(group, "sealed").unwrap_or_default(),
        ))
    });
    Ok(sealed.collect())
}
