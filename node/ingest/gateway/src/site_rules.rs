//! The per-site data that enrichment needs, prepared once for each revision of the site's settings.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use jiff::{Timestamp, tz::TimeZone};
use parking_lot::Mutex;
use ringtail_proto::{SiteConfig, SiteId, UnixMillis};

use crate::{MonthlyAllowance, Network, rate::RateBucket, stored_page_name};

/// The site settings from which [`SiteRules`] are built.
#[derive(Clone, Debug, Default)]
pub struct SiteRulesInput {
    /// The site.
    pub id: SiteId,
    /// Its main domain.
    pub domain: String,
    /// All hosts that belong to the site: its domain, aliases and further allowed origins.
    pub hosts: Vec<String>,
    /// The IANA name of the time zone. An unknown name is treated as UTC.
    pub timezone: String,
    /// Events of a paused site are dropped.
    pub is_paused: bool,
    /// Events from other hosts are dropped.
    pub checks_origin: bool,
    /// Events without consent are dropped.
    pub requires_consent: bool,
    /// Events from browsers that send a do-not-track signal are dropped.
    pub obeys_do_not_track: bool,
    /// The query parameters that remain part of the page. Campaign parameters are always read and removed.
    pub allowed_query_parameters: Vec<String>,
    /// True while pages must stay percent-encoded, because a node of the ring does not support readable page names yet.
    pub keeps_percent_encoding: bool,
    /// True while a node of the ring hashes whole IPv6 addresses. All nodes must give a visitor the same id.
    pub hashes_whole_addresses: bool,
    /// True while a node of the ring cannot read extras or link visitors to users.
    pub lacks_extras: bool,
    /// True while a node of the ring cannot change orders or tell whether a person is present.
    pub lacks_order_records: bool,
    /// Whether some node has a feature level below 12, and would not merge the copies of a sale without an order id.
    pub lacks_plain_sale_records: bool,
    /// The site's secret key for long-lived visitor hashes.
    pub sketch_key: u64,
    /// The settings record of the site.
    pub config: Arc<SiteConfig>,
    /// Events of a suspended site are dropped.
    pub is_suspended: bool,
    /// The site's rate limit, if it differs from the node's.
    pub events_per_second: Option<u32>,
    /// The site's limit of events per month, if it has one.
    pub allowance: Option<Arc<MonthlyAllowance>>,
    /// The state of the rate limit.
    pub rate: Arc<RateBucket>,
}

/// The settings of one site, prepared for enrichment.
#[derive(Debug)]
pub struct SiteRules {
    pub(crate) id: SiteId,
    pub(crate) domain: String,
    pub(crate) is_paused: bool,
    pub(crate) checks_origin: bool,
    pub(crate) requires_consent: bool,
    pub(crate) obeys_do_not_track: bool,
    pub(crate) allowed_query_parameters: Vec<String>,
    pub(crate) keeps_percent_encoding: bool,
    pub(crate) hashes_whole_addresses: bool,
    pub(crate) lacks_extras: bool,
    pub(crate) lacks_order_records: bool,
    pub(crate) lacks_plain_sale_records: bool,
    pub(crate) sketch_key: u64,
    /// The excluded patterns, in the stored spelling of pages.
    pub(crate) excluded_paths: Vec<String>,
    pub(crate) excluded_networks: Vec<Network>,
    config: Arc<SiteConfig>,
    /// An id that is unique within this process, so that caches can detect different rules without comparing them.
    pub(crate) instance_id: u64,
    pub(crate) is_suspended: bool,
    pub(crate) events_per_second: Option<u32>,
    pub(crate) allowance: Option<Arc<MonthlyAllowance>>,
    pub(crate) rate: Arc<RateBucket>,
    pub(crate) stored_drops: RateBucket,
    hosts: Vec<String>,
    zone: TimeZone,
    day: Mutex<LocalDay>,
}

/// A local calendar day.
#[derive(Clone, Copy, Debug, Default)]
struct LocalDay {
    from_ms: i64,
    until_ms: i64,
    /// Days since 1970-01-01 of the local calendar.
    day: i32,
}

static NEXT_INSTANCE_ID: AtomicU64 = AtomicU64::new(1);

impl SiteRules {
    /// Prepares the rules of a site.
    #[must_use]
    pub fn new(input: SiteRulesInput) -> Self {
        let zone = TimeZone::get(&input.timezone).unwrap_or(TimeZone::UTC);
        Self {
            id: input.id,
            domain: input.domain,
            is_paused: input.is_paused,
            checks_origin: input.checks_origin,
            requires_consent: input.requires_consent,
            obeys_do_not_track: input.obeys_do_not_track,
            allowed_query_parameters: input.allowed_query_parameters,
            keeps_percent_encoding: input.keeps_percent_encoding,
            hashes_whole_addresses: input.hashes_whole_addresses,
            lacks_extras: input.lacks_extras,
            lacks_order_records: input.lacks_order_records || input.lacks_extras,
            lacks_plain_sale_records: input.lacks_plain_sale_records || input.lacks_order_records,
            sketch_key: input.sketch_key,
            excluded_paths: input
                .config
                .excluded_paths
                .iter()
                .map(|pattern| stored_page_name(pattern))
                .collect(),
            excluded_networks: input
                .config
                .excluded_addresses
                .iter()
                .filter_map(|network| network.parse().ok())
                .collect(),
            config: input.config,
            instance_id: NEXT_INSTANCE_ID.fetch_add(1, Ordering::Relaxed),
            is_suspended: input.is_suspended,
            events_per_second: input.events_per_second,
            allowance: input.allowance,
            rate: input.rate,
            stored_drops: RateBucket::default(),
            hosts: input
                .hosts
                .iter()
                .map(|host| without_www(host).to_ascii_lowercase())
                .collect(),
            zone,
            day: Mutex::new(LocalDay::default()),
        }
    }

    /// Returns the site's id.
    #[must_use]
    pub const fn id(&self) -> SiteId {
        self.id
    }

    /// Returns the main domain.
    #[must_use]
    pub fn domain(&self) -> &str {
        &self.domain
    }

    /// The settings record of the site. The rules are prepared again whenever it changes.
    #[must_use]
    pub fn config(&self) -> &SiteConfig {
        &self.config
    }

    /// Returns true if all nodes of the ring can change orders.
    #[must_use]
    pub const fn has_order_records(&self) -> bool {
        !self.lacks_order_records
    }

    /// Returns true if senders without a key may choose their visitor ids.
    pub(crate) fn accepts_client_ids(&self) -> bool {
        self.config.client_ids && !self.lacks_extras
    }

    /// Returns true for the site's own hosts, excluding subdomains. The host must be in lower case.
    pub(crate) fn is_exact_host(&self, host: &str) -> bool {
        let host = without_www(host);
        self.hosts.iter().any(|own| own == host)
    }

    /// Returns true for the site's own hosts and their subdomains. The host must be in lower case.
    pub(crate) fn owns_host(&self, host: &str) -> bool {
        let host = without_www(host);
        self.hosts.iter().any(|own| is_within(host, own))
    }

    /// Returns the local date at a time, in days since 1970-01-01.
    pub(crate) fn local_day(&self, at: UnixMillis) -> i32 {
        let mut cached = self.day.lock();
        if !(cached.from_ms..cached.until_ms).contains(&at.0) {
            *cached = self.compute_day(at);
        }
        cached.day
    }

    fn compute_day(&self, at: UnixMillis) -> LocalDay {
        let timestamp = Timestamp::from_millisecond(at.0).unwrap_or(Timestamp::UNIX_EPOCH);
        let date = self.zone.to_datetime(timestamp).date();
        let day = date
            .since(jiff::civil::date(1970, 1, 1))
            .map_or(0, |span| span.get_days());
        let starts = |date: jiff::civil::Date| {
            date.to_zoned(self.zone.clone())
                .map_or(at.0, |zoned| zoned.timestamp().as_millisecond())
        };
        LocalDay {
            from_ms: starts(date),
            until_ms: date.tomorrow().map_or(at.0, starts),
            day,
        }
    }
}

/// Returns true if `host` is `domain` or one of its subdomains.
pub(crate) fn is_within(host: &str, domain: &str) -> bool {
    let rest = host.strip_suffix(domain);
    rest.is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

/// Strips a leading `www.`, unless that would leave only a top-level domain, as in `www.com`.
#[must_use]
pub fn without_www(host: &str) -> &str {
    let bare = host.strip_prefix("www.");
    bare.filter(|bare| bare.contains('.')).unwrap_or(host)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn site_owns_its_domains_and_their_subdomains() {
        let rules = SiteRules::new(SiteRulesInput {
            hosts: vec!["www.Example.com".into(), "shop.example.net".into()],
            ..SiteRulesInput::default()
        });
        let check = |host: &str, expected: bool| {
            assert_eq!(rules.owns_host(host), expected, "{host}");
            assert_eq!(
                rules.is_exact_host(host),
                expected && !host.starts_with("blog."),
                "{host}"
            );
        };
        check("example.com", true);
        check("www.example.com", true);
        check("blog.example.com", true);
        check("badexample.com", false);
        check("example.com.evil.net", false);
        check("example.net", false);
        check("shop.example.net", true);
        check("", false);
    }

    #[test]
    fn the_local_day_follows_the_zone_and_its_changes() {
        let day = |zone: &str, at: &str| {
            let rules = SiteRules::new(SiteRulesInput {
                timezone: zone.into(),
                ..SiteRulesInput::default()
            });
            let at: Timestamp = at.parse().unwrap();
            let first = rules.local_day(UnixMillis(at.as_millisecond()));
            assert_eq!(first, rules.local_day(UnixMillis(at.as_millisecond())));
            first
        };
        assert_eq!(day("UTC", "1970-01-02T00:00:00Z"), 1);
        assert_eq!(day("UTC", "1970-01-01T23:59:59.999Z"), 0);
        assert_eq!(day("Pacific/Kiritimati", "1970-01-10T13:00:00Z"), 9);
        assert_eq!(
            day("Pacific/Kiritimati", "2026-11-21T09:59:59Z"),
            day("UTC", "2026-11-21T00:00:00Z")
        );
        assert_eq!(
            day("Pacific/Kiritimati", "2026-11-21T10:00:00Z"),
            day("UTC", "2026-11-22T00:00:00Z")
        );
        // Berlin's day of 23 hours ends at 22:00 UTC.
        assert_eq!(
            day("Europe/Berlin", "2026-03-29T21:59:59Z"),
            day("UTC", "2026-03-29T12:00:00Z")
        );
        assert_eq!(
            day("Europe/Berlin", "2026-03-29T22:00:00Z"),
            day("UTC", "2026-03-30T12:00:00Z")
        );
    }

    #[test]
    fn cached_day_ends_at_midnight() {
        let rules = SiteRules::new(SiteRulesInput {
            timezone: "Asia/Kolkata".into(),
            ..SiteRulesInput::default()
        });
        let at = |text: &str| UnixMillis(text.parse::<Timestamp>().unwrap().as_millisecond());
        let before = rules.local_day(at("2026-11-21T18:29:59.999Z"));
        assert_eq!(rules.local_day(at("2026-11-21T18:30:00Z")), before + 1);
        assert_eq!(rules.local_day(at("2026-11-21T18:29:59.999Z")), before);
    }
}
