//! The stored data of one site as a query reads it: through the cache, and within the query's limits.

use std::sync::{
    Arc, Mutex, PoisonError,
    atomic::{AtomicUsize, Ordering::Relaxed},
};

use ringtail_analytics::{SiteView, block::VisitBlock};
use ringtail_proto::{Generation, Reservation, RowReader, SiteGeneration};

use crate::{
    ScanCache, ScanError,
    cache::{Derived, DerivedKey},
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
    /// The maximum size of a window, which its last block can exceed. It does not affect results.
    pub window_bytes: usize,
    /// The memory in which each thread counts distinct ids. With less, a scan needs more passes.
    pub ids_bytes_max: usize,
    /// The size up to which all links of a site with a link index can be loaded. It does not affect results.
    pub links_bytes_max: usize,
}

impl ScanSource<'_> {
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

    /// Maps the items in parallel. Returns the results in order, or an error after stopping early.
    pub(crate) fn map<I: Sync, T: Send>(
        &self,
        items: &[I],
        each: impl Fn(&I) -> Result<T, ScanError> + Sync,
    ) -> Result<Vec<T>, ScanError> {
        if items.len() <= 1 {
            return items.iter().map(each).collect();
        }
        let next = AtomicUsize::new(0);
        let results = self.on_threads(|| {
            let indexes = std::iter::repeat_with(|| next.fetch_add(1, Relaxed));
            let taken = indexes.map_while(|index| Some((index, items.get(index)?)));
            let results =
                taken.map(|(index, item)| Ok((index, self.check().and_then(|()| each(item))?)));
            results
                .collect::<Result<_, ScanError>>()
                .inspect_err(|_| next.store(items.len(), Relaxed))
        });
        results.map(in_order)
    }

    /// Runs `work` with a source that starts no further threads.
    pub(crate) fn on_this_thread<T>(
        &self,
        work: impl FnOnce(&ScanSource<'_>) -> Result<T, ScanError>,
    ) -> Result<T, ScanError> {
        let read_before = self.read_bytes.load(Relaxed);
        let source = ScanSource {
            run_on_threads: &|work| work(),
            read_bytes: read_before.into(),
            ..*self
        };
        let result = work(&source)?;
        self.count_read(source.read_bytes.into_inner() - read_before)
            .map(|()| result)
    }

    /// Returns a value if the cache has it.
    pub(crate) fn get_cached<T: Derived>(&self, key: DerivedKey) -> Option<Arc<T>> {
        self.cache.get(&(self.site(), key))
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

    fn site(&self) -> SiteGeneration {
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

/// Sorts the numbered results of all threads.
pub(crate) fn in_order<T>(results: Vec<Vec<(usize, T)>>) -> Vec<T> {
    let mut results = Vec::from_iter(results.into_iter().flatten());
    results.sort_unstable_by_key(|(number, _)| *number);
    results.into_iter().map(|(_, result)| result).collect()
}
