//! `ringtail dashboard`

use clap::Args;
use ringtail_api_model::{NewSignInLink, SignInLinkDocument};

use super::{
    client::Client,
    output::{Output, print_note},
};
use crate::exit::ExitError;

#[derive(Args)]
pub struct DashboardArguments {
    /// The site to open. By default, the dashboard chooses one.
    #[arg(long, value_name = "DOMAIN")]
    site: Option<String>,
}

pub(super) async fn run(
    arguments: DashboardArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let body = NewSignInLink {
        site: arguments.site,
    };
    let link = client
        .post::<SignInLinkDocument>("/api/v1/sign-in-links", &body)
        .await?;
    output.show(&link, |link| link.url.clone())?;
    if !output.is_json {
        print_note("The link works once, within five minutes.");
    }
    Ok(())
}
