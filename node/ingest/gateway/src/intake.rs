//! Admits and enriches the hits of a request. A request is either one beacon or a batch for one site.

use metrics::Counter;
use ringtail_proto::DropReason;

use ringtail_fields::NO_CURRENCY;

use crate::{
    CollectError, Gateway, Hit, RequestContext,
    batch::EnrichedBatch,
    responses::{EventError, EventsResponse, PlausibleResponse},
    sender::BatchSender,
    sites::split_source_name,
    steps::limits::explain,
};

/// Receives the hits that a dialect has parsed from one request.
pub(crate) struct Intake<'a> {
    pub(crate) envelope: &'a RequestContext<'a>,
    pub(crate) gateway: &'a Gateway,
    /// Counts the events that arrive through this dialect.
    events: &'a Counter,
    /// Whether the dialect has handed over its hits. An error before that means that the request is malformed.
    pub(crate) has_hits: bool,
    /// The number of events that the request's beacons have named so far, one for each domain.
    beacon_events: usize,
}

/// Enriched events that are ready to be written.
pub(crate) trait Deliverable {
    /// The outcome that is reported to the client.
    type Outcome;

    /// Writes the events and waits for their outcome.
    async fn deliver(self, gateway: &Gateway) -> Result<Self::Outcome, CollectError>;
}

/// The enriched events of each site that a beacon names.
#[derive(Default)]
pub(crate) struct Beacon {
    batches: Vec<EnrichedBatch>,
    response: PlausibleResponse,
}

impl<'a> Intake<'a> {
    pub(crate) fn new(
        gateway: &'a Gateway,
        envelope: &'a RequestContext<'a>,
        events: &'a Counter,
    ) -> Self {
        Self {
            envelope,
            gateway,
            events,
            has_hits: false,
            beacon_events: 0,
        }
    }

    /// Takes a batch for one site, which is acknowledged once it is counted. `parse` runs only if the batch is admitted,
    /// and its error drops only that event.
    pub(crate) fn batch<'h, E>(
        &mut self,
        domain: &str,
        events: impl ExactSizeIterator<Item = E>,
        parse: impl Fn(E, &BatchSender<'h>) -> Result<Hit<'h>, EventError>,
    ) -> Result<EnrichedBatch, CollectError>
    where
        'a: 'h,
    {
        self.has_hits = true;
        let (site, sender) = self.gateway.admit(self.envelope, domain, events.len())?;
        self.events.increment(events.len() as u64);
        let hits = events.map(|event| parse(event, &sender));
        Ok(self.gateway.enrich_batch(&site, domain, hits))
    }

    /// Takes one event for one or more sites, which is acknowledged once it is durable.
    ///
    /// An unknown site is a drop. A mistake that the client can correct is an error.
    pub(crate) fn beacon<'h>(
        &mut self,
        hit: Hit<'h>,
        domains: &[&'h str],
    ) -> Result<Beacon, CollectError> {
        self.has_hits = true;
        self.beacon_events += domains.len();
        self.gateway.check_size(self.beacon_events)?;
        self.gateway.require_sites()?;
        self.enrich_beacon(hit, domains, true)
    }

    /// Takes events that have occurred together as one beacon. A mistake in an event drops only that event.
    pub(crate) fn beacons<E>(
        &mut self,
        events: Vec<E>,
        take: impl Fn(E, &mut Self) -> Result<Beacon, CollectError>,
    ) -> Result<Beacon, CollectError> {
        let mut all = Beacon::default();
        for event in events {
            self.has_hits = false;
            let Beacon { batches, response } = match take(event, self) {
                Err(CollectError::Malformed { .. }) => {
                    // The pipeline has counted the drop if the event reached it.
                    self.gateway
                        .count_dropped(DropReason::Malformed, usize::from(!self.has_hits));
                    all.response.dropped.push(DropReason::Malformed);
                    continue;
                }
                taken => taken?,
            };
            all.response.dropped.extend(response.dropped);
            all.response.ignored_fields =
                all.response.ignored_fields.union(response.ignored_fields);
            for batch in batches {
                match all
                    .batches
                    .iter_mut()
                    .find(|it| it.site.id() == batch.site.id())
                {
                    Some(earlier) => earlier.append(batch),
                    None => all.batches.push(batch),
                }
            }
        }
        Ok(all)
    }

    /// Like [`Self::beacon`], for a client that cannot react to errors. A mistake in the event is only a drop.
    pub(crate) fn lenient_beacon(&mut self, hit: Hit<'_>) -> Result<Beacon, CollectError> {
        self.has_hits = true;
        let domains = [hit.domain];
        self.enrich_beacon(hit, &domains, false)
    }

    fn enrich_beacon<'h>(
        &self,
        mut hit: Hit<'h>,
        domains: &[&'h str],
        is_strict: bool,
    ) -> Result<Beacon, CollectError> {
        let gateway = self.gateway;
        gateway.identify_sender(&mut hit, self.envelope, domains)?;
        self.events.increment(domains.len() as u64);
        let receipt = gateway.enricher.clock.now();
        let mut batches: Vec<EnrichedBatch> = Vec::with_capacity(domains.len());
        let mut response = PlausibleResponse {
            dropped: Vec::new(),
            ignored_fields: hit.ignored_fields,
        };
        let revenue = hit.revenue;
        for domain in domains {
            hit.domain = domain;
            hit.is_from_source = split_source_name(domain).is_some();
            hit.revenue = revenue;
            // Matomo's calls have no currency.
            if let Some(revenue) = &mut hit.revenue
                && hit.is_from_source
                && revenue.currency.as_str() == NO_CURRENCY
                && let Some(site) = gateway.enricher.site(domain, &hit.url)
            {
                revenue.currency = site
                    .config()
                    .reporting_currency()
                    .unwrap_or(revenue.currency);
            }
            let (batch, reason) =
                gateway.enrich_one(&hit, receipt, &mut response.ignored_fields)?;
            if let Some(reason) = reason {
                // Report problems that the client can fix as errors.
                if is_strict && let Some((field, message)) = explain(&hit, reason) {
                    return Err(CollectError::malformed(field, message));
                }
                response.dropped.push(reason);
            }
            // Two domains of the same site produce only one event.
            let is_new = |batch: &EnrichedBatch| {
                let mut known = batches.iter();
                known.all(|known| known.site.id() != batch.site.id())
            };
            let batch = batch.filter(is_new);
            batches.extend(batch);
        }
        if !batches.is_empty() {
            gateway
                .enricher
                .counters
                .ignored_fields(response.ignored_fields);
        }
        Ok(Beacon { batches, response })
    }
}

impl Deliverable for EnrichedBatch {
    type Outcome = EventsResponse;

    async fn deliver(self, gateway: &Gateway) -> Result<EventsResponse, CollectError> {
        let site = self.site.id();
        let response = self.send(&*gateway.sink).await?.applied().await?;
        gateway.record_verdicts(site, &response);
        Ok(response)
    }
}

impl Deliverable for Beacon {
    type Outcome = PlausibleResponse;

    /// Submits an event to its sites and waits until it is durable. If a site's own rules count an event that was
    /// dropped here, the drop is removed from the response.
    async fn deliver(self, gateway: &Gateway) -> Result<PlausibleResponse, CollectError> {
        let Self {
            batches,
            mut response,
        } = self;
        let mut in_flight = Vec::with_capacity(batches.len());
        for batch in batches {
            in_flight.push(batch.send_beacon(&*gateway.sink).await?);
        }
        for batch in in_flight {
            for reason in batch.overridden_drops().await? {
                let mut dropped = response.dropped.iter();
                let position = dropped.position(|dropped| *dropped == reason);
                position.map(|position| response.dropped.remove(position));
            }
        }
        Ok(response)
    }
}
