//! `ringtail archive`: what the archive holds, and whether it is what it should be.

use clap::{Args, Subcommand};
use ringtail_api_model::{ArchiveCheckDocument, ArchiveDocument, ArchiveRunDocument};
use serde_json::json;

use super::{
    client::Client,
    output::{Output, field_table, remark},
};
use crate::exit::ExitError;

#[derive(Args)]
pub struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// List the objects of the groups that the node has.
    Ls {
        /// Print only where they are, one a line: what SQL should read.
        #[arg(long)]
        paths: bool,
    },
    /// Read all of them and say what is wrong.
    Verify,
    /// Seal what is settled of the groups that the node leads, little as it may be.
    Seal,
}

pub(super) async fn run(
    arguments: Arguments,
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
                     seals, failures, ..
                 }| {
                    format!("seals: {seals}, groups that could not be sealed: {failures}")
                },
            )
        }
    }
}

async fn list(client: &Client, output: Output, paths: bool) -> Result<(), ExitError> {
    let archive = client.get::<ArchiveDocument>("/api/v1/archive").await?;
    if !archive.body.is_reached {
        remark("the archive is not reached, or there is none");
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
        wrong => {
            let message = format!("{} objects are not what they should be", wrong);
            Err(ExitError::failure(message))
        }
    }
}
