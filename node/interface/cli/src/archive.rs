//! `ringtail archive`: lists, verifies and writes archive objects.

use clap::{Args, Subcommand};
use ringtail_api_model::{ArchiveCheckDocument, ArchiveDocument, ArchiveRunDocument};
use serde_json::json;

use super::{
    client::Client,
    output::{Output, field_table, print_note},
};
use crate::exit::ExitError;

#[derive(Args)]
pub struct ArchiveArguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// List the archive objects of the groups on this node.
    Ls {
        /// Print only the object locations, one per line, for use in SQL tools.
        #[arg(long)]
        paths: bool,
    },
    /// Read all archive objects and report any that are damaged or missing.
    Verify,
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
    if paths {
        let location = archive.body.location.as_deref().unwrap_or_default();
        let location = location.split('?').next().unwrap_or_default();
        let location = location.trim_start_matches("file://").trim_end_matches('/');
        let paths = objects.iter().map(|object| &object.path);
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
