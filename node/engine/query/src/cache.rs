//! Caches of decoded rollups, merged rollups and the visits of stored hours, shared by all queries on a node.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use quick_cache::{
    DefaultHashBuilder, OptionsBuilder, Weighter,
    sync::{Cache, DefaultLifecycle, GuardResult},
};
use ringtail_analytics::{CellTable, StateError, block::VisitBlock};
use ringtail_proto::{Generation, SiteId, SiteRow};
use ringtail_scan::{ReadHours, StoredHoursKey};
use xxhash_rust::xxh3::xxh3_64;

use crate::source::SiteInfo;

/// Identifies cells by a hash of their input. Changed content has a different key, so entries are never stale and need
/// no invalidation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum CacheKey {
    Rollup {
        site: SiteId,
        row: SiteRow,
        dimension: u32,
        contents: u64,
    },
    Merged {
        site: SiteId,
        dimension: u32,
        contents: u64,
    },
}

/// Low enough that the cache has a single shard, because an entry must fit into a shard and a table or a multi-hour
/// block can be large.
const TABLES_EXPECTED: usize = 32;

/// Enough for a month of hours for several sites.
const BLOCKS_EXPECTED: usize = 10_000;

/// The size of a shard of the row cache. An hour of a large site must fit into one.
const ROW_SHARD_BYTES: u64 = 8 << 20;

/// The memory of a cache entry apart from its value. It is significant for small sites.
const ENTRY_BYTES: usize = 128;

/// Returns the weight of a cache entry whose value takes `value_bytes`.
pub(crate) const fn entry_weight(value_bytes: usize) -> u64 {
    (ENTRY_BYTES + value_bytes) as u64
}

/// A cache of recently used cell tables, limited in bytes.
pub(crate) struct TableCache {
    tables: Cache<CacheKey, Arc<CellTable>, MemoryWeighter>,
}

#[derive(Clone)]
struct MemoryWeighter;

impl Weighter<CacheKey, Arc<CellTable>> for MemoryWeighter {
    fn weight(&self, _: &CacheKey, table: &Arc<CellTable>) -> u64 {
        entry_weight(table.memory_bytes())
    }
}

impl TableCache {
    pub(crate) fn new(bytes_max: u64) -> Self {
        Self {
            tables: Cache::with_weighter(TABLES_EXPECTED, bytes_max, MemoryWeighter),
        }
    }

    pub(crate) fn get(&self, key: &CacheKey) -> Option<Arc<CellTable>> {
        self.tables.get(key)
    }

    pub(crate) fn insert(&self, key: CacheKey, table: &Arc<CellTable>) {
        self.tables.insert(key, Arc::clone(table));
    }
}

/// Caches the visits of stored hours, both per row and joined across many rows. Each of the two caches has its own byte
/// limit.
pub(crate) struct BlockCache {
    rows: Cache<(SiteId, SiteRow, u64), Arc<VisitBlock>, BlockWeighter>,
    joined: Cache<JoinedKey, Option<Arc<VisitBlock>>, BlockWeighter>,
    /// The size limit for one joined range. A dashboard may query several ranges.
    joined_bytes_max: usize,
}

/// Either marks a range of hours as requested once, or identifies its joined block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum JoinedKey {
    Requested(SiteId, Generation, StoredHoursKey),
    Joined(SiteId, Generation, StoredHoursKey),
}

#[derive(Clone)]
struct BlockWeighter;

impl Weighter<(SiteId, SiteRow, u64), Arc<VisitBlock>> for BlockWeighter {
    fn weight(&self, _: &(SiteId, SiteRow, u64), block: &Arc<VisitBlock>) -> u64 {
        entry_weight(block.memory_bytes())
    }
}

impl Weighter<JoinedKey, Option<Arc<VisitBlock>>> for BlockWeighter {
    fn weight(&self, _: &JoinedKey, block: &Option<Arc<VisitBlock>>) -> u64 {
        entry_weight(block.as_ref().map_or(0, |block| block.memory_bytes()))
    }
}

impl BlockCache {
    pub(crate) fn new(bytes_max: u64) -> Self {
        let options = OptionsBuilder::new()
            .estimated_items_capacity(BLOCKS_EXPECTED)
            .weight_capacity(bytes_max)
            .shards(1 << (bytes_max / ROW_SHARD_BYTES).max(1).ilog2())
            .build()
            .expect("both required options are set");
        let (hasher, lifecycle) = (DefaultHashBuilder::default(), DefaultLifecycle::default());
        Self {
            rows: Cache::with_options(options, BlockWeighter, hasher, lifecycle),
            joined: Cache::with_weighter(TABLES_EXPECTED, bytes_max, BlockWeighter),
            joined_bytes_max: (bytes_max / 4) as usize,
        }
    }
}

/// The view of the block cache for one site.
pub(crate) struct SiteBlocks<'a> {
    pub(crate) site: &'a SiteInfo,
    pub(crate) cache: &'a BlockCache,
}

impl ReadHours for SiteBlocks<'_> {
    /// Returns the visits of a row, cached by the hash of its content.
    fn row(&self, row: SiteRow, bytes: &Bytes) -> Result<Arc<VisitBlock>, StateError> {
        let key = (self.site.id, row, xxh3_64(bytes));
        self.cache
            .rows
            .get_or_insert_with(&key, || decode_row(row, bytes))
    }

    /// Joins the hours only on the second request, because a single query is faster without the join.
    fn joined(
        &self,
        hours: StoredHoursKey,
        join: &mut dyn FnMut() -> Result<Option<Arc<VisitBlock>>, StateError>,
    ) -> Result<Option<Arc<VisitBlock>>, StateError> {
        let (site, generation) = (self.site.id, self.site.generation);
        let (cache, key) = (
            &self.cache.joined,
            JoinedKey::Joined(site, generation, hours),
        );
        if let Some(cached) = cache.get(&key) {
            return Ok(cached);
        }
        let requested_key = JoinedKey::Requested(site, generation, hours);
        if cache.get(&requested_key).is_none() {
            cache.insert(requested_key, None);
            return Ok(None);
        }
        let guard = match cache.get_value_or_guard(&key, Some(Duration::ZERO)) {
            GuardResult::Value(cached) => return Ok(cached),
            GuardResult::Guard(guard) => guard,
            // Another thread is joining the hours. Running the query without the join is faster than waiting.
            GuardResult::Timeout => return Ok(None),
        };
        let bytes_max = self.cache.joined_bytes_max;
        let joined = join()?.filter(|block| block.memory_bytes() <= bytes_max);
        // If the cache does not retain the block, it is joined again later.
        let _ = guard.insert(joined.clone());
        Ok(joined)
    }
}

/// Returns the visits of a row without caching them.
pub(crate) fn decode_row(row: SiteRow, bytes: &Bytes) -> Result<Arc<VisitBlock>, StateError> {
    VisitBlock::decode(bytes)
        .map(Arc::new)
        .map_err(|source| StateError::Row { row, source })
}
