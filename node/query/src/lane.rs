//! Admission of scans: small ones never wait for large ones, and no site takes all places of a lane.

use std::{
    sync::{Condvar, Mutex, PoisonError},
    thread::available_parallelism,
    time::Duration,
};

use ringtail_proto::SiteId;

use crate::{count::ROWS_MAX, error::QueryError};

/// So often a waiting scan looks whether its reader is still there.
const LOOK: Duration = Duration::from_millis(100);
/// Of one large scan.
const THREADS_MAX: usize = 4;

/// Of one site, the panels of some dashboards. Each holds a thread that other sites need.
const WAITING_MAX: usize = 64;

/// Scans up to a size.
pub(crate) struct Lane {
    pub(crate) limits: LaneLimits,
    /// A site fills the processors with so many scans. All sites together get twice as many.
    site_scans_max: usize,
    scans: Mutex<Scans>,
    freed: Condvar,
}

/// The site of each.
#[derive(Default)]
struct Scans {
    running: Vec<SiteId>,
    waiting: Vec<SiteId>,
}

/// What one scan may take.
#[derive(Clone, Copy)]
pub(crate) struct LaneLimits {
    pub(crate) visits_bytes_max: usize,
    /// Events times conditions.
    pub(crate) tests_max: usize,
    pub(crate) rows_max: usize,
    pub(crate) threads: usize,
}

/// A place in a lane, until it is dropped.
pub(crate) struct Permit<'a> {
    lane: &'a Lane,
    site: SiteId,
}

impl Lane {
    /// For scans of some tens of milliseconds.
    pub(crate) fn fast() -> Self {
        Self::new(LaneLimits {
            visits_bytes_max: 48 << 20,
            tests_max: 8_000_000,
            rows_max: 20_000,
            threads: 1,
        })
    }

    /// For all others.
    pub(crate) fn slow() -> Self {
        Self::new(LaneLimits {
            visits_bytes_max: 1 << 30,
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

    /// Waits for a place, unless too many of the site do or the reader leaves first.
    pub(crate) fn enter(
        &self,
        site: SiteId,
        is_over: &dyn Fn() -> bool,
    ) -> Result<Permit<'_>, QueryError> {
        let own = |sites: &[SiteId]| sites.iter().filter(|other| **other == site).count();
        let most = self.site_scans_max;
        let mut scans = self.scans.lock().unwrap_or_else(PoisonError::into_inner);
        while own(&scans.running) >= most || scans.running.len() >= 2 * most {
            if own(&scans.waiting) >= WAITING_MAX {
                return Err(QueryError::TooManyAtOnce);
            }
            if is_over() {
                return Err(QueryError::TooLong);
            }
            scans.waiting.push(site);
            let waited = self.freed.wait_timeout(scans, LOOK);
            (scans, _) = waited.unwrap_or_else(PoisonError::into_inner);
            remove_one(&mut scans.waiting, site);
        }
        scans.running.push(site);
        Ok(Permit { lane: self, site })
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        let scans = self.lane.scans.lock();
        let mut scans = scans.unwrap_or_else(PoisonError::into_inner);
        remove_one(&mut scans.running, self.site);
        self.lane.freed.notify_all();
    }
}

fn remove_one(sites: &mut Vec<SiteId>, site: SiteId) {
    if let Some(place) = sites.iter().position(|other| *other == site) {
        sites.swap_remove(place);
    }
}

fn processors() -> usize {
    available_parallelism().map_or(1, usize::from)
}

#[cfg(test)]
mod tests {
    use std::{iter, sync::mpsc::channel, thread};

    use super::*;

    /// All places that a site gets without waiting.
    fn fill(lane: &Lane, site: u64) -> Vec<Permit<'_>> {
        iter::from_fn(|| lane.enter(SiteId(site), &|| true).ok()).collect()
    }

    #[test]
    fn a_site_leaves_half_of_a_lane_to_others() {
        for lane in [Lane::fast(), Lane::slow()] {
            let (first, second) = (fill(&lane, 1), fill(&lane, 2));
            assert!(!first.is_empty());
            assert_eq!(second.len(), first.len());
            assert!(fill(&lane, 3).is_empty());
        }
    }

    #[test]
    fn a_site_with_too_many_waiting_is_refused_and_no_other() {
        let lane = Lane::fast();
        let taken = fill(&lane, 1);
        thread::scope(|scope| {
            for _ in 0..WAITING_MAX {
                let ((waits, waiting), lane) = (channel(), &lane);
                let is_over = move || {
                    // Only the first time is listened for.
                    let _ = waits.send(());
                    false
                };
                scope.spawn(move || assert!(lane.enter(SiteId(1), &is_over).is_ok()));
                waiting.recv().expect("the thread tells that it waits");
            }
            let [own, other] = [1, 2].map(|site| lane.enter(SiteId(site), &|| true).map(drop));
            drop(taken);
            assert!(matches!(
                (own, other),
                (Err(QueryError::TooManyAtOnce), Ok(()))
            ));
        });
    }

    #[test]
    fn a_scan_waits_until_a_place_is_free() {
        let lane = Lane::fast();
        let mut taken = fill(&lane, 1);
        let (waits, waiting) = channel();
        thread::scope(|scope| {
            let late = scope.spawn(|| lane.enter(SiteId(1), &|| waits.send(()).is_err()).is_ok());
            waiting.recv().expect("the thread tells that it waits");
            taken.pop();
            assert!(late.join().expect("the thread ends"));
        });
    }
}
