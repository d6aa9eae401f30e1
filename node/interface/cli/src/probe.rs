//! `ringtail probe`: sends a recorded load to a temporary site while the operator injects faults, and checks the counts.

mod load;
mod record;

use std::time::{Duration, SystemTime};

use clap::Args;
use futures::future::join_all;
use ringtail_api_model::{ErasureDocument, NewSite, SiteDocument};
use serde_json::json;
use tokio::time::{Instant, sleep};

use self::{
    load::Load,
    record::{NodeResult, Record},
};
use super::{
    client::{Client, server_address},
    output::{Output, cells, print_note, table},
};
use crate::exit::ExitError;

const RETRY_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Args)]
pub struct ProbeArguments {
    /// A node that receives events and is checked. Repeat it for each node. Defaults to the server.
    #[arg(long = "node", value_name = "URL", value_parser = server_address)]
    nodes: Vec<String>,
    /// The duration of the load, up to an hour.
    #[arg(long, value_name = "N", default_value_t = 60, value_parser = clap::value_parser!(u32).range(1..=3_600))]
    seconds: u32,
    /// The events per second, from 10 to 10000.
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u32).range(10..=10_000))]
    rate: u32,
    /// The time that the nodes have afterwards to respond and to count all acknowledged events, up to an hour.
    #[arg(long, value_name = "N", default_value_t = 60, value_parser = clap::value_parser!(u64).range(0..=3_600))]
    settle_seconds: u64,
    /// Also fail if no majority acknowledged an event for longer than this.
    #[arg(long, value_name = "N")]
    gap_ms_max: Option<u64>,
}

pub(super) async fn run(
    arguments: ProbeArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let now = SystemTime::now()
        .duration_since(SystemTime::UNIX_EPOCH)
        .unwrap_or_default();
    let site = NewSite {
        domain: format!("probe-{}.invalid", now.as_micros()),
        timezone: "UTC".to_owned(),
        team: None,
    };
    client.post::<SiteDocument>("/api/v1/sites", &site).await?;
    let mut nodes: Vec<Client> = arguments.nodes.iter().map(|node| client.at(node)).collect();
    if nodes.is_empty() {
        nodes.push(client.clone());
    }
    let load = Load::new(site.domain, nodes);
    let result = tokio::select! {
        result = probe(&arguments, &load, output) => result,
        _ = tokio::signal::ctrl_c() => Err(ExitError::failure("the probe was interrupted")),
    };
    delete_site(&load, client).await;
    result
}

async fn probe(arguments: &ProbeArguments, load: &Load, output: Output) -> Result<(), ExitError> {
    let (seconds, site) = (arguments.seconds, &load.site);
    print_note(&format!("sending events to {site} for {seconds} seconds"));
    let record = load.run(seconds, arguments.rate).await;
    let deadline = Instant::now() + Duration::from_secs(arguments.settle_seconds);
    let checks = (0..load.nodes.len()).map(|node| settle(load, node, &record, deadline));
    let nodes = join_all(checks).await;
    let (total, gap_ms) = (record.total(), record.longest_gap().as_millis() as u64);
    let document = json!({
        "site": site,
        "acknowledged": total.acknowledged,
        "spooled": record.spooled,
        "unacknowledged": total.unknown,
        "longest_gap_ms": gap_ms,
        "nodes": nodes,
    });
    output.print(&document, |_| render(&record, gap_ms, &nodes))?;
    let violation = if total.acknowledged == 0 {
        format!("no event was acknowledged: {}", record.last_failure)
    } else if let Some(node) = nodes.iter().find(|node| !node.is_right()) {
        format!(
            "{} does not count each acknowledged event exactly once",
            node.node
        )
    } else if arguments.gap_ms_max.is_some_and(|max| gap_ms > max) {
        format!("no majority acknowledged an event for {gap_ms} ms")
    } else {
        return Ok(());
    };
    Err(ExitError::failure(violation))
}

/// Checks a node until it has all acknowledged events, which may be in a spool or on their way to its replica.
async fn settle(load: &Load, node: usize, record: &Record, deadline: Instant) -> NodeResult {
    loop {
        let result = record.check(node, load.address(node), load.counts(node).await);
        if result.is_right() || result.doubled > Some(0) || Instant::now() >= deadline {
            return result;
        }
        sleep(RETRY_INTERVAL).await;
    }
}

async fn delete_site(load: &Load, server: &Client) {
    let path = format!("/api/v1/sites/{}", load.site);
    for client in [server].into_iter().chain(&load.nodes) {
        if load::within_limit(client.delete::<ErasureDocument>(&path))
            .await
            .is_ok()
        {
            return;
        }
    }
    print_note(&format!(
        "the site remains; run `ringtail site delete {} --yes`",
        load.site
    ));
}

fn render(record: &Record, gap_ms: u64, nodes: &[NodeResult]) -> String {
    let row = |node: &NodeResult| {
        cells![
            node.node,
            node.lost,
            node.doubled,
            node.stale_ms_max,
            node.error
        ]
    };
    let rows: Vec<_> = nodes.iter().map(row).collect();
    let total = record.total();
    format!(
        "{}\n{} events acknowledged ({} by a spool), {} not acknowledged; longest gap {gap_ms} ms",
        table(&["node", "lost", "doubled", "stale ms", "error"], &rows),
        total.acknowledged,
        record.spooled,
        total.unknown
    )
}
