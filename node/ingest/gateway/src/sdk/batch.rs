//! Admits, enriches and delivers the events of an SDK's request, which may belong to several sites.

use std::{collections::HashMap, sync::Arc};

use ringtail_proto::{DropReason, UnixMillis, Vendor};

use super::{
    Credential, DerivedIds, EventKind, Refusal, SdkEvent, SdkSender, admission::Admission, ids,
};
use crate::{
    CollectError, Gateway,
    batch::EnrichedBatch,
    ignored_events,
    intake::{Deliverable, Intake},
    responses::{DroppedEvent, EventError},
};

/// A request may have this many times `batch_events_max` events. The vendors allow batches of up to 2,500, and most of
/// their SDKs discard a batch that is refused.
const BATCH_FACTOR: usize = 5;

/// Takes the events that a dialect has read from one element of its request.
pub(crate) type Emit<'f> = &'f mut dyn FnMut(SdkEvent<'_>);

/// The enriched events of a request. `R` is the request data that the response depends on.
pub(crate) struct SdkBatch<R = ()> {
    batches: Vec<EnrichedBatch>,
    outcome: SdkOutcome<R>,
}

/// The outcome of a request whose events are durable or dropped.
pub(crate) struct SdkOutcome<R = ()> {
    /// The number of events in the request.
    pub(crate) events: usize,
    /// The dropped events, ordered by position.
    pub(crate) dropped: Vec<DroppedEvent>,
    /// The names of the fields that were left out of any event.
    pub(crate) left_out: Vec<&'static str>,
    pub(crate) receipt: UnixMillis,
    pub(crate) reply: R,
}

/// The events of a request that have the same credential.
struct Group {
    admission: Result<Admission, Refusal>,
    events: usize,
    batches: Vec<EnrichedBatch>,
}

impl Intake<'_> {
    /// Collects the elements of a request, or fails if there are too many.
    pub(crate) fn sdk_elements<E>(
        &self,
        mut elements: impl Iterator<Item = E>,
    ) -> Result<Vec<E>, CollectError> {
        let events_max = self
            .gateway
            .settings()
            .batch_events_max
            .saturating_mul(BATCH_FACTOR);
        let taken: Vec<E> = elements.by_ref().take(events_max).collect();
        match elements.count() {
            0 => Ok(taken),
            excess => Err(CollectError::TooManyEvents {
                found: events_max + excess,
                events_max,
            }),
        }
    }

    /// Takes the elements of a request. `read` emits the events of one element, which is usually exactly one.
    ///
    /// An invalid event drops only itself. The request fails if it exceeds a rate limit or no element names a site.
    pub(crate) fn sdk_batch<'e, E>(
        &mut self,
        vendor: Vendor,
        elements: &'e [E],
        credential: impl Fn(&'e E) -> Credential<'e>,
        mut read: impl FnMut(&'e E, Emit<'_>),
    ) -> Result<SdkBatch, CollectError> {
        self.has_hits = true;
        let (gateway, context) = (self.gateway, self.envelope);
        gateway.require_sites()?;
        let (mut groups, group_indexes) = self.group(vendor, elements.iter().map(credential));
        // Servers may forward the visitor's address in a header, as they may state it in the event.
        let addresses = gateway.resolve_addresses(context, context.origin.is_empty());
        let receipt = gateway.enricher.clock.now();
        gateway.check_rates(&groups, addresses.0, receipt)?;
        gateway.enricher.counters.sdk_events(vendor, elements.len());

        let mut dropped = Vec::new();
        let mut ids = DerivedIds::default();
        gateway.enricher.caches.with(|cache| {
            for (position, (element, index)) in (0..).zip(elements.iter().zip(group_indexes)) {
                let Some(group) = groups.get_mut(index) else {
                    continue;
                };
                let mut emitted = 0;
                read(element, &mut |event| {
                    let Admission { site, is_trusted } = match &group.admission {
                        Ok(admission) => admission,
                        Err(refusal) => {
                            gateway.record_refusal(refusal, &event, receipt);
                            return dropped.push(EventError::from(refusal.reason()).at(position));
                        }
                    };
                    let sender = SdkSender {
                        vendor,
                        context,
                        site,
                        is_trusted: *is_trusted,
                        addresses,
                        receipt,
                    };
                    let Some(mut hit) = sender.hit(event, &mut ids).transpose() else {
                        return;
                    };
                    if let Ok(hit) = &mut hit {
                        hit.id = hit.id.map(|id| ids::numbered(id, emitted));
                    }
                    emitted += 1;
                    let events_max = gateway.settings().batch_events_max;
                    if group
                        .batches
                        .last()
                        .is_none_or(|batch| batch.len() >= events_max)
                    {
                        let capacity = group.events.min(events_max);
                        group
                            .batches
                            .push(EnrichedBatch::new(Arc::clone(site), capacity));
                    }
                    if !matches!(&cache.site, Some((_, cached)) if Arc::ptr_eq(cached, site)) {
                        cache.site = Some((site.domain().into(), Arc::clone(site)));
                    }
                    if let Some(batch) = group.batches.last_mut() {
                        batch.add(position, gateway.enrich(cache, site, hit, receipt));
                    }
                });
            }
        });
        if groups.iter().all(|group| group.admission.is_err())
            && let Some(Err(refusal)) = groups.first().map(|group| &group.admission)
        {
            let message = refusal.message();
            return Err(CollectError::Unauthenticated { message });
        }
        let mut batches: Vec<_> = groups.into_iter().flat_map(|group| group.batches).collect();
        for batch in &mut batches {
            batch.preserve_order(receipt);
        }
        let outcome = SdkOutcome {
            events: elements.len(),
            dropped,
            left_out: Vec::new(),
            receipt,
            reply: (),
        };
        Ok(SdkBatch { batches, outcome })
    }

    /// Resolves each distinct credential once. Returns the groups, and the index of each element's group.
    fn group<'e>(
        &self,
        vendor: Vendor,
        credentials: impl Iterator<Item = Credential<'e>>,
    ) -> (Vec<Group>, Vec<usize>) {
        let mut groups: Vec<Group> = Vec::new();
        let mut known = HashMap::new();
        let mut last = None;
        let indexes = credentials.map(|credential| {
            let key = credential.key();
            let index = match last {
                Some((last_key, index)) if last_key == key => index,
                _ => *known.entry(key).or_insert_with(|| {
                    groups.push(Group {
                        admission: self
                            .gateway
                            .admit_credential(vendor, credential, self.envelope),
                        events: 0,
                        batches: Vec::new(),
                    });
                    groups.len() - 1
                }),
            };
            last = Some((key, index));
            if let Some(group) = groups.get_mut(index) {
                group.events += 1;
            }
            index
        });
        let indexes = indexes.collect();
        (groups, indexes)
    }
}

impl Gateway {
    /// Applies the rate limits of the address and of the sites. Some SDKs never retry, so the sites' setup checks show
    /// a refusal.
    fn check_rates(
        &self,
        groups: &[Group],
        address: std::net::IpAddr,
        now: UnixMillis,
    ) -> Result<(), CollectError> {
        let is_trusted = |group: &&Group| group.admission.as_ref().is_ok_and(|it| it.is_trusted);
        let public = groups.iter().filter(|group| !is_trusted(group));
        let mut sites = groups
            .iter()
            .filter_map(|group| Some((&group.admission.as_ref().ok()?.site, group.events)));
        let checked = match public.map(|group| group.events).sum() {
            0 => Ok(()),
            events => self.check_address_rate(address, events),
        };
        let checked = checked.and_then(|()| {
            let mut sites = sites.clone();
            sites.try_for_each(|(site, events)| self.check_site_rate(site, events))
        });
        checked.inspect_err(|_| {
            let log = &self.enricher.ignored_events;
            for (site, events) in &mut sites {
                log.add(site.id(), DropReason::RateLimited, events as u64, None, now);
            }
        })
    }

    fn record_refusal(&self, refusal: &Refusal, event: &SdkEvent<'_>, now: UnixMillis) {
        if matches!(event.kind, EventKind::Unmapped) {
            return;
        }
        self.count_dropped(refusal.reason(), 1);
        match refusal {
            Refusal::UnknownSource(name) => {
                ignored_events::record_unknown_site(&self.enricher, name, &event.url.text(), now);
            }
            Refusal::WrongSecret(site) => {
                let log = &self.enricher.ignored_events;
                log.add(site.id(), refusal.reason(), 1, None, now);
            }
        }
    }
}

impl SdkBatch {
    /// Attaches the data from which the dialect builds its response.
    pub(crate) fn with_reply<R>(self, reply: R) -> SdkBatch<R> {
        let SdkOutcome {
            events,
            dropped,
            left_out,
            receipt,
            reply: (),
        } = self.outcome;
        SdkBatch {
            batches: self.batches,
            outcome: SdkOutcome {
                events,
                dropped,
                left_out,
                receipt,
                reply,
            },
        }
    }
}

impl<R> Deliverable for SdkBatch<R> {
    type Outcome = SdkOutcome<R>;

    /// Waits for the verdicts, because only the replicas detect events that are too late.
    async fn deliver(self, gateway: &Gateway) -> Result<SdkOutcome<R>, CollectError> {
        let mut outcome = self.outcome;
        let mut in_flight = Vec::with_capacity(self.batches.len());
        for batch in self.batches {
            in_flight.push((batch.site.id(), batch.send(&*gateway.sink).await?));
        }
        for (site, batch) in in_flight {
            let response = batch.applied().await?;
            gateway.record_verdicts(site, &response);
            outcome.dropped.extend(response.dropped);
            let left_out = response.left_out.into_iter();
            outcome
                .left_out
                .extend(left_out.flat_map(|event| event.parts));
        }
        outcome.dropped.sort_by_key(|dropped| dropped.position);
        outcome.dropped.dedup_by_key(|dropped| dropped.position);
        outcome.left_out.sort_unstable();
        outcome.left_out.dedup();
        Ok(outcome)
    }
}

impl<R> SdkOutcome<R> {
    /// Returns the number of events that were not dropped.
    pub(crate) const fn accepted(&self) -> usize {
        self.events - self.dropped.len()
    }
}
