//! The front door, free of any web framework: a request's facts and body in, an answer out.

use std::{collections::BTreeMap, net::IpAddr, sync::Arc};

use ringtail_proto::{DropReason, Event, EventId, SiteId, UnixMillis};
use ringtail_runtime::Clock;
use tokio::sync::watch;

use crate::{
    answers::Fault,
    batch::Batch,
    enricher::{Enricher, Mode},
    envelope::Envelope,
    error::CollectError,
    hit::Hit,
    left_out::LeftOut,
    memo::Memo,
    overlooked_proxies::OverlookedProxies,
    pipeline,
    rate::AddressBuckets,
    salts::{Salts, SaltsError},
    sender::Sender,
    settings::GatewaySettings,
    sink::EventSink,
    site_rules::SiteRules,
    sites::{KeyGrant, Sites},
    steps::limits::explain,
};

/// Collects and enriches events, and sees them into the [`EventSink`].
pub struct Gateway {
    pub(crate) enricher: Enricher,
    pub(crate) sink: Arc<dyn EventSink>,
    addresses: AddressBuckets,
    overlooked_proxies: OverlookedProxies,
    /// True once streams are to end.
    closing: watch::Sender<bool>,
}

impl Gateway {
    /// A gateway over these seams. Install the metrics recorder before.
    pub fn new(
        settings: GatewaySettings,
        sites: Arc<dyn Sites>,
        sink: Arc<dyn EventSink>,
        salts: Arc<Salts>,
        clock: Arc<dyn Clock>,
    ) -> Self {
        let enricher = Enricher::new(sites, salts, clock, settings);
        let addresses = AddressBuckets::new(enricher.seed);
        Self {
            enricher,
            sink,
            addresses,
            overlooked_proxies: OverlookedProxies::default(),
            closing: watch::Sender::new(false),
        }
    }

    /// Ends the streams of clients: each takes no more, acknowledges what it has taken, and ends, so that its client
    /// goes on elsewhere with what was not acknowledged. Single calls are answered as before.
    pub fn close_streams(&self) {
        self.closing.send_replace(true);
    }

    pub(crate) fn streams_closing(&self) -> watch::Receiver<bool> {
        self.closing.subscribe()
    }

    /// The limits in force.
    #[must_use]
    pub fn settings(&self) -> &GatewaySettings {
        &self.enricher.settings
    }

    /// Loads rules, some hundred milliseconds of work that the first event would wait for otherwise. Run it on a thread of
    /// its own at start; nothing has to wait for it.
    pub fn warm_up(&self) {
        let enricher = &self.enricher;
        enricher.sources.warm_up();
        enricher.agents.warm_up();
    }

    /// Makes the salts that are due and deletes those that are over; call it every few minutes.
    ///
    /// # Errors
    /// When the file of salts cannot be written.
    pub fn turn_salts(&self) -> Result<(), SaltsError> {
        self.enricher.salts.maintain()
    }

    /// The site of a domain.
    #[must_use]
    pub fn site(&self, domain: &str) -> Option<Arc<SiteRules>> {
        self.enricher.sites.rules(domain)
    }

    /// Why this node dropped an event lately; none when it did not, or when that is long ago.
    #[must_use]
    pub fn recent_drop(&self, site: SiteId, id: EventId) -> Option<DropReason> {
        self.enricher.recent_drops.reason(site, id)
    }

    /// Proxies that name visitors' addresses, and that nobody trusts. Everybody behind one counts as one visitor.
    #[must_use]
    pub fn overlooked_proxies(&self) -> Vec<IpAddr> {
        self.overlooked_proxies.addresses()
    }

    /// Events that this node took without a part that was not understood, by part.
    #[must_use]
    pub fn events_left_out(&self) -> BTreeMap<&'static str, u64> {
        self.enricher.counters.events_left_out()
    }

    /// Dropped events that this node has not stored since its start, by site: they came too fast, and no rule brings them
    /// back.
    #[must_use]
    pub fn drops_not_kept(&self) -> BTreeMap<SiteId, u64> {
        self.enricher.counters.drops_not_kept()
    }

    /// The address by which a request's visitor is known.
    #[must_use]
    pub fn visitor_address(&self, envelope: &Envelope<'_>) -> IpAddr {
        let grant = self.grant(envelope).ok().flatten();
        let (client, named) =
            self.addresses_of(envelope, grant.is_some_and(|grant| grant.may_write));
        named.unwrap_or(client)
    }

    /// Decides about a batch as a whole: its size, its key, its site, its rates.
    pub(crate) fn admit<'a>(
        &self,
        envelope: &'a Envelope<'a>,
        domain: &str,
        events: usize,
    ) -> Result<(Arc<SiteRules>, Sender<'a>), CollectError> {
        self.check_size(events)?;
        self.require_sites()?;
        let grant = self.grant(envelope)?;
        let is_trusted = grant.is_some();
        let (address, named_address) = self.addresses_of(envelope, is_trusted);
        if !is_trusted {
            self.take_from_address(address, events)?;
        }
        let site = self.enricher.sites.rules(domain).ok_or_else(|| {
            self.count_dropped(DropReason::UnknownSite, events);
            CollectError::unknown_site(domain)
        })?;
        if grant.is_some_and(|grant| !grant.permits_writing(site.id())) {
            return Err(CollectError::Forbidden);
        }
        self.take_from_site(&site, events)?;
        let sender = Sender {
            envelope,
            address,
            named_address,
            is_trusted,
        };
        Ok((site, sender))
    }

    pub(crate) fn check_size(&self, found: usize) -> Result<(), CollectError> {
        let events_max = self.settings().batch_events_max;
        match found > events_max {
            true => Err(CollectError::TooManyEvents { found, events_max }),
            false => Ok(()),
        }
    }

    /// Says from where a single event comes, and takes it from that address's allowance unless its sender has a key. An
    /// authorization for something else, as browsers send it to whatever stands beside a protected page, changes nothing.
    pub(crate) fn locate(
        &self,
        hit: &mut Hit<'_>,
        envelope: &Envelope<'_>,
        domains: &[&str],
    ) -> Result<(), CollectError> {
        let may_write = |grant: KeyGrant| {
            let mut sites = domains
                .iter()
                .filter_map(|domain| self.enricher.sites.rules(domain));
            grant.may_write && sites.all(|site| grant.permits_writing(site.id()))
        };
        hit.is_trusted = self.grant(envelope).ok().flatten().is_some_and(may_write);
        let (client, named) = self.addresses_of(envelope, hit.is_trusted);
        hit.address = Some(named.unwrap_or(client));
        match hit.is_trusted {
            true => Ok(()),
            false => self.take_from_address(client, domains.len()),
        }
    }

    /// A node that lost sight of its data must not say that it took events: their senders try again, or another node.
    pub(crate) fn require_sites(&self) -> Result<(), CollectError> {
        match self.enricher.sites.is_empty() {
            true => Err(CollectError::NoSite),
            false => Ok(()),
        }
    }

    fn grant(&self, envelope: &Envelope<'_>) -> Result<Option<KeyGrant>, CollectError> {
        let Some(authorization) = envelope.authorization else {
            return Ok(None);
        };
        let unauthenticated = |message: &str| CollectError::Unauthenticated {
            message: message.to_owned(),
        };
        let (scheme, secret) = authorization.trim().split_once(' ').unwrap_or_default();
        if !scheme.eq_ignore_ascii_case("bearer") {
            return Err(unauthenticated(
                "the authorization has to be a bearer token",
            ));
        }
        let now = self.enricher.clock.now();
        let grant = self.enricher.sites.key(secret.trim(), now);
        grant.map(Some).map_err(|reason| unauthenticated(&reason))
    }

    /// The client's address, and the visitor's where a client with a key has named it.
    fn addresses_of(&self, envelope: &Envelope<'_>, is_trusted: bool) -> (IpAddr, Option<IpAddr>) {
        let proxies = &self.settings().trusted_proxies;
        let (peer, list) = (envelope.peer, envelope.forwarded_for.as_deref());
        let (client, is_overlooked) = proxies.client(peer, list);
        if is_trusted {
            return (client, proxies.named_address(peer, list));
        }
        if is_overlooked {
            self.overlooked_proxies.note(client);
        }
        (client, None)
    }

    fn take_from_address(&self, address: IpAddr, events: usize) -> Result<(), CollectError> {
        let now = self.enricher.clock.now();
        let count = u32::try_from(events).unwrap_or(u32::MAX);
        let taken = self
            .addresses
            .take(address, self.settings().address_rate, now, count);
        taken.map_err(|retry_after_ms| self.rate_limited("address", events, retry_after_ms))
    }

    fn take_from_site(&self, site: &SiteRules, events: usize) -> Result<(), CollectError> {
        let now = self.enricher.clock.now();
        let count = u32::try_from(events).unwrap_or(u32::MAX);
        let taken = site.rate.take(self.settings().site_rate, now, count);
        taken.map_err(|retry_after_ms| self.rate_limited("site", events, retry_after_ms))
    }

    fn rate_limited(&self, what: &'static str, events: usize, retry_after_ms: u32) -> CollectError {
        self.count_dropped(DropReason::RateLimited, events);
        CollectError::RateLimited {
            what,
            retry_after_ms,
        }
    }

    pub(crate) fn enrich_batch<'h>(
        &self,
        site: &Arc<SiteRules>,
        domain: &str,
        hits: impl ExactSizeIterator<Item = Result<Hit<'h>, Fault>>,
    ) -> Batch {
        let receipt = self.enricher.clock.now();
        let mut batch = Batch::new(Arc::clone(site), hits.len());
        self.enricher.memos.with(|memo| {
            memo.site = Some((domain.into(), Arc::clone(site)));
            for (position, hit) in hits.enumerate() {
                batch.add(position as u32, self.enrich(memo, hit, receipt));
            }
        });
        batch
    }

    /// One event of one site; none is sent when it is dropped for good.
    pub(crate) fn enrich_one(
        &self,
        hit: &Hit<'_>,
        receipt: UnixMillis,
    ) -> Result<(Option<Batch>, Option<DropReason>), CollectError> {
        if let Some(site) = self.enricher.sites.rules(hit.domain) {
            self.take_from_site(&site, 1)?;
        }
        let enriched = self
            .enricher
            .memos
            .with(|memo| pipeline::enrich(&self.enricher, memo, hit, receipt, Mode::Live));
        match enriched {
            Ok(enriched) => {
                let reason = enriched.event.dropped;
                let mut batch = Batch::new(enriched.site, 1);
                batch.add(0, Ok((enriched.event, hit.left_out)));
                Ok((Some(batch), reason))
            }
            Err(reason) => Ok((None, Some(reason))),
        }
    }

    fn enrich(
        &self,
        memo: &mut Memo,
        hit: Result<Hit<'_>, Fault>,
        receipt: UnixMillis,
    ) -> Result<(Event, LeftOut), Fault> {
        let hit = hit.inspect_err(|fault| self.count_dropped(fault.reason, 1))?;
        match pipeline::enrich(&self.enricher, memo, &hit, receipt, Mode::Live) {
            Ok(enriched) => {
                self.enricher.counters.left_out(hit.left_out);
                Ok((enriched.event, hit.left_out))
            }
            Err(reason) => Err(match explain(&hit, reason) {
                Some((field, message)) => Fault {
                    reason,
                    error: format!("{field}: {message}"),
                },
                None => Fault::from(reason),
            }),
        }
    }

    pub(crate) fn count_refused(&self, error: &CollectError) {
        self.enricher.counters.refused(error.kind());
    }

    pub(crate) fn count_dropped(&self, reason: DropReason, events: usize) {
        self.enricher.counters.dropped(reason, events as u64);
    }
}
