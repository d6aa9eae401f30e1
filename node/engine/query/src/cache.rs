//! A cache of decoded and merged rollups, shared by all queries on a node.

use std::sync::Arc;

use quick_cache::{Weighter, sync::Cache};
use ringtail_analytics::CellTable;
use ringtail_proto::{SiteId, SiteRow};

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

/// Low enough that the cache has a single shard, because an entry must fit into a shard and a table can be large.
const TABLES_EXPECTED: usize = 32;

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
