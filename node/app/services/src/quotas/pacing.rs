//! Delays the requests of a tenant that keeps a node busy while other tenants use it.
//!
//! A low priority is not enough. Much of a request's work runs on shared threads or on other nodes, and every step of another
//! tenant's request waits for the scheduler once no processor is idle.

use std::{convert::Infallible, pin::pin, sync::Arc, time::Duration};

use parking_lot::Mutex;
use quick_cache::sync::Cache;
use ringtail_proto::Tenant;
use tokio::{
    sync::{Notify, Semaphore},
    time::{Instant, timeout_at},
};

/// How long a tenant can use twice its share without a delay.
const BURST: Duration = Duration::from_secs(4);
/// The most time that one request is charged. Longer requests wait for I/O or run at low priority.
const CHARGE_MAX: Duration = Duration::from_millis(100);
/// The factor by which a share shrinks while its requests queue up, so that sending more at once gains nothing.
const BACKLOG_FACTOR: f64 = 4.0;
/// How long a tenant counts as active after a request.
const ACTIVE_TIME: Duration = Duration::from_secs(10);
pub(super) const WAITING_MAX: usize = 256;
/// The number of queues that are kept. An evicted one starts with a full burst.
const QUEUES_MAX: usize = 10_000;

/// The callers that share a queue. Guests have their own, so that they cannot delay a site's members.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct QueueKey {
    pub(super) tenant: Tenant,
    pub(super) is_guest: bool,
}

/// Admits the requests of all tenants of a node.
pub(super) struct Pacer {
    processors: usize,
    queues: Cache<QueueKey, Arc<Queue>>,
    /// The two different tenants that sent requests last, the latest first.
    latest: Mutex<[Option<(Tenant, Instant)>; 2]>,
}

struct Queue {
    /// The time at which the share will have covered all admitted requests.
    repaid_at: Mutex<Instant>,
    /// Each running request holds a clone.
    running: Arc<()>,
    places: Semaphore,
    /// Held by the first waiting request.
    front: tokio::sync::Mutex<()>,
    refunded: Notify,
}

/// An admitted request. It has paid the maximum charge, and the unused part is returned on drop.
pub struct RequestTurn {
    queue: Arc<Queue>,
    running: Arc<()>,
    processors: usize,
    started: Instant,
    /// The time in which the share covers one second of this request.
    price: f64,
}

/// The queue has [`WAITING_MAX`] requests.
#[derive(Debug)]
pub(super) struct QueueFull;

impl Pacer {
    pub(super) fn new(processors: usize) -> Self {
        // With a share of at least one processor, a client that sends one request at a time is never delayed.
        Self {
            processors: processors.max(2),
            queues: Cache::new(QUEUES_MAX),
            latest: Mutex::default(),
        }
    }

    /// Waits until the tenant is within its share, which is half of the processors multiplied by `weight`.
    pub(super) async fn admit(
        &self,
        key: QueueKey,
        weight: f64,
    ) -> Result<Option<RequestTurn>, QueueFull> {
        if self
            .record_request(key.tenant)
            .is_none_or(|other| other.elapsed() > ACTIVE_TIME)
        {
            return Ok(None);
        }
        let Ok(queue) = self
            .queues
            .get_or_insert_with(&key, || Ok::<_, Infallible>(Arc::new(Queue::new())));
        let _place = queue.places.try_acquire().map_err(|_| QueueFull)?;
        let _front = queue.front.lock().await;
        let has_waited = queue.wait_for_credit().await;
        if has_waited {
            metrics::counter!("ringtail_quota_delays_total").increment(1);
        }
        let has_backlog = has_waited && queue.places.available_permits() + 1 < WAITING_MAX;
        let share = self.processors as f64 / 2.0 * weight;
        let (started, price) = (
            Instant::now(),
            if has_backlog { BACKLOG_FACTOR } else { 1.0 } / share,
        );
        let mut repaid_at = queue.repaid_at.lock();
        *repaid_at = started.max(*repaid_at) + CHARGE_MAX.mul_f64(price);
        Ok(Some(RequestTurn {
            queue: Arc::clone(&queue),
            running: Arc::clone(&queue.running),
            processors: self.processors,
            started,
            price,
        }))
    }

    /// Returns the time of the last request of any other tenant.
    fn record_request(&self, tenant: Tenant) -> Option<Instant> {
        let mut latest = self.latest.lock();
        let other = latest.iter().flatten().copied().find(|it| it.0 != tenant);
        *latest = [Some((tenant, Instant::now())), other];
        other.map(|it| it.1)
    }
}

impl Queue {
    fn new() -> Self {
        Self {
            repaid_at: Mutex::new(Instant::now()),
            running: Arc::default(),
            places: Semaphore::new(WAITING_MAX),
            front: tokio::sync::Mutex::default(),
            refunded: Notify::new(),
        }
    }

    /// Waits until the debt is at most the burst. Returns true if it was higher.
    async fn wait_for_credit(&self) -> bool {
        let mut has_waited = false;
        loop {
            let refunded = pin!(self.refunded.notified());
            let repaid_at = *self.repaid_at.lock();
            if repaid_at <= Instant::now() + BURST {
                return has_waited;
            }
            has_waited = true;
            _ = timeout_at(repaid_at - BURST, refunded).await;
        }
    }
}

impl Drop for RequestTurn {
    fn drop(&mut self) {
        // Requests beyond the number of processors have spent a part of their time waiting for each other.
        let running = (Arc::strong_count(&self.running) - 1).max(self.processors);
        let used = self
            .started
            .elapsed()
            .mul_f64(self.processors as f64 / running as f64);
        *self.queue.repaid_at.lock() -= CHARGE_MAX.saturating_sub(used).mul_f64(self.price);
        self.queue.refunded.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use futures::{FutureExt as _, future::join_all};
    use tokio::time::sleep;

    use super::*;

    const REQUEST: Duration = Duration::from_millis(20);
    const GREEDY: QueueKey = member_of(1);
    const OTHER: QueueKey = member_of(2);

    const fn member_of(team: u64) -> QueueKey {
        QueueKey {
            tenant: Tenant::Team(team),
            is_guest: false,
        }
    }

    /// Sends requests without a pause for a minute. Returns the mean number of running requests in its second half.
    async fn load(pacer: &Pacer, key: QueueKey, senders: usize, weight: f64) -> f64 {
        let (start, half) = (Instant::now(), Duration::from_secs(30));
        let send = async |_| {
            let mut used = Duration::ZERO;
            while start.elapsed() < 2 * half {
                let _turn = pacer.admit(key, weight).await.unwrap();
                used += REQUEST * u32::from((half..2 * half).contains(&start.elapsed()));
                sleep(REQUEST).await;
            }
            used.div_duration_f64(half)
        };
        (join_all((0..senders).map(send)).await.iter().sum::<f64>() * 20.0).round() / 20.0
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_tenant_above_its_share_is_delayed() {
        for (processors, senders, weight, expected) in [
            (1, 1, 1.0, 1.0),
            (2, 16, 1.0, 0.25),
            (8, 4, 1.0, 4.0),
            (8, 16, 1.0, 1.0),
            (2, 16, 2.0, 16.0),
        ] {
            let pacer = Pacer::new(processors);
            let loads = tokio::join!(
                load(&pacer, GREEDY, senders, weight),
                load(&pacer, OTHER, 1, 1.0)
            );
            assert_eq!(
                loads,
                (expected, 1.0),
                "{senders} senders on {processors} processors"
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_only_active_tenant_is_not_delayed() {
        let pacer = Pacer::new(2);
        pacer.admit(OTHER, 1.0).await.unwrap();
        assert!(load(&pacer, GREEDY, 16, 1.0).await >= 16.0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_view_starts_at_once_and_a_full_queue_rejects_only_its_own_callers() {
        let (pacer, guests) = (
            Pacer::new(2),
            QueueKey {
                is_guest: true,
                ..GREEDY
            },
        );
        pacer.admit(OTHER, 1.0).await.unwrap();
        let admit = |key| Box::pin(tokio::task::unconstrained(pacer.admit(key, 1.0)));
        let running = Vec::from_iter(std::iter::from_fn(|| admit(guests).now_or_never()));
        assert_eq!(running.len(), 41);
        let mut waiting = Vec::from_iter((0..WAITING_MAX).map(|_| admit(guests)));
        assert!(waiting.iter_mut().all(|it| it.now_or_never().is_none()));
        let admitted =
            [guests, GREEDY, OTHER].map(|key| admit(key).now_or_never().map(|it| it.is_ok()));
        assert_eq!(admitted, [Some(false), Some(true), Some(true)]);
    }
}
