//! `ringtail segment …`, `annotation …` and `link …`: what people keep for a site.

use clap::{Args, Subcommand};
use ringtail_api_model::{
    AnnotationDocument, AnnotationList, LinkDocument, LinkList, NewAnnotation, NewSharedLink, NewSegment,
    RemovedRecord, SegmentDocument, SegmentList,
};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;

use super::{
    client::{Client, encoded},
    filter::Filters,
    output::{Output, field_table},
    query::name_segments,
};
use crate::exit::ExitError;

/// A kind of record; its fields are those of the API.
pub(super) trait Record: Args {
    /// In addresses, with an `s`.
    const KIND: &'static str;
    /// The response to adding a record.
    type Document: DeserializeOwned;
    /// The response to listing the records.
    type List: DeserializeOwned;

    /// Returns the filters, whose segment names must be replaced by ids.
    fn filters_mut(&mut self) -> &mut [Value] {
        &mut []
    }

    /// Returns the body of the request that adds the record.
    fn into_request(self) -> impl Serialize;

    /// Formats the confirmation that a record was added.
    fn render_added(document: &Self::Document) -> String;

    /// Formats the list as a table.
    fn render_list(list: &Self::List) -> String;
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

#[derive(Args)]
pub struct Segment {
    /// The name by which `ringtail query --segment` and the dashboard know it.
    name: String,
    #[command(flatten)]
    filters: Filters,
}

#[derive(Args)]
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

#[derive(Args)]
pub struct Link {
    /// A name to know it by.
    name: String,
    /// Days until it ends; without it, it does not.
    #[arg(long, value_name = "DAYS")]
    expires_days: Option<u32>,
}

impl Record for Segment {
    const KIND: &'static str = "segment";
    type Document = SegmentDocument;
    type List = SegmentList;

    fn filters_mut(&mut self) -> &mut [Value] {
        &mut self.filters.filters
    }

    fn into_request(self) -> impl Serialize {
        NewSegment {
            name: self.name,
            filters: self.filters.filters,
        }
    }

    fn render_added(document: &SegmentDocument) -> String {
        format!("added {} {}", Self::KIND, document.origin.id)
    }

    fn render_list(list: &SegmentList) -> String {
        field_table!(list.segments; origin.id, name, filters, origin.made_by)
    }
}

impl Record for Annotation {
    const KIND: &'static str = "annotation";
    type Document = AnnotationDocument;
    type List = AnnotationList;

    fn into_request(self) -> impl Serialize {
        let Self { at, text, link } = self;
        NewAnnotation { at, text, link }
    }

    fn render_added(document: &AnnotationDocument) -> String {
        format!("added {} {}", Self::KIND, document.origin.id)
    }

    fn render_list(list: &AnnotationList) -> String {
        field_table!(list.annotations; origin.id, at, text, link, origin.made_by)
    }
}

impl Record for Link {
    const KIND: &'static str = "link";
    type Document = LinkDocument;
    type List = LinkList;

    fn into_request(self) -> impl Serialize {
        let Self { name, expires_days } = self;
        NewSharedLink { name, expires_days }
    }

    fn render_added(document: &LinkDocument) -> String {
        // A link's address is shown this once.
        document.url.clone().unwrap_or_default()
    }

    fn render_list(list: &LinkList) -> String {
        field_table!(list.links; origin.id, name, expires, origin.made_by)
    }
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
        Command::Add { site, mut record } => {
            name_segments(record.filters_mut(), &site, client).await?;
            let added = client
                .post(&path_of::<R>(&site), &record.into_request())
                .await?;
            output.show(&added, R::render_added)
        }
        Command::List { site } => {
            let records = client.get(&path_of::<R>(&site)).await?;
            output.show(&records, R::render_list)
        }
        Command::Remove { site, id } => {
            let path = format!("{}/{id}", path_of::<R>(&site));
            let removed = client.delete::<RemovedRecord>(&path).await?;
            output.show(&removed, |_| format!("removed {kind} {id}"))
        }
    }
}
