//! Recovery times in a ring of three with ten million events: restarting a killed node, and replacing a node whose disk
//! is lost.

use std::{collections::BTreeMap, time::Instant};

use anyhow::Context;
use reqwest::Method;
use serde_json::{Value, json};

use super::{
    fixture::RingFixture,
    stream::{domains, load},
};
use crate::{Figure, probe};

const SITES: usize = 1_000;
const PARTITIONS: u64 = 16;
const EVENTS: usize = 10_000_000;
/// The number of events prepared at a time. All of them would not fit in memory.
const ROUND: usize = 1_000_000;
const BATCH: usize = 1_000;

/// Runs the benchmark.
pub(crate) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let mut ring = RingFixture::start(3, PARTITIONS).await?;
    let domains = domains(SITES);
    ring.add_sites(&domains).await?;
    let mut expected = BTreeMap::new();
    for round in 0..EVENTS / ROUND {
        let seed = round as u64 + 1;
        load(&ring, &domains, BATCH, ROUND, seed, &mut expected).await?;
    }
    let busiest = expected.iter().max_by_key(|(_, events)| **events);
    let (domain, events) = busiest.context("sites have events")?;
    let restart = restart(&mut ring, domain, *events).await?;
    let replacement = replace(&mut ring, domain, *events).await?;
    ring.shut_down().await?;
    Ok(vec![restart, replacement])
}

/// Kills and restarts the last node.
async fn restart(ring: &mut RingFixture, domain: &str, events: u64) -> anyhow::Result<Figure> {
    let member = 2;
    ring.kill(member).await?;
    let started = Instant::now();
    ring.restart(member).await?;
    let ready = started.elapsed();
    ring.wait_until_converged().await?;
    ring.wait_for_count(member, domain, events).await?;
    Ok(Figure::new(
        "ring_restart",
        ready.as_secs_f64(),
        "s until a killed node is ready",
    )
    .detail("events", EVENTS)
    .detail("settled_after_s", started.elapsed().as_secs_f64()))
}

/// Removes the last node permanently and joins a new one.
async fn replace(ring: &mut RingFixture, domain: &str, events: u64) -> anyhow::Result<Figure> {
    let lost = 2;
    let address = ring.node(lost)?.http.clone();
    let document = ring.ring_status(0).await?;
    let nodes = document.get("nodes").and_then(Value::as_array);
    let mut nodes = nodes.into_iter().flatten();
    let node = nodes.find(|node| node.get("http").and_then(Value::as_str) == Some(&address));
    let id = node.and_then(|node| node.get("id")?.as_u64());
    let id = id.context("the ring knows its nodes")?;
    ring.kill(lost).await?;
    let started = Instant::now();
    ring.join(None).await?;
    let path = format!("/api/v1/ring/nodes/{id}/remove?force=true");
    ring.admin_request(0, Method::POST, &path, json!({}))
        .await?;
    ring.wait_until_converged().await?;
    let took = started.elapsed();
    let joined = *ring.up().last().context("a node is up")?;
    ring.wait_for_count(joined, domain, events).await?;
    let data = ring.folder.path().join(format!("node{}", joined + 1));
    Ok(Figure::new(
        "ring_replace",
        took.as_secs_f64(),
        "s until another node has its replicas",
    )
    .detail("events", EVENTS)
    .detail("bytes_on_disk", probe::folder_bytes(&data)?))
}
