//! `ringtail archive`: lists, verifies and writes archive objects.

use clap::{Args, Subcommand};
use ringtail_api_model::{
    ArchiveCheckDocument, ArchiveDocument, ArchiveRepair, ArchiveRepairDocument,
    ArchiveRunDocument, LostFileOutcome,
};
use serde_json::json;

use super::{
    client::Client,
    output::{Output, field_table, print_note},
};
use crate::exit::{ExitError, ExitKind};

#[derive(Args)]
pub struct ArchiveArguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// List the archive objects of the groups on this node.
    Ls {
        /// Print only the locations of the Parquet files, one per line, for use in SQL tools.
        #[arg(long)]
        paths: bool,
    },
    /// Read all archive objects and report any that are damaged or missing.
    Verify,
    /// List the objects of which the ring has no intact copy, and fetch them from backups or give them up.
    Repair {
        /// The location of the backups. The nodes use their own credentials.
        #[arg(long, value_name = "URL")]
        from: Option<String>,
        /// Give up the objects that neither `--from` nor the scheduled backups supply. Their sites can no longer be reprocessed or erase people.
        #[arg(long)]
        accept_loss: bool,
    },
    /// Archive all checkpointed events now, for the groups this node leads.
    Seal,
}

pub(super) async fn run(
    arguments: ArchiveArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    match arguments.command {
        Command::Ls { paths } => list(client, output, paths).await,
        Command::Verify => verify(client, output).await,
        Command::Repair { from, accept_loss } => {
            repair(&ArchiveRepair { from, accept_loss }, client, output).await
        }
        Command::Seal => {
            let round = client
                .post_empty::<ArchiveRunDocument>("/api/v1/archive/seal")
                .await?;
            output.show(
                &round,
                |ArchiveRunDocument {
                     seals: archived, failures, ..
                 }| {
                    format!("log ranges archived: {archived}, groups that could not be archived: {failures}")
                },
            )
        }
    }
}

async fn list(client: &Client, output: Output, paths: bool) -> Result<(), ExitError> {
    let archive = client.get::<ArchiveDocument>("/api/v1/archive").await?;
    if !archive.body.is_reached {
        print_note("the archive is unreachable or not configured");
    }
    let groups = archive.body.groups.iter();
    let objects: Vec<_> = groups.flat_map(|group| &group.objects).collect();
    if paths && archive.body.has_repeated_rows {
        return Err(ExitError::failure(
            "some events are in two files until the current split has ended; see `ringtail partitions`",
        ));
    }
    if paths {
        let location = archive.body.location.as_deref().unwrap_or_default();
        let location = location.split('?').next().unwrap_or_default();
        let location = location.trim_start_matches("file://").trim_end_matches('/');
        // Query engines read these paths, and cannot read sealed files.
        let paths = objects
            .iter()
            .map(|object| &object.path)
            .filter(|path| path.ends_with(".parquet"));
        let paths: Vec<String> = paths.map(|path| format!("{location}/{path}")).collect();
        return output.print(&json!(paths), |_| paths.join("\n"));
    }
    output.show(
        &archive,
        |_| field_table!(objects; rows, bytes, from, to, path),
    )
}

async fn verify(client: &Client, output: Output) -> Result<(), ExitError> {
    let verified = client
        .post_empty::<ArchiveCheckDocument>("/api/v1/archive/verify")
        .await?;
    output.show(&verified, |verified| field_table!(verified.objects; error, is_replaced, object.rows, object.bytes, object.path))?;
    match verified.body.wrong {
        0 => Ok(()),
        failed => {
            let message = format!("{} objects failed verification", failed);
            Err(ExitError::failure(message))
        }
    }
}

async fn repair(request: &ArchiveRepair, client: &Client, output: Output) -> Result<(), ExitError> {
    let repaired = client
        .post::<ArchiveRepairDocument>("/api/v1/archive/repair", request)
        .await?;
    output.show(&repaired, |repaired| {
        if repaired.files.is_empty() {
            return "no object is known to be lost".to_owned();
        }
        field_table!(repaired.files; outcome, sites, object.rows, object.from, object.to, object.path)
    })?;
    let files = repaired.body.files.iter();
    match files
        .filter(|file| file.outcome == LostFileOutcome::Lost)
        .count()
    {
        0 => Ok(()),
        lost => {
            let message =
                format!("{lost} objects are still lost; use `--from URL` or `--accept-loss`");
            Err(ExitError::new(ExitKind::AtRisk, message))
        }
    }
}
