//! Limits on in-flight data, per site and in total, so that a traffic spike affects its own site first.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

use hashbrown::{HashMap, hash_map::Entry};
use parking_lot::Mutex;
use ringtail_proto::SiteId;

use crate::{RouteError, RouterOptions};

/// The number of shards of the per-site counters. A submission locks one shard briefly.
const SHARDS: usize = 64;

/// Counts the events and bytes between submission and verdict.
pub(crate) struct Budget {
    site_events_max: usize,
    bytes_max: usize,
    bytes: AtomicUsize,
    submissions: AtomicUsize,
    /// The number of in-flight events of each site that has any.
    sites: Box<[Mutex<HashMap<SiteId, usize>>]>,
}

/// A submission's share of the budget, released on drop.
pub(crate) struct BudgetPermit {
    budget: Arc<Budget>,
    site: SiteId,
    events: usize,
    bytes: usize,
}

impl Budget {
    pub(crate) fn new(options: &RouterOptions) -> Arc<Self> {
        Arc::new(Self {
            site_events_max: options.site_events_in_flight_max,
            bytes_max: options.bytes_in_flight_max,
            bytes: AtomicUsize::new(0),
            submissions: AtomicUsize::new(0),
            sites: (0..SHARDS).map(|_| Mutex::default()).collect(),
        })
    }

    pub(crate) fn reserve(
        self: &Arc<Self>,
        site: SiteId,
        events: usize,
        bytes: usize,
    ) -> Result<BudgetPermit, RouteError> {
        self.reserve_events(site, events)?;
        let before = self.bytes.fetch_add(bytes, Ordering::Relaxed);
        self.submissions.fetch_add(1, Ordering::Relaxed);
        // From here on, dropping the permit releases the events, the bytes and the submission count.
        let budget_permit = BudgetPermit {
            budget: Arc::clone(self),
            site,
            events,
            bytes,
        };
        if before.saturating_add(bytes) > self.bytes_max {
            return Err(RouteError::BytesBusy {
                bytes_max: self.bytes_max,
            });
        }
        Ok(budget_permit)
    }

    /// Reserves only bytes, for an entry whose events were counted by the node that received them.
    pub(crate) fn reserve_bytes(
        self: &Arc<Self>,
        bytes: usize,
    ) -> Result<BudgetPermit, RouteError> {
        self.reserve(SiteId(0), 0, bytes)
    }

    pub(crate) fn bytes_in_flight(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn submissions_in_flight(&self) -> usize {
        self.submissions.load(Ordering::Relaxed)
    }

    pub(crate) fn events_in_flight(&self) -> usize {
        let shards = self.sites.iter();
        shards
            .map(|shard| shard.lock().values().sum::<usize>())
            .sum()
    }

    fn reserve_events(&self, site: SiteId, events: usize) -> Result<(), RouteError> {
        let mut sites = self.shard(site).lock();
        let in_flight = sites.entry(site).or_insert(0);
        if in_flight.saturating_add(events) > self.site_events_max {
            return Err(RouteError::SiteBusy {
                site,
                events_max: self.site_events_max,
            });
        }
        *in_flight += events;
        Ok(())
    }

    fn release_events(&self, site: SiteId, events: usize) {
        if let Entry::Occupied(mut entry) = self.shard(site).lock().entry(site) {
            *entry.get_mut() = entry.get().saturating_sub(events);
            if *entry.get() == 0 {
                entry.remove();
            }
        }
    }

    fn shard(&self, site: SiteId) -> &Mutex<HashMap<SiteId, usize>> {
        let position = usize::from(site.slot().0) % SHARDS;
        self.sites
            .get(position)
            .expect("the remainder is below the number of shards")
    }
}

impl Drop for BudgetPermit {
    fn drop(&mut self) {
        self.budget.release_events(self.site, self.events);
        self.budget.bytes.fetch_sub(self.bytes, Ordering::Relaxed);
        self.budget.submissions.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn budget(site_events_in_flight_max: usize, bytes_in_flight_max: usize) -> Arc<Budget> {
        Budget::new(&RouterOptions {
            site_events_in_flight_max,
            bytes_in_flight_max,
            ..RouterOptions::default()
        })
    }

    #[test]
    fn busy_site_is_rejected_without_affecting_others() {
        let budget = budget(10, 1_000);
        let (busy_site, neighbour) = (SiteId(1), SiteId(2));
        let first = budget.reserve(busy_site, 6, 1).unwrap();
        let rejected = budget.reserve(busy_site, 5, 1).err();
        assert_eq!(
            rejected,
            Some(RouteError::SiteBusy {
                site: busy_site,
                events_max: 10
            })
        );
        let second = budget.reserve(busy_site, 4, 1).unwrap();
        let other = budget.reserve(neighbour, 10, 1).unwrap();
        drop((first, second));
        budget.reserve(busy_site, 10, 1).unwrap();
        drop(other);
    }

    #[test]
    fn byte_budget_is_shared_and_rejection_reserves_nothing() {
        let budget = budget(10, 100);
        let first = budget.reserve(SiteId(1), 1, 60).unwrap();
        let rejected = budget.reserve(SiteId(2), 10, 41).err();
        assert_eq!(rejected, Some(RouteError::BytesBusy { bytes_max: 100 }));
        assert_eq!(budget.bytes_in_flight(), 60);
        let second = budget.reserve(SiteId(2), 10, 40).unwrap();
        drop((first, second));
        assert_eq!(budget.bytes_in_flight(), 0);
    }

    #[test]
    fn an_idle_site_takes_no_memory() {
        let budget = budget(10, 100);
        for site in 0..1_000 {
            drop(budget.reserve(SiteId(site), 1, 1).unwrap());
        }
        let sites: usize = budget.sites.iter().map(|shard| shard.lock().len()).sum();
        assert_eq!(sites, 0);
    }
}
