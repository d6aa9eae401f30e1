//! Each tenant's share of the CPU time in which small queries have priority.
//!
//! A limit on concurrent queries does not divide the CPUs, because a tenant can keep all its permits busy.

use std::{
    collections::HashMap,
    ops::Range,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use ringtail_proto::Tenant;

/// A tenant's share is the node's CPU time divided by this number.
const SHARES: u32 = 4;
/// The period over which a tenant's CPU time is averaged.
const BURST: Duration = Duration::from_secs(4);
/// The limit on how far ahead `repaid_at` can be. An idle tenant regains its priority after `DEBT_MAX - BURST`.
const DEBT_MAX: Duration = Duration::from_secs(14);
/// How long a tenant counts as active after a query. It is long, because queries that are already running keep their priority.
const ACTIVE_TIME: Duration = Duration::from_hours(1);

/// Tracks the recent CPU time of tenants.
pub(crate) struct ProcessorShares {
    processors: u32,
    usage: Mutex<Usage>,
}

#[derive(Default)]
struct Usage {
    /// The time at which each tenant's share will have covered its queries.
    repaid_at: HashMap<Tenant, Instant>,
    /// The size of `repaid_at` at which repaid tenants are removed.
    cleanup_len: usize,
    /// The two different tenants that sent queries last, the latest first.
    latest: [Option<(Tenant, Instant)>; 2],
}

impl ProcessorShares {
    pub(crate) fn new(processors: usize) -> Self {
        Self {
            processors: processors.max(1) as u32,
            usage: Mutex::default(),
        }
    }

    /// Records the start of a query. Returns false if its tenant has exceeded its share while another tenant is active.
    pub(crate) fn has_priority(&self, tenant: Tenant, now: Instant) -> bool {
        let mut usage = self.usage.lock().unwrap_or_else(PoisonError::into_inner);
        let other = usage.latest.into_iter().flatten().find(|it| it.0 != tenant);
        usage.latest = [Some((tenant, now)), other];
        let is_alone = other.is_none_or(|(_, started)| started + ACTIVE_TIME < now);
        let repaid_at = usage.repaid_at.get(&tenant);
        is_alone || repaid_at.is_none_or(|at| *at <= now + BURST)
    }

    /// Adds a query that has used this CPU time during a period.
    ///
    /// On a busy machine, a tenant with many waiting queries gets little CPU time, but still delays others. It therefore also exceeds
    /// its share if it has more queries than there are processors.
    pub(crate) fn charge(&self, tenant: Tenant, used: Duration, period: Range<Instant>) {
        let (now, cost) = (
            period.end,
            (used * SHARES).max(period.end - period.start) / self.processors,
        );
        let mut usage = self.usage.lock().unwrap_or_else(PoisonError::into_inner);
        let repaid_at = usage.repaid_at.entry(tenant).or_insert(now);
        *repaid_at = (now.max(*repaid_at) + cost).min(now + DEBT_MAX);
        if usage.repaid_at.len() > usage.cleanup_len {
            usage.repaid_at.retain(|_, at| *at > now);
            usage.cleanup_len = 2 * usage.repaid_at.len();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GREEDY: Tenant = Tenant::User(1);
    const OTHER: Tenant = Tenant::User(2);
    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn a_tenant_within_its_share_keeps_its_priority() {
        let (shares, start) = (ProcessorShares::new(4), Instant::now());
        for now in (0..100).map(|seconds| start + SECOND * seconds) {
            assert!(shares.has_priority(OTHER, now) && shares.has_priority(GREEDY, now));
            shares.charge(GREEDY, SECOND, now..now);
        }
    }

    #[test]
    fn a_tenant_above_its_share_loses_its_priority_until_it_rests() {
        let (shares, now) = (ProcessorShares::new(2), Instant::now());
        assert!(shares.has_priority(OTHER, now));
        shares.charge(GREEDY, 2 * SECOND, now..now);
        assert!(shares.has_priority(GREEDY, now));
        shares.charge(GREEDY, 1_000 * SECOND, now..now);
        assert!(!shares.has_priority(GREEDY, now));
        assert!(shares.has_priority(OTHER, now));
        assert!(!shares.has_priority(GREEDY, now + 9 * SECOND));
        assert!(shares.has_priority(GREEDY, now + 10 * SECOND));
    }

    #[test]
    fn a_starved_tenant_loses_its_priority_only_with_more_queries_than_processors() {
        for (queries, expected) in [(2, true), (3, false)] {
            let (shares, start) = (ProcessorShares::new(2), Instant::now());
            assert!(shares.has_priority(OTHER, start));
            for began in (0..60).map(|seconds| start + SECOND * seconds) {
                (0..queries)
                    .for_each(|_| shares.charge(GREEDY, SECOND / 100, began..began + SECOND));
            }
            assert_eq!(shares.has_priority(GREEDY, start + 60 * SECOND), expected);
        }
    }

    #[test]
    fn the_only_active_tenant_keeps_its_priority() {
        let (shares, start) = (ProcessorShares::new(2), Instant::now());
        assert!(shares.has_priority(OTHER, start));
        for (seconds, expected) in [(3_599, false), (3_601, true)] {
            let now = start + SECOND * seconds;
            shares.charge(GREEDY, 1_000 * SECOND, now..now);
            assert_eq!(shares.has_priority(GREEDY, now), expected);
        }
    }

    #[test]
    fn repaid_tenants_are_forgotten() {
        let (shares, start) = (ProcessorShares::new(2), Instant::now());
        for user in 0..1_000 {
            shares.charge(
                Tenant::User(user.into()),
                SECOND / 100,
                start + SECOND * user..start + SECOND * user,
            );
        }
        assert!(
            shares
                .usage
                .lock()
                .is_ok_and(|usage| usage.repaid_at.len() <= 2)
        );
    }
}
