//! `ringtail drain`, `remove` and `rebalance`: nodes out of the ring, and what is on its way.

use std::time::Duration;

use clap::Args;
use indicatif::{ProgressBar, ProgressStyle};
use ringtail_api_model::{
    ChangedNodeDocument, MembershipState, RebalanceDocument, RingChange, RingDocument,
    RingNodeDocument, RingSettingsDocument,
};

use super::{
    client::{Client, Reply},
    output::{Output, cell, remark},
};
use crate::exit::{Exit, ExitError};

/// How often a drain is looked at.
const LOOK_INTERVAL: Duration = Duration::from_millis(500);
/// So many looks in a row may fail.
const LOOK_FAILURES_MAX: u32 = 20;

#[derive(Args)]
pub struct Drain {
    /// Id of the node.
    node: u64,
    /// Do not wait until the node can be stopped.
    #[arg(long)]
    no_wait: bool,
    /// Also where groups are left with fewer replicas than they should have.
    #[arg(long)]
    force: bool,
}

#[derive(Args)]
pub struct Activate {
    /// Id of the node.
    node: u64,
}

#[derive(Args)]
pub struct Remove {
    /// Id of the node.
    node: u64,
    /// Also a node that holds replicas, where the others can do without.
    #[arg(long)]
    force: bool,
}

#[derive(Args)]
pub struct Rebalance {
    /// Show what would move; the ring moves groups by itself.
    #[arg(long, required = true)]
    dry_run: bool,
}

#[derive(Args)]
pub struct Replicas {
    /// 1, 3 or 5; a group has as many as there are nodes for, at most this.
    count: u8,
}

pub(super) async fn replicas(
    arguments: Replicas,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let change = RingChange {
        replicas_max: arguments.count,
    };
    let ring = client
        .patch::<RingSettingsDocument>("/api/v1/ring", &change)
        .await?;
    output.show(&ring, |ring| {
        format!("replicas of a group: up to {}", ring.replicas_max)
    })
}

/// Moves everything away from a node; it is safe to stop afterwards.
pub(super) async fn drain(
    arguments: Drain,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let (node, force) = (arguments.node, arguments.force);
    let path = format!("/api/v1/ring/nodes/{node}/drain?force={force}");
    let mut node = change_membership(client, &path).await?;
    if !arguments.no_wait {
        node = until_empty(client, arguments.node, node).await?;
    }
    output.show(&node, |node| {
        let (id, replicas) = (node.id, node.replicas);
        let files = cell(&node.spool_files);
        format!(
            "node {id}: {}, replicas left: {replicas}, files of waiting events: {files}",
            cell(&node.state)
        )
    })
}

/// Takes a drain back.
pub(super) async fn activate(
    arguments: Activate,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let path = format!("/api/v1/ring/nodes/{}/activate", arguments.node);
    let node = change_membership(client, &path).await?;
    print_state(&node, output)
}

fn print_state(node: &Reply<RingNodeDocument>, output: Output) -> Result<(), ExitError> {
    output.show(node, |node| {
        format!("node {}: {}", node.id, cell(&node.state))
    })
}

/// Looks until nothing is left on the node, for as long as it is being drained. A look that fails is made again: the node
/// that is asked may be the one that restarts.
async fn until_empty(
    client: &Client,
    id: u64,
    mut node: Reply<RingNodeDocument>,
) -> Result<Reply<RingNodeDocument>, ExitError> {
    let left = |Reply { body: node, .. }: &Reply<RingNodeDocument>| {
        (node.replicas + node.leads) as u64 + node.spool_files.unwrap_or(0)
    };
    let is_silent = |node: &Reply<RingNodeDocument>| !node.body.heard;
    let style = ProgressStyle::with_template("{bar:40} {pos}/{len} moved {elapsed} {msg}")
        .map_err(ExitError::failure)?;
    let bar = ProgressBar::new(left(&node)).with_style(style);
    let (mut failures, mut silent) = (0, 0);
    loop {
        // One that is slow for a moment says nothing of its spool.
        silent = if is_silent(&node) { silent + 1 } else { 0 };
        if left(&node) == 0 && (silent == 0 || silent > LOOK_FAILURES_MAX) {
            break;
        }
        tokio::time::sleep(LOOK_INTERVAL).await;
        let ring = match client.get("/api/v1/ring").await {
            Ok(ring) => ring,
            Err(error) if failures >= LOOK_FAILURES_MAX => return Err(error),
            Err(error) => {
                failures += 1;
                bar.set_message(error.to_string());
                continue;
            }
        };
        failures = 0;
        node = find(&ring, id)?;
        if let Some(length) = bar.length() {
            bar.set_length(length.max(left(&node)));
            bar.set_position(length.saturating_sub(left(&node)));
        }
        bar.set_message(waits_for(&ring.body.plan));
    }
    bar.finish_and_clear();
    if is_silent(&node) {
        remark(&format!(
            "warning: node {id} does not answer: whether events wait in its spool is not known"
        ));
    }
    Ok(node)
}

/// The node in the ring's document, while it is on its way out.
fn find(ring: &Reply<RingDocument>, id: u64) -> Result<Reply<RingNodeDocument>, ExitError> {
    let as_json = ring.raw("nodes").as_array().into_iter().flatten();
    match ring
        .body
        .nodes
        .iter()
        .zip(as_json)
        .find(|(node, _)| node.id == id)
    {
        Some((node, json)) if node.state == MembershipState::Draining => Reply::parse(json.clone()),
        Some((node, _)) => {
            let state = cell(&node.state);
            let message = format!("node {id} is {state} now: somebody took the drain back");
            Err(ExitError::new(Exit::Refused, message))
        }
        None => {
            let message = format!("the ring has no node {id} any more");
            Err(ExitError::new(Exit::Refused, message))
        }
    }
}

/// The plan's first line: what the ring does, or why it does nothing.
fn waits_for(plan: &RebalanceDocument) -> String {
    plan.text.lines().next().unwrap_or_default().to_owned()
}

pub(super) async fn remove(
    arguments: Remove,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let (node, force) = (arguments.node, arguments.force);
    let path = format!("/api/v1/ring/nodes/{node}/remove?force={force}");
    let node = change_membership(client, &path).await?;
    print_state(&node, output)
}

pub(super) async fn rebalance(
    _arguments: Rebalance,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let ring = client.get::<RingDocument>("/api/v1/ring").await?;
    output.print(ring.raw("plan"), |_| ring.body.plan.text.clone())
}

/// Calls a route that changes the membership of a node, and prints its warnings on stderr.
async fn change_membership(
    client: &Client,
    path: &str,
) -> Result<Reply<RingNodeDocument>, ExitError> {
    let Reply { json, body } = client.post_empty::<ChangedNodeDocument>(path).await?;
    for warning in body.warnings {
        remark(&format!("warning: {warning}"));
    }
    Ok(Reply {
        json,
        body: body.node,
    })
}
