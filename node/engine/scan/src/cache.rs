//! The data that the scans of a node share.
//!
//! Every key includes the version of its data, so entries are never stale and need no invalidation.

use std::{any::Any, cell::Cell, ops::Range, sync::Arc, time::Duration};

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
    derived: Arc<DerivedValues>,
}

/// The derived data. Joined days get only the room that the other values leave, because a scan can do without them.
struct DerivedValues {
    joined_days: DerivedCache,
    others: DerivedCache,
}

/// Identifies derived data of one site. Ranges are those of stored hours.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum DerivedKey {
    DaySize(Range<i64>, LogIndex),
    Excerpt(Excerpt, Range<i64>, LogIndex),
    VisitIndex(Range<i64>, RangeVersion),
    AllLinks(LinksVersion),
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

impl DerivedValues {
    const fn of(&self, key: &DerivedKey) -> &DerivedCache {
        match key {
            DerivedKey::Excerpt(Excerpt::Visits { .. }, ..) => &self.joined_days,
            _ => &self.others,
        }
    }

    /// Drops values until their total size reaches `bytes`. It keeps those that a query still uses, because dropping them would
    /// free nothing.
    fn drop_unused(&self, bytes: usize) {
        let bytes_left = Cell::new(bytes);
        for cache in [&self.joined_days, &self.others] {
            cache.retain(|_, (value, bytes)| {
                let is_kept = bytes_left.get() == 0 || Arc::strong_count(value) > 1;
                if !is_kept {
                    bytes_left.set(bytes_left.get().saturating_sub(*bytes));
                }
                is_kept
            });
        }
    }
}

/// Returns the part of a budget that cached values may fill. The rest lets a query grow without dropping some at each step.
fn used_bytes_target(budget: &MemoryBudget) -> usize {
    budget.bytes_max() / 8 * 7
}

impl ScanCache {
    /// Creates a cache with a limit for decoded hours, and the memory budget of the queries that use it.
    #[must_use]
    pub fn new(hours_bytes_max: usize, query_bytes_max: usize) -> Self {
        let derived = Arc::new(DerivedValues {
            joined_days: weighted_cache(query_bytes_max / 3 * 2),
            others: weighted_cache(query_bytes_max / 3 * 2),
        });
        let (memory, cached) = (MemoryBudget::new(query_bytes_max), Arc::downgrade(&derived));
        let budget = Arc::downgrade(&memory);
        memory.reclaim_with(move || {
            if let Some((cached, budget)) = cached.upgrade().zip(budget.upgrade()) {
                cached.drop_unused(budget.used().saturating_sub(used_bytes_target(&budget)));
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

    /// Returns the size of the days that a scan may join, if it wants to cache `wanted_bytes` in all. A scan that wants
    /// much displaces little, or a period that is larger than the cache would displace each of its days before the next use.
    pub(crate) fn room(&self, wanted_bytes: usize) -> usize {
        let DerivedValues {
            joined_days,
            others,
        } = &*self.derived;
        joined_days.set_capacity(others.capacity().saturating_sub(others.weight()));
        let capacity = joined_days.capacity() as usize;
        let free = (capacity / 100 * 97).saturating_sub(joined_days.weight() as usize);
        let displaced = if wanted_bytes <= capacity / 4 {
            wanted_bytes
        } else {
            capacity / 100
        };
        (free + displaced).min(used_bytes_target(&self.memory).saturating_sub(self.memory.used()))
    }

    /// Returns a value if the cache has it.
    pub(crate) fn get<T: Derived>(&self, key: &(SiteGeneration, DerivedKey)) -> Option<Arc<T>> {
        self.derived.of(&key.1).get(key)?.0.downcast().ok()
    }

    /// Drops the derived data that no query uses, and returns the memory that remains in use.
    #[must_use]
    pub fn release_unused(&self) -> usize {
        self.derived.drop_unused(usize::MAX);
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
            match self
                .derived
                .of(&key.1)
                .get_value_or_guard(key, Some(POLL_INTERVAL))
            {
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
    fn a_query_displaces_joined_days_first_and_only_as_many_as_it_needs() {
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
        let key = |excerpt, day| {
            (
                site,
                DerivedKey::Excerpt(excerpt, day..day + 1, LogIndex(1)),
            )
        };
        let kinds = [
            Excerpt::Sales,
            Excerpt::Visits {
                with_descriptions: false,
            },
        ];
        for (excerpt, day) in kinds
            .into_iter()
            .flat_map(|excerpt| (0..20).map(move |day| (excerpt, day)))
        {
            cache
                .derived(&key(excerpt, day), || Ok(()), || reserve(10_000))
                .unwrap();
        }
        let cached = || {
            kinds.map(|excerpt| {
                (0..20)
                    .filter(|day| cache.get::<Reservation>(&key(excerpt, *day)).is_some())
                    .count()
            })
        };
        // The joined days cannot displace the other values, however many they are.
        assert!(cache.room(usize::MAX) <= 800_000 / 3 * 2 - 400_000);
        let query = reserve(400_000).unwrap();
        assert_eq!((cached(), cache.room(1)), ([20, 20], 0));
        query.grow(50_000).unwrap();
        assert_eq!(cached(), [20, 5]);
        query.grow(150_000).unwrap();
        assert_eq!(cached(), [10, 0]);
    }
}
