//! Admission control for scans. Small scans never wait for large ones, and no site can take all permits of a lane.

use std::{
    sync::{Condvar, Mutex, PoisonError},
    thread::available_parallelism,
    time::Duration,
};

use ringtail_proto::SiteId;

use crate::{count::ROWS_MAX, error::QueryError};

/// How often a waiting scan checks whether it was cancelled.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The maximum number of threads for one large scan.
const THREADS_MAX: usize = 4;

/// The maximum number of waiting scans per site, enough for several dashboards. Each one blocks a thread that other
/// sites need.
const WAITING_MAX: usize = 64;

/// Limits the concurrency of scans up to a given size.
pub(crate) struct ScanLane {
    pub(crate) limits: LaneLimits,
    /// The number of scans that occupy all processors, which is the limit per site. The limit for all sites together is
    /// twice as high.
    site_scans_max: usize,
    scans: Mutex<Scans>,
    freed: Condvar,
}

/// The site of each running and waiting scan.
#[derive(Default)]
struct Scans {
    running: Vec<SiteId>,
    waiting: Vec<SiteId>,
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
pub(crate) struct ScanPermit<'a> {
    lane: &'a ScanLane,
    site: SiteId,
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
            site_scans_max: processors().div_ceil(limits.threads),
            scans: Mutex::default(),
            freed: Condvar::new(),
        }
    }

    /// Waits for a permit. Fails if the site has too many waiting scans or the query is cancelled first.
    pub(crate) fn acquire(
        &self,
        site: SiteId,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<ScanPermit<'_>, QueryError> {
        let own = |sites: &[SiteId]| sites.iter().filter(|other| **other == site).count();
        let site_scans_max = self.site_scans_max;
        let mut scans = self.scans.lock().unwrap_or_else(PoisonError::into_inner);
        while own(&scans.running) >= site_scans_max || scans.running.len() >= 2 * site_scans_max {
            if own(&scans.waiting) >= WAITING_MAX {
                return Err(QueryError::TooManyConcurrent);
            }
            if is_cancelled() {
                return Err(QueryError::TimedOut);
            }
            scans.waiting.push(site);
            let waited = self.freed.wait_timeout(scans, POLL_INTERVAL);
            (scans, _) = waited.unwrap_or_else(PoisonError::into_inner);
            remove_one(&mut scans.waiting, site);
        }
        scans.running.push(site);
        Ok(ScanPermit { lane: self, site })
    }
}

impl Drop for ScanPermit<'_> {
    fn drop(&mut self) {
        let scans = self.lane.scans.lock();
        let mut scans = scans.unwrap_or_else(PoisonError::into_inner);
        remove_one(&mut scans.running, self.site);
        self.lane.freed.notify_all();
    }
}

fn remove_one(sites: &mut Vec<SiteId>, site: SiteId) {
    if let Some(position) = sites.iter().position(|other| *other == site) {
        sites.swap_remove(position);
    }
}

fn processors() -> usize {
    available_parallelism().map_or(1, usize::from)
}

#[cfg(test)]
mod tests {
    use std::{iter, sync::mpsc::channel, thread};

    use super::*;

    /// Takes all permits that a site can get without waiting.
    fn fill(lane: &ScanLane, site: u64) -> Vec<ScanPermit<'_>> {
        iter::from_fn(|| lane.acquire(SiteId(site), &|| true).ok()).collect()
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
                scope.spawn(move || assert!(lane.acquire(SiteId(1), &is_cancelled).is_ok()));
                waiting_receiver
                    .recv()
                    .expect("the thread reports that it is waiting");
            }
            let [own, other] = [1, 2].map(|site| lane.acquire(SiteId(site), &|| true).map(drop));
            drop(taken);
            assert!(matches!(
                (own, other),
                (Err(QueryError::TooManyConcurrent), Ok(()))
            ));
        });
    }

    #[test]
    fn scan_waits_for_a_free_permit() {
        let lane = ScanLane::fast();
        let mut taken = fill(&lane, 1);
        let (waiting_sender, waiting_receiver) = channel();
        thread::scope(|scope| {
            let late = scope.spawn(|| {
                lane.acquire(SiteId(1), &|| waiting_sender.send(()).is_err())
                    .is_ok()
            });
            waiting_receiver
                .recv()
                .expect("the thread reports that it is waiting");
            taken.pop();
            assert!(late.join().expect("the thread does not panic"));
        });
    }
}
