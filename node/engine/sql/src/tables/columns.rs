//! The columns of the scanned tables, and the archive columns that they are derived from. Orders and items come from
//! the sites' state, which is first converted to columns like those of the archive.

use std::sync::Arc;

use datafusion::arrow::datatypes::{DataType, Field, Schema, SchemaRef, TimeUnit};
use serde::{Deserialize, Serialize};

use super::revenue::RevenueColumn;

/// The tables that are scanned.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Rowset {
    Events,
    Visits,
    Orders,
    Items,
}

pub(crate) struct Column {
    pub(crate) name: &'static str,
    /// The name of the archive column.
    pub(crate) archive_name: &'static str,
    pub(crate) source: ColumnSource,
}

/// The content of an archive column, which determines how it is converted.
#[derive(Clone, Copy)]
pub(crate) enum ColumnSource {
    /// A site id, converted to the site's domain.
    Site,
    /// Unix milliseconds.
    Instant,
    /// Unix milliseconds, converted to the date in the site's time zone.
    Day,
    Text,
    /// A 64-bit hash, converted to a signed integer because Postgres has no unsigned types.
    Hash,
    /// The 16 bytes of a UUID.
    Id,
    Count,
    /// Milliseconds, converted to seconds.
    Seconds,
    Flag,
    /// Millionths of a currency unit.
    Money,
    /// A decimal that already has the type of a sum of money.
    Amount,
    Properties,
    /// The JSON object of extras, of which the named text field is read.
    Extra(&'static str),
    /// Unix milliseconds, which identify a visit together with the site and the visitor.
    Visit(VisitColumn),
    /// A part of an event's revenue, converted as in reports. The scan adds it to the batch under the column's own name.
    Reported(RevenueColumn),
    /// Unix milliseconds, at which the person of a row of this table is looked up.
    Person(Rowset),
}

/// A value of the visit that a row belongs to. The archive does not have it, so it is read from the site's state.
#[derive(Clone, Copy)]
pub(crate) enum VisitColumn {
    Id,
    /// The visitor that reports count, or NULL outside a visit.
    Visitor,
    /// Like `Visitor`, but the row keeps its own visitor outside a visit.
    Buyer,
    Source,
    Channel,
    Campaign,
    Revenue(RevenueColumn),
}

const fn column(name: &'static str, archive_name: &'static str, source: ColumnSource) -> Column {
    Column {
        name,
        archive_name,
        source,
    }
}

const fn text(name: &'static str) -> Column {
    column(name, name, ColumnSource::Text)
}

const fn extra(name: &'static str) -> Column {
    column(name, "extras", ColumnSource::Extra(name))
}

const fn amount(name: &'static str) -> Column {
    column(name, name, ColumnSource::Amount)
}

const fn visit_revenue(part: RevenueColumn) -> Column {
    let source = ColumnSource::Visit(VisitColumn::Revenue(part));
    column(part.name(), "first_ms", source)
}

/// Lists a table's columns, with the visitor attributes that both tables have in place of the semicolon. New columns go
/// at the end, because clients may read them by position.
macro_rules! with_attributes {
    ($($own:expr),*; $($later:expr,)*) => {
        &[
            $($own,)*
            text("source"), text("channel"), text("referrer"),
            text("utm_source"), text("utm_medium"), text("utm_campaign"), text("utm_content"), text("utm_term"),
            text("country"), text("region"), text("city"),
            text("device"), text("browser"), text("browser_version"), text("os"), text("os_version"),
            text("screen"), text("language"),
            $($later,)*
        ]
    };
}

static EVENTS: &[Column] = with_attributes![
    column("site", "site", ColumnSource::Site),
    column("time", "time_ms", ColumnSource::Instant),
    column("day", "time_ms", ColumnSource::Day),
    column("visitor", "time_ms", ColumnSource::Visit(VisitColumn::Visitor)),
    text("name"),
    text("page"),
    text("hostname"),
    column("revenue", "revenue_micros", ColumnSource::Money),
    text("currency"),
    column("props", "props", ColumnSource::Properties),
    text("user_id"),
    column("id", "event_id", ColumnSource::Id);
    column("visit_id", "time_ms", ColumnSource::Visit(VisitColumn::Id)),
    column("visit_source", "time_ms", ColumnSource::Visit(VisitColumn::Source)),
    column("visit_channel", "time_ms", ColumnSource::Visit(VisitColumn::Channel)),
    column("visit_campaign", "time_ms", ColumnSource::Visit(VisitColumn::Campaign)),
    extra("order_id"),
    extra("title"),
    extra("search_term"),
    column("total_revenue", "revenue_micros", ColumnSource::Reported(RevenueColumn::Amount)),
    column("revenue_currency", "currency", ColumnSource::Reported(RevenueColumn::Currency)),
    column("person", "time_ms", ColumnSource::Person(Rowset::Events)),
];

static VISITS: &[Column] = with_attributes![
    column("site", "site", ColumnSource::Site),
    column("time", "first_ms", ColumnSource::Instant),
    column("day", "first_ms", ColumnSource::Day),
    column("visitor", "visitor", ColumnSource::Hash),
    text("entry_page"),
    text("exit_page"),
    column("events", "visit_events", ColumnSource::Count),
    column("pageviews", "visit_pageviews", ColumnSource::Count),
    column("duration", "visit_duration_ms", ColumnSource::Seconds),
    column("is_bounce", "is_bounce", ColumnSource::Flag),
    column("is_engaged", "is_engaged", ColumnSource::Flag);
    column("id", "first_ms", ColumnSource::Visit(VisitColumn::Id)),
    visit_revenue(RevenueColumn::Amount),
    visit_revenue(RevenueColumn::Currency),
    visit_revenue(RevenueColumn::ByCurrency),
    column("person", "first_ms", ColumnSource::Person(Rowset::Visits)),
];

/// Lists the columns of `orders` or `items`, after those that identify the order. Those of its visit replace the semicolon.
macro_rules! with_order {
    ($($own:expr),*; $($later:expr,)*) => {
        &[
            column("site", "site", ColumnSource::Site),
            column("time", "time_ms", ColumnSource::Instant),
            column("day", "time_ms", ColumnSource::Day),
            text("order_id"),
            column("visitor", "origin_ms", ColumnSource::Visit(VisitColumn::Buyer)),
            text("user_id"),
            $($own,)*
            column("visit_id", "origin_ms", ColumnSource::Visit(VisitColumn::Id)),
            column("visit_source", "origin_ms", ColumnSource::Visit(VisitColumn::Source)),
            column("visit_channel", "origin_ms", ColumnSource::Visit(VisitColumn::Channel)),
            column("visit_campaign", "origin_ms", ColumnSource::Visit(VisitColumn::Campaign)),
            $($later,)*
        ]
    };
}

static ORDERS: &[Column] = with_order![
    amount("amount"),
    text("currency"),
    amount("gross_revenue"),
    amount("refunds"),
    amount("net_revenue"),
    text("revenue_currency"),
    column("item_quantity", "quantity", ColumnSource::Count);
    text("coupon"),
    amount("discount"),
    amount("tax"),
    amount("shipping"),
    column("person", "origin_ms", ColumnSource::Person(Rowset::Orders)),
];

static ITEMS: &[Column] = with_order![
    text("id"),
    text("name"),
    text("category"),
    text("variant"),
    column("price", "amount", ColumnSource::Amount),
    text("currency"),
    column("quantity", "quantity", ColumnSource::Count),
    column("item_revenue", "gross_revenue", ColumnSource::Amount),
    text("revenue_currency");
    column("person", "origin_ms", ColumnSource::Person(Rowset::Items)),
];

impl Rowset {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Events => "events",
            Self::Visits => "visits",
            Self::Orders => "orders",
            Self::Items => "items",
        }
    }

    pub(crate) fn columns(self) -> &'static [Column] {
        match self {
            Self::Events => EVENTS,
            Self::Visits => VISITS,
            Self::Orders => ORDERS,
            Self::Items => ITEMS,
        }
    }
}

/// Returns the timestamp type. It uses nanoseconds like `now()` and literals, so comparisons need no cast of the
/// column, which would hide its bounds.
pub(crate) fn instant(zone: &Arc<str>) -> DataType {
    DataType::Timestamp(TimeUnit::Nanosecond, Some(Arc::clone(zone)))
}

pub(crate) fn schema<'a>(
    columns: impl IntoIterator<Item = &'a Column>,
    zone: &Arc<str>,
) -> SchemaRef {
    let fields = columns.into_iter().map(|column| {
        let (data_type, is_nullable) = match column.source {
            ColumnSource::Site | ColumnSource::Id => (DataType::Utf8View, false),
            ColumnSource::Text | ColumnSource::Properties | ColumnSource::Extra(_) => {
                (DataType::Utf8View, true)
            }
            ColumnSource::Instant => (instant(zone), false),
            ColumnSource::Day => (DataType::Date32, false),
            ColumnSource::Hash | ColumnSource::Count | ColumnSource::Visit(VisitColumn::Buyer) => {
                (DataType::Int64, false)
            }
            ColumnSource::Seconds => (DataType::Float64, false),
            ColumnSource::Flag => (DataType::Boolean, false),
            ColumnSource::Money => (DataType::Decimal128(19, 6), true),
            ColumnSource::Amount => (RevenueColumn::Amount.data_type(), true),
            ColumnSource::Visit(VisitColumn::Id | VisitColumn::Visitor)
            | ColumnSource::Person(_) => (DataType::Int64, true),
            ColumnSource::Visit(VisitColumn::Revenue(part)) | ColumnSource::Reported(part) => {
                (part.data_type(), true)
            }
            ColumnSource::Visit(_) => (DataType::Utf8View, true),
        };
        Field::new(column.name, data_type, is_nullable)
    });
    Arc::new(Schema::new(fields.collect::<Vec<_>>()))
}
