//! The columns of `events` and `visits`, and which of the archive's each is made of.

use std::sync::Arc;

use datafusion::arrow::datatypes::{DataType, Field, Schema, SchemaRef, TimeUnit};
use serde::{Deserialize, Serialize};

/// The tables that are scanned.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Rowset {
    Events,
    Visits,
}

pub(crate) struct Column {
    pub(crate) name: &'static str,
    /// The archive's column.
    pub(crate) from: &'static str,
    pub(crate) source: Source,
}

/// What the archive's column holds.
#[derive(Clone, Copy)]
pub(crate) enum Source {
    /// A site's id, which becomes its domain.
    Site,
    /// Unix milliseconds.
    Instant,
    /// The same, which become the date in the site's zone.
    Day,
    Text,
    /// 64 bits; Postgres has no numbers without a sign.
    Hash,
    /// The 16 bytes of a UUID.
    Id,
    Count,
    /// Milliseconds.
    Seconds,
    Flag,
    /// Millionths.
    Money,
    Properties,
}

const fn column(name: &'static str, from: &'static str, source: Source) -> Column {
    Column { name, from, source }
}

const fn text(name: &'static str) -> Column {
    column(name, name, Source::Text)
}

/// A table's own columns, then what both tables tell of a visitor.
macro_rules! with_attributes {
    ($($own:expr),* $(,)?) => {
        &[
            $($own,)*
            text("source"), text("channel"), text("referrer"),
            text("utm_source"), text("utm_medium"), text("utm_campaign"), text("utm_content"), text("utm_term"),
            text("country"), text("region"), text("city"),
            text("device"), text("browser"), text("browser_version"), text("os"), text("os_version"),
            text("screen"), text("language"),
        ]
    };
}

static EVENTS: &[Column] = with_attributes![
    column("site", "site", Source::Site),
    column("time", "time_ms", Source::Instant),
    column("day", "time_ms", Source::Day),
    column("visitor", "visitor", Source::Hash),
    text("name"),
    text("page"),
    text("hostname"),
    column("revenue", "revenue_micros", Source::Money),
    text("currency"),
    column("props", "props", Source::Properties),
    text("user_id"),
    column("id", "event_id", Source::Id),
];

static VISITS: &[Column] = with_attributes![
    column("site", "site", Source::Site),
    column("time", "first_ms", Source::Instant),
    column("day", "first_ms", Source::Day),
    column("visitor", "visitor", Source::Hash),
    text("entry_page"),
    text("exit_page"),
    column("events", "visit_events", Source::Count),
    column("pageviews", "visit_pageviews", Source::Count),
    column("duration", "visit_duration_ms", Source::Seconds),
    column("is_bounce", "is_bounce", Source::Flag),
    column("is_engaged", "is_engaged", Source::Flag),
];

impl Rowset {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Events => "events",
            Self::Visits => "visits",
        }
    }

    pub(crate) fn columns(self) -> &'static [Column] {
        match self {
            Self::Events => EVENTS,
            Self::Visits => VISITS,
        }
    }
}

/// In nanoseconds, as `now()` and literals are: a comparison then needs no cast of the column, which would hide its bounds.
pub(crate) fn instant(zone: &Arc<str>) -> DataType {
    DataType::Timestamp(TimeUnit::Nanosecond, Some(Arc::clone(zone)))
}

pub(crate) fn schema<'a>(
    columns: impl IntoIterator<Item = &'a Column>,
    zone: &Arc<str>,
) -> SchemaRef {
    let fields = columns.into_iter().map(|column| {
        let (kind, is_nullable) = match column.source {
            Source::Site | Source::Id => (DataType::Utf8View, false),
            Source::Text | Source::Properties => (DataType::Utf8View, true),
            Source::Instant => (instant(zone), false),
            Source::Day => (DataType::Date32, false),
            Source::Hash | Source::Count => (DataType::Int64, false),
            Source::Seconds => (DataType::Float64, false),
            Source::Flag => (DataType::Boolean, false),
            Source::Money => (DataType::Decimal128(19, 6), true),
        };
        Field::new(column.name, kind, is_nullable)
    });
    Arc::new(Schema::new(fields.collect::<Vec<_>>()))
}
