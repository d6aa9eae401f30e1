//! `ringtail token …`

use clap::{Args, Subcommand};
use ringtail_api_model::{JoinTokenDocument, NewJoinToken};

use super::{client::Client, output::Output};
use crate::exit::ExitError;

#[derive(Args)]
pub struct TokenArguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Create a token with which one node can join the ring. It is shown only once.
    Create {
        /// A descriptive name for the token.
        #[arg(long, default_value = "")]
        name: String,
        /// The number of hours until the token expires.
        #[arg(long, value_name = "HOURS", default_value_t = 24)]
        expires_hours: u32,
    },
}

pub(super) async fn run(
    arguments: TokenArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let Command::Create {
        name,
        expires_hours,
    } = arguments.command;
    let body = NewJoinToken {
        name,
        expires_hours: Some(expires_hours),
    };
    let token = client
        .post::<JoinTokenDocument>("/api/v1/ring/tokens", &body)
        .await?;
    output.show(&token, |token| token.token.clone())
}
