//! The parser's output.

use std::borrow::Cow;

use ringtail_proto::{ClientInfo, EventExtras, Geo, Presence, Revenue, VisitorId};

/// The content of a line, or of the rows of one order.
#[derive(Debug)]
#[allow(
    clippy::large_enum_variant,
    reason = "records are passed on one at a time, and a box would cost an allocation"
)]
pub enum FileRecord<'a> {
    /// The JSON of an event of `/api/v1/events`, which the parser of that route reads.
    Api(&'a str),
    /// An event in another format.
    Event(FileEvent<'a>),
    /// A valid record that is not counted, with the name of the reason.
    Skipped(&'static str),
    /// An invalid record, with the cause.
    Invalid(String),
    /// A description of an omission or an assumption. It does not count as a record.
    Warning(String),
}

/// An event with the fields of `/api/v1/events`. An empty text means that the field is absent.
#[derive(Clone, Debug, Default)]
#[allow(missing_docs, reason = "the API defines the fields")]
pub struct FileEvent<'a> {
    pub id: Cow<'a, str>,
    /// Distinguishes events without an id that are otherwise equal.
    pub sequence: u64,
    pub name: Cow<'a, str>,
    pub time_ms: i64,
    /// A URL, or a path on `hostname`.
    pub url: Cow<'a, str>,
    pub hostname: Cow<'a, str>,
    pub referrer: Cow<'a, str>,
    /// The source, medium, campaign, content and term.
    pub campaign: [Cow<'a, str>; 5],
    pub visitor: Cow<'a, str>,
    pub user_id: Cow<'a, str>,
    pub ip: Cow<'a, str>,
    pub user_agent: Cow<'a, str>,
    pub screen_width: u32,
    /// The attributes of [`ClientInfo`], in its order.
    pub client: [Cow<'a, str>; ClientInfo::LEN],
    /// The country's code or name, the region and the city.
    pub place: [Cow<'a, str>; Geo::LEN],
    pub properties: Vec<(Cow<'a, str>, Cow<'a, str>)>,
    pub revenue: Option<Revenue>,
    pub extras: EventExtras,
    pub scroll_depth: Option<u32>,
    pub engaged_ms: Option<u32>,
    /// Whether the event is non-interactive.
    pub is_passive: bool,
    pub presence: Option<Presence>,
    /// Set for an event of Ringtail's export, whose page and referrer are already in their stored form.
    pub exported: Option<ExportedFields<'a>>,
    /// The event before its placeholder ids were corrected. The event id comes from it, so that it matches earlier imports.
    pub uncorrected: Option<Box<Self>>,
}

/// The results of enrichment that only Ringtail's export has.
#[derive(Clone, Debug)]
pub struct ExportedFields<'a> {
    /// The visitor's hash.
    pub visitor: VisitorId,
    /// The visitor's hash on the previous day.
    pub visitor_previous: Option<VisitorId>,
    /// The [`ringtail_proto::EventFlags`] that describe the visitor.
    pub flags: u32,
    /// The name of the traffic source.
    pub source: Cow<'a, str>,
    /// The channel.
    pub channel: Cow<'a, str>,
}

/// Receives each record with the number of its first line.
pub(crate) type RecordSink<'s> = dyn FnMut(u64, FileRecord<'_>) + 's;
