//! The shared data of the pipeline steps, and the state of one event between steps.

use std::{borrow::Cow, net::IpAddr, sync::Arc};

use ringtail_proto::{
    Acquisition, ClientInfo, DropReason, Event, EventFlags, EventRole, Geo, OrderDetails, Presence,
    Text, UnixMillis, VisitorId,
};
use ringtail_runtime::Clock;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::{
    CityDatabase, CountRequests, GatewaySettings, Hit, IgnoredFields, Salts, SiteLookup, SiteRules,
    agents::{Agent, Agents},
    counters::Counters,
    countries::Countries,
    event_ids::{EventIds, is_guessable, keyless_event_id},
    ignored_events::IgnoredEventLog,
    page::Page,
    recent_drops::RecentDrops,
    salts::{Secret, random},
    shared_ids::SharedIds,
    sites::{find_source, host_of, split_source_name},
    sources::Sources,
    steps::identity::VisitorSource,
    worker_cache::{CachedPage, WorkerCache, WorkerCachePool},
};

/// The data that enrichment needs, shared by all workers.
pub(crate) struct Enricher {
    pub(crate) sites: Arc<dyn SiteLookup>,
    pub(crate) salts: Arc<Salts>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) settings: GatewaySettings,
    pub(crate) agents: Agents,
    pub(crate) countries: Countries,
    pub(crate) cities: Option<CityDatabase>,
    pub(crate) sources: Sources,
    pub(crate) ids: EventIds,
    pub(crate) counters: Counters,
    pub(crate) recent_drops: RecentDrops,
    pub(crate) ignored_events: IgnoredEventLog,
    pub(crate) shared_ids: SharedIds,
    pub(crate) count_requests: CountRequests,
    pub(crate) caches: WorkerCachePool,
    /// A secret hash seed, so that clients cannot target a cache slot.
    pub(crate) seed: u64,
    pub(crate) unknown_client: Arc<ClientInfo>,
}

impl Enricher {
    pub(crate) fn new(
        sites: Arc<dyn SiteLookup>,
        salts: Arc<Salts>,
        clock: Arc<dyn Clock>,
        settings: GatewaySettings,
    ) -> Self {
        let seed = u128::from_le_bytes(random()) as u64;
        Self {
            sites,
            salts,
            clock,
            settings,
            agents: Agents::new(seed),
            countries: Countries::new(),
            cities: None,
            sources: Sources::new(),
            ids: EventIds::new(random()),
            counters: Counters::new(),
            recent_drops: RecentDrops::new(),
            ignored_events: IgnoredEventLog::new(),
            shared_ids: SharedIds::new(),
            count_requests: CountRequests::default(),
            caches: WorkerCachePool::new(),
            seed,
            unknown_client: Arc::new(ClientInfo::default()),
        }
    }

    /// Returns the rules of the site that a sender names, by its domain or as `VENDOR:ID`. `url` is the event's page.
    pub(crate) fn site(&self, name: &str, url: &str) -> Option<Arc<SiteRules>> {
        let Some((vendor, public_id)) = split_source_name(name) else {
            return self.sites.rules(name);
        };
        Some(find_source(&*self.sites, vendor, public_id, None, host_of(url))?.site)
    }
}

/// The state of one event as it passes through the steps.
pub(crate) struct StepContext<'w, 'h> {
    pub(crate) enricher: &'w Enricher,
    pub(crate) cache: &'w mut WorkerCache,
    pub(crate) hit: &'w Hit<'h>,
    pub(crate) received_at: UnixMillis,
    pub(crate) mode: EnrichMode<'w>,
    pub(crate) builder: EventBuilder,
}

/// The origin of events.
#[derive(Clone, Copy)]
pub(crate) enum EnrichMode<'a> {
    /// Live traffic.
    Live,
    /// An access log, hashed with its own key, and also with the previous key if a visit may have begun under it.
    Import {
        key: &'a Secret,
        previous: Option<&'a Secret>,
    },
    /// A file of events. Visitor, user and order ids are hashed as in live traffic, and addresses as in an access log.
    EventImport {
        key: &'a Secret,
        previous: Option<&'a Secret>,
    },
}

/// The results of the steps so far.
pub(crate) struct EventBuilder {
    pub(crate) site: Option<Arc<SiteRules>>,
    pub(crate) page: Option<Arc<Page>>,
    /// Set once a step has needed it.
    pub(crate) agent: Option<Arc<Agent>>,
    pub(crate) client: Arc<ClientInfo>,
    pub(crate) place: Arc<Geo>,
    pub(crate) acquisition: Option<Arc<Acquisition>>,
    pub(crate) visitor_source: VisitorSource,
    pub(crate) visitor: VisitorId,
    pub(crate) visitor_previous: Option<VisitorId>,
    /// The flags that describe the visitor id.
    pub(crate) flags: EventFlags,
    pub(crate) extras: Option<Text>,
    /// The order's further fields within their limits.
    pub(crate) order: Option<Box<OrderDetails>>,
    /// True if the event's amount is the value of products that were not sold, or lacks a key that the site requires.
    pub(crate) omits_revenue: bool,
    pub(crate) ignored_fields: IgnoredFields,
    /// The first drop reason, among the reasons for which dropped events are stored.
    pub(crate) dropped: Option<DropReason>,
}

impl EventBuilder {
    pub(crate) fn new(enricher: &Enricher) -> Self {
        Self {
            site: None,
            page: None,
            agent: None,
            client: enricher.unknown_client.clone(),
            place: enricher.countries.unknown(),
            acquisition: None,
            visitor_source: VisitorSource::Address,
            visitor: VisitorId(0),
            visitor_previous: None,
            flags: EventFlags::default(),
            extras: None,
            order: None,
            omits_revenue: false,
            ignored_fields: IgnoredFields::default(),
            dropped: None,
        }
    }
}

impl<'w> StepContext<'w, '_> {
    /// Returns the visitor's address. A server's own address is used only if nothing else identifies the visitor.
    pub(crate) fn address(&self) -> Option<IpAddr> {
        let is_unused =
            self.hit.has_server_address && self.builder.visitor_source != VisitorSource::Address;
        self.hit.address.filter(|_| !is_unused)
    }

    /// Like [`Self::address`], for the user agent.
    pub(crate) fn user_agent(&self) -> &'w str {
        if self.hit.has_server_agent && self.builder.visitor_source != VisitorSource::Address {
            ""
        } else {
            &self.hit.user_agent
        }
    }

    /// Returns the site's rules, which the first step has looked up.
    pub(crate) fn site(&self) -> Result<Arc<SiteRules>, DropReason> {
        self.builder.site.clone().ok_or(DropReason::UnknownSite)
    }

    /// Returns the parsed page URL, from the cache if the same URL was seen before.
    pub(crate) fn page(&mut self) -> Result<Arc<Page>, DropReason> {
        if let Some(page) = &self.builder.page {
            return Ok(page.clone());
        }
        let site = self.site()?;
        let (url, is_hash_routed) = (self.hit.url.as_ref(), self.hit.is_hash_routed);
        let hash = xxh3_64_with_seed(url.as_bytes(), self.enricher.seed ^ site.instance_id);
        let cached = self.cache.pages.get(hash, |cached| {
            cached.rules_id == site.instance_id
                && cached.is_hash_routed == is_hash_routed
                && *cached.url == *url
        });
        let page = match cached {
            Some(cached) => cached.page.clone(),
            None => {
                let page = Arc::new(match url {
                    "" => Page::absent(),
                    url => Page::parse(url, &site, is_hash_routed)?,
                });
                if url.len() <= WorkerCache::KEY_BYTES_MAX {
                    let cached = CachedPage {
                        rules_id: site.instance_id,
                        is_hash_routed,
                        url: url.into(),
                        page: page.clone(),
                    };
                    self.cache.pages.put(hash, cached);
                }
                page
            }
        };
        self.builder.page = Some(page.clone());
        Ok(page)
    }

    /// Hashes several strings into a cache key.
    pub(crate) fn cache_key(&self, parts: &[&[u8]]) -> u64 {
        // Each hash seeds the next, because setting up a streaming hasher would cost more than hashing these short
        // strings.
        parts.iter().fold(self.enricher.seed, |seed, part| {
            xxh3_64_with_seed(part, seed)
        })
    }

    pub(crate) fn locate(&mut self, address: IpAddr) -> Arc<Geo> {
        let hash = match address {
            IpAddr::V4(address) => xxh3_64_with_seed(&address.octets(), self.enricher.seed),
            IpAddr::V6(address) => xxh3_64_with_seed(&address.octets(), self.enricher.seed),
        };
        if let Some((_, place)) = self
            .cache
            .places
            .get(hash, |(cached, _)| *cached == address)
        {
            return place.clone();
        }
        let city = self
            .enricher
            .cities
            .as_ref()
            .and_then(|cities| cities.place(address));
        let place = city.unwrap_or_else(|| self.enricher.countries.place(address));
        self.cache.places.put(hash, (address, place.clone()));
        place
    }

    /// Builds the finished event.
    pub(crate) fn into_event(mut self) -> Result<Event, DropReason> {
        let page = self.page()?;
        let seed = self.enricher.seed;
        let name = self.cache.intern(seed, self.hit.name.trim());
        let mut properties = Vec::with_capacity(self.hit.properties.len());
        for (key, value) in &self.hit.properties {
            let value: Cow<'_, str> = crate::privacy::mask_emails(value);
            properties.push((
                self.cache.intern(seed, key),
                self.cache.intern(seed, &value),
            ));
        }
        let hit = self.hit;
        let acquisition = match self.builder.acquisition.take() {
            Some(acquisition) => acquisition,
            None => Arc::new(Acquisition::default()),
        };
        if !hit.is_interactive {
            self.builder.flags.0 |= EventFlags::NOT_INTERACTIVE;
        }
        let site = self.builder.site.as_ref();
        let needs_key = site.is_some_and(|site| site.config().sales_need_key);
        if site.is_some_and(|site| !site.lacks_order_records) {
            self.builder.flags.0 |= hit.order_record_flags();
        } else if matches!(hit.presence, Some(Presence::Remote | Presence::Absent)) {
            return Err(DropReason::UpgradePending);
        }
        let mut id = hit.id.unwrap_or_else(|| self.enricher.ids.next());
        // A browser and a server may both use the order number as the event id. An order needs both copies, and so does a
        // site that takes revenue only from the server's.
        if !hit.is_trusted && needs_key {
            id = keyless_event_id(id);
        } else if !hit.is_trusted && hit.extras.is_some() && hit.role() == EventRole::Order {
            id.0 = !id.0;
        }
        if is_guessable(id) && (hit.is_trusted || !needs_key) {
            self.builder.flags.0 |= if hit.is_trusted {
                EventFlags::KEYED_ID
            } else {
                EventFlags::KEYLESS_ID
            };
        }
        Ok(Event {
            id,
            visitor: self.builder.visitor,
            visitor_previous: self.builder.visitor_previous,
            user_id: hit.user().map(Text::from),
            name,
            time: hit.time,
            page: if hit.has_page {
                page.path.clone()
            } else {
                Text::default()
            },
            hostname: page.hostname.clone(),
            client: self.builder.client,
            geo: self.builder.place,
            acquisition,
            properties,
            revenue: hit.revenue.filter(|_| !self.builder.omits_revenue),
            extras: self.builder.extras,
            scroll_depth: hit.scroll_depth,
            engaged_ms: hit.engaged_ms,
            flags: self.builder.flags,
            dropped: self.builder.dropped,
        })
    }
}
