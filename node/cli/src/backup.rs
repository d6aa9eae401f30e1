//! `ringtail backup`: the ring into an object store, and what lies there.

use clap::{Args, Subcommand};
use indicatif::ProgressBar;
use ringtail_api_model::{BackupDocument, BackupPhase, LatestBackup, NewBackup};
use ringtail_archive::{ArchiveError, BackupStore, BackupManifest, StoreLocation};
use ringtail_proto::{ErrorKind, UnixMillis};
use serde_json::{Value, json};

use super::{
    client::Client,
    documents::{group_document, groups_table, time_text},
    output::{Output, cell, field, listing, remark},
    progress,
};
use crate::exit::{Exit, ExitError};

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
    /// Where it goes: `s3://BUCKET/PREFIX?…`, or `file:///DIRECTORY` that all nodes share. Keys are the nodes' own.
    #[arg(long, value_name = "URL", required = true)]
    to: String,
    /// Do not wait until it is finished.
    #[arg(long)]
    detach: bool,
}

#[derive(Args)]
struct Place {
    /// Where the backups are; no node is asked, keys are those of this process.
    #[arg(long, value_name = "URL")]
    from: String,
}

#[derive(Subcommand)]
enum Command {
    /// Tell how far the last backup is that the node was asked for.
    Status,
    /// List the backups of a place.
    Ls(Place),
    /// Read every part of a backup and say what is wrong.
    Verify {
        #[command(flatten)]
        place: Place,
        /// Its name; all of them without it.
        name: Option<String>,
        /// Remove damaged parts, so that the next backup writes them again.
        #[arg(long)]
        repair: bool,
    },
    /// Delete a backup and the parts that no other one needs.
    Delete {
        #[command(flatten)]
        place: Place,
        /// Its name.
        name: String,
    },
}

pub(super) async fn run(
    arguments: Arguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    match (arguments.command, arguments.begin) {
        (Some(Command::Status), _) => {
            let document = client.get("/api/v1/backups").await?;
            output.show(&document, render)
        }
        (Some(Command::Ls(place)), _) => list(&open(&place).await?, output).await,
        (
            Some(Command::Verify {
                place,
                name,
                repair,
            }),
            _,
        ) => verify(&open(&place).await?, name, repair, output).await,
        (Some(Command::Delete { place, name }), _) => {
            let deleted = open(&place).await?.delete_backup(&name).await?;
            let done = json!({"name": name, "parts": deleted.parts, "bytes": deleted.bytes});
            output.print(&done, |done| {
                let (parts, bytes) = (field(done, "parts"), field(done, "bytes"));
                format!("{name} is deleted, and {parts} parts with {bytes} bytes")
            })
        }
        (None, Some(begin)) => make(begin, client, output).await,
        (None, None) => {
            let message = "`--to URL` or a command is needed: see `ringtail backup --help`";
            Err(ExitError::new(Exit::Usage, message))
        }
    }
}

async fn open(place: &Place) -> Result<BackupStore, ExitError> {
    let location = StoreLocation::parse(&place.from)?;
    Ok(BackupStore::open(location).await?)
}

async fn make(wanted: Begin, client: &Client, output: Output) -> Result<(), ExitError> {
    let body = NewBackup { to: wanted.to };
    let begun = client
        .post::<LatestBackup>("/api/v1/backups", &body)
        .await?;
    let name = cell(&begun.body.backup.as_ref().map(|backup| &backup.name));
    if wanted.detach {
        return output.show(&begun, |_| name);
    }
    let finished = progress::until_over(&name, async |bar| {
        let document = client
            .get_patiently::<LatestBackup>("/api/v1/backups")
            .await?;
        let Some(backup) = document
            .body
            .backup
            .as_ref()
            .filter(|backup| backup.name == name)
        else {
            let message = format!("{name} is not known to the node any more: it was restarted");
            return Err(ExitError::failure(message));
        };
        show(bar, backup);
        match backup.state {
            BackupPhase::Running => Ok(None),
            BackupPhase::Finished => Ok(Some(document)),
            BackupPhase::Failed => Err(ExitError::failure(cell(&backup.error))),
        }
    });
    output.show(&finished.await?, render)
}

fn show(bar: &ProgressBar, backup: &BackupDocument) {
    let groups = backup.groups.len() as u64;
    let wanted = backup.groups_wanted.max(1) as u64;
    bar.set_length(wanted);
    bar.set_position(groups);
    let (bytes, new) = (backup.bytes, backup.new_bytes);
    bar.set_message(format!(
        "{groups}/{wanted} groups, {bytes} bytes, {new} new"
    ));
}

fn render(latest: &LatestBackup) -> String {
    let Some(backup) = &latest.backup else {
        return "no backup was asked for here since the node was started".to_owned();
    };
    let groups = groups_table(&json!(backup));
    format!(
        "{groups}\n{} {} at {}: {} bytes in {} parts, {} bytes in {} of them were new",
        backup.name,
        cell(&backup.state),
        backup.to,
        backup.bytes,
        backup.parts,
        backup.new_bytes,
        backup.new_parts
    )
}

async fn list(place: &BackupStore, output: Output) -> Result<(), ExitError> {
    let mut backups = Vec::new();
    for name in place.names().await? {
        backups.push(match place.manifest(&name).await {
            Ok(catalogue) => document(&catalogue),
            Err(error) => json!({"name": name, "error": error.to_string()}),
        });
    }
    let document = json!({"cluster": place.cluster(), "backups": backups});
    output.print(&document, |document| {
        listing(
            document,
            "backups",
            &["name", "began", "finished", "bytes", "error"],
        )
    })
}

fn document(catalogue: &BackupManifest) -> Value {
    json!({
        "name": catalogue.name,
        "began": time_text(UnixMillis(catalogue.began_ms)),
        "finished": time_text(UnixMillis(catalogue.finished_ms)),
        "bytes": catalogue.groups.iter().map(|group| group.bytes).sum::<u64>(),
        "groups": catalogue.groups.iter().map(group_document).collect::<Vec<_>>(),
        "error": null,
    })
}

async fn verify(
    place: &BackupStore,
    name: Option<String>,
    repairs: bool,
    output: Output,
) -> Result<(), ExitError> {
    let names = match name {
        Some(name) => vec![name],
        None => place.names().await?,
    };
    let (mut wrong, mut damaged) = (Vec::new(), Vec::new());
    let mut parts = 0;
    for name in &names {
        let verified = place.verify(name).await?;
        parts += verified.parts;
        for (part, error) in verified.errors {
            wrong.push(json!({"backup": name, "error": error.to_string()}));
            damaged.push(part);
        }
    }
    if repairs && !damaged.is_empty() {
        place.remove_damaged(&damaged).await?;
    }
    let document = json!({"backups": names, "parts": parts, "wrong": wrong});
    output.print(&document, |document| match wrong.is_empty() {
        true => format!(
            "{parts} parts of {} backups are as they were written",
            names.len()
        ),
        false => listing(document, "wrong", &["backup", "error"]),
    })?;
    match wrong.len() {
        0 => Ok(()),
        count => {
            remark(
                "such a backup cannot be restored; with --repair the next one writes these parts again",
            );
            let message = format!("{count} parts are not what they should be");
            Err(ExitError::new(Exit::Input, message))
        }
    }
}

/// What an error of the object store, or of what lies there, means for a command.
impl From<ArchiveError> for ExitError {
    fn from(error: ArchiveError) -> Self {
        let exit = match &error {
            ArchiveError::Location { .. } | ArchiveError::NoKeys { .. } => Exit::Usage,
            ArchiveError::Rejected { .. }
            | ArchiveError::Claimed { .. }
            | ArchiveError::Busy { .. } => Exit::Refused,
            ArchiveError::NoBackups { .. }
            | ArchiveError::Missing { .. }
            | ArchiveError::Damaged { .. }
            | ArchiveError::Newer { .. } => Exit::Input,
            error if error.kind() == ErrorKind::Unavailable => Exit::Unreachable,
            _ => Exit::Failure,
        };
        Self::new(exit, error)
    }
}
