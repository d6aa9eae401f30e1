//! Admission of scans: small ones never wait for large ones, and no site takes all places of a lane.

use std::{
    sync::{Condvar, Mutex, PoisonError},
    thread::available_parallelism,
    time::Duration,
};

use ringtail_proto::SiteId;

use crate::count::ROWS_MAX;

/// So often a waiting scan looks whether its reader is still there.
const LOOK: Duration = Duration::from_millis(100);
/// Of one large scan.
const THREADS_MAX: usize = 4;

/// Scans up to a size.
pub(crate) struct Lane {
    pub(crate) limits: LaneLimits,
    /// A site fills the processors with so many scans. All sites together get twice as many.
    site_scans_max: usize,
    running: Mutex<Vec<SiteId>>,
    freed: Condvar,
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
            running: Mutex::default(),
            freed: Condvar::new(),
        }
    }

    /// Waits for a place; none when the reader leaves first.
    pub(crate) fn enter(&self, site: SiteId, is_over: &dyn Fn() -> bool) -> Option<Permit<'_>> {
        let is_full = |running: &[SiteId]| {
            let own = running.iter().filter(|other| **other == site).count();
            own >= self.site_scans_max || running.len() >= 2 * self.site_scans_max
        };
        let mut running = self.running.lock().unwrap_or_else(PoisonError::into_inner);
        while is_full(&running) {
            if is_over() {
                return None;
            }
            let waited = self.freed.wait_timeout(running, LOOK);
            (running, _) = waited.unwrap_or_else(PoisonError::into_inner);
        }
        running.push(site);
        Some(Permit { lane: self, site })
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        let running = self.lane.running.lock();
        let mut running = running.unwrap_or_else(PoisonError::into_inner);
        if let Some(place) = running.iter().position(|site| *site == self.site) {
            running.swap_remove(place);
        }
        self.lane.freed.notify_all();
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
        iter::from_fn(|| lane.enter(SiteId(site), &|| true)).collect()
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
    fn a_scan_waits_until_a_place_is_free() {
        let lane = Lane::fast();
        let mut taken = fill(&lane, 1);
        let (waits, waiting) = channel();
        thread::scope(|scope| {
            let late = scope.spawn(|| lane.enter(SiteId(1), &|| waits.send(()).is_err()).is_some());
            waiting.recv().expect("the thread tells that it waits");
            taken.pop();
            assert!(late.join().expect("the thread ends"));
        });
    }
}
