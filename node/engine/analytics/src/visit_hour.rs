//! A visit's segment in one local hour, in the form from which cells are folded.

use ringtail_proto::{VisitTotals, VisitorId};

use crate::{Dimension, Money};

/// The index of a value in the dictionary that belongs to the rows.
pub type ValueId = u32;

/// The id that means "no value".
pub const NO_VALUE: ValueId = u32::MAX;

/// The id of the remainder, which combines the values that exceeded the cap on distinct values.
pub const REMAINDER: ValueId = u32::MAX - 1;

/// A visit's segment in one local hour, with the facts about the whole visit that this hour's cells need.
///
/// It borrows its data, so hot state and stored rows are folded by the same code.
#[derive(Clone, Copy, Debug)]
pub struct VisitHour<'a> {
    /// The visit's visitor.
    pub visitor: VisitorId,
    /// The number of events in this hour, excluding engagement events.
    pub events: u32,
    /// Page views in this hour.
    pub pageviews: u32,
    /// The totals of the whole visit. They are present only in the hour in which it starts, where the visit is counted.
    pub start: Option<VisitTotals>,
    /// False if nobody is present at the events, which then count without a visit or a visitor.
    pub is_visit: bool,
    /// The id of the visit's client.
    pub client: ValueId,
    /// The id of the visit's geographic location.
    pub geo: ValueId,
    /// The id of the visit's acquisition.
    pub acquisition: ValueId,
    /// The page of the visit's first page view, or `NO_VALUE` if it has none.
    pub entry_page: ValueId,
    /// The page of the visit's last page view, or `NO_VALUE` if it has none.
    pub exit_page: ValueId,
    /// The revenue of this hour, with at most one entry per currency.
    pub revenue: &'a [Money],
    /// The event dimension values of the visit in this hour, with one entry per (dimension, value).
    pub hits: &'a [DimensionHit],
}

/// The contribution of one visit's events in one hour to one value of an event dimension.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DimensionHit {
    /// The event dimension.
    pub dimension: Dimension,
    /// The id of the value.
    pub value: ValueId,
    /// The number of events with this value, excluding engagement events.
    pub events: u32,
    /// Page views with this value.
    pub pageviews: u32,
    /// Whether the visit first has the value in this hour, in which case it counts here as a visit of the value.
    pub is_first: bool,
    /// Pages only: the deepest scroll of the whole visit on this page, in the hour of the first view.
    pub scroll_depth: Option<u8>,
    /// Pages only: engaged time on the page in this hour.
    pub engaged_ms: u64,
    /// The revenue of the events with this value.
    pub revenue: Vec<Money>,
}
