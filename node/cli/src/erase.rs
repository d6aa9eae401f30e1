//! `ringtail erase`: somebody is forgotten.

use clap::{Args, Subcommand};
use ringtail_api_model::{
    ApiTime, ErasureDocument, ErasureKind, ErasureList, ErasurePhase, NewErasure, NodePurgeDocument,
};

use super::{
    client::{Client, Reply, encoded},
    output::{Output, cell, cells, remark, table},
    progress,
};
use crate::exit::{Exit, ExitError};

const PLACES: [&str; 6] = ["spool", "state", "archive", "mirror", "log", "store"];

#[derive(Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    begin: Option<Begin>,
}

#[derive(Args)]
struct Begin {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN", required = true)]
    site: String,
    /// The visitor: the id that the client sent, or the number that subscriptions and the archive show.
    #[arg(long, value_name = "ID", conflicts_with = "user")]
    visitor: Option<String>,
    /// The user id that the client sent. Events without any user id of the same visitors go, too.
    #[arg(long, value_name = "ID")]
    user: Option<String>,
    /// Do not wait until it is done.
    #[arg(long)]
    detach: bool,
}

#[derive(Subcommand)]
enum Command {
    /// Tell how far erasures and deletions of sites are.
    Status {
        /// One of them, with all nodes and places.
        id: Option<String>,
    },
}

pub(super) async fn run(
    arguments: Arguments,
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
        (None, Some(wanted)) => {
            let path = format!("/api/v1/sites/{}/erasures", encoded(&wanted.site));
            let body = NewErasure {
                visitor: wanted.visitor,
                user: wanted.user,
            };
            let begun = client.post(&path, &body).await?;
            follow(begun, wanted.detach, client, output).await
        }
        (None, None) => {
            let message = "`--site DOMAIN` with `--visitor ID` or `--user ID` is needed: see `ringtail erase --help`";
            Err(ExitError::new(Exit::Usage, message))
        }
    }
}

/// Shows what happens on stderr until an erasure is done, then its report.
pub(super) async fn follow(
    begun: Reply<ErasureDocument>,
    is_detached: bool,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let id = begun.body.id.clone();
    let mut erasure = begun;
    if !is_detached {
        let over = progress::until_over(&id, async |bar| {
            let erasure = client
                .get_patiently::<ErasureDocument>(&path_of(&id))
                .await?;
            let (done, all) = cleared(&erasure.body);
            bar.set_length(all);
            bar.set_position(done);
            bar.set_message(said(&erasure.body));
            Ok(is_over(&erasure.body).then_some(erasure))
        });
        erasure = over.await?;
    }
    output.show(&erasure, render)?;
    if let Some(reason) = erasure.body.reason {
        return Err(ExitError::new(Exit::Refused, reason));
    }
    if is_detached && !output.is_json {
        remark(&format!("`ringtail erase status {id}` tells how far it is"));
    }
    Ok(())
}

fn path_of(id: &str) -> String {
    format!("/api/v1/erasures/{}", encoded(id))
}

fn is_over(erasure: &ErasureDocument) -> bool {
    matches!(erasure.state, ErasurePhase::Done | ErasurePhase::Refused)
}

fn said(erasure: &ErasureDocument) -> String {
    match erasure.state {
        ErasurePhase::Looking => "looking who is meant".to_owned(),
        ErasurePhase::Building => {
            let percent = erasure.built.unwrap_or_default() * 100.0;
            format!("deriving the site without them, {percent:.0} %")
        }
        ErasurePhase::Clearing => waiting(erasure)
            .next()
            .unwrap_or("clearing disks".to_owned()),
        other => cell(&other),
    }
}

/// Returns the purge times in the order of [`PLACES`].
const fn purge_times(node: &NodePurgeDocument) -> [Option<ApiTime>; PLACES.len()] {
    [
        node.spool,
        node.state,
        node.archive,
        node.mirror,
        node.log,
        node.store,
    ]
}

/// Nodes whose disks have no room for what clearing their store writes.
fn waiting(erasure: &ErasureDocument) -> impl Iterator<Item = String> {
    erasure.nodes.iter().filter_map(|node| {
        let wanted = node.waits_for_free_bytes?.div_ceil(1 << 20);
        let node = node.node;
        Some(format!(
            "node {node} waits until {wanted} MiB are free on its disk"
        ))
    })
}

/// Places of nodes that are cleared, and all of them.
fn cleared(erasure: &ErasureDocument) -> (u64, u64) {
    let places = erasure.nodes.iter().flat_map(purge_times);
    places.fold((0, 0), |(done, all), place| {
        (done + u64::from(place.is_some()), all + 1)
    })
}

fn render_all(list: &ErasureList) -> String {
    let columns = ["id", "site", "what", "asked", "state", "places"];
    let rows = list.erasures.iter().map(|erasure| {
        let (done, all) = cleared(erasure);
        cells![
            erasure.id,
            erasure.site,
            erasure.what,
            erasure.asked,
            erasure.state,
            format!("{done}/{all}")
        ]
    });
    table(&columns, &rows.collect::<Vec<_>>())
}

/// The report: what was asked, what each node cleared and when, and what is left to people.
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
        text.push_str(&format!("events up to {} are gone", until));
        text.push_str(&match erasure.what {
            ErasureKind::User => {
                format!(", those without user id of {visitors} visitors with them\n")
            }
            _ => "\n".to_owned(),
        });
    }
    let header: Vec<&str> = std::iter::once("node").chain(PLACES).collect();
    let rows = erasure.nodes.iter().map(|node| {
        let times = purge_times(node).map(|time| cell(&time));
        std::iter::once(cell(&node.node)).chain(times).collect()
    });
    text.push_str(&table(&header, &rows.collect::<Vec<_>>()));
    for waiting in waiting(erasure) {
        text.push_str(&format!("{waiting}\n"));
    }
    for left in &erasure.left_to_you {
        text.push_str(&format!("left to you: {left}\n"));
    }
    text
}
