//! Sites and their goals.

use serde::{Deserialize, Serialize};

use crate::{ApiTime, GuestScope, MemberRole, TeamDocument, TextId};

/// A site and its settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SiteDocument {
    /// The id of the site, which never changes.
    pub id: TextId,
    /// The domain that names the site.
    pub domain: String,
    /// Other domains under which the site receives events and can be found.
    pub aliases: Vec<String>,
    /// The IANA time zone in which days begin and end.
    pub timezone: String,
    /// Whether new events are dropped.
    pub paused: bool,
    /// When the site was added.
    pub created: ApiTime,
    /// Minutes without events after which a visit ends.
    pub visit_timeout_minutes: u16,
    /// Properties for which sums are precomputed.
    pub property_keys: Vec<String>,
    /// Query parameters that are kept in page paths, in addition to the default ones.
    pub allowed_query_parameters: Vec<String>,
    /// Whether events from pages of other hosts are dropped.
    pub check_origin: bool,
    /// Other hosts whose pages may send events when `check_origin` is set.
    pub allowed_origins: Vec<String>,
    /// Whether events without `consent: true` are dropped.
    pub require_consent: bool,
    /// Whether events from browsers that send Do Not Track are dropped.
    pub obey_do_not_track: bool,
    /// Whether a late sale keeps the source of the visitor's previous visit.
    pub keep_source: bool,
    /// Days for which individual events and visits are kept; 0 keeps them forever.
    pub archive_days: u32,
    /// Whether `archive_days` spares the visits in reports, because it was set before feature level 7.
    #[serde(default)]
    pub keep_visits: bool,
    /// Whether reports can include events that were counted before feature level 9. Reprocessing applies the current definitions to them.
    #[serde(default)]
    pub has_older_definitions: bool,
    /// Whether parts of page URLs that look like secrets or email addresses are masked.
    #[serde(default)]
    pub mask_urls: bool,
    /// Patterns of pages whose events are dropped.
    #[serde(default)]
    pub excluded_paths: Vec<String>,
    /// Hosts that never count as a source, in addition to the built-in payment and sign-in providers.
    #[serde(default)]
    pub ignored_referrers: Vec<String>,
    /// Hosts that count as a source although they are ignored by default.
    #[serde(default)]
    pub counted_referrers: Vec<String>,
    /// IP addresses and networks whose events are dropped. The list is empty for callers who may not change it.
    #[serde(default)]
    pub excluded_addresses: Vec<String>,
    /// Codes of the countries whose events are dropped.
    #[serde(default)]
    pub excluded_countries: Vec<String>,
    /// Hosts whose pages' events are dropped.
    #[serde(default)]
    pub excluded_hosts: Vec<String>,
    /// Whether anyone may view the dashboard.
    #[serde(default)]
    pub public: bool,
    /// The limits of the public dashboard. One that was made public before feature level 16 has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub public_scope: Option<GuestScope>,
    /// Tells editors and owners that a link or the public dashboard has no limits, so that guests can single out a person.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_unlimited_guests: bool,
    /// The origins whose pages may embed the dashboard.
    #[serde(default)]
    pub embed_origins: Vec<String>,
    /// Whether events may set `visitor` without a write key.
    #[serde(default)]
    pub client_ids: bool,
    /// Whether revenue, orders and refunds count only if they come with a write key.
    #[serde(default)]
    pub sales_need_key: bool,
    /// The ISO 4217 code of the reporting currency, or an empty string.
    #[serde(default)]
    pub currency: String,
    /// The role of the caller's account. An operator has the role `owner`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub role: Option<MemberRole>,
    /// The team that owns the site. Only accounts and admin keys for all sites see it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub team: Option<TeamDocument>,
}

/// The sites that the caller may see.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SiteList {
    /// The sites.
    pub sites: Vec<SiteDocument>,
    /// The `after` parameter for the next page, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub next: Option<String>,
    /// Proxies that send `X-Forwarded-For` but are not in `trusted_proxies`. Present only for a global admin key,
    /// and only if there are any.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub overlooked_proxies: Vec<String>,
}

/// A site to add.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewSite {
    /// The domain that names the site, for example `example.org`. A URL stands for its host.
    pub domain: String,
    /// The IANA time zone in which days begin and end. The default is `UTC`.
    #[serde(default = "utc")]
    pub timezone: String,
    /// The id of the team that owns the site. By default, an account uses the first team that it owns or a new one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub team: Option<u64>,
}

fn utc() -> String {
    "UTC".to_owned()
}

/// A change to a site. Settings that are absent or null keep their values.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct SitePatch {
    /// A new domain. The history of the site is kept.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub domain: Option<String>,
    /// Replaces all aliases. The status is 409 if one belongs to another site.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub aliases: Option<Vec<String>>,
    /// Stops or resumes counting.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub paused: Option<bool>,
    /// Minutes without events after which a visit ends, 1 to 240.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub visit_timeout_minutes: Option<u16>,
    /// Up to 16 properties for which sums are precomputed, in addition to the first 16 that events carry. Reports
    /// accept any property.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub property_keys: Option<Vec<String>>,
    /// Query parameters that are kept in page paths, in addition to the default ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub allowed_query_parameters: Option<Vec<String>>,
    /// Other hosts whose pages may send events when `check_origin` is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub allowed_origins: Option<Vec<String>>,
    /// Drops events from pages of other hosts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub check_origin: Option<bool>,
    /// Drops events without `consent: true`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub require_consent: Option<bool>,
    /// Drops events from browsers that send Do Not Track.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub obey_do_not_track: Option<bool>,
    /// Lets a sale or goal that starts a visit without a source keep the source of the visitor's previous visit,
    /// for up to 7 days.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keep_source: Option<bool>,
    /// Days for which individual events and visits are kept; 0 keeps them forever. Older days keep only their totals
    /// and accept no more events. This cannot be undone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub archive_days: Option<u32>,
    /// `false` lets an `archive_days` from before feature level 7 delete old visits too. This cannot be undone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keep_visits: Option<bool>,
    /// The IANA time zone in which days begin and end. If the site has events, they are reprocessed in the background,
    /// and the site keeps its old zone until that is complete.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timezone: Option<String>,
    /// Masks parts of page URLs that look like secrets or email addresses.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mask_urls: Option<bool>,
    /// Up to 50 patterns of pages whose events are dropped, also in imports. The syntax is that of page goals.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub excluded_paths: Option<Vec<String>>,
    /// Up to 50 hosts that never count as a source, in addition to the built-in payment and sign-in providers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ignored_referrers: Option<Vec<String>>,
    /// Up to 50 hosts that count as a source although they are ignored by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub counted_referrers: Option<Vec<String>>,
    /// Up to 50 IP addresses or networks, such as `192.0.2.0/24`, whose events are dropped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub excluded_addresses: Option<Vec<String>>,
    /// Up to 50 codes of countries, such as `DE`, whose events are dropped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub excluded_countries: Option<Vec<String>>,
    /// Up to 50 hosts whose pages' events are dropped. Subdomains are included.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub excluded_hosts: Option<Vec<String>>,
    /// Lets anyone view the dashboard, within `public_scope`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub public: Option<bool>,
    /// The limits of the public dashboard.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub public_scope: Option<GuestScope>,
    /// Up to 50 origins, such as `https://example.org`, whose pages may show `/DOMAIN?embed` in a frame.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub embed_origins: Option<Vec<String>>,
    /// Lets events set `visitor` without a write key, as apps and the tracker's cookie mode do.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_ids: Option<bool>,
    /// Counts revenue, orders and refunds only if they come with a write key. A browser's copy of an order still supplies its visit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sales_need_key: Option<bool>,
    /// The ISO 4217 code of the currency in which all sales, including past ones, are reported. An empty string turns
    /// conversion off.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub currency: Option<String>,
}

/// A deleted site that can be restored.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct DeletedSiteDocument {
    /// The id of the site.
    pub id: TextId,
    /// The domain that the site had.
    pub domain: String,
    /// When the site was deleted.
    pub deleted: ApiTime,
    /// When its data will be purged.
    pub restorable_until: ApiTime,
}

/// The deleted sites that the caller may restore.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct DeletedSiteList {
    /// Up to 1,000 sites, most recently deleted first.
    pub sites: Vec<DeletedSiteDocument>,
}

/// A conversion goal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct GoalDocument {
    /// The id of the goal.
    pub id: TextId,
    /// The name that reports show.
    pub name: String,
    /// The event name that converts, or null for a page goal.
    pub event: Option<String>,
    /// The page pattern that converts, or null for an event goal.
    pub page: Option<String>,
    /// When the goal was added.
    pub since: ApiTime,
    /// The key that added the goal. Null if it is unknown or the caller uses a shared link.
    pub made_by: Option<String>,
}

/// The goals of a site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct GoalList {
    /// The goals.
    pub goals: Vec<GoalDocument>,
}

/// A goal to add. Exactly one of `event` and `page` is required.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewGoal {
    /// The name that reports show.
    pub name: String,
    /// Events with this name convert.
    pub event: Option<String>,
    /// Views of pages that match this pattern convert. `*` matches any text without `/`, and `**` matches any text.
    /// A single `*` at the end of a name, as in `/blog*`, is stored as `**`.
    pub page: Option<String>,
}

/// Confirms that a goal was removed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RemovedGoal {
    /// The id of the goal.
    pub id: TextId,
}
