//! The clients of a run: seeded visitors whose batches are sent to any node and retried with the same ids.

use std::{collections::BTreeMap, rc::Rc, sync::Arc, time::Duration};

use jiff::Timestamp;
use parking_lot::Mutex;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use ringtail_proto::{
    CurrencyCode, Event, EventExtras, EventFlags, EventId, Revenue, SiteId, UnixMillis, VisitorId,
};
use ringtail_router::Durability;
use tokio::{
    task::{JoinSet, spawn_local},
    time::{sleep, sleep_until, timeout},
};

use super::{clock::EPOCH_MS, plan::LATE_NODE, ring::SimRing};
use ringtail_harness::{
    client::BatchResponse,
    workload::{
        EventLedger, PlannedEvent, PlannedEventName, WorkloadBatch, WorkloadGenerator,
        WorkloadOptions, WorkloadSite,
    },
};

/// After this time a client gives up on a request, whose outcome is then unknown.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(8);
/// The maximum delay before a batch is retried.
const RETRY_MS_MAX: u64 = 1_500;
/// The plan ends this long before the simulation starts, so that no skewed clock sees an event in its future.
const PLAN_END_MARGIN_SECONDS: i64 = 10 * 60;

/// All clients and their ledger.
pub(crate) struct SimClients {
    ring: Arc<SimRing>,
    seed: u64,
    sites: BTreeMap<String, SiteId>,
    ledger: Mutex<EventLedger>,
    acknowledged: Mutex<[u64; 2]>,
}

impl SimClients {
    pub(crate) fn new(ring: Arc<SimRing>, seed: u64, sites: BTreeMap<String, SiteId>) -> Rc<Self> {
        Rc::new(Self {
            ring,
            seed,
            sites,
            ledger: Mutex::default(),
            acknowledged: Mutex::default(),
        })
    }

    /// Returns the plan of batches, which depends only on the seed.
    pub(crate) fn batches(seed: u64) -> WorkloadGenerator {
        let until = Timestamp::from_second(EPOCH_MS / 1_000 - PLAN_END_MARGIN_SECONDS);
        let until = until.expect("the timestamp is in 2025");
        WorkloadGenerator::new(WorkloadOptions {
            visitors_per_site: 40,
            events_per_batch_max: 8,
            recent_percent: 75,
            ..WorkloadOptions::new(seed, until)
        })
    }

    /// Sends a batch every `pause`. Returns when the time is up and every batch is acknowledged or abandoned.
    pub(crate) async fn run(self: &Rc<Self>, duration: Duration, pause: Duration) {
        let started = tokio::time::Instant::now();
        let mut clients = JoinSet::new();
        for (number, batch) in (0_u32..).zip(Self::batches(self.seed)) {
            let at = started + pause * number;
            if at >= started + duration {
                break;
            }
            sleep_until(at).await;
            let visitors = Rc::clone(self);
            clients.spawn_local(async move { visitors.client(batch, started + duration).await });
        }
        while clients.join_next().await.is_some() {}
    }

    /// Sends one batch with retries. The client's actions depend on the seed and the responses, never on other clients.
    async fn client(&self, batch: WorkloadBatch, until: tokio::time::Instant) {
        let mut rng = ChaCha8Rng::seed_from_u64(self.seed ^ (batch.number << 20));
        loop {
            let host = rng.random_range(1..=LATE_NODE);
            let pause = Duration::from_millis(rng.random_range(20..RETRY_MS_MAX));
            let is_acknowledged = self.send(&batch, host).await.is_some();
            // A client that loses the response sends the batch again later. A retried batch is sent until it is
            // acknowledged, even after the faults end.
            let is_over = tokio::time::Instant::now() > until;
            match (is_acknowledged, batch.loses_response || batch.is_retried) {
                (true, _) if !batch.loses_response || rng.random_bool(0.5) => return,
                (false, false) => return,
                (true, _) if is_over => return,
                _ => {}
            }
            sleep(pause).await;
        }
    }

    /// Sends a batch to the node on a host and records the response.
    pub(crate) async fn send(&self, batch: &WorkloadBatch, host: u64) -> Option<Durability> {
        let site = *self.sites.get(&batch.domain)?;
        self.ledger.lock().record_attempt(batch);
        let request = self.ring.ingest(host, site, events(batch));
        let response = timeout(RESPONSE_TIMEOUT, request).await;
        let response = response.unwrap_or_else(|_elapsed| Err("the request timed out".to_owned()));
        let number = batch.number;
        match response {
            Ok(durability) => {
                self.ring
                    .record(format!("batch {number} at {host}: {durability:?}"));
                let is_spooled = usize::from(durability == Durability::Spooled);
                if let Some(count) = self.acknowledged.lock().get_mut(is_spooled) {
                    *count += 1;
                }
                let accepted = batch.events.len() as u64;
                let response = BatchResponse {
                    accepted,
                    duplicate: 0,
                    dropped: Vec::new(),
                };
                self.ledger.lock().record_response(batch, &response);
                Some(durability)
            }
            Err(error) => {
                self.ring
                    .record(format!("batch {number} at {host}: {error}"));
                None
            }
        }
    }

    pub(crate) fn ledger(&self) -> &Mutex<EventLedger> {
        &self.ledger
    }

    /// Returns the numbers of acknowledgements by quorum and by spool.
    pub(crate) fn acknowledged(&self) -> [u64; 2] {
        *self.acknowledged.lock()
    }

    pub(crate) fn sites(&self) -> impl Iterator<Item = (WorkloadSite, SiteId)> {
        let sites = WorkloadSite::standard_sites().into_iter();
        sites.filter_map(|site| Some((site.clone(), *self.sites.get(&site.domain)?)))
    }

    /// Returns a single-event batch outside the plan, to test whether a site's group works.
    pub(crate) fn probe(number: u64, domain: &str) -> WorkloadBatch {
        let batch = Self::batches(number).find(|batch| batch.domain == domain);
        let mut batch = batch.expect("the generator eventually yields a batch for every site");
        batch.number = number;
        batch.events.truncate(1);
        batch
    }
}

fn events(batch: &WorkloadBatch) -> Vec<Event> {
    let (client, place, acquisition) = Default::default();
    let event = |event: &PlannedEvent| Event {
        id: EventId(event.id.as_u128()),
        visitor: VisitorId(0x9E37_79B9_7F4A_7C15_u64.wrapping_mul(u64::from(event.visitor) + 1)),
        visitor_previous: None,
        extras: event.order().and_then(|order| {
            EventExtras {
                order_id: order.id,
                trusted: true,
                ..EventExtras::default()
            }
            .encode()
        }),
        user_id: event.order().map(|order| order.user.as_str().into()),
        name: match event.name {
            PlannedEventName::Pageview => "pageview".into(),
            PlannedEventName::Custom => "purchase".into(),
        },
        time: Some(UnixMillis(event.time.as_millisecond())),
        page: batch.page().as_str().into(),
        hostname: batch.domain.as_str().into(),
        client: Arc::clone(&client),
        geo: Arc::clone(&place),
        acquisition: Arc::clone(&acquisition),
        properties: Vec::new(),
        revenue: event.order().map(|order| Revenue {
            amount_micros: i64::from(order.amount) * 1_000_000,
            currency: CurrencyCode::parse(b"USD").expect("the code has three capitals"),
        }),
        scroll_depth: None,
        engaged_ms: 0,
        flags: EventFlags(
            EventFlags::EVENT_LISTS
                | EventFlags::EXTRAS
                | EventFlags::ORDER_RECORDS
                | EventFlags::KEYED_ORDERS
                | EventFlags::LASTING_VISITOR,
        ),
        dropped: None,
    };
    batch.events.iter().map(event).collect()
}

/// Repeatedly reads from random nodes, using the last response's index as a consistency token, and checks that totals
/// never decrease.
pub(crate) fn spawn_reader(
    visitors: &Rc<SimClients>,
    pause: Duration,
) -> tokio::task::JoinHandle<()> {
    let visitors = Rc::clone(visitors);
    spawn_local(async move {
        let mut rng = ChaCha8Rng::seed_from_u64(visitors.seed ^ 0x4ead);
        let mut last: BTreeMap<String, (u64, u64)> = BTreeMap::new();
        loop {
            sleep(pause).await;
            for (site, id) in visitors.sites() {
                let host = rng.random_range(1..=LATE_NODE);
                let running = visitors.ring.running();
                let Some((_, node)) = running.into_iter().find(|(number, _)| *number == host)
                else {
                    continue;
                };
                let capture = super::site_view::SimSiteView::capture(&node.partitions, id, &site);
                let Ok(Ok(site_view)) = timeout(RESPONSE_TIMEOUT, capture).await else {
                    continue;
                };
                let Ok(events) = site_view.events() else {
                    continue;
                };
                let count = events + site_view.pending_late() as u64;
                let index = site_view.index().0;
                let known = last.entry(site.domain.clone()).or_default();
                // A node that is behind the token would have to wait or forward the query.
                if index < known.0 {
                    continue;
                }
                if count < known.1 {
                    visitors.ring.report_violation(format!(
                        "events of {} fell from {} at index {} to {count} at index {index} on host {host}",
                        site.domain, known.1, known.0
                    ));
                }
                *known = (index, count);
            }
        }
    })
}
