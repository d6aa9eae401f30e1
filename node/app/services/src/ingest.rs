//! Implementations of the gateway's traits on top of the metadata and the router.

use std::{
    convert::Infallible,
    hash::Hash,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
};

use quick_cache::sync::Cache;
use ringtail_accounts::Directory;
use ringtail_gateway::{
    EventSink, HostProof, KeyGrant, MonthlyAllowance, RateBucket, Salts, SinkError, SinkSubmission,
    SiteLookup, SiteRules, SiteRulesInput, SourceMatch,
};
use ringtail_membership::SaltStore;
use ringtail_metadata::{FEATURE_LEVEL, MetadataView, Scope, Site};
use ringtail_proto::{
    Event, EventFlags, Feature, Quota, QuotaLimit, SiteId, Tenant, UnixMillis, Vendor, Verdict,
};
use ringtail_router::{Applied, Durability, RouteError, Router, Submission};

use crate::shared_sources::{default_source, has_other_teams};

/// The maximum number of sites with cached rules. Evicted rules are rebuilt on the site's next event.
const CACHED_SITES_MAX: usize = 50_000;

/// Provides the gateway with site rules and keys from the metadata.
pub struct MetadataSites {
    metadata_view: Arc<MetadataView>,
    cache: Cache<SiteId, Arc<CachedRules>>,
    /// The state of each tenant's limits, by their values. It outlives sites and their settings, so a tenant cannot reset it.
    rates: Cache<(Tenant, Option<u32>), Arc<RateBucket>>,
    allowances: Cache<(Tenant, u64), Arc<MonthlyAllowance>>,
    /// The last result of [`Self::feature_level`], which never decreases.
    feature_level: AtomicU32,
}

/// A site's rules and the inputs they were built from.
struct CachedRules {
    site: Arc<Site>,
    feature_level: u32,
    quota: Quota,
    tenants: [Tenant; 2],
    rules: Arc<SiteRules>,
}

impl MetadataSites {
    /// Creates a site lookup over the local view of the metadata.
    pub fn new(metadata_view: Arc<MetadataView>) -> Self {
        Self {
            metadata_view,
            cache: Cache::new(CACHED_SITES_MAX),
            rates: Cache::new(CACHED_SITES_MAX),
            allowances: Cache::new(CACHED_SITES_MAX),
            feature_level: AtomicU32::new(0),
        }
    }

    /// Returns the feature level that all nodes support. Once that is this binary's level, it takes no lock.
    fn feature_level(&self) -> u32 {
        let known = self.feature_level.load(Ordering::Relaxed);
        if known >= FEATURE_LEVEL {
            return known;
        }
        let level = self.metadata_view.feature_gate().max(known);
        self.feature_level.store(level, Ordering::Relaxed);
        level
    }

    /// Returns the rules of a site, from the cache if its settings are unchanged.
    fn rules_of(&self, site: Arc<Site>) -> Arc<SiteRules> {
        let feature_level = self.feature_level();
        let quota = self.metadata_view.quota(Some(site.id));
        let tenants = [QuotaLimit::EVENTS_PER_SECOND, QuotaLimit::EVENTS_PER_MONTH].map(|limit| {
            self.metadata_view
                .tenant_of_limit(Tenant::Site(site.id), limit)
        });
        let cached = self.cache.get(&site.id);
        if let Some(cached) = &cached
            && Arc::ptr_eq(&cached.site, &site)
            && cached.feature_level == feature_level
            && cached.quota == quota
            && cached.tenants == tenants
        {
            return Arc::clone(&cached.rules);
        }
        let ([rate_tenant, month_tenant], events_max) = (tenants, quota.events_per_month);
        let rate = shared(
            &self.rates,
            &(rate_tenant, quota.events_per_second),
            RateBucket::default,
        );
        let allowance = (events_max > 0).then(|| {
            shared(&self.allowances, &(month_tenant, events_max), || {
                MonthlyAllowance::new(month_tenant, events_max)
            })
        });
        let rules = Arc::new(SiteRules::new(SiteRulesInput {
            allowance,
            rate,
            ..rules_input(&site, feature_level, &quota)
        }));
        let entry = CachedRules {
            feature_level,
            quota,
            tenants,
            rules: Arc::clone(&rules),
            site,
        };
        self.cache.insert(entry.site.id, Arc::new(entry));
        rules
    }
}

fn shared<K: Clone + Eq + Hash, V>(
    cache: &Cache<K, Arc<V>>,
    key: &K,
    create: impl FnOnce() -> V,
) -> Arc<V> {
    let Ok(value) = cache.get_or_insert_with(key, || Ok::<_, Infallible>(Arc::new(create())));
    value
}

impl SiteLookup for MetadataSites {
    fn rules(&self, domain: &str) -> Option<Arc<SiteRules>> {
        Some(self.rules_of(self.metadata_view.site_for_events(domain)?))
    }

    fn rules_by_id(&self, site: SiteId) -> Option<Arc<SiteRules>> {
        let site = self.metadata_view.site(site)?;
        site.has_delivered_settings().then(|| self.rules_of(site))
    }

    fn source(&self, vendor: Vendor, public_id: &str, site: Option<SiteId>) -> Option<SourceMatch> {
        let records = self.metadata_view.cluster_records();
        let (source, site) = match site {
            Some(site) => (records.source_of_site(vendor, public_id, site)?, site),
            None => default_source(&self.metadata_view, vendor, public_id)?,
        };
        Some(SourceMatch {
            site: self.rules_by_id(site)?,
            has_secret: records.source_has_secret(source),
        })
    }

    fn first_site(&self, vendor: Vendor, public_id: &str) -> Option<SiteId> {
        let records = self.metadata_view.cluster_records();
        records.source(vendor, public_id).map(|(_, site)| site)
    }

    fn has_other_teams(&self, site: SiteId) -> bool {
        has_other_teams(&self.metadata_view, site)
    }

    fn site_of_secret(&self, vendor: Vendor, public_id: &str, secret: &str) -> Option<SiteId> {
        let records = self.metadata_view.cluster_records();
        records.site_by_source_secret(vendor, public_id, secret)
    }

    fn proof_of(&self, host: &str, site: SiteId) -> HostProof {
        let Some(team) = self.metadata_view.team_of(site) else {
            return HostProof::None;
        };
        match Directory::new(&self.metadata_view).proof_of(&host.to_ascii_lowercase()) {
            None => HostProof::None,
            Some(proof) if proof.record.team == team => HostProof::OwnTeam,
            Some(_) => HostProof::OtherTeam,
        }
    }

    fn is_empty(&self) -> bool {
        self.metadata_view.never_had_a_site()
    }

    fn key(&self, secret: &str, now: UnixMillis) -> Result<KeyGrant, String> {
        let key = self
            .metadata_view
            .key_by_secret(secret, now)
            .map_err(|rejection| rejection.to_string())?;
        Ok(KeyGrant {
            may_write: matches!(key.scope, Scope::Write | Scope::Admin),
            site: key.site,
        })
    }
}

fn rules_input(site: &Site, feature_level: u32, quota: &Quota) -> SiteRulesInput {
    let settings = &site.settings;
    let hosts = site.domains().chain(&settings.allowed_origins);
    SiteRulesInput {
        id: site.id,
        domain: site.domain.to_string(),
        hosts: hosts.map(ToString::to_string).collect(),
        timezone: site.timezone.to_string(),
        is_paused: site.is_paused,
        checks_origin: settings.check_origin,
        requires_consent: settings.require_consent,
        obeys_do_not_track: settings.obey_do_not_track,
        allowed_query_parameters: settings.allowed_query_parameters.clone(),
        keeps_percent_encoding: feature_level < Feature::NormalizedPages.level(),
        hashes_whole_addresses: feature_level < Feature::NetworkHashes.level(),
        lacks_extras: feature_level < Feature::Extras.level(),
        lacks_order_records: feature_level < Feature::OrderRecords.level(),
        lacks_plain_sale_records: feature_level < Feature::PlainSaleRecords.level(),
        sketch_key: settings.sketch_key,
        config: Arc::clone(&site.config),
        is_suspended: quota.suspended,
        events_per_second: quota.events_per_second,
        ..SiteRulesInput::default()
    }
}

/// Submits the gateway's events to the router.
pub struct RouterSink {
    /// Forwards the events.
    pub router: Router,
    /// The local view of the metadata.
    pub metadata_view: Arc<MetadataView>,
}

/// Flags the events with the newest counting rules that all replicas support at the time of ingestion.
pub(crate) fn mark_rules(events: &mut [Event], metadata_view: &MetadataView) {
    let rules = [
        (Feature::EventLists, EventFlags::EVENT_LISTS),
        (Feature::Extras, EventFlags::EXTRAS),
        (Feature::OrderRecords, EventFlags::ORDER_RECORDS),
        (Feature::KeyedOrders, EventFlags::KEYED_ORDERS),
        (Feature::GuessedIds, EventFlags::GUESSED_IDS),
        (Feature::ManyValues, EventFlags::MANY_VALUES),
        (Feature::ListedOrders, EventFlags::LISTED_ORDERS),
    ];
    let level = metadata_view.feature_gate();
    let enabled = rules
        .into_iter()
        .filter(|(feature, _)| feature.level() <= level);
    let flags = enabled.fold(0, |flags, (_, flag)| flags | flag);
    for event in events {
        event.flags.0 |= flags;
    }
}

/// Keeps the limit of 72 hours for events from before level 9. Their ids were not stored for 30 days, so
/// a resent copy would count again.
fn limit_age_before_upgrade(site: SiteId, events: &mut [Event], metadata_view: &MetadataView) {
    if events.iter().any(|event| event.flags.has_own_time())
        && let Some(since) = metadata_view.upgraded_to_order_records(site)
    {
        for event in events.iter_mut().filter(|event| event.time < Some(since)) {
            event.flags.0 &= !EventFlags::OWN_TIME;
        }
    }
}

impl RouterSink {
    fn with_rules(&self, site: SiteId, mut events: Vec<Event>) -> Vec<Event> {
        mark_rules(&mut events, &self.metadata_view);
        limit_age_before_upgrade(site, &mut events, &self.metadata_view);
        events
    }
}

#[async_trait::async_trait]
impl EventSink for RouterSink {
    async fn submit(
        &self,
        site: SiteId,
        events: Vec<Event>,
    ) -> Result<Box<dyn SinkSubmission>, SinkError> {
        let submitted = self
            .router
            .submit(site, self.with_rules(site, events), None);
        Ok(Box::new(RouterSubmission(submitted.map_err(sink_error)?)))
    }

    async fn submit_beacon(
        &self,
        site: SiteId,
        events: Vec<Event>,
    ) -> Result<Box<dyn SinkSubmission>, SinkError> {
        let submitted = self
            .router
            .submit_beacon(site, self.with_rules(site, events));
        Ok(Box::new(RouterSubmission(submitted.map_err(sink_error)?)))
    }
}

struct RouterSubmission(Submission);

#[async_trait::async_trait]
impl SinkSubmission for RouterSubmission {
    async fn committed(&mut self) -> Result<Durability, SinkError> {
        self.0.committed().await.map_err(sink_error)
    }

    async fn applied(self: Box<Self>) -> Result<Option<Vec<Verdict>>, SinkError> {
        let applied = self.0.applied().await.map_err(sink_error)?;
        Ok(Applied::verdicts(applied))
    }
}

fn sink_error(error: RouteError) -> SinkError {
    SinkError {
        kind: error.kind(),
        message: error.to_string(),
    }
}

/// Shares the gateway's salts with the other nodes of the ring.
pub struct GatewaySalts(pub Arc<Salts>);

impl SaltStore for GatewaySalts {
    fn export(&self) -> String {
        self.0.export()
    }

    fn adopt(&self, exported: &str) -> Result<(), String> {
        self.0.adopt(exported).map_err(|error| error.to_string())
    }
}
