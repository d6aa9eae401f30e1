//! `ringtail backup`: backs up the ring to an object store and manages existing backups.

use clap::{Args, Subcommand};
use indicatif::ProgressBar;
use ringtail_api_model::{BackupDocument, BackupPhase, LatestBackup, NewBackup};
use ringtail_archive::{ArchiveError, BackupManifest, BackupStore, StoreLocation};
use ringtail_proto::{ErrorKind, UnixMillis};
use serde_json::{Value, json};

use super::{
    client::Client,
    documents::{group_document, groups_table, time_text},
    output::{Output, cell, field, listing, print_note},
    progress,
};
use crate::exit::{ExitError, ExitKind};

#[derive(Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct BackupArguments {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    begin: Option<StartArguments>,
}

#[derive(Args)]
struct StartArguments {
    /// The destination: `s3://BUCKET/PREFIX?…`, or a `file:///DIRECTORY` that all nodes share. The nodes use their own
    /// credentials.
    #[arg(long, value_name = "URL", required = true)]
    to: String,
    /// Return without waiting for the backup to finish.
    #[arg(long)]
    detach: bool,
}

#[derive(Args)]
struct StoreArguments {
    /// The location of the backups. It is accessed directly, with the credentials of this process, not through a node.
    #[arg(long, value_name = "URL")]
    from: String,
}

#[derive(Subcommand)]
enum Command {
    /// Show the progress of the last backup that was started on this node.
    Status,
    /// List the backups at a location.
    Ls(StoreArguments),
    /// Read every part of a backup and report any damage.
    Verify {
        #[command(flatten)]
        place: StoreArguments,
        /// The name of the backup. Defaults to all backups.
        name: Option<String>,
        /// Remove damaged parts, so that the next backup writes them again.
        #[arg(long)]
        repair: bool,
    },
    /// Delete a backup and the parts that no other backup uses.
    Delete {
        #[command(flatten)]
        place: StoreArguments,
        /// The name of the backup.
        name: String,
    },
}

pub(super) async fn run(
    arguments: BackupArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    match (arguments.command, arguments.begin) {
        (Some(Command::Status), _) => {
            let document = client.get("/api/v1/backups").await?;
            output.show(&document, render)
        }
        (Some(Command::Ls(store)), _) => list(&open(&store).await?, output).await,
        (
            Some(Command::Verify {
                place: store,
                name,
                repair,
            }),
            _,
        ) => verify(&open(&store).await?, name, repair, output).await,
        (Some(Command::Delete { place: store, name }), _) => {
            let deleted = open(&store).await?.delete_backup(&name).await?;
            let done = json!({"name": name, "parts": deleted.parts, "bytes": deleted.bytes});
            output.print(&done, |done| {
                let (parts, bytes) = (field(done, "parts"), field(done, "bytes"));
                format!("deleted {name} and {parts} parts ({bytes} bytes)")
            })
        }
        (None, Some(start_arguments)) => start(start_arguments, client, output).await,
        (None, None) => {
            let message = "`--to URL` or a subcommand is required; see `ringtail backup --help`";
            Err(ExitError::new(ExitKind::Usage, message))
        }
    }
}

async fn open(store: &StoreArguments) -> Result<BackupStore, ExitError> {
    let location = StoreLocation::parse(&store.from)?;
    Ok(BackupStore::open(location).await?)
}

async fn start(
    arguments: StartArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let body = NewBackup { to: arguments.to };
    let started = client
        .post::<LatestBackup>("/api/v1/backups", &body)
        .await?;
    let name = cell(&started.body.backup.as_ref().map(|backup| &backup.name));
    if arguments.detach {
        return output.show(&started, |_| name);
    }
    let finished = progress::poll_until_done(&name, async |bar| {
        let document = client
            .get_with_retries::<LatestBackup>("/api/v1/backups")
            .await?;
        let Some(backup) = document
            .body
            .backup
            .as_ref()
            .filter(|backup| backup.name == name)
        else {
            let message = format!("the node was restarted and no longer knows the backup {name}");
            return Err(ExitError::failure(message));
        };
        update_progress(bar, backup);
        match backup.state {
            BackupPhase::Running => Ok(None),
            BackupPhase::Finished => Ok(Some(document)),
            BackupPhase::Failed => Err(ExitError::failure(cell(&backup.error))),
        }
    });
    output.show(&finished.await?, render)
}

fn update_progress(bar: &ProgressBar, backup: &BackupDocument) {
    let groups = backup.groups.len() as u64;
    let total = backup.groups_wanted.max(1) as u64;
    bar.set_length(total);
    bar.set_position(groups);
    let (bytes, new) = (backup.bytes, backup.new_bytes);
    bar.set_message(format!("{groups}/{total} groups, {bytes} bytes, {new} new"));
}

fn render(latest: &LatestBackup) -> String {
    let Some(backup) = &latest.backup else {
        return "no backup has been started on this node since it last started".to_owned();
    };
    let groups = groups_table(&json!(backup));
    let warnings = backup.warnings.iter();
    let warnings: Vec<String> = warnings.map(|text| format!("\nwarning: {text}")).collect();
    format!(
        "{groups}\n{} {} at {}: {} bytes in {} parts ({} new bytes in {} new parts){}",
        backup.name,
        cell(&backup.state),
        backup.to,
        backup.bytes,
        backup.parts,
        backup.new_bytes,
        backup.new_parts,
        warnings.concat()
    )
}

async fn list(store: &BackupStore, output: Output) -> Result<(), ExitError> {
    let mut backups = Vec::new();
    for name in store.names().await? {
        backups.push(match store.manifest(&name).await {
            Ok(manifest) => manifest_document(&manifest),
            Err(error) => json!({"name": name, "error": error.to_string()}),
        });
    }
    let document = json!({"cluster": store.cluster(), "backups": backups});
    output.print(&document, |document| {
        listing(
            document,
            "backups",
            &["name", "began", "finished", "bytes", "error"],
        )
    })
}

fn manifest_document(manifest: &BackupManifest) -> Value {
    json!({
        "name": manifest.name,
        "began": time_text(UnixMillis(manifest.began_ms)),
        "finished": time_text(UnixMillis(manifest.finished_ms)),
        "bytes": manifest.groups.iter().map(|group| group.bytes).sum::<u64>(),
        "groups": manifest.groups.iter().map(group_document).collect::<Vec<_>>(),
        "error": null,
    })
}

async fn verify(
    store: &BackupStore,
    name: Option<String>,
    repairs: bool,
    output: Output,
) -> Result<(), ExitError> {
    let names = match name {
        Some(name) => vec![name],
        None => store.names().await?,
    };
    let (mut failures, mut damaged) = (Vec::new(), Vec::new());
    let mut parts = 0;
    for name in &names {
        let verified = store.verify(name).await?;
        parts += verified.parts;
        for (part, error) in verified.errors {
            failures.push(json!({"backup": name, "error": error.to_string()}));
            damaged.push(part);
        }
    }
    if repairs && !damaged.is_empty() {
        store.remove_damaged(&damaged).await?;
    }
    let document = json!({"backups": names, "parts": parts, "wrong": failures});
    output.print(&document, |document| {
        if failures.is_empty() {
            format!(
                "verified {parts} parts of {} backups; all are intact",
                names.len()
            )
        } else {
            listing(document, "wrong", &["backup", "error"])
        }
    })?;
    match failures.len() {
        0 => Ok(()),
        count => {
            print_note(
                "a damaged backup cannot be restored; run with --repair so that the next backup rewrites \
                 these parts",
            );
            let message = format!("{count} parts failed verification");
            Err(ExitError::new(ExitKind::Input, message))
        }
    }
}

/// Maps an error of the object store or its contents to an exit code.
impl From<ArchiveError> for ExitError {
    fn from(error: ArchiveError) -> Self {
        let exit = match &error {
            ArchiveError::Location { .. } | ArchiveError::NoKeys { .. } => ExitKind::Usage,
            ArchiveError::Rejected { .. }
            | ArchiveError::Claimed { .. }
            | ArchiveError::Busy { .. } => ExitKind::Rejected,
            ArchiveError::NoBackups { .. }
            | ArchiveError::Missing { .. }
            | ArchiveError::Damaged { .. }
            | ArchiveError::Newer { .. } => ExitKind::Input,
            error if error.kind() == ErrorKind::Unavailable => ExitKind::Unreachable,
            _ => ExitKind::Failure,
        };
        Self::new(exit, error)
    }
}
