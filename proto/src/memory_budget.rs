//! A memory budget that concurrent queries share.

use std::{
    fmt,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
};

/// A limit on memory. Its usage also counts against its parent, if it has one.
pub struct MemoryBudget {
    bytes_max: usize,
    used: AtomicUsize,
    parent: Option<Arc<Self>>,
    reclaim: OnceLock<Box<dyn Fn() + Send + Sync>>,
}

impl MemoryBudget {
    /// Creates a budget without a parent.
    #[must_use]
    pub fn new(bytes_max: usize) -> Arc<Self> {
        Self::with_parent(bytes_max, None)
    }

    /// Creates a budget within this one.
    #[must_use]
    pub fn child(self: &Arc<Self>, bytes_max: usize) -> Arc<Self> {
        Self::with_parent(bytes_max.min(self.bytes_max), Some(Arc::clone(self)))
    }

    fn with_parent(bytes_max: usize, parent: Option<Arc<Self>>) -> Arc<Self> {
        Arc::new(Self {
            bytes_max,
            used: AtomicUsize::new(0),
            parent,
            reclaim: OnceLock::new(),
        })
    }

    /// Sets the function that releases cached data when the limit is exceeded. Only the first call has an effect.
    pub fn reclaim_with(&self, reclaim: impl Fn() + Send + Sync + 'static) {
        self.reclaim.get_or_init(|| Box::new(reclaim));
    }

    /// Returns the limit.
    #[must_use]
    pub const fn bytes_max(&self) -> usize {
        self.bytes_max
    }

    /// Returns the bytes in use.
    #[must_use]
    pub fn used(&self) -> usize {
        self.used.load(Relaxed)
    }

    /// Adds bytes to the usage, even beyond the limit.
    pub fn add(&self, bytes: usize) {
        self.used.fetch_add(bytes, Relaxed);
        if let Some(parent) = &self.parent {
            parent.add(bytes);
        }
    }

    /// Adds bytes to the usage. Returns false and adds nothing if that would exceed a limit.
    #[must_use]
    pub fn try_add(&self, bytes: usize) -> bool {
        self.add(bytes);
        let fits = self.is_within_limits();
        if !fits {
            self.release(bytes);
        }
        fits
    }

    /// Subtracts bytes from the usage.
    pub fn release(&self, bytes: usize) {
        self.used.fetch_sub(bytes, Relaxed);
        if let Some(parent) = &self.parent {
            parent.release(bytes);
        }
    }

    /// Returns an empty reservation.
    #[must_use]
    pub fn reservation(self: &Arc<Self>) -> Reservation {
        Reservation {
            budget: Arc::clone(self),
            bytes: AtomicUsize::new(0),
        }
    }

    fn is_within_limits(&self) -> bool {
        if let Some(reclaim) = self.reclaim.get().filter(|_| self.used() > self.bytes_max) {
            reclaim();
        }
        self.used() <= self.bytes_max && self.parent.as_deref().is_none_or(Self::is_within_limits)
    }
}

impl fmt::Debug for MemoryBudget {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} of {} bytes", self.used(), self.bytes_max)
    }
}

/// A part of a budget, which is released on drop.
#[derive(Debug)]
pub struct Reservation {
    budget: Arc<MemoryBudget>,
    bytes: AtomicUsize,
}

/// The error of a reservation that exceeds its budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OutOfMemory;

impl Reservation {
    /// Returns the reserved bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes.load(Relaxed)
    }

    /// Reserves further bytes.
    ///
    /// # Errors
    /// Fails without a change if the budget does not have them.
    pub fn grow(&self, bytes: usize) -> Result<(), OutOfMemory> {
        if bytes > 0 && !self.budget.try_add(bytes) {
            return Err(OutOfMemory);
        }
        self.bytes.fetch_add(bytes, Relaxed);
        Ok(())
    }

    /// Releases the bytes beyond a number.
    pub fn shrink_to(&self, bytes: usize) {
        self.budget
            .release(self.bytes.fetch_min(bytes, Relaxed).saturating_sub(bytes));
    }

    /// Sets the reserved bytes.
    ///
    /// # Errors
    /// Fails without a change if the budget does not have them.
    pub fn resize(&self, bytes: usize) -> Result<(), OutOfMemory> {
        self.shrink_to(bytes);
        self.grow(bytes.saturating_sub(self.bytes()))
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.shrink_to(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reservation_counts_against_all_budgets_until_it_is_dropped() {
        let node = MemoryBudget::new(100);
        let (report, statement) = (node.reservation(), node.child(60).reservation());
        assert_eq!(statement.grow(61), Err(OutOfMemory));
        assert_eq!(report.grow(50), Ok(()));
        assert_eq!(statement.grow(60), Err(OutOfMemory));
        assert_eq!((report.resize(40), statement.grow(60)), (Ok(()), Ok(())));
        drop((report, statement));
        assert_eq!(node.used(), 0);
    }

    #[test]
    fn cached_data_is_released_only_when_the_memory_is_needed() {
        let node = MemoryBudget::new(100);
        let (cached, statement) = (node.reservation(), node.child(100).reservation());
        assert_eq!(cached.grow(70), Ok(()));
        node.reclaim_with(move || cached.shrink_to(0));
        assert_eq!((statement.grow(30), node.used()), (Ok(()), 100));
        assert_eq!((statement.grow(1), node.used()), (Ok(()), 31));
    }
}
