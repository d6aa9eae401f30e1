//! `ringtail segment …`, `annotation …` and `link …`: the records that users store for a site.

use clap::{Args, Subcommand};
use ringtail_api_model::{
    AnnotationDocument, AnnotationList, GuestReport, GuestScope, LinkDocument, LinkList,
    NewAnnotation, NewSegment, NewSharedLink, RemovedRecord, SegmentDocument, SegmentList,
    StatsFilter,
};
use serde::{Serialize, de::DeserializeOwned};

use super::{
    client::{Client, encoded},
    filter::Filters,
    output::{Output, field_table},
    query::resolve_segment_names,
};
use crate::exit::ExitError;

/// A kind of record, whose fields match those of the API.
pub trait Record: Args {
    /// The singular name of the kind. API paths append an `s`.
    const KIND: &'static str;
    /// The singular name in help texts.
    const NOUN: &'static str = Self::KIND;
    /// The response to adding a record.
    type Document: DeserializeOwned;
    /// The response to listing the records.
    type List: DeserializeOwned;

    /// Returns the filters, whose segment names must be replaced by ids.
    fn filters_mut(&mut self) -> &mut [StatsFilter] {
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
pub struct RecordArguments<R: Record> {
    #[command(subcommand)]
    pub(super) command: RecordCommand<R>,
}

#[derive(Subcommand)]
pub(super) enum RecordCommand<R: Record> {
    #[command(about = format!("Add a new {} to a site", R::NOUN))]
    Add {
        /// The site's domain.
        #[arg(long, value_name = "DOMAIN")]
        site: String,
        #[command(flatten)]
        record: R,
    },
    #[command(about = format!("List the {}s of a site", R::NOUN))]
    List {
        /// The site's domain.
        #[arg(long, value_name = "DOMAIN")]
        site: String,
    },
    #[command(about = format!("Remove one {} from a site", R::NOUN))]
    Remove {
        /// The site's domain.
        #[arg(long, value_name = "DOMAIN")]
        site: String,
        /// The id, as shown by the list command.
        id: u64,
    },
}

#[derive(Args)]
pub struct SegmentArguments {
    /// The name of the segment, used by `ringtail query --segment` and the dashboard.
    name: String,
    #[command(flatten)]
    filters: Filters,
}

#[derive(Args)]
pub struct AnnotationArguments {
    /// The text of the annotation.
    text: String,
    /// A date in the site's time zone (`2026-12-21`), or an RFC 3339 timestamp.
    #[arg(long, value_name = "TIME")]
    at: String,
    /// The URL of a page with more details.
    #[arg(long, value_name = "URL")]
    link: Option<String>,
}

#[derive(Args)]
pub struct LinkArguments {
    /// A descriptive name for the link.
    name: String,
    /// The number of days until the link expires. By default, it never expires.
    #[arg(long, value_name = "DAYS")]
    expires_days: Option<u32>,
    /// The id of a segment to which the link is limited.
    #[arg(long, value_name = "ID")]
    segment: Option<u64>,
    /// The reports to show, such as `pages,sources`. The default is all except `properties` and `search_terms`.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = parse_report)]
    reports: Option<Vec<GuestReport>>,
    /// Hide revenue, orders and products.
    #[arg(long)]
    hide_sales: bool,
}

fn parse_report(name: &str) -> serde_json::Result<GuestReport> {
    serde_json::from_value(name.into())
}

impl Record for SegmentArguments {
    const KIND: &'static str = "segment";
    type Document = SegmentDocument;
    type List = SegmentList;

    fn filters_mut(&mut self) -> &mut [StatsFilter] {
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

impl Record for AnnotationArguments {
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

impl Record for LinkArguments {
    const KIND: &'static str = "link";
    const NOUN: &'static str = "shared link";
    type Document = LinkDocument;
    type List = LinkList;

    fn into_request(self) -> impl Serialize {
        let Self {
            name,
            expires_days,
            segment,
            reports,
            hide_sales,
        } = self;
        let scope = GuestScope {
            segment,
            reports: reports.unwrap_or(GuestScope::default().reports),
            hide_sales,
        };
        NewSharedLink {
            name,
            expires_days,
            password: None,
            // An older node rejects the field.
            scope: (scope != GuestScope::default()).then_some(scope),
        }
    }

    fn render_added(document: &LinkDocument) -> String {
        // A link's URL is shown only once.
        document.url.clone().unwrap_or_default()
    }

    fn render_list(list: &LinkList) -> String {
        field_table!(list.links; origin.id, name, expires, origin.made_by, warning)
    }
}

/// Returns the API path of a site's records of one kind.
pub(super) fn path_of<R: Record>(site: &str) -> String {
    format!("/api/v1/sites/{}/{}s", encoded(site), R::KIND)
}

pub(super) async fn run<R: Record>(
    arguments: RecordArguments<R>,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let kind = R::KIND;
    match arguments.command {
        RecordCommand::Add { site, mut record } => {
            resolve_segment_names(record.filters_mut(), &site, client).await?;
            let added = client
                .post(&path_of::<R>(&site), &record.into_request())
                .await?;
            output.show(&added, R::render_added)
        }
        RecordCommand::List { site } => {
            let records = client.get(&path_of::<R>(&site)).await?;
            output.show(&records, R::render_list)
        }
        RecordCommand::Remove { site, id } => {
            let path = format!("{}/{id}", path_of::<R>(&site));
            let removed = client.delete::<RemovedRecord>(&path).await?;
            output.show(&removed, |_| format!("removed {kind} {id}"))
        }
    }
}
