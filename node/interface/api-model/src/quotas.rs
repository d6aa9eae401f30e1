//! Quotas and usage of teams and sites.

use serde::{Deserialize, Serialize};

/// The limits of a team or site. The number 0 means no limit, and null in a change restores the default.
///
/// A limit that is set for a site or team applies to it alone. A default is shared by all teams of one sponsor, and applies to
/// each site without a team. Keys for all sites have separate shares. The last quarter of each shared resource is reserved for
/// tenants that hold none of it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct QuotaLimits {
    /// Drops the site's events as `suspended`, pauses its notifications, and rejects its keys and links with 403.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub suspended: Option<bool>,
    /// Lets the site's own keys give it any free domain. By default they can only add subdomains of its names.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub may_claim_domains: Option<bool>,
    /// Events per second on each node. By default, the node's `site_events_per_second_max` applies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub events_per_second: Option<u32>,
    /// Counted events per calendar month of the site; unlimited by default. Further events are dropped as `over_quota`,
    /// and imports are rejected. A node that receives few of the site's events can take a few minutes to notice.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub events_per_month: Option<u64>,
    /// The longest retention that the site can have; unlimited by default. Older events are deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retention_days: Option<u32>,
    /// Subscriptions and exports on each node; 8 of the node's 32 by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subscriptions: Option<u32>,
    /// Streams of current visitors on each node; 500 of the node's 2,000 by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub realtime_streams: Option<u32>,
    /// Postgres connections to each node; 64 of the node's 512 by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sql_connections: Option<u32>,
    /// Running SQL statements on each node; 8 of the node's 32 by default. Fifteen times as many can wait.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sql_statements: Option<u32>,
    /// Import chunks in progress on each node; 4 of the node's 8 by default. Three times as many can wait.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub import_chunks: Option<u32>,
    /// Unused sign-in links on each node; 100 of the node's 1,000 by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sign_in_links: Option<u32>,
    /// Administrative changes per minute on each node; 600 by default, with a burst of twice that. Revoking a key is exempt.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub changes_per_minute: Option<u32>,
    /// Unfinished erasures; 250 of the ring's 1,000 by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub erasures: Option<u32>,
    /// Valid keys, beyond which the site cannot add more; 1,000 by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<u32>,
    /// Audit records of the site's keys; 1,000 of the ring's 10,000 by default. The site's oldest ones are evicted first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub audit_records: Option<u32>,
    /// The sites of teams, including deleted ones that can be restored. By default, the node's `sites_per_team_max` applies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sites: Option<u32>,
    /// Running reports of teams on each node; 32 by default. Seven times as many can wait.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reports: Option<u32>,
    /// The size of teams' segments, funnels, annotations, links, alerts and settings, beyond which they cannot add or replace records; 8 MiB by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub record_bytes: Option<u64>,
    /// Attempts to deliver an email or a webhook per hour and node; 300 by default. Further ones wait.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub notifications_per_hour: Option<u32>,
}

/// The quota of a site or team, or the defaults.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct QuotaDocument {
    /// The site's domain, or null for a team and for the defaults.
    pub site: Option<String>,
    /// The limits in effect.
    pub limits: QuotaLimits,
    /// The limits that were set explicitly at this level.
    pub overrides: QuotaLimits,
}

/// Selects a month and a page of sites.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct UsageParameters {
    /// Returns only this site. Without it, the caller's key determines the sites.
    pub site: Option<String>,
    /// Returns only the usage of this team.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub team: Option<u64>,
    /// A month such as `2026-05`, in each site's time zone. The default is the current month.
    pub month: Option<String>,
    /// The `next` value of the previous page.
    pub after: Option<u64>,
    /// The page size: 100 by default and 1,000 at most.
    pub limit: Option<usize>,
}

/// The usage of one site in one month. It equals the site's reports, so imports and erasures change it. A transferred site has
/// one entry for each team, and the entry of a team's deleted site remains.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SiteUsage {
    /// The site's domain.
    pub site: String,
    /// The month, such as `2026-05`.
    pub month: String,
    /// The counted events, including page views.
    pub events: u64,
    /// The counted page views.
    pub pageviews: u64,
    /// The site's limit of events per month, or 0 if it has none.
    pub events_per_month: u64,
    /// Whether the site is suspended.
    pub suspended: bool,
    /// The team to which the events are billed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub team: Option<u64>,
    /// Whether the team has deleted or transferred the site.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub former: bool,
}

/// The usage of one page of sites, oldest site first.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct UsagePage {
    /// The sites.
    pub sites: Vec<SiteUsage>,
    /// The `after` parameter for the next page, or null on the last page.
    pub next: Option<u64>,
}

/// The state of a team's monthly limit.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct TeamUsage {
    /// The events of the current month that count against the limit, including those of deleted and transferred sites.
    pub events: u64,
    /// The limit, or 0 if there is none.
    pub events_per_month: u64,
    /// The number of teams that share the limit, and whose events are included.
    pub teams: usize,
    /// Whether the team is suspended.
    pub suspended: bool,
}
