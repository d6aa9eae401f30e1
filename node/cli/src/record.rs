//! `ringtail segment …`, `annotation …` and `link …`: what people keep for a site.

use clap::{Args, Subcommand};
use serde::Serialize;
use serde_json::{Value, json};

use super::{
    client::{Client, encoded},
    filter::Filters,
    output::{Output, field, listing},
    query::name_segments,
};
use crate::exit::ExitError;

/// A kind of record; its fields are those of the API.
pub(super) trait Record: Args + Serialize {
    /// In addresses, with an `s`.
    const KIND: &'static str;
    /// What a list shows.
    const COLUMNS: &'static [&'static str];
}

#[derive(Args)]
pub struct Arguments<R: Args> {
    #[command(subcommand)]
    pub(super) command: Command<R>,
}

#[derive(Subcommand)]
pub(super) enum Command<R: Args> {
    /// Add one.
    Add {
        /// The site's domain.
        #[arg(long, value_name = "DOMAIN")]
        site: String,
        #[command(flatten)]
        record: R,
    },
    /// List those of a site.
    List {
        /// The site's domain.
        #[arg(long, value_name = "DOMAIN")]
        site: String,
    },
    /// Remove one.
    Remove {
        /// The site's domain.
        #[arg(long, value_name = "DOMAIN")]
        site: String,
        /// Its id, as the list shows it.
        id: u64,
    },
}

#[derive(Args, Serialize)]
pub struct Segment {
    /// The name by which `ringtail query --segment` and the dashboard know it.
    name: String,
    #[command(flatten)]
    #[serde(flatten)]
    filters: Filters,
}

#[derive(Args, Serialize)]
pub struct Annotation {
    /// What happened.
    text: String,
    /// A date of the site's zone (`2026-12-21`), or an instant (RFC 3339).
    #[arg(long, value_name = "TIME")]
    at: String,
    /// A page on the web that tells more.
    #[arg(long, value_name = "URL")]
    link: Option<String>,
}

#[derive(Args, Serialize)]
pub struct Link {
    /// A name to know it by.
    name: String,
    /// Days until it ends; without it, it does not.
    #[arg(long, value_name = "DAYS")]
    expires_days: Option<u32>,
}

impl Record for Segment {
    const KIND: &'static str = "segment";
    const COLUMNS: &'static [&'static str] = &["id", "name", "filters", "made_by"];
}

impl Record for Annotation {
    const KIND: &'static str = "annotation";
    const COLUMNS: &'static [&'static str] = &["id", "at", "text", "link", "made_by"];
}

impl Record for Link {
    const KIND: &'static str = "link";
    const COLUMNS: &'static [&'static str] = &["id", "name", "expires", "made_by"];
}

/// Where a site's records of a kind are.
pub(super) fn path_of<R: Record>(site: &str) -> String {
    format!("/api/v1/sites/{}/{}s", encoded(site), R::KIND)
}

pub(super) async fn run<R: Record>(
    arguments: Arguments<R>,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let kind = R::KIND;
    match arguments.command {
        Command::Add { site, record } => {
            let mut record = json!(record);
            if let Some(Value::Array(filters)) = record.get_mut("filters") {
                name_segments(filters, &site, client).await?;
            }
            let added = client.post(&path_of::<R>(&site), &record).await?;
            output.print(&added, |added| match added.get("url") {
                // A link's address is shown this once.
                Some(_) => field(added, "url"),
                None => format!("added {kind} {}", field(added, "id")),
            })
        }
        Command::List { site } => {
            let records = client.get(&path_of::<R>(&site)).await?;
            output.print(&records, |records| {
                listing(records, &format!("{kind}s"), R::COLUMNS)
            })
        }
        Command::Remove { site, id } => {
            let path = format!("{}/{id}", path_of::<R>(&site));
            let removed = client.delete(&path).await?;
            output.print(&removed, |_| format!("removed {kind} {id}"))
        }
    }
}
