//! `ringtail drain`, `activate`, `remove`, `rebalance` and `replicas`: the commands that manage nodes and placement.

use std::time::Duration;

use clap::Args;
use indicatif::{ProgressBar, ProgressStyle};
use ringtail_api_model::{
    ChangedNodeDocument, MembershipState, RebalanceDocument, RingChange, RingDocument,
    RingNodeDocument, RingSettingsDocument,
};

use super::{
    client::{Client, Reply},
    output::{Output, cell, print_note},
};
use crate::exit::{ExitError, ExitKind};

/// The interval at which a drain is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The maximum number of consecutive failed polls.
const POLL_FAILURES_MAX: u32 = 20;

#[derive(Args)]
pub struct DrainArguments {
    /// The id of the node to drain.
    node: u64,
    /// Return without waiting until the node can be stopped.
    #[arg(long)]
    no_wait: bool,
    /// Drain even if some groups are left with fewer replicas than they should have.
    #[arg(long)]
    force: bool,
}

#[derive(Args)]
pub struct ActivateArguments {
    /// The id of the node to drain.
    node: u64,
}

#[derive(Args)]
pub struct RemoveArguments {
    /// The id of the node to drain.
    node: u64,
    /// Remove the node even if it has replicas, provided that the other nodes can continue without them.
    #[arg(long)]
    force: bool,
}

#[derive(Args)]
pub struct RebalanceArguments {
    /// Only show the planned moves. The ring rebalances automatically.
    #[arg(long, required = true)]
    dry_run: bool,
}

#[derive(Args)]
pub struct ReplicasArguments {
    /// The maximum number of replicas per group: 1, 3 or 5. A group has fewer if there are not enough nodes.
    count: u8,
}

pub(super) async fn replicas(
    arguments: ReplicasArguments,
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
        format!("replicas per group: up to {}", ring.replicas_max)
    })
}

/// Moves all leaders and replicas away from a node, so that it can be stopped safely.
pub(super) async fn drain(
    arguments: DrainArguments,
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
            "node {id}: {}, replicas left: {replicas}, spool files left: {files}",
            cell(&node.state)
        )
    })
}

/// Cancels a drain.
pub(super) async fn activate(
    arguments: ActivateArguments,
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

/// Polls until the node is empty, as long as it is being drained. Failed polls are retried, because the node that
/// serves them may be the one that restarts.
async fn until_empty(
    client: &Client,
    id: u64,
    mut node: Reply<RingNodeDocument>,
) -> Result<Reply<RingNodeDocument>, ExitError> {
    let remaining = |Reply { body: node, .. }: &Reply<RingNodeDocument>| {
        (node.replicas + node.leads) as u64 + node.spool_files.unwrap_or(0)
    };
    let is_unresponsive = |node: &Reply<RingNodeDocument>| !node.body.heard;
    let style = ProgressStyle::with_template("{bar:40} {pos}/{len} moved {elapsed} {msg}")
        .map_err(ExitError::failure)?;
    let bar = ProgressBar::new(remaining(&node)).with_style(style);
    let (mut failures, mut unresponsive_polls) = (0, 0);
    loop {
        // A node that is briefly unresponsive does not report its spool.
        unresponsive_polls = if is_unresponsive(&node) {
            unresponsive_polls + 1
        } else {
            0
        };
        if remaining(&node) == 0
            && (unresponsive_polls == 0 || unresponsive_polls > POLL_FAILURES_MAX)
        {
            break;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        let ring = match client.get("/api/v1/ring").await {
            Ok(ring) => ring,
            Err(error) if failures >= POLL_FAILURES_MAX => return Err(error),
            Err(error) => {
                failures += 1;
                bar.set_message(error.to_string());
                continue;
            }
        };
        failures = 0;
        node = find_draining_node(&ring, id)?;
        if let Some(length) = bar.length() {
            bar.set_length(length.max(remaining(&node)));
            bar.set_position(length.saturating_sub(remaining(&node)));
        }
        bar.set_message(plan_summary(&ring.body.plan));
    }
    bar.finish_and_clear();
    if is_unresponsive(&node) {
        print_note(&format!(
            "warning: node {id} is not responding, so its spool may still contain events"
        ));
    }
    Ok(node)
}

/// Returns the node from the ring's document. Fails if the node is no longer draining.
fn find_draining_node(
    ring: &Reply<RingDocument>,
    id: u64,
) -> Result<Reply<RingNodeDocument>, ExitError> {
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
            let message = format!("node {id} is {state} now: the drain was cancelled");
            Err(ExitError::new(ExitKind::Rejected, message))
        }
        None => {
            let message = format!("node {id} is no longer in the ring");
            Err(ExitError::new(ExitKind::Rejected, message))
        }
    }
}

/// Returns the first line of the plan, which describes the current move or the reason for waiting.
fn plan_summary(plan: &RebalanceDocument) -> String {
    plan.text.lines().next().unwrap_or_default().to_owned()
}

pub(super) async fn remove(
    arguments: RemoveArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let (node, force) = (arguments.node, arguments.force);
    let path = format!("/api/v1/ring/nodes/{node}/remove?force={force}");
    let node = change_membership(client, &path).await?;
    print_state(&node, output)
}

pub(super) async fn rebalance(
    _arguments: RebalanceArguments,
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
        print_note(&format!("warning: {warning}"));
    }
    Ok(Reply {
        json,
        body: body.node,
    })
}
