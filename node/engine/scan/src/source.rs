//! The stored data of one site as a query reads it: through the cache, and within the query's limits.

use std::sync::{
    Arc, Mutex, PoisonError,
    atomic::{AtomicUsize, Ordering::Relaxed},
};

use ringtail_analytics::{SiteView, block::VisitBlock};
use ringtail_proto::{Generation, Reservation, RowReader, SiteGeneration};

use crate::{
    ScanCache, ScanError, UserLinks,
    cache::{Derived, DerivedKey, LinksVersion},
    user_links::AllLinks,
};

/// Runs a function on each available thread and waits for all of them.
pub type RunOnThreads<'a> = dyn Fn(&(dyn Fn() + Sync)) + Sync + 'a;

/// The data that a query reads, and its resources.
pub struct ScanSource<'a> {
    /// The site's state.
    pub view: &'a SiteView,
    /// The site's rows.
    pub rows: &'a dyn RowReader,
    /// The generation of the state and the rows.
    pub generation: Generation,
    /// The node's cache and memory budget.
    pub cache: &'a ScanCache,
    /// The limits of the query.
    pub limits: ScanLimits,
    /// Polled periodically and allowed to block. Returning `true` cancels the query.
    pub is_cancelled: &'a (dyn Fn() -> bool + Sync),
    /// Runs a function on each available thread and waits for all of them.
    pub run_on_threads: &'a RunOnThreads<'a>,
    /// The decompressed size of the data that was read so far. It starts at 0.
    pub read_bytes: AtomicUsize,
}

/// The limits of one query, in addition to the node's memory budget.
#[derive(Clone, Copy, Debug)]
pub struct ScanLimits {
    /// The maximum number of result rows.
    pub rows_max: usize,
    /// The maximum size of the data that a short query reads, or `None` for a query that may take long.
    pub read_bytes_max: Option<usize>,
    /// The size at which a window ends. It does not affect results.
    pub window_bytes: usize,
    /// The memory in which each thread counts distinct ids. With less, a scan needs more passes.
    pub ids_bytes_max: usize,
}

impl ScanSource<'_> {
    /// Returns the links between the site's visitors and users.
    ///
    /// # Errors
    /// Fails if they exceed a limit, a row cannot be read, or the query is cancelled.
    pub fn user_links(&self) -> Result<Arc<UserLinks>, ScanError> {
        let load = |version| {
            let all = self.cached(DerivedKey::AllLinks(version), || {
                let memory = self
                    .cache
                    .memory
                    .child(self.limits.read_bytes_max.unwrap_or(usize::MAX));
                AllLinks::load(self.view, self.rows, &memory, self.is_cancelled)
            })?;
            UserLinks::update(all, self.view, self.rows)
        };
        let links = match load(LinksVersion::Since(self.view.link_changes_since()))? {
            Some(links) => links,
            None => load(LinksVersion::At(self.view.ledger_version()))?
                .expect("links of the view's own version have no changes"),
        };
        Ok(Arc::new(links))
    }

    /// Fails if the query is cancelled.
    pub(crate) fn check(&self) -> Result<(), ScanError> {
        if (self.is_cancelled)() {
            Err(ScanError::Cancelled)
        } else {
            Ok(())
        }
    }

    /// Fails if the query is cancelled or has too many rows.
    pub(crate) fn check_rows(&self, rows: usize) -> Result<(), ScanError> {
        self.check()?;
        if rows > self.limits.rows_max {
            Err(ScanError::TooManyRows)
        } else {
            Ok(())
        }
    }

    /// Counts data towards the limit of a short query.
    pub(crate) fn count_read(&self, bytes: usize) -> Result<(), ScanError> {
        let read = self.read_bytes.fetch_add(bytes, Relaxed) + bytes;
        if self.limits.read_bytes_max.is_some_and(|max| read > max) {
            Err(ScanError::TooManyEvents)
        } else {
            Ok(())
        }
    }

    pub(crate) fn reserve(&self, bytes: usize) -> Result<Reservation, ScanError> {
        let memory = self.cache.memory.reservation();
        memory.grow(bytes)?;
        Ok(memory)
    }

    /// Runs a function on each available thread, and returns the results in no particular order.
    pub(crate) fn on_threads<T: Send>(
        &self,
        work: impl Fn() -> Result<T, ScanError> + Sync,
    ) -> Result<Vec<T>, ScanError> {
        let results = Mutex::new(Vec::new());
        (self.run_on_threads)(&|| {
            let result = work();
            results
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .push(result);
        });
        results
            .into_inner()
            .unwrap_or_else(PoisonError::into_inner)
            .into_iter()
            .collect()
    }

    /// Returns a cached value, or computes it. A short query does not wait long for another one to do so.
    pub(crate) fn cached<T: Derived>(
        &self,
        key: DerivedKey,
        compute: impl FnOnce() -> Result<T, ScanError>,
    ) -> Result<Arc<T>, ScanError> {
        let keep_waiting = || match self.limits.read_bytes_max {
            Some(_) => Err(ScanError::TooManyEvents),
            None => self.check(),
        };
        self.cache
            .derived(&(self.site(), key), keep_waiting, compute)
    }

    pub(crate) fn site(&self) -> SiteGeneration {
        SiteGeneration {
            site: self.view.site(),
            generation: self.generation,
        }
    }
}

/// Returns the memory that blocks take once they are decompressed.
pub(crate) fn memory_bytes(blocks: &[Arc<VisitBlock>]) -> usize {
    blocks.iter().map(|block| block.memory_bytes()).sum()
}
