//! Enforces a tenant's limit of events per month without counting each event across nodes.
//!
//! The tenant's reports are the source of the count. After each count, a node accepts a fraction of the remainder and then
//! requests another count, so counts are rare while the limit is far away.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicI64, Ordering::Relaxed},
};

use parking_lot::Mutex;
use ringtail_proto::{Tenant, UnixMillis};
use tokio::sync::Notify;

/// The age at which a count is repeated, so that a quiet node notices the events that other nodes accept.
const COUNT_AGE_MS_MAX: i64 = 60_000;
/// How far sales with a key may exceed the limit. Anyone can use up the limit itself with page views.
const SALES_RESERVE_PERCENT: u64 = 10;

/// The part of a tenant's monthly events that this node may accept before the next count.
#[derive(Debug)]
pub struct MonthlyAllowance {
    /// The tenant.
    pub tenant: Tenant,
    /// The tenant's limit of events per month.
    pub events_max: u64,
    remaining: AtomicI64,
    /// The value of `remaining` when the last count began.
    remaining_before_count: AtomicI64,
    counted_at_ms: AtomicI64,
    /// Events are dropped before this time.
    exhausted_until_ms: AtomicI64,
    is_count_requested: AtomicBool,
    has_sales_reserve: AtomicBool,
}

impl MonthlyAllowance {
    /// Creates an allowance that accepts events until its first count.
    #[must_use]
    pub fn new(tenant: Tenant, events_max: u64) -> Self {
        Self {
            tenant,
            events_max,
            remaining: AtomicI64::new(0),
            remaining_before_count: AtomicI64::new(0),
            counted_at_ms: AtomicI64::new(i64::MIN),
            exhausted_until_ms: AtomicI64::new(i64::MIN),
            is_count_requested: AtomicBool::new(false),
            has_sales_reserve: AtomicBool::new(true),
        }
    }

    /// Returns true if this node has used its part and still accepts events. A count is then urgent.
    pub fn is_spent(&self, now: UnixMillis) -> bool {
        self.is_open(now) && self.remaining.load(Relaxed) <= 0
    }

    /// Begins a count. Returns false if none is due, because the request was made during the previous count.
    pub fn begin_count(&self, now: UnixMillis) -> bool {
        self.remaining_before_count
            .store(self.remaining.load(Relaxed), Relaxed);
        self.is_count_due(now)
    }

    fn is_open(&self, now: UnixMillis) -> bool {
        now.0 >= self.exhausted_until_ms.load(Relaxed)
    }

    fn is_count_due(&self, now: UnixMillis) -> bool {
        self.is_spent(now)
            || now.0.saturating_sub(self.counted_at_ms.load(Relaxed)) > COUNT_AGE_MS_MAX
    }

    /// Records that the tenant has `events` in the month that ends at `month_end`, in a ring of `nodes` nodes.
    pub fn record_count(&self, events: u64, month_end: UnixMillis, nodes: usize, now: UnixMillis) {
        let left = self.events_max.saturating_sub(events);
        let share = left / (2 * nodes.max(1) as u64);
        // The count may have missed the events that were accepted while it ran, so they are taken from the new part.
        let before = self.remaining_before_count.load(Relaxed);
        self.remaining
            .fetch_add(share.cast_signed().wrapping_sub(before), Relaxed);
        self.counted_at_ms.store(now.0, Relaxed);
        let until = if left == 0 { month_end.0 } else { i64::MIN };
        self.exhausted_until_ms.store(until, Relaxed);
        let reserve = self
            .events_max
            .saturating_mul(SALES_RESERVE_PERCENT)
            .div_ceil(100);
        self.has_sales_reserve
            .store(events < self.events_max.saturating_add(reserve), Relaxed);
    }

    /// Returns true if a sale with a key is accepted although the limit is reached.
    pub(crate) fn has_sales_reserve(&self) -> bool {
        self.has_sales_reserve.load(Relaxed)
    }
}

/// The allowances that wait for a count. Each is queued at most once.
#[derive(Default)]
pub struct CountRequests {
    queue: Mutex<Vec<Arc<MonthlyAllowance>>>,
    added: Notify,
}

impl CountRequests {
    /// Takes one event from an allowance, and requests a count if one is due. Returns false if the month's events are
    /// used up.
    pub(crate) fn admit(&self, allowance: &Arc<MonthlyAllowance>, now: UnixMillis) -> bool {
        let is_open = allowance.is_open(now);
        allowance.remaining.fetch_sub(i64::from(is_open), Relaxed);
        if allowance.is_count_due(now) && !allowance.is_count_requested.swap(true, Relaxed) {
            self.queue.lock().push(Arc::clone(allowance));
            self.added.notify_one();
        }
        is_open
    }

    /// Waits until a count is requested.
    pub async fn wait(&self) {
        self.added.notified().await;
    }

    /// Removes and returns the queued allowances.
    pub fn take(&self) -> Vec<Arc<MonthlyAllowance>> {
        let queued = std::mem::take(&mut *self.queue.lock());
        for allowance in &queued {
            allowance.is_count_requested.store(false, Relaxed);
        }
        queued
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sales_reserve_ends_a_tenth_above_the_limit() {
        let allowance = MonthlyAllowance::new(Tenant::Team(1), 100);
        for (events, expected) in [(109, true), (110, false), (0, true)] {
            allowance.record_count(events, UnixMillis(9), 1, UnixMillis(1));
            assert_eq!(allowance.has_sales_reserve(), expected, "{events}");
        }
    }

    #[test]
    fn few_counts_stop_a_site_at_its_limit_until_the_month_ends() {
        let requests = CountRequests::default();
        let allowance = Arc::new(MonthlyAllowance::new(Tenant::Team(1), 100_000));
        let (now, month_end) = (UnixMillis(0), UnixMillis(1_000));
        let (mut events, mut counts) = (0, 0);
        for _ in 0..110_000 {
            events += u64::from(requests.admit(&allowance, now));
            for allowance in requests.take() {
                assert!(allowance.begin_count(now));
                allowance.record_count(events, month_end, 3, now);
                counts += 1;
            }
        }
        assert_eq!(events, 100_000);
        assert!(counts < 100, "{counts}");
        assert!(requests.admit(&allowance, month_end));
        assert_eq!(requests.take().len(), 1);
    }

    #[test]
    fn events_during_a_count_cause_another_only_if_they_use_up_the_new_part() {
        for (events, is_due) in [(49, false), (50, true)] {
            let (requests, now) = (CountRequests::default(), UnixMillis(0));
            let allowance = Arc::new(MonthlyAllowance::new(Tenant::Team(1), 100));
            assert!(allowance.begin_count(now));
            assert!((0..events).all(|_| requests.admit(&allowance, now)));
            allowance.record_count(0, UnixMillis(i64::MAX), 1, now);
            assert_eq!(requests.take().len(), 1);
            assert_eq!(allowance.begin_count(now), is_due, "{events}");
        }
    }

    #[test]
    fn an_old_count_is_repeated_once() {
        let requests = CountRequests::default();
        let allowance = Arc::new(MonthlyAllowance::new(Tenant::Team(1), 100_000));
        allowance.record_count(0, UnixMillis(i64::MAX), 1, UnixMillis(0));
        for (age_ms, expected) in [(COUNT_AGE_MS_MAX, 0), (COUNT_AGE_MS_MAX + 1, 1)] {
            assert!((0..3).all(|_| requests.admit(&allowance, UnixMillis(age_ms))));
            assert_eq!(requests.take().len(), expected);
        }
    }
}
