//! The memory that the sites of all partitions on a node may use.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

/// The memory limit for a node's sites, and their estimated usage.
///
/// The thresholds are spaced so that a site that was just unloaded is not loaded again at once.
#[derive(Debug)]
pub struct MemoryBudget {
    limit: AtomicU64,
    used: AtomicU64,
}

impl MemoryBudget {
    pub(crate) const fn new(limit: u64) -> Self {
        Self {
            limit: AtomicU64::new(limit),
            used: AtomicU64::new(0),
        }
    }

    /// Returns the limit in bytes.
    #[must_use]
    pub fn limit(&self) -> u64 {
        self.limit.load(Ordering::Relaxed)
    }

    /// Changes the limit. Sites beyond it are evicted at the next entry or maintenance round.
    pub fn set_limit(&self, bytes: u64) {
        self.limit.store(bytes, Ordering::Relaxed);
    }

    /// Returns the estimated usage in bytes.
    #[must_use]
    pub fn used(&self) -> u64 {
        self.used.load(Ordering::Relaxed)
    }

    /// Returns true if a hot state of this size may be loaded although no query needs it.
    pub(crate) fn can_preload(&self, bytes: u64) -> bool {
        self.used().saturating_add(bytes) <= self.limit() / 2
    }

    /// Returns true if hot states may stay in memory although no query needs them.
    pub(crate) fn has_spare_capacity(&self) -> bool {
        self.used() <= self.limit() / 4 * 3
    }

    pub(crate) fn is_exceeded(&self) -> bool {
        self.used() > self.limit()
    }

    /// Returns the fraction of their memory that the sites should free. Eviction starts before the limit is reached, so
    /// that applying rarely has to wait for it.
    pub(crate) fn excess_fraction(&self) -> f64 {
        let (used, target) = (self.used(), self.limit() / 8 * 7);
        used.saturating_sub(target) as f64 / used.max(1) as f64
    }
}

/// One site's part of the usage, which is released when it is dropped.
#[derive(Debug)]
pub(crate) struct MemoryCharge {
    budget: Arc<MemoryBudget>,
    bytes: u64,
}

impl MemoryCharge {
    pub(crate) const fn new(budget: Arc<MemoryBudget>) -> Self {
        Self { budget, bytes: 0 }
    }

    pub(crate) fn set(&mut self, bytes: u64) {
        // Adding the wrapped difference also subtracts.
        let difference = bytes.wrapping_sub(std::mem::replace(&mut self.bytes, bytes));
        self.budget.used.fetch_add(difference, Ordering::Relaxed);
    }
}

impl Drop for MemoryCharge {
    fn drop(&mut self) {
        self.set(0);
    }
}
