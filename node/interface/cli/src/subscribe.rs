//! `ringtail subscribe`: streams events as JSON Lines.

use clap::Args;
use reqwest::Method;

use super::{
    client::{Client, encoded},
    output::Output,
};
use crate::exit::ExitError;

#[derive(Args)]
pub struct SubscribeArguments {
    /// The site's domain. Defaults to all sites.
    #[arg(long, value_name = "DOMAIN")]
    site: Option<String>,
    /// Where to start: `first`, `now`, or the last cursor that an earlier run printed.
    #[arg(long, value_name = "POSITION", default_value = "first")]
    from: String,
    /// Also print duplicates, and dropped events that were stored for reprocessing.
    #[arg(long)]
    every_verdict: bool,
}

pub(super) async fn run(
    arguments: SubscribeArguments,
    client: &Client,
    _output: Output,
) -> Result<(), ExitError> {
    let mut path = format!("/api/v1/subscribe?from={}", encoded(&arguments.from));
    if let Some(site) = &arguments.site {
        path = format!("{path}&site={}", encoded(site));
    }
    if arguments.every_verdict {
        path = format!("{path}&every_verdict=true");
    }
    client.print(client.request(Method::GET, &path)).await
}
