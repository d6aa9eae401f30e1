//! The data that the scans of a node share.
//!
//! Every key includes the version of its data, so entries are never stale and need no invalidation.

use std::{
    any::Any,
    ops::Range,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use quick_cache::{
    DefaultHashBuilder, OptionsBuilder, Weighter,
    sync::{Cache, DefaultLifecycle, GuardResult},
};
use ringtail_analytics::{
    RangeVersion, StateError,
    block::{Excerpt, VisitBlock},
};
use ringtail_proto::{LogIndex, MemoryBudget, SiteGeneration, SiteId, SiteRow};

use crate::{SaleItems, ScanError};

/// Enough for a month of hours for several sites.
const ENTRIES_EXPECTED: usize = 10_000;
/// The memory of an entry apart from its value. It is significant for small sites.
pub(crate) const ENTRY_BYTES: usize = 256;
/// How often a query checks whether it should go on waiting for a value that another query computes.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Decoded blocks, and data that is derived from many rows.
pub struct ScanCache {
    pub(crate) memory: Arc<MemoryBudget>,
    /// Keyed by the checksum of the row.
    blocks: WeightedCache<(SiteId, SiteRow, u64), VisitBlock>,
    /// These values hold reservations of `memory`, and are dropped when a query needs it.
    derived: Arc<DerivedValues>,
}

/// The derived data. The budget limits its size, and a query displaces the values that have been unused for the longest time.
struct DerivedValues {
    entries: WeightedCache<(SiteGeneration, DerivedKey), DerivedEntry>,
    /// The number of uses of all entries, which serves as a clock.
    uses: AtomicU64,
}

struct DerivedEntry {
    value: Arc<dyn Any + Send + Sync>,
    last_use: AtomicU64,
}

/// Identifies derived data of one site. Ranges are those of stored hours.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum DerivedKey {
    /// The start of a UTC day, the version of its sales, and whether they have their items.
    Sales(i64, LogIndex, SaleItems),
    /// The end of the finished days of a scan, their version, and the key of the scan.
    FinishedDays(i64, RangeVersion, u128),
    /// A part of a day, its version, and the key of a query.
    OrderGroups(Range<i64>, RangeVersion, u128),
    /// The checksum of a joined block, the version of the visits up to its end, and that of the links.
    VisitNumbers(u64, RangeVersion, LogIndex),
    /// The checksum of a joined block, and the key of a filter.
    Selection(u64, u128),
    Excerpt(Excerpt, Range<i64>, LogIndex),
    VisitIndex(Range<i64>, RangeVersion),
    AllLinks(LinksVersion),
    /// The start of the site's list of changed links.
    LookupCount(LogIndex),
}

/// The version of the ledger from which links were read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum LinksVersion {
    /// Any version since the site's list of changed links began.
    Since(LogIndex),
    At(LogIndex),
}

/// A value that the cache can hold.
pub(crate) trait Derived: Any + Send + Sync {
    /// Returns the size of the value's reservation.
    fn reserved_bytes(&self) -> usize;
}

/// A cache whose values are paired with their sizes.
type WeightedCache<K, V> = Cache<K, (Arc<V>, usize), StatedSize>;

#[derive(Clone)]
struct StatedSize;

impl<K, V> Weighter<K, (V, usize)> for StatedSize {
    fn weight(&self, _: &K, (_, bytes): &(V, usize)) -> u64 {
        ENTRY_BYTES.max(*bytes) as u64
    }
}

/// Creates a cache with one shard, because an entry must fit into a shard.
fn weighted_cache<K: Eq + std::hash::Hash, V>(bytes_max: usize) -> WeightedCache<K, V> {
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

impl DerivedKey {
    /// Returns the factor by which the value's age is divided when values are chosen for eviction. Values that take long to compute for their size stay longer.
    const fn relative_lifetime(&self) -> u64 {
        match self {
            Self::Sales(..) | Self::Selection(..) | Self::Excerpt(..) => 1,
            Self::FinishedDays(..)
            | Self::OrderGroups(..)
            | Self::VisitIndex(..)
            | Self::VisitNumbers(..)
            | Self::AllLinks(_)
            | Self::LookupCount(_) => 16,
        }
    }
}

impl DerivedValues {
    /// Records a use of an entry, and returns its value.
    fn use_entry<T: Derived>(&self, entry: &DerivedEntry) -> Arc<T> {
        entry
            .last_use
            .store(self.uses.fetch_add(1, Relaxed), Relaxed);
        Arc::clone(&entry.value)
            .downcast()
            .expect("each kind of key has one type of value")
    }

    /// Drops the oldest values until their total size reaches `bytes`. It keeps those that a query still uses, because dropping them would
    /// free nothing. Returns true if it dropped any.
    fn drop_unused(&self, bytes: usize) -> bool {
        if bytes == 0 {
            return false;
        }
        let now = self.uses.load(Relaxed);
        let age = |key: &DerivedKey, entry: &DerivedEntry| {
            let uses = now.saturating_sub(entry.last_use.load(Relaxed));
            (Arc::strong_count(&entry.value) == 1).then(|| (uses / key.relative_lifetime(), uses))
        };
        let mut unused = Vec::from_iter(
            self.entries
                .iter()
                .filter_map(|((_, key), (entry, bytes))| Some((age(&key, &entry)?, bytes))),
        );
        unused.sort_unstable();
        let (mut freed, mut age_min) = (0, None);
        while freed < bytes
            && let Some((age, bytes)) = unused.pop()
        {
            (freed, age_min) = (freed + bytes, Some(age));
        }
        if let Some(age_min) = age_min {
            self.entries
                .retain(|(_, key), (entry, _)| age(key, entry).is_none_or(|it| it < age_min));
        }
        freed > 0
    }
}

/// Returns the part of a budget that cached values may fill. The rest lets a query grow without dropping some at each step.
fn used_bytes_target(budget: &MemoryBudget) -> usize {
    budget.bytes_max() / 8 * 7
}

impl ScanCache {
    /// Creates a cache with a limit for decoded blocks, and the memory budget of the queries that use it.
    #[must_use]
    pub fn new(blocks_bytes_max: usize, query_bytes_max: usize) -> Self {
        let derived = Arc::new(DerivedValues {
            entries: weighted_cache(query_bytes_max),
            uses: AtomicU64::new(0),
        });
        let (memory, cached) = (MemoryBudget::new(query_bytes_max), Arc::downgrade(&derived));
        let budget = Arc::downgrade(&memory);
        memory.reclaim_with(move || {
            if let Some((cached, budget)) = cached.upgrade().zip(budget.upgrade()) {
                // A value frees less than its size if a query shares a part of it.
                while cached.drop_unused(budget.used().saturating_sub(used_bytes_target(&budget))) {
                }
            }
        });
        Self {
            memory,
            blocks: weighted_cache(blocks_bytes_max),
            derived,
        }
    }

    /// Returns the memory budget of all queries.
    #[must_use]
    pub const fn memory(&self) -> &Arc<MemoryBudget> {
        &self.memory
    }

    /// Returns a value if the cache has it.
    pub(crate) fn get<T: Derived>(&self, key: &(SiteGeneration, DerivedKey)) -> Option<Arc<T>> {
        Some(self.derived.use_entry(&self.derived.entries.get(key)?.0))
    }

    /// Drops the derived data that no query uses, and returns the memory that remains in use.
    #[must_use]
    pub fn release_unused(&self) -> usize {
        self.derived.drop_unused(usize::MAX);
        self.memory.used()
    }

    /// Returns the block of a row, and calls `load` unless the cache has it. A query that has read more than the cache holds adds
    /// nothing to it, because that would only displace the blocks of other sites.
    pub(crate) fn block(
        &self,
        key: (SiteId, SiteRow, u64),
        read_bytes: usize,
        load: impl FnOnce() -> Result<Option<VisitBlock>, StateError>,
    ) -> Result<Option<Arc<VisitBlock>>, StateError> {
        if let Some((block, _)) = self.blocks.get(&key) {
            return Ok(Some(block));
        }
        let block = load()?.map(Arc::new);
        if let Some(block) = block
            .as_ref()
            .filter(|_| (read_bytes as u64) < self.blocks.capacity())
        {
            self.blocks
                .insert(key, (Arc::clone(block), ENTRY_BYTES + block.memory_bytes()));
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
            match self
                .derived
                .entries
                .get_value_or_guard(key, Some(POLL_INTERVAL))
            {
                GuardResult::Value((entry, _)) => return Ok(self.derived.use_entry(&entry)),
                GuardResult::Timeout => keep_waiting()?,
                GuardResult::Guard(guard) => {
                    let entry = Arc::new(DerivedEntry {
                        value: Arc::new(compute()?),
                        last_use: AtomicU64::new(0),
                    });
                    let value: Arc<T> = self.derived.use_entry(&entry);
                    // If the cache does not retain the value, it is computed again later.
                    _ = guard.insert((entry, value.reserved_bytes()));
                    return Ok(value);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use ringtail_proto::{Generation, Reservation};

    use super::*;

    impl Derived for Reservation {
        fn reserved_bytes(&self) -> usize {
            self.bytes()
        }
    }

    #[test]
    fn a_query_displaces_cheap_and_old_values_first_and_only_as_much_as_it_needs() {
        let cache = ScanCache::new(0, 800_000);
        let reserve = |bytes| {
            let memory = cache.memory.reservation();
            memory.grow(bytes)?;
            Ok::<_, ScanError>(memory)
        };
        let site = SiteGeneration {
            site: SiteId(1),
            generation: Generation(0),
        };
        let links = |day| (site, DerivedKey::AllLinks(LinksVersion::At(LogIndex(day))));
        let sales = |day| (site, DerivedKey::Sales(0, LogIndex(day), SaleItems::Needed));
        let get = |key| cache.derived(&key, || Ok(()), || reserve(10_000)).unwrap();
        let cached = |key: &dyn Fn(u64) -> (SiteGeneration, DerivedKey)| {
            Vec::from_iter((0..20).filter(|day| cache.derived.entries.contains_key(&key(*day))))
        };
        let _in_use = get(sales(0));
        for key in (0..20).map(links).chain((1..20).chain([3]).map(sales)) {
            get(key);
        }
        let query = reserve(400_000).unwrap();
        assert_eq!((cached(&links).len(), cached(&sales).len()), (20, 20));
        query.grow(50_000).unwrap();
        assert_eq!(
            (cached(&links).len(), cached(&sales)),
            (20, vec![0, 3, 17, 18, 19])
        );
        // Links that nothing reads any more yield to the sales that are in demand.
        for _ in 0..100 {
            get(sales(3));
        }
        query.grow(200_000).unwrap();
        assert_eq!(
            (cached(&links), cached(&sales)),
            (vec![17, 18, 19], vec![0, 3])
        );
    }
}
