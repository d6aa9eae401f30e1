//! `ringtail export`: prints the events of a time range.

use clap::Args;
use reqwest::{Method, header::ACCEPT};

use super::{
    client::{Client, encoded},
    output::Output,
};
use crate::exit::ExitError;

#[derive(Args)]
pub struct ExportArguments {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN")]
    site: String,
    /// The time range: `day`, `7d`, `month`, `all`, …, or two dates separated by a comma.
    #[arg(long, value_name = "RANGE", default_value = "all")]
    range: String,
    /// Start CSV with a byte order mark, which Excel needs to recognize UTF-8.
    #[arg(long)]
    bom: bool,
}

pub(super) async fn run(
    arguments: ExportArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let ExportArguments { site, range, bom } = arguments;
    let path = format!(
        "/api/v1/sites/{}/events?range={}",
        encoded(&site),
        encoded(&range)
    );
    let media_type = if output.is_json {
        "application/x-ndjson"
    } else {
        "text/csv"
    };
    let request = client
        .request(Method::GET, &path)
        .header(ACCEPT, media_type);
    if bom && !output.is_json {
        client.print_with_bom(request).await
    } else {
        client.print(request).await
    }
}
