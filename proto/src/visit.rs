//! Visit data for use outside the analytics engine.

use crate::{Acquisition, ClientInfo, Geo, Text, UnixMillis, VisitorId};

/// The activity of one visit in one hour.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VisitPart {
    /// The visitor that the hour's events belong to.
    pub visitor: VisitorId,
    /// The earliest event of the hour.
    pub first: UnixMillis,
    /// The latest event of the hour.
    pub last: UnixMillis,
    /// Events of the hour, excluding engagement events.
    pub events: u32,
    /// Page views of the hour.
    pub pageviews: u32,
    /// Engaged time of the hour.
    pub engaged_ms: u64,
    /// Attributes of the visit.
    pub attributes: VisitAttributes,
    /// Totals of the whole visit. Set only in the hour in which the visit starts.
    pub start: Option<VisitTotals>,
}

/// Attributes of a visit. The raw headers are empty; only events carry them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VisitAttributes {
    /// Page of the first page view, if any.
    pub entry_page: Option<Text>,
    /// Page of the latest page view, if any.
    pub exit_page: Option<Text>,
    /// The visitor's browser, operating system and device.
    pub client: ClientInfo,
    /// The visitor's geographic location.
    pub geo: Geo,
    /// The traffic source and campaign.
    pub acquisition: Acquisition,
}

/// Totals of a whole visit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct VisitTotals {
    /// Page views.
    pub pageviews: u32,
    /// Events, excluding engagement events.
    pub events: u32,
    /// Time from the first to the last event.
    pub duration_ms: u64,
    /// One page view and no interactive event.
    pub is_bounce: bool,
    /// True if the visit has at least 10 s of engaged time (or of duration, if it reports no engagement), meets a goal,
    /// or has at least two page views.
    pub is_engaged: bool,
}
