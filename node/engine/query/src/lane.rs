//! Admission control for scans. Small scans never wait for large ones, and no tenant can take all permits of a lane.

use std::{
    sync::{Arc, Condvar, Mutex, PoisonError},
    thread::{ThreadId, available_parallelism, current, sleep},
    time::Duration,
};

use ringtail_proto::{SiteId, Tenant, UnixMillis};
use ringtail_scan::{PassGroup, PassMember};

use crate::{count::ROWS_MAX, error::QueryError};

/// How often a waiting scan checks whether it was cancelled.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The maximum number of threads for one large scan.
const THREADS_MAX: usize = 4;

/// The maximum number of waiting scans per tenant, enough for several dashboards. Each one blocks a thread that other
/// tenants need.
const WAITING_MAX: usize = 64;
/// The maximum number of scans that share a permit.
const SHARING_SCANS_MAX: u64 = 8;
/// The limit on the events that the scans of one permit count in all. They finish together, so a longer pass could make all of them time out.
const SHARED_EVENTS_MAX: u64 = 200_000_000;
/// How long the first request of a view waits for the others.
const GATHER_DELAY: Duration = Duration::from_millis(10);

/// Limits the concurrency of scans up to a given size.
pub(crate) struct ScanLane {
    pub(crate) limits: LaneLimits,
    /// The number of scans that occupy all processors, which is the limit per tenant. The limit for all tenants together is
    /// twice as high.
    tenant_scans_max: usize,
    queue: Arc<Queue>,
}

#[derive(Default)]
struct Queue {
    scans: Mutex<Scans>,
    changed: Condvar,
}

#[derive(Default)]
struct Scans {
    running: Vec<Running>,
    /// The tenant and the thread of each waiting scan, in the order of arrival.
    waiting: Vec<(Tenant, ThreadId)>,
}

/// The scans that hold one permit.
struct Running {
    tenant: Tenant,
    site: SiteId,
    group: Arc<PassGroup>,
    holders: usize,
    /// The start of the period of the scans that may join.
    start: Option<UnixMillis>,
    /// The events that further scans may count. A scan that leaves returns none, so a group cannot hold the permit indefinitely.
    events_left: u64,
}

/// A period whose scans can share their passes.
#[derive(Clone, Copy)]
pub(crate) struct SharedPeriod {
    pub(crate) start: UnixMillis,
    pub(crate) events: u64,
}

/// The resource limits of one scan.
#[derive(Clone, Copy)]
pub(crate) struct LaneLimits {
    /// The limit on the number of events multiplied by the number of conditions.
    pub(crate) tests_max: usize,
    pub(crate) rows_max: usize,
    pub(crate) threads: usize,
}

/// A permit to run a scan. It is released on drop.
pub(crate) struct ScanPermit {
    queue: Arc<Queue>,
    group: Arc<PassGroup>,
    pub(crate) member: PassMember,
}

impl ScanLane {
    /// Creates the lane for scans that take tens of milliseconds.
    pub(crate) fn fast() -> Self {
        Self::new(LaneLimits {
            tests_max: 8_000_000,
            rows_max: 20_000,
            threads: 1,
        })
    }

    /// Creates the lane for the small scans of tenants that have exceeded their share of the CPU time. A tenant gets only half of the
    /// processors, because even a low-priority thread delays a thread that wakes up.
    pub(crate) fn throttled() -> Self {
        Self {
            tenant_scans_max: processors().div_ceil(2),
            ..Self::fast()
        }
    }

    /// Creates the lane for all larger scans.
    pub(crate) fn slow() -> Self {
        Self::new(LaneLimits {
            tests_max: usize::MAX,
            rows_max: ROWS_MAX,
            threads: processors().min(THREADS_MAX),
        })
    }

    fn new(limits: LaneLimits) -> Self {
        Self {
            limits,
            tenant_scans_max: processors().div_ceil(limits.threads),
            queue: Arc::default(),
        }
    }

    /// Waits for a permit. If none is free, a scan with a `period` can share one with others of that period. Fails if the tenant has
    /// too many waiting scans or the query is cancelled first.
    pub(crate) fn acquire(
        &self,
        (tenant, site): (Tenant, SiteId),
        period: Option<SharedPeriod>,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<ScanPermit, QueryError> {
        let permit = self.wait((tenant, site), period, is_cancelled)?;
        if period.is_some() {
            sleep(GATHER_DELAY);
        }
        permit
            .member
            .wait_for_turn(is_cancelled)
            .map_err(|_| QueryError::TimedOut)?;
        Ok(permit)
    }

    /// Waits behind the tenant's earlier scans, so that a view's first requests do not time out behind its later ones.
    fn wait(
        &self,
        (tenant, site): (Tenant, SiteId),
        period: Option<SharedPeriod>,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<ScanPermit, QueryError> {
        let (own, queue) = ((tenant, current().id()), &self.queue);
        let mut scans = queue.scans.lock().unwrap_or_else(PoisonError::into_inner);
        scans.waiting.push(own);
        let outcome = loop {
            let ahead = scans
                .waiting
                .iter()
                .take_while(|it| **it != own)
                .filter(|(it, _)| *it == tenant)
                .count();
            let running = scans
                .running
                .iter()
                .filter(|it| it.tenant == tenant)
                .count();
            let is_free = ahead + running < self.tenant_scans_max
                && scans.running.len() < 2 * self.tenant_scans_max;
            if let Some(group) = scans.admit((tenant, site), period, is_free) {
                break Ok(ScanPermit {
                    queue: Arc::clone(queue),
                    member: group.join(),
                    group,
                });
            }
            if ahead >= WAITING_MAX {
                break Err(QueryError::TooManyConcurrent);
            }
            if is_cancelled() {
                break Err(QueryError::TimedOut);
            }
            (scans, _) = queue
                .changed
                .wait_timeout(scans, POLL_INTERVAL)
                .unwrap_or_else(PoisonError::into_inner);
        };
        scans.waiting.retain(|it| *it != own);
        queue.changed.notify_all();
        outcome
    }
}

impl Scans {
    /// Takes a permit if one is free, or else a place in a shared one. Returns the permit's group.
    fn admit(
        &mut self,
        (tenant, site): (Tenant, SiteId),
        period: Option<SharedPeriod>,
        is_free: bool,
    ) -> Option<Arc<PassGroup>> {
        let events = period
            .map_or(0, |it| it.events)
            .clamp(SHARED_EVENTS_MAX / SHARING_SCANS_MAX, SHARED_EVENTS_MAX);
        let running = if is_free {
            self.running.push(Running {
                tenant,
                site,
                group: Arc::default(),
                holders: 0,
                start: period.map(|it| it.start),
                events_left: SHARED_EVENTS_MAX,
            });
            self.running.last_mut()?
        } else {
            let start = Some(period?.start);
            self.running
                .iter_mut()
                .find(|it| it.site == site && it.start == start && it.events_left >= events)?
        };
        (running.holders, running.events_left) =
            (running.holders + 1, running.events_left - events);
        Some(Arc::clone(&running.group))
    }
}

impl Drop for ScanPermit {
    fn drop(&mut self) {
        let scans = self.queue.scans.lock();
        let mut scans = scans.unwrap_or_else(PoisonError::into_inner);
        scans.running.retain_mut(|it| {
            it.holders -= usize::from(Arc::ptr_eq(&it.group, &self.group));
            it.holders > 0
        });
        self.queue.changed.notify_all();
    }
}

pub(crate) fn processors() -> usize {
    available_parallelism().map_or(1, usize::from)
}

#[cfg(test)]
mod tests {
    use std::{iter, sync::mpsc::channel, thread};

    use super::*;

    const fn without_team(site: u64) -> (Tenant, SiteId) {
        (Tenant::Site(SiteId(site)), SiteId(site))
    }

    #[test]
    fn the_sites_of_a_team_leave_half_of_the_permits() {
        let lane = ScanLane::fast();
        let of_team = (0..1_000).filter_map(|site| {
            lane.acquire((Tenant::Team(1), SiteId(site)), None, &|| true)
                .ok()
        });
        let of_team = Vec::from_iter(of_team);
        assert_eq!(of_team.len(), lane.tenant_scans_max);
        assert!(lane.acquire(without_team(1_000), None, &|| true).is_ok());
    }

    /// Takes all permits that a site can get without waiting.
    fn fill(lane: &ScanLane, site: u64) -> Vec<ScanPermit> {
        iter::from_fn(|| lane.acquire(without_team(site), None, &|| true).ok()).collect()
    }

    #[test]
    fn a_site_leaves_half_of_a_lane_to_others() {
        for lane in [ScanLane::fast(), ScanLane::slow()] {
            let (first, second) = (fill(&lane, 1), fill(&lane, 2));
            assert!(!first.is_empty());
            assert_eq!(second.len(), first.len());
            assert!(fill(&lane, 3).is_empty());
        }
    }

    #[test]
    fn full_queue_rejects_only_its_own_site() {
        let lane = ScanLane::fast();
        let taken = fill(&lane, 1);
        thread::scope(|scope| {
            for _ in 0..WAITING_MAX {
                let ((waiting_sender, waiting_receiver), lane) = (channel(), &lane);
                let is_cancelled = move || {
                    // Only the first message is received.
                    let _ = waiting_sender.send(());
                    false
                };
                scope.spawn(move || {
                    assert!(lane.acquire(without_team(1), None, &is_cancelled).is_ok())
                });
                waiting_receiver
                    .recv()
                    .expect("the thread reports that it is waiting");
            }
            let [own, other] =
                [1, 2].map(|site| lane.acquire(without_team(site), None, &|| true).map(drop));
            drop(taken);
            assert!(matches!(
                (own, other),
                (Err(QueryError::TooManyConcurrent), Ok(()))
            ));
        });
    }

    #[test]
    fn scans_of_one_site_and_period_share_a_permit_as_far_as_their_size_allows() {
        for (events, sharing) in [(2_000_000, 8), (60_000_000, 3), (900_000_000, 1)] {
            let mut scans = Scans::default();
            let mut admit = |site, start, is_free| {
                scans.admit(
                    without_team(site),
                    Some(SharedPeriod {
                        start: UnixMillis(start),
                        events,
                    }),
                    is_free,
                )
            };
            let first = admit(1, 0, true).expect("the lane is empty");
            assert!(admit(1, 7, false).is_none());
            assert!(admit(2, 0, false).is_none());
            let others = iter::from_fn(|| admit(1, 0, false)).filter(|it| Arc::ptr_eq(it, &first));
            assert_eq!(1 + others.count(), sharing);
        }
    }

    #[test]
    fn a_freed_permit_goes_to_the_scan_that_has_waited() {
        let lane = ScanLane::fast();
        let mut taken = fill(&lane, 1);
        let (waiting_sender, waiting_receiver) = channel();
        thread::scope(|scope| {
            let late = scope.spawn(|| {
                lane.acquire(without_team(1), None, &|| waiting_sender.send(()).is_err())
            });
            waiting_receiver
                .recv()
                .expect("the thread reports that it is waiting");
            taken.pop();
            assert!(fill(&lane, 1).is_empty());
            assert!(late.join().expect("the thread does not panic").is_ok());
        });
    }
}
