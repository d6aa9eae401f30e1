//! The gateway's entry points, independent of any web framework. Each takes a request's context and body and returns a
//! response.

use std::{collections::BTreeMap, net::IpAddr, sync::Arc};

use ringtail_proto::{DropReason, Event, EventId, SiteId, UnixMillis};
use ringtail_runtime::Clock;
use tokio::sync::{Semaphore, SemaphorePermit, watch};

use crate::{
    CityDatabase, CountRequests, IgnoredEvents, Rate,
    agents::AgentKind,
    batch::EnrichedBatch,
    countries::Countries,
    enricher::{EnrichMode, Enricher},
    error::CollectError,
    hit::Hit,
    ignored_fields::IgnoredFields,
    pipeline,
    rate::BucketTable,
    request_context::RequestContext,
    responses::{EventError, EventsResponse},
    salts::{Salts, SaltsError},
    sender::BatchSender,
    settings::GatewaySettings,
    sink::EventSink,
    site_rules::SiteRules,
    sites::{KeyGrant, SiteLookup},
    steps::limits::explain,
    untrusted_proxies::UntrustedProxies,
    worker_cache::WorkerCache,
};

/// Collects and enriches events and submits them to the [`EventSink`].
pub struct Gateway {
    pub(crate) enricher: Enricher,
    pub(crate) sink: Arc<dyn EventSink>,
    addresses: BucketTable,
    untrusted_proxies: UntrustedProxies,
    /// One permit for each HTTP request that may wait for its outcome.
    pending_requests: Semaphore,
    /// True once streams must end.
    closing: watch::Sender<bool>,
}

impl Gateway {
    /// Creates a gateway. Install the metrics recorder first.
    pub fn new(
        settings: GatewaySettings,
        sites: Arc<dyn SiteLookup>,
        sink: Arc<dyn EventSink>,
        salts: Arc<Salts>,
        clock: Arc<dyn Clock>,
    ) -> Self {
        let pending_requests = Semaphore::new(settings.pending_requests_max);
        let enricher = Enricher::new(sites, salts, clock, settings);
        let addresses = BucketTable::new(enricher.seed);
        Self {
            enricher,
            sink,
            addresses,
            untrusted_proxies: UntrustedProxies::default(),
            pending_requests,
            closing: watch::Sender::new(false),
        }
    }

    /// Locates visitors with a city database, if one is given.
    #[must_use]
    pub fn with_cities(mut self, cities: Option<CityDatabase>) -> Self {
        self.enricher.cities = cities;
        self
    }

    /// Closes the clients' streams. Each stream stops accepting batches, acknowledges the accepted ones and ends, so
    /// that its client resends the rest to another node. Single calls are not affected.
    pub fn close_streams(&self) {
        self.closing.send_replace(true);
    }

    pub(crate) fn streams_closing(&self) -> watch::Receiver<bool> {
        self.closing.subscribe()
    }

    /// Counts an HTTP request as pending until the permit is dropped. Without this limit, an overloaded node would answer
    /// more and more slowly, and eventually close connections.
    pub(crate) fn begin_request(&self) -> Result<SemaphorePermit<'_>, CollectError> {
        let requests_max = self.settings().pending_requests_max;
        let permit = self.pending_requests.try_acquire();
        permit.map_err(|_| CollectError::Overloaded { requests_max })
    }

    /// Returns the gateway's settings.
    #[must_use]
    pub fn settings(&self) -> &GatewaySettings {
        &self.enricher.settings
    }

    /// Loads the rules and countries, which takes a few hundred milliseconds that would otherwise delay the first event.
    /// Run it on a separate thread at startup; nothing needs to wait for it.
    pub fn warm_up(&self) {
        let enricher = &self.enricher;
        Countries::warm_up();
        enricher.sources.warm_up();
        enricher.agents.warm_up();
    }

    /// Creates the salts that are due and deletes expired ones. Call it every few minutes.
    ///
    /// # Errors
    ///
    /// Fails if the salts file cannot be written.
    pub fn rotate_salts(&self) -> Result<(), SaltsError> {
        self.enricher.salts.maintain()
    }

    /// Returns the rules of the site with this domain.
    #[must_use]
    pub fn site(&self, domain: &str) -> Option<Arc<SiteRules>> {
        self.enricher.sites.rules(domain)
    }

    /// Returns the queue of sites whose monthly event count must be refreshed.
    #[must_use]
    pub fn count_requests(&self) -> &CountRequests {
        &self.enricher.count_requests
    }

    /// Returns the reason why the site's quota rejects an import, if any.
    #[must_use]
    pub fn import_rejection(&self, site: &SiteRules) -> Option<DropReason> {
        crate::steps::site::check_quota(&self.enricher, site, self.enricher.clock.now()).err()
    }

    /// Returns the reason why this node recently dropped an event, or `None` if it did not or the record has been
    /// evicted.
    #[must_use]
    pub fn recent_drop(&self, site: SiteId, id: EventId) -> Option<DropReason> {
        self.enricher.recent_drops.reason(site, id)
    }

    /// Returns the events of a site that this node has dropped within the last hour.
    #[must_use]
    pub fn ignored_events(&self, site: SiteId) -> Vec<IgnoredEvents> {
        self.enricher
            .ignored_events
            .of_site(site, self.enricher.clock.now())
    }

    /// Returns a visitor or user id that very many devices of a site have sent within a day.
    #[must_use]
    pub fn shared_id(&self, site: SiteId) -> Option<String> {
        self.enricher
            .shared_ids
            .of_site(site, self.enricher.clock.now())
    }

    /// Returns the proxies that forward visitors' addresses but are not trusted. All visitors behind such a proxy count
    /// as one.
    #[must_use]
    pub fn untrusted_proxies(&self) -> Vec<IpAddr> {
        self.untrusted_proxies.addresses()
    }

    /// Returns the number of events that this node accepted with an ignored field, by field.
    #[must_use]
    pub fn events_with_ignored_fields(&self) -> BTreeMap<&'static str, u64> {
        self.enricher.counters.events_with_ignored_fields()
    }

    /// Returns the number of dropped events that this node has not stored since startup, by site. They arrived too
    /// fast, and reprocessing cannot restore them.
    #[must_use]
    pub fn drops_not_stored(&self) -> BTreeMap<SiteId, u64> {
        self.enricher.counters.drops_not_stored()
    }

    /// Returns the address that identifies a request's visitor.
    #[must_use]
    pub fn visitor_address(&self, context: &RequestContext<'_>) -> IpAddr {
        let grant = self.grant(context).ok().flatten();
        let (client, supplied) =
            self.resolve_addresses(context, grant.is_some_and(|grant| grant.may_write));
        supplied.unwrap_or(client)
    }

    /// Checks a batch as a whole: its size, key, site and rate limits.
    pub(crate) fn admit<'a>(
        &self,
        context: &'a RequestContext<'a>,
        domain: &str,
        events: usize,
    ) -> Result<(Arc<SiteRules>, BatchSender<'a>), CollectError> {
        self.check_size(events)?;
        self.require_sites()?;
        let grant = self.grant(context)?;
        let is_trusted = grant.is_some();
        let (address, supplied_address) = self.resolve_addresses(context, is_trusted);
        if !is_trusted {
            self.check_address_rate(address, events)?;
        }
        let site = self.enricher.site(domain, "").ok_or_else(|| {
            self.count_dropped(DropReason::UnknownSite, events);
            CollectError::unknown_site(domain)
        })?;
        if grant.is_some_and(|grant| !grant.permits_writing(site.id())) {
            return Err(CollectError::Forbidden);
        }
        self.check_site_rate(&site, events)?;
        let sender = BatchSender {
            context,
            address: Some(address),
            supplied_address,
            is_trusted,
        };
        Ok((site, sender))
    }

    pub(crate) fn check_size(&self, found: usize) -> Result<(), CollectError> {
        let events_max = self.settings().batch_events_max;
        if found > events_max {
            Err(CollectError::TooManyEvents { found, events_max })
        } else {
            Ok(())
        }
    }

    /// Sets the address of a single event and applies that address's rate limit, unless the sender has a key. An
    /// unrelated authorization, which browsers send to all paths next to a protected page, is ignored.
    pub(crate) fn identify_sender(
        &self,
        hit: &mut Hit<'_>,
        context: &RequestContext<'_>,
        domains: &[&str],
    ) -> Result<(), CollectError> {
        let may_write = |grant: KeyGrant| {
            let mut sites = domains
                .iter()
                .filter_map(|domain| self.enricher.site(domain, &hit.url));
            grant.may_write && sites.all(|site| grant.permits_writing(site.id()))
        };
        hit.is_trusted = self.grant(context).ok().flatten().is_some_and(may_write);
        let (client, supplied) = self.resolve_addresses(context, hit.is_trusted);
        hit.address = Some(supplied.unwrap_or(client));
        if hit.is_trusted && hit.has_identifier() {
            hit.has_server_address = supplied.is_none();
            // A beacon has no field for the user agent, so servers forward the visitor's in the header.
            hit.has_server_agent =
                self.enricher.agents.agent(&hit.user_agent).kind == AgentKind::Program;
        }
        if hit.is_trusted {
            Ok(())
        } else {
            self.check_address_rate(client, domains.len())
        }
    }

    /// Fails if there are no sites. A node that has lost its data must not acknowledge events, so that senders retry or
    /// use another node.
    pub(crate) fn require_sites(&self) -> Result<(), CollectError> {
        if self.enricher.sites.is_empty() {
            Err(CollectError::NoSite)
        } else {
            Ok(())
        }
    }

    fn grant(&self, context: &RequestContext<'_>) -> Result<Option<KeyGrant>, CollectError> {
        let Some(authorization) = context.authorization else {
            return Ok(None);
        };
        let unauthenticated = |message: &str| CollectError::Unauthenticated {
            message: message.to_owned(),
        };
        let (scheme, secret) = authorization.trim().split_once(' ').unwrap_or_default();
        if !scheme.eq_ignore_ascii_case("bearer") {
            return Err(unauthenticated("the authorization must be a bearer token"));
        }
        let now = self.enricher.clock.now();
        let grant = self.enricher.sites.key(secret.trim(), now);
        grant.map(Some).map_err(|reason| unauthenticated(&reason))
    }

    /// Returns the client's address, and the visitor's address if a client with a key supplied one.
    pub(crate) fn resolve_addresses(
        &self,
        context: &RequestContext<'_>,
        is_trusted: bool,
    ) -> (IpAddr, Option<IpAddr>) {
        let proxies = &self.settings().trusted_proxies;
        let (peer, list) = (context.peer, context.forwarded_for.as_deref());
        let (client, is_untrusted_proxy) = proxies.client(peer, list);
        if is_trusted {
            return (client, proxies.supplied_address(peer, list));
        }
        if is_untrusted_proxy {
            self.untrusted_proxies.record(client);
        }
        (client, None)
    }

    pub(crate) fn check_address_rate(
        &self,
        address: IpAddr,
        events: usize,
    ) -> Result<(), CollectError> {
        let count = u32::try_from(events).unwrap_or(u32::MAX);
        let bucket = self.addresses.of_address(address, &[]);
        let taken = bucket.take(self.settings().address_rate, &*self.enricher.clock, count);
        taken.map_err(|retry_after_ms| self.rate_limited("address", events, retry_after_ms))
    }

    pub(crate) fn check_site_rate(
        &self,
        site: &SiteRules,
        events: usize,
    ) -> Result<(), CollectError> {
        let count = u32::try_from(events).unwrap_or(u32::MAX);
        let rate = site.events_per_second.map(Rate::per_second);
        let rate = rate.unwrap_or(self.settings().site_rate);
        let taken = site.rate.take(rate, &*self.enricher.clock, count);
        taken.map_err(|retry_after_ms| self.rate_limited("site", events, retry_after_ms))
    }

    fn rate_limited(
        &self,
        scope: &'static str,
        events: usize,
        retry_after_ms: u32,
    ) -> CollectError {
        self.count_dropped(DropReason::RateLimited, events);
        CollectError::RateLimited {
            scope,
            retry_after_ms,
        }
    }

    pub(crate) fn enrich_batch<'h>(
        &self,
        site: &Arc<SiteRules>,
        domain: &str,
        hits: impl ExactSizeIterator<Item = Result<Hit<'h>, EventError>>,
    ) -> EnrichedBatch {
        let receipt = self.enricher.clock.now();
        let mut batch = EnrichedBatch::new(Arc::clone(site), hits.len());
        self.enricher.caches.with(|cache| {
            cache.site = Some((domain.into(), Arc::clone(site)));
            for (position, hit) in hits.enumerate() {
                batch.add(position as u32, self.enrich(cache, site, hit, receipt));
            }
        });
        batch.preserve_order(receipt);
        batch
    }

    /// Enriches one event for one site. There is no batch if the event is dropped without being stored. The fields
    /// that the site ignores are added to `ignored_fields`.
    pub(crate) fn enrich_one(
        &self,
        hit: &Hit<'_>,
        receipt: UnixMillis,
        ignored_fields: &mut IgnoredFields,
    ) -> Result<(Option<EnrichedBatch>, Option<DropReason>), CollectError> {
        let site = self.enricher.site(hit.domain, &hit.url);
        if let Some(site) = &site {
            self.check_site_rate(site, 1)?;
        }
        let enriched = self.enricher.caches.with(|cache| {
            cache.site = site.map(|site| (hit.domain.into(), site));
            pipeline::enrich(&self.enricher, cache, hit, receipt, EnrichMode::Live)
        });
        match enriched {
            Ok(enriched) => {
                let reason = enriched.event.dropped;
                let mut batch = EnrichedBatch::new(enriched.site, 1);
                *ignored_fields = ignored_fields.union(enriched.ignored_fields);
                batch.add(0, Ok((enriched.event, enriched.ignored_fields)));
                Ok((Some(batch), reason))
            }
            Err(reason) => Ok((None, Some(reason))),
        }
    }

    pub(crate) fn enrich(
        &self,
        cache: &mut WorkerCache,
        site: &SiteRules,
        hit: Result<Hit<'_>, EventError>,
        receipt: UnixMillis,
    ) -> Result<(Event, IgnoredFields), EventError> {
        let hit = hit.inspect_err(|EventError { reason, .. }| {
            self.count_dropped(*reason, 1);
            let log = &self.enricher.ignored_events;
            log.add(site.id(), *reason, 1, None, receipt);
        })?;
        match pipeline::enrich(&self.enricher, cache, &hit, receipt, EnrichMode::Live) {
            Ok(enriched) => {
                self.enricher
                    .counters
                    .ignored_fields(enriched.ignored_fields);
                Ok((enriched.event, enriched.ignored_fields))
            }
            Err(reason) => Err(match explain(&hit, reason) {
                Some((field, message)) => EventError {
                    reason,
                    error: format!("{field}: {message}"),
                },
                None => EventError::from(reason),
            }),
        }
    }

    /// Adds the events that only the site's replicas can drop to its setup check.
    pub(crate) fn record_verdicts(&self, site: SiteId, response: &EventsResponse) {
        for reason in [
            DropReason::TooLate,
            DropReason::Erased,
            DropReason::Poisoned,
        ] {
            if let Some(&events) = response.dropped_by_reason.get(reason.name()) {
                let (log, now) = (&self.enricher.ignored_events, self.enricher.clock.now());
                log.add(site, reason, events.into(), None, now);
            }
        }
    }

    pub(crate) fn count_rejected(&self, error: &CollectError) {
        self.enricher.counters.rejected(error.kind());
    }

    pub(crate) fn count_dropped(&self, reason: DropReason, events: usize) {
        self.enricher.counters.dropped(reason, events as u64);
    }
}
