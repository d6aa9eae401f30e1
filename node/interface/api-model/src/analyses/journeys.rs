//! Journeys.

use serde::{Deserialize, Serialize};

use crate::StatsFilter;

/// Selects the point and the depth of journeys.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct JourneysOptions {
    /// A filter. Each visit is aligned at its first matching event, or else at its first step.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub point: Option<StatsFilter>,
    /// The steps before the point, up to 6. The default is 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<usize>,
    /// The steps after the point, up to 6. The default is 3.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<usize>,
    /// Makes only pages or only events count as steps. By default both do.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub only: Option<PointKind>,
    /// The pages and events to name at each depth, 1 to 50. The default is 6.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<usize>,
}

/// The kind of a step in a visit.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, utoipa::ToSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum PointKind {
    /// A page view.
    Page,
    /// Any other event.
    Event,
}

/// A page or an event.
#[derive(
    Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, utoipa::ToSchema,
)]
pub struct JourneyPoint {
    /// Whether `name` is a page or an event.
    pub kind: PointKind,
    /// The path of the page, or the name of the event.
    pub name: String,
}

/// The paths of visits around a point, as a flow diagram.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct JourneysResult {
    /// The visits that reach the point.
    pub visits: u64,
    /// Ordered by depth and then by visits. Ties are ordered by kind and name.
    pub nodes: Vec<JourneyNode>,
    /// The flows from each depth to the next.
    pub links: Vec<JourneyLink>,
}

/// A page or event at one depth.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct JourneyNode {
    /// The number of steps after the point. It is negative before the point.
    pub depth: i32,
    /// Null for the last node of a depth if it sums all pages and events beyond `limit`.
    pub point: Option<JourneyPoint>,
    /// The visits that pass the node.
    pub visits: u64,
    /// Those of them that have no earlier step.
    pub entries: u64,
    /// Those of them that have no later step.
    pub exits: u64,
}

/// The visits that go from one node to another.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct JourneyLink {
    /// The index of the earlier node.
    pub from: usize,
    /// The index of the later node.
    pub to: usize,
    /// The number of visits.
    pub visits: u64,
}
