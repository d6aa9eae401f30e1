//! `ringtail event ID`

use clap::Args;
use ringtail_api_model::EventDocument;

use super::{
    client::{Client, encoded},
    output::{Output, field_rows, table},
};
use crate::exit::ExitError;

#[derive(Args)]
pub struct EventArguments {
    /// The event's id: a UUID, or the custom id that was sent instead.
    id: String,
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN")]
    site: String,
    /// The event's name. Required if the id is not a UUID.
    #[arg(long)]
    name: Option<String>,
}

pub(super) async fn run(
    arguments: EventArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let mut path = format!(
        "/api/v1/events/{}?site={}",
        encoded(&arguments.id),
        encoded(&arguments.site)
    );
    if let Some(name) = &arguments.name {
        path += &format!("&name={}", encoded(name));
    }
    let event = client.get::<EventDocument>(&path).await?;
    output.print(&event.json, |event| {
        table(&["field", "value"], &field_rows(event))
    })
}
