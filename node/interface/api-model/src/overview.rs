//! The overview of all sites, and the check of a site's setup.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::ApiTime;

/// Selects the period and one page of sites.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default)]
pub struct OverviewParameters {
    /// The number of days, including today, from 1 to 90. The default is 7.
    pub days: Option<u32>,
    /// Includes only sites with this text in one of their domains.
    pub search: Option<String>,
    /// The `next` value of the previous page.
    pub after: Option<String>,
    /// The page size: 250 by default and at most.
    pub limit: Option<usize>,
}

/// Whether a site receives events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum TrackingState {
    /// The site receives events, or has too few to tell.
    Active,
    /// The site has never counted an event.
    Waiting,
    /// The site has counted nothing since yesterday, although its earlier traffic makes that unlikely.
    Stopped,
    /// The site is paused.
    Paused,
    /// The operator has suspended the site.
    Suspended,
    /// The figures could not be read.
    Unavailable,
}

/// The figures of one site in one period.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct OverviewFigures {
    /// The number of visitors.
    pub visitors: u64,
    /// The revenue in each currency: `net_revenue` if the current period has orders or refunds, and otherwise
    /// `total_revenue`.
    pub sales: BTreeMap<String, f64>,
}

/// One site in the overview.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SiteOverview {
    /// The domain of the site.
    pub domain: String,
    /// Whether the site receives events.
    pub tracking: TrackingState,
    /// The figures of the period, which ends now.
    pub current: OverviewFigures,
    /// The figures of the period before, up to the same time of day.
    pub previous: OverviewFigures,
    /// The visitors of each day of the period.
    pub series: Vec<u64>,
}

/// One page of the overview, ordered by domain.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct OverviewPage {
    /// The sites.
    pub sites: Vec<SiteOverview>,
    /// The `after` parameter for the next page, or null on the last page.
    pub next: Option<String>,
}

/// The events of a site that were ignored for one reason.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct IgnoredEventsDocument {
    /// The drop reason, such as `bot`. It is `unknown_site` if a page of this site named a site that does not exist.
    pub reason: String,
    /// The number of events since the reason last began to occur.
    pub events: u64,
    /// When the latest one arrived.
    pub last: ApiTime,
    /// For `unknown_site`, the name that the latest event used. For `origin`, the host of its page.
    pub detail: Option<String>,
}

/// The result of checking the setup of a site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SetupCheckDocument {
    /// The number of events counted since yesterday.
    pub counted: u64,
    /// The events that any node ignored within the last hour, latest first.
    pub ignored: Vec<IgnoredEventsDocument>,
    /// A visitor or user id that very many devices have sent to this node within a day. It is probably a placeholder, and makes them one person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared_id: Option<String>,
}
