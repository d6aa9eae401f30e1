//! `ringtail authority`: replaces the ring's certificate authority.

use clap::{Args, Subcommand};
use ringtail_api_model::AuthorityDocument;

use super::{
    client::Client,
    output::{Output, cell},
};
use crate::exit::ExitError;

#[derive(Args)]
pub struct AuthorityArguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Replace the authority on all nodes while they run. The keys on removed disks and earlier join tokens become
    /// useless. Stop removed nodes first.
    Rotate,
}

pub(super) async fn run(
    arguments: AuthorityArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let Command::Rotate = arguments.command;
    let rotated = client
        .post_empty::<AuthorityDocument>("/api/v1/ring/authority/rotate")
        .await?;
    output.show(&rotated, |authority| {
        format!(
            "nodes {} now accept only the authority {}",
            cell(&authority.nodes),
            authority.fingerprint
        )
    })
}
