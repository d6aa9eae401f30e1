//! The front door, free of any web framework: a request's facts and body in, an answer out.

use std::{collections::BTreeMap, net::IpAddr, sync::Arc};

use ringtail_proto::{DropReason, Event, EventId, SiteId, UnixMillis, Verdict, wire};
use ringtail_threads::Clock;
use tokio::sync::watch;

use crate::{
    CollectError, Durable, Encoding, Envelope, EventSink, EventsAnswer, GatewaySettings, Hit,
    KeyGrant, LeftOut, PlausibleAnswer, Receipt, Salts, SaltsError, SiteRules, Sites, body,
    dialects::{
        collector,
        events::{self, DroppedEvent, Fault, LeftOutParts, Sender},
        pixel, plausible,
    },
    enricher::{Enricher, Mode},
    memo::Memo,
    overlooked_proxies::OverlookedProxies,
    pipeline,
    rate::AddressBuckets,
    steps::limits::explain,
};

/// Collects and enriches events, and sees them into the [`EventSink`].
pub struct Gateway {
    pub(crate) enricher: Enricher,
    sink: Arc<dyn EventSink>,
    addresses: AddressBuckets,
    overlooked_proxies: OverlookedProxies,
    /// True once streams are to end.
    closing: watch::Sender<bool>,
}

/// What became of a batch whose events are now durable.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Collected {
    /// Events that are durable and will be counted once.
    pub durable: u32,
    /// True when they wait for their partition, which has no quorum now.
    pub is_pending: bool,
    /// The others, by position in the request.
    pub dropped: Vec<DroppedEvent>,
    /// Those of which a part was not understood.
    pub left_out: Vec<LeftOutParts>,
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

    /// `POST /api/event`: answers when the event is durable.
    ///
    /// # Errors
    /// [`CollectError`]; a site that nobody knows is a drop and no error, as with Plausible.
    pub async fn collect_plausible(
        &self,
        envelope: &Envelope<'_>,
        encoding: Encoding,
        body: &[u8],
    ) -> Result<PlausibleAnswer, CollectError> {
        self.counted(self.try_plausible(envelope, encoding, body).await)
    }

    async fn try_plausible(
        &self,
        envelope: &Envelope<'_>,
        encoding: Encoding,
        body: &[u8],
    ) -> Result<PlausibleAnswer, CollectError> {
        let (batches, answer) = {
            let settings = self.settings();
            let body = body::inflate(
                body,
                encoding,
                settings.event_body_bytes_max,
                settings.inflate_ratio_max,
            )
            .inspect_err(|_| self.count_malformed())?;
            let parsed = body::text(&body)
                .and_then(plausible::Body::parse)
                .inspect_err(|_| self.count_malformed())?;
            let mut hit = parsed
                .hit(envelope)
                .inspect_err(|_| self.count_malformed())?;
            let domains = parsed
                .domains(&mut hit)
                .inspect_err(|_| self.count_malformed())?;
            let domains = domains.split(',').map(str::trim);
            let domains: Vec<&str> = domains.filter(|domain| !domain.is_empty()).collect();
            self.check_size(domains.len())?;
            self.require_sites()?;
            self.locate(&mut hit, envelope, &domains)?;
            self.enricher
                .counters
                .hits
                .plausible
                .increment(domains.len() as u64);
            let receipt = self.enricher.clock.now();
            let mut batches: Vec<Batch> = Vec::with_capacity(domains.len());
            let mut answer = PlausibleAnswer {
                dropped: Vec::new(),
                left_out: hit.left_out,
            };
            for domain in domains {
                hit.domain = domain;
                let (batch, reason) = self.enrich_one(&hit, receipt)?;
                if let Some(reason) = reason {
                    // What the client can put right it is told.
                    if let Some((field, message)) = explain(&hit, reason) {
                        return Err(CollectError::malformed(field, message));
                    }
                    answer.dropped.push(reason);
                }
                // Two names of one site are one event.
                let is_new = |batch: &Batch| {
                    let mut known = batches.iter();
                    known.all(|known| known.site.id() != batch.site.id())
                };
                let batch = batch.filter(is_new);
                batches.extend(batch);
            }
            if !batches.is_empty() {
                self.enricher.counters.left_out(hit.left_out);
            }
            (batches, answer)
        };
        self.settle(batches, answer).await
    }

    /// Sends an event to its sites and waits until it is durable. Where a site's own rules count what was dropped here, the
    /// answer has that drop no more.
    async fn settle(
        &self,
        batches: Vec<Batch>,
        mut answer: PlausibleAnswer,
    ) -> Result<PlausibleAnswer, CollectError> {
        let mut in_flight = Vec::with_capacity(batches.len());
        for batch in batches {
            in_flight.push(self.send(batch).await?);
        }
        for batch in in_flight {
            if let Some(reason) = batch.counted_against().await? {
                let mut dropped = answer.dropped.iter();
                let position = dropped.position(|dropped| *dropped == reason);
                position.map(|position| answer.dropped.remove(position));
            }
        }
        Ok(answer)
    }

    /// `GET /pixel.gif`: an event from the query. Answers when it is durable; the image is sent whatever the outcome.
    ///
    /// # Errors
    /// [`CollectError`], for the log and the counters.
    pub async fn collect_pixel(
        &self,
        envelope: &Envelope<'_>,
        query: &str,
    ) -> Result<PlausibleAnswer, CollectError> {
        self.counted(self.try_pixel(envelope, query).await)
    }

    async fn try_pixel(
        &self,
        envelope: &Envelope<'_>,
        query: &str,
    ) -> Result<PlausibleAnswer, CollectError> {
        let (batch, answer) = {
            let query = pixel::Query::parse(query, envelope);
            let mut hit = query.hit(envelope);
            let domains = [hit.domain];
            self.locate(&mut hit, envelope, &domains)?;
            self.enricher.counters.hits.pixel.increment(1);
            let (batch, reason) = self.enrich_one(&hit, self.enricher.clock.now())?;
            if batch.is_some() {
                self.enricher.counters.left_out(hit.left_out);
            }
            let answer = PlausibleAnswer {
                dropped: reason.into_iter().collect(),
                left_out: hit.left_out,
            };
            (batch, answer)
        };
        self.settle(batch.into_iter().collect(), answer).await
    }

    /// `POST /api/v1/events`: answers when the events are counted.
    ///
    /// # Errors
    /// [`CollectError`] for the request as a whole; single events are dropped with their reasons.
    pub async fn collect_events(
        &self,
        envelope: &Envelope<'_>,
        encoding: Encoding,
        body: &[u8],
    ) -> Result<EventsAnswer, CollectError> {
        self.counted(self.try_events(envelope, encoding, body).await)
    }

    async fn try_events(
        &self,
        envelope: &Envelope<'_>,
        encoding: Encoding,
        body: &[u8],
    ) -> Result<EventsAnswer, CollectError> {
        let batch = {
            let settings = self.settings();
            let body = body::inflate(
                body,
                encoding,
                settings.batch_body_bytes_max,
                settings.inflate_ratio_max,
            )
            .inspect_err(|_| self.count_malformed())?;
            let parsed = body::text(&body)
                .and_then(events::Body::parse)
                .inspect_err(|_| self.count_malformed())?;
            let domain = parsed.site.as_ref();
            let (site, sender) = self.admit(envelope, domain, parsed.events.len())?;
            self.enricher
                .counters
                .hits
                .events
                .increment(parsed.events.len() as u64);
            let hits = parsed
                .events
                .iter()
                .map(|event| events::BodyEvent::parse(event)?.into_hit(domain, &sender));
            self.enrich_batch(&site, domain, hits)
        };
        self.send(batch).await?.applied().await
    }

    /// A batch over gRPC, on its way: wait for it to be durable or counted as the caller needs.
    pub(crate) async fn begin_collect(
        &self,
        envelope: &Envelope<'_>,
        request: &wire::v1::CollectRequest,
    ) -> Result<InFlight, CollectError> {
        let batch = self.prepare_collect(envelope, request);
        match self.counted(batch) {
            Ok(batch) => self.counted(self.send(batch).await),
            Err(error) => Err(error),
        }
    }

    fn prepare_collect(
        &self,
        envelope: &Envelope<'_>,
        request: &wire::v1::CollectRequest,
    ) -> Result<Batch, CollectError> {
        let domain = request.site.as_str();
        let (site, sender) = self.admit(envelope, domain, request.events.len())?;
        self.enricher
            .counters
            .hits
            .grpc
            .increment(request.events.len() as u64);
        let hits = request
            .events
            .iter()
            .map(|event| collector::hit(event, domain, &sender));
        Ok(self.enrich_batch(&site, domain, hits))
    }

    /// Decides about a batch as a whole: its size, its key, its site, its rates.
    fn admit<'a>(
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

    fn check_size(&self, found: usize) -> Result<(), CollectError> {
        let events_max = self.settings().batch_events_max;
        match found > events_max {
            true => Err(CollectError::TooManyEvents { found, events_max }),
            false => Ok(()),
        }
    }

    /// Says from where a single event comes, and takes it from that address's allowance unless its sender has a key. An
    /// authorization for something else, as browsers send it to whatever stands beside a protected page, changes nothing.
    fn locate(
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
    fn require_sites(&self) -> Result<(), CollectError> {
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

    fn enrich_batch<'h>(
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
    fn enrich_one(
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

    async fn send(&self, batch: Batch) -> Result<InFlight, CollectError> {
        let receipt = match batch.events.is_empty() {
            true => None,
            false => Some(self.sink.submit(batch.site.id(), batch.events).await?),
        };
        Ok(InFlight {
            receipt,
            sent: batch.sent,
            dropped: batch.dropped,
            left_out: batch.left_out,
        })
    }

    fn counted<T>(&self, result: Result<T, CollectError>) -> Result<T, CollectError> {
        result.inspect_err(|error| self.count_refused(error))
    }

    pub(crate) fn count_refused(&self, error: &CollectError) {
        self.enricher.counters.refused(error.kind());
    }

    fn count_malformed(&self) {
        self.count_dropped(DropReason::Malformed, 1);
    }

    fn count_dropped(&self, reason: DropReason, events: usize) {
        self.enricher.counters.dropped(reason, events as u64);
    }
}

/// Enriched events of one site, and what was dropped or left out beside them.
struct Batch {
    site: Arc<SiteRules>,
    events: Vec<Event>,
    sent: Vec<Sent>,
    dropped: Vec<DroppedEvent>,
    left_out: Vec<LeftOutParts>,
}

/// An event that travels: its position in the request, and its reason if it only travels to be kept for repair.
#[derive(Clone, Copy)]
struct Sent {
    position: u32,
    dropped: Option<DropReason>,
}

impl Batch {
    fn new(site: Arc<SiteRules>, events: usize) -> Self {
        Self {
            site,
            events: Vec::with_capacity(events),
            sent: Vec::with_capacity(events),
            dropped: Vec::new(),
            left_out: Vec::new(),
        }
    }

    fn add(&mut self, position: u32, result: Result<(Event, LeftOut), Fault>) {
        match result {
            Ok((event, left_out)) => {
                if !left_out.is_empty() {
                    let parts = left_out.names().collect();
                    self.left_out.push(LeftOutParts { position, parts });
                }
                self.sent.push(Sent {
                    position,
                    dropped: event.dropped,
                });
                self.events.push(event);
            }
            Err(fault) => self.dropped.push(fault.at(position)),
        }
    }
}

/// Events on their way, and what was dropped or left out beside them.
pub(crate) struct InFlight {
    receipt: Option<Box<dyn Receipt>>,
    sent: Vec<Sent>,
    dropped: Vec<DroppedEvent>,
    left_out: Vec<LeftOutParts>,
}

impl InFlight {
    /// Waits until the events are durable.
    pub(crate) async fn committed(mut self) -> Result<Collected, CollectError> {
        let durable = match &mut self.receipt {
            Some(receipt) => receipt.committed().await?,
            None => Durable::Replicated,
        };
        let mut collected = Collected {
            durable: 0,
            is_pending: durable == Durable::Spooled,
            dropped: self.dropped,
            left_out: self.left_out,
        };
        for sent in self.sent {
            match sent.dropped {
                None => collected.durable += 1,
                Some(reason) => collected
                    .dropped
                    .push(Fault::from(reason).at(sent.position)),
            }
        }
        collected
            .dropped
            .sort_unstable_by_key(|dropped| dropped.position);
        Ok(collected)
    }

    /// Waits until a lone event is durable. One that travels as dropped is waited for until its site has decided: the reason
    /// against which it was counted, if it was.
    async fn counted_against(self) -> Result<Option<DropReason>, CollectError> {
        let Some(mut receipt) = self.receipt else {
            return Ok(None);
        };
        receipt.committed().await?;
        let Some(reason) = self.sent.iter().find_map(|sent| sent.dropped) else {
            return Ok(None);
        };
        // Durable it is, whether or not its verdict arrives.
        let verdicts = receipt.applied().await.ok().flatten().unwrap_or_default();
        let is_dropped = |verdict: &Verdict| matches!(verdict, Verdict::Dropped(_));
        let is_counted = !verdicts.is_empty() && !verdicts.iter().any(is_dropped);
        Ok(is_counted.then_some(reason))
    }

    /// Waits until the events are counted.
    pub(crate) async fn applied(self) -> Result<EventsAnswer, CollectError> {
        let verdicts = match self.receipt {
            Some(receipt) => receipt.applied().await?,
            None => Some(Vec::new()),
        };
        let mut answer = EventsAnswer {
            is_waiting: verdicts.is_none(),
            left_out: self.left_out,
            ..EventsAnswer::default()
        };
        // What waits to be counted is late as far as the sender is concerned, and dropped if it travels so.
        let verdicts = verdicts.unwrap_or_else(|| {
            let waiting = self.sent.iter().map(|sent| sent.dropped);
            waiting
                .map(|dropped| dropped.map_or(Verdict::Late, Verdict::Dropped))
                .collect()
        });
        if verdicts.len() != self.sent.len() {
            return Err(CollectError::Sink(crate::SinkError {
                kind: ringtail_proto::ErrorKind::Internal,
                message: format!(
                    "{} verdicts came for {} events",
                    verdicts.len(),
                    self.sent.len()
                ),
            }));
        }
        for (sent, verdict) in self.sent.iter().zip(verdicts) {
            answer.add(sent.position, verdict);
        }
        for dropped in self.dropped {
            answer.add_drop(dropped);
        }
        answer
            .dropped
            .sort_unstable_by_key(|dropped| dropped.position);
        Ok(answer)
    }
}
