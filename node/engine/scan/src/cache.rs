//! The data that the scans of a node share.
//!
//! Every key includes the version of its data, so entries are never stale and need no invalidation.

use std::{any::Any, ops::Range, sync::Arc, time::Duration};

use bytes::Bytes;
use quick_cache::{
    DefaultHashBuilder, OptionsBuilder, Weighter,
    sync::{Cache, DefaultLifecycle, GuardResult},
};
use ringtail_analytics::{
    RangeVersion, StateError,
    block::{Excerpt, VisitBlock},
};
use ringtail_proto::{LogIndex, MemoryBudget, SiteGeneration, SiteId, SiteRow};
use xxhash_rust::xxh3::xxh3_64;

use crate::ScanError;

/// Enough for a month of hours for several sites.
const ENTRIES_EXPECTED: usize = 10_000;
/// The memory of an entry apart from its value. It is significant for small sites.
pub(crate) const ENTRY_BYTES: usize = 256;
/// How often a query checks whether it should go on waiting for a value that another query computes.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Decoded hours, and data that is derived from many rows.
pub struct ScanCache {
    pub(crate) memory: Arc<MemoryBudget>,
    /// Keyed by the hash of the row.
    hours: WeightedCache<(SiteId, SiteRow, u64), VisitBlock>,
    /// These values hold reservations of `memory`, and are dropped when a query needs it.
    derived: Arc<DerivedCache>,
}

/// Identifies derived data of one site. Ranges are those of stored hours.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum DerivedKey {
    /// Records that a range was read before.
    Requested(Range<i64>, LogIndex),
    Joined(Range<i64>, LogIndex),
    Excerpt(Excerpt, Range<i64>, LogIndex),
    VisitIndex(Range<i64>, RangeVersion),
    /// The version of the ledger, and the visit timeout.
    UserLinks(LogIndex, i64),
}

/// A value that the cache can hold.
pub(crate) trait Derived: Any + Send + Sync {
    /// Returns the size of the value's reservation.
    fn reserved_bytes(&self) -> usize;
}

/// A cache whose values are paired with their sizes.
type WeightedCache<K, V> = Cache<K, (Arc<V>, usize), StatedSize>;

type DerivedCache = WeightedCache<(SiteGeneration, DerivedKey), dyn Any + Send + Sync>;

#[derive(Clone)]
struct StatedSize;

impl<K, V> Weighter<K, (V, usize)> for StatedSize {
    fn weight(&self, _: &K, (_, bytes): &(V, usize)) -> u64 {
        ENTRY_BYTES.max(*bytes) as u64
    }
}

/// Creates a cache with one shard, because an entry must fit into a shard.
fn weighted_cache<K: Eq + std::hash::Hash, V: ?Sized>(bytes_max: usize) -> WeightedCache<K, V> {
    let options = OptionsBuilder::new()
        .estimated_items_capacity(ENTRIES_EXPECTED)
        .weight_capacity(bytes_max as u64)
        .shards(1)
        .build()
        .expect("both required options are set");
    Cache::with_options(
        options,
        StatedSize,
        DefaultHashBuilder::default(),
        DefaultLifecycle::default(),
    )
}

/// Keeps the values that a query still uses, because dropping them would free nothing.
fn drop_unused(cache: &DerivedCache) {
    cache.retain(|_, (value, _)| Arc::strong_count(value) > 1);
}

impl ScanCache {
    /// Creates a cache with a limit for decoded hours, and the memory budget of the queries that use it.
    #[must_use]
    pub fn new(hours_bytes_max: usize, query_bytes_max: usize) -> Self {
        let derived = Arc::new(weighted_cache(query_bytes_max / 3 * 2));
        let (memory, cached) = (MemoryBudget::new(query_bytes_max), Arc::downgrade(&derived));
        memory.reclaim_with(move || {
            if let Some(cached) = cached.upgrade() {
                drop_unused(&cached);
            }
        });
        Self {
            memory,
            hours: weighted_cache(hours_bytes_max),
            derived,
        }
    }

    /// Returns the memory budget of all queries.
    #[must_use]
    pub const fn memory(&self) -> &Arc<MemoryBudget> {
        &self.memory
    }

    /// Drops the derived data that no query uses, and returns the memory that remains in use.
    #[must_use]
    pub fn release_unused(&self) -> usize {
        drop_unused(&self.derived);
        self.memory.used()
    }

    /// Returns the visits of a row. A query that has read more than the cache holds adds nothing to it, because that
    /// would only displace the hours of other sites.
    pub(crate) fn hour(
        &self,
        site: SiteId,
        row: SiteRow,
        bytes: &Bytes,
        read_bytes: usize,
    ) -> Result<Arc<VisitBlock>, StateError> {
        let key = (site, row, xxh3_64(bytes));
        if let Some((block, _)) = self.hours.get(&key) {
            return Ok(block);
        }
        let block =
            Arc::new(VisitBlock::decode(bytes).map_err(|source| StateError::Row { row, source })?);
        if (read_bytes as u64) < self.hours.capacity() {
            self.hours.insert(
                key,
                (Arc::clone(&block), ENTRY_BYTES + block.memory_bytes()),
            );
        }
        Ok(block)
    }

    /// Returns a cached value, or computes it. While another query computes it, `keep_waiting` is polled.
    pub(crate) fn derived<T: Derived>(
        &self,
        key: &(SiteGeneration, DerivedKey),
        keep_waiting: impl Fn() -> Result<(), ScanError>,
        compute: impl FnOnce() -> Result<T, ScanError>,
    ) -> Result<Arc<T>, ScanError> {
        loop {
            match self.derived.get_value_or_guard(key, Some(POLL_INTERVAL)) {
                GuardResult::Value((value, _)) => {
                    return Ok(value
                        .downcast()
                        .expect("each kind of key has one type of value"));
                }
                GuardResult::Timeout => keep_waiting()?,
                GuardResult::Guard(guard) => {
                    let value = Arc::new(compute()?);
                    // If the cache does not retain the value, it is computed again later.
                    _ = guard.insert((Arc::clone(&value) as _, value.reserved_bytes()));
                    return Ok(value);
                }
            }
        }
    }
}
