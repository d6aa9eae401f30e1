//! Ten million events in a ring of three: how long a killed node takes to be back, and how long another one to take the
//! place of one whose disk is lost.

use std::{collections::BTreeMap, time::Instant};

use anyhow::Context;
use reqwest::Method;
use serde_json::{Value, json};

use super::{
    stand::RingStand,
    stream::{domains, load},
};
use crate::{Figure, probe};

const SITES: usize = 1_000;
const PARTITIONS: u64 = 16;
const EVENTS: usize = 10_000_000;
/// Events that are prepared before they are sent: all at once would not fit into memory.
const ROUND: usize = 1_000_000;
const BATCH: usize = 1_000;

/// One run.
pub(crate) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let mut ring = RingStand::start(3, PARTITIONS).await?;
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
    ring.end().await?;
    Ok(vec![restart, replacement])
}

/// The last node is killed and started again.
async fn restart(ring: &mut RingStand, domain: &str, events: u64) -> anyhow::Result<Figure> {
    let seat = 2;
    ring.kill(seat).await?;
    let started = Instant::now();
    ring.start_again(seat).await?;
    let ready = started.elapsed();
    ring.until_settled().await?;
    ring.until_counted(seat, domain, events).await?;
    Ok(Figure::new(
        "ring_restart",
        ready.as_secs_f64(),
        "s until a killed node is ready",
    )
    .detail("events", EVENTS)
    .detail("settled_after_s", started.elapsed().as_secs_f64()))
}

/// The last node is gone for good, and a new one joins.
async fn replace(ring: &mut RingStand, domain: &str, events: u64) -> anyhow::Result<Figure> {
    let lost = 2;
    let address = ring.node(lost)?.http.clone();
    let document = ring.document(0).await?;
    let nodes = document.get("nodes").and_then(Value::as_array);
    let mut nodes = nodes.into_iter().flatten();
    let node = nodes.find(|node| node.get("http").and_then(Value::as_str) == Some(&address));
    let id = node.and_then(|node| node.get("id")?.as_u64());
    let id = id.context("the ring knows its nodes")?;
    ring.kill(lost).await?;
    let started = Instant::now();
    ring.join(None).await?;
    let path = format!("/api/v1/ring/nodes/{id}/remove?force=true");
    ring.ask(0, Method::POST, &path, json!({})).await?;
    ring.until_settled().await?;
    let took = started.elapsed();
    let joined = *ring.up().last().context("a node is up")?;
    ring.until_counted(joined, domain, events).await?;
    let data = ring.folder.path().join(format!("node{}", joined + 1));
    Ok(Figure::new(
        "ring_replace",
        took.as_secs_f64(),
        "s until another node has its replicas",
    )
    .detail("events", EVENTS)
    .detail("bytes_on_disk", probe::folder_bytes(&data)?))
}
