//! `ringtail erase`: erases the data of a visitor or a user.

use clap::{Args, Subcommand};
use ringtail_api_model::{
    ApiTime, ErasureDocument, ErasureKind, ErasureList, ErasurePhase, NewErasure, NodePurgeDocument,
};

use super::{
    client::{Client, Reply, encoded},
    output::{Output, cell, cells, print_note, table},
    progress,
};
use crate::exit::{ExitError, ExitKind};

const LOCATIONS: [&str; 6] = ["spool", "state", "archive", "mirror", "log", "store"];

#[derive(Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct EraseArguments {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    begin: Option<StartArguments>,
}

#[derive(Args)]
struct StartArguments {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN", required = true)]
    site: String,
    /// The visitor to erase: the id that the client sent, or the number shown in subscriptions and the archive.
    #[arg(long, value_name = "ID", conflicts_with = "user")]
    visitor: Option<String>,
    /// The user id to erase, as the client sent it. Events of the same visitors that have no user id are erased too.
    #[arg(long, value_name = "ID")]
    user: Option<String>,
    /// Return without waiting for the erasure to finish.
    #[arg(long)]
    detach: bool,
}

#[derive(Subcommand)]
enum Command {
    /// Show the progress of erasures and site deletions.
    Status {
        /// The id of one erasure, to show its progress on each node and in each storage location.
        id: Option<String>,
    },
}

pub(super) async fn run(
    arguments: EraseArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    match (arguments.command, arguments.begin) {
        (Some(Command::Status { id: None }), _) => {
            let erasures = client.get("/api/v1/erasures").await?;
            output.show(&erasures, render_all)
        }
        (Some(Command::Status { id: Some(id) }), _) => {
            let erasure = client.get(&path_of(&id)).await?;
            output.show(&erasure, render)
        }
        (None, Some(requested)) => {
            let path = format!("/api/v1/sites/{}/erasures", encoded(&requested.site));
            let body = NewErasure {
                visitor: requested.visitor,
                user: requested.user,
            };
            let started = client.post(&path, &body).await?;
            follow(started, requested.detach, client, output).await
        }
        (None, None) => {
            let message = "`--site DOMAIN` and either `--visitor ID` or `--user ID` are required; see `ringtail erase --help`";
            Err(ExitError::new(ExitKind::Usage, message))
        }
    }
}

/// Shows the progress on stderr until an erasure is finished, and then prints its report.
pub(super) async fn follow(
    started: Reply<ErasureDocument>,
    is_detached: bool,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let id = started.body.id.clone();
    let mut erasure = started;
    if !is_detached {
        let finished = progress::poll_until_done(&id, async |bar| {
            let erasure = client
                .get_with_retries::<ErasureDocument>(&path_of(&id))
                .await?;
            let (done, total) = purge_progress(&erasure.body);
            bar.set_length(total);
            bar.set_position(done);
            bar.set_message(progress_message(&erasure.body));
            Ok(is_finished(&erasure.body).then_some(erasure))
        });
        erasure = finished.await?;
    }
    output.show(&erasure, render)?;
    if let Some(reason) = erasure.body.reason {
        return Err(ExitError::new(ExitKind::Rejected, reason));
    }
    if is_detached && !output.is_json {
        print_note(&format!(
            "run `ringtail erase status {id}` to see the progress"
        ));
    }
    Ok(())
}

fn path_of(id: &str) -> String {
    format!("/api/v1/erasures/{}", encoded(id))
}

fn is_finished(erasure: &ErasureDocument) -> bool {
    matches!(erasure.state, ErasurePhase::Done | ErasurePhase::Refused)
}

fn progress_message(erasure: &ErasureDocument) -> String {
    match erasure.state {
        ErasurePhase::Looking => "finding the affected visitors".to_owned(),
        ErasurePhase::Building => {
            let percent = erasure.built.unwrap_or_default() * 100.0;
            format!("rebuilding the site without the erased events, {percent:.0} %")
        }
        ErasurePhase::Clearing => space_warnings(erasure)
            .next()
            .unwrap_or("purging disks".to_owned()),
        other => cell(&other),
    }
}

/// Returns the purge times in the order of [`LOCATIONS`].
const fn purge_times(node: &NodePurgeDocument) -> [Option<ApiTime>; LOCATIONS.len()] {
    [
        node.spool,
        node.state,
        node.archive,
        node.mirror,
        node.log,
        node.store,
    ]
}

/// Returns a message for each node that lacks the free space to purge its store.
fn space_warnings(erasure: &ErasureDocument) -> impl Iterator<Item = String> {
    erasure.nodes.iter().filter_map(|node| {
        let required_mib = node.waits_for_free_bytes?.div_ceil(1 << 20);
        let node = node.node;
        Some(format!(
            "node {node} is waiting for {required_mib} MiB of free disk space"
        ))
    })
}

/// Returns the number of purged storage locations on all nodes, and the total number.
fn purge_progress(erasure: &ErasureDocument) -> (u64, u64) {
    let locations = erasure.nodes.iter().flat_map(purge_times);
    locations.fold((0, 0), |(done, total), location| {
        (done + u64::from(location.is_some()), total + 1)
    })
}

fn render_all(list: &ErasureList) -> String {
    let columns = ["id", "site", "what", "asked", "state", "places"];
    let rows = list.erasures.iter().map(|erasure| {
        let (done, total) = purge_progress(erasure);
        cells![
            erasure.id,
            erasure.site,
            erasure.what,
            erasure.asked,
            erasure.state,
            format!("{done}/{total}")
        ]
    });
    table(&columns, &rows.collect::<Vec<_>>())
}

/// Renders the report: the request, when each node purged each location, and the remaining manual steps.
fn render(erasure: &ErasureDocument) -> String {
    let mut text = format!(
        "erasure {} of a {} of {}: {}\n",
        erasure.id,
        cell(&erasure.what),
        erasure.site,
        cell(&erasure.state)
    );
    if erasure.what == ErasureKind::Site {
        text = format!(
            "deletion {} of {}: {}\n",
            erasure.id,
            erasure.site,
            cell(&erasure.state)
        );
    }
    if let Some(reason) = &erasure.reason {
        text.push_str(&format!("{reason}\n"));
    } else if let Some(until) = erasure.until {
        let visitors = erasure.linked_visitors;
        text.push_str(&format!("events up to {} are erased", until));
        text.push_str(&match erasure.what {
            ErasureKind::User => {
                format!(", including events without a user id from {visitors} linked visitors\n")
            }
            _ => "\n".to_owned(),
        });
    }
    let header: Vec<&str> = std::iter::once("node").chain(LOCATIONS).collect();
    let rows = erasure.nodes.iter().map(|node| {
        let times = purge_times(node).map(|time| cell(&time));
        std::iter::once(cell(&node.node)).chain(times).collect()
    });
    text.push_str(&table(&header, &rows.collect::<Vec<_>>()));
    for waiting in space_warnings(erasure) {
        text.push_str(&format!("{waiting}\n"));
    }
    for manual_steps in &erasure.left_to_you {
        text.push_str(&format!("manual action needed: {manual_steps}\n"));
    }
    text
}
