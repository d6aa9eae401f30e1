//! Decoded pages, merges of them, and visits of stored hours, shared by all queries of a node.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use quick_cache::{
    Weighter,
    sync::{Cache, GuardResult},
};
use ringtail_analytics::{CellTable, ReadHours, StateError, StoredHoursKey, VisitBlock};
use ringtail_proto::{Generation, SiteId, SiteRow};
use xxhash_rust::xxh3::xxh3_64;

use crate::source::SiteInfo;

/// Names cells by what they were computed from: content that changes has another name, so that nothing is ever stale
/// and nothing has to be removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum CacheKey {
    Page {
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

/// So few that the cache is of one part: a table, or a block of many hours, may be as large as a part.
const TABLES_EXPECTED: usize = 32;

/// The hours of a month, some sites long.
const BLOCKS_EXPECTED: usize = 10_000;

/// Holds the tables used last, up to a number of bytes.
pub(crate) struct TableCache {
    tables: Cache<CacheKey, Arc<CellTable>, MemoryBytes>,
}

#[derive(Clone)]
struct MemoryBytes;

impl Weighter<CacheKey, Arc<CellTable>> for MemoryBytes {
    fn weight(&self, _: &CacheKey, table: &Arc<CellTable>) -> u64 {
        // What weighs nothing would stay for ever.
        table.memory_bytes().max(1) as u64
    }
}

impl TableCache {
    pub(crate) fn new(bytes_max: u64) -> Self {
        Self {
            tables: Cache::with_weighter(TABLES_EXPECTED, bytes_max, MemoryBytes),
        }
    }

    pub(crate) fn get(&self, key: &CacheKey) -> Option<Arc<CellTable>> {
        self.tables.get(key)
    }

    pub(crate) fn insert(&self, key: CacheKey, table: &Arc<CellTable>) {
        self.tables.insert(key, Arc::clone(table));
    }
}

/// Visits of stored hours: of each row, and of many together. Each of the two holds up to a number of bytes.
pub(crate) struct BlockCache {
    rows: Cache<(SiteId, SiteRow, u64), Arc<VisitBlock>, BlockBytes>,
    joined: Cache<JoinedKey, Option<Arc<VisitBlock>>, BlockBytes>,
    /// Those of one range: a dashboard may look at several.
    joined_bytes_max: usize,
}

/// Hours that somebody has asked about, and what they are together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum JoinedKey {
    Asked(SiteId, Generation, StoredHoursKey),
    Joined(SiteId, Generation, StoredHoursKey),
}

#[derive(Clone)]
struct BlockBytes;

impl Weighter<(SiteId, SiteRow, u64), Arc<VisitBlock>> for BlockBytes {
    fn weight(&self, _: &(SiteId, SiteRow, u64), block: &Arc<VisitBlock>) -> u64 {
        block.memory_bytes().max(1) as u64
    }
}

impl Weighter<JoinedKey, Option<Arc<VisitBlock>>> for BlockBytes {
    fn weight(&self, key: &JoinedKey, block: &Option<Arc<VisitBlock>>) -> u64 {
        let bytes = block.as_ref().map_or(0, |block| block.memory_bytes());
        (size_of_val(key) + bytes) as u64
    }
}

impl BlockCache {
    pub(crate) fn new(bytes_max: u64) -> Self {
        Self {
            rows: Cache::with_weighter(BLOCKS_EXPECTED, bytes_max, BlockBytes),
            joined: Cache::with_weighter(TABLES_EXPECTED, bytes_max, BlockBytes),
            joined_bytes_max: (bytes_max / 4) as usize,
        }
    }
}

/// The cache as a site sees it.
pub(crate) struct SiteBlocks<'a> {
    pub(crate) site: &'a SiteInfo,
    pub(crate) cache: &'a BlockCache,
}

impl ReadHours for SiteBlocks<'_> {
    /// The visits of a row, named by its content.
    fn row(&self, row: SiteRow, bytes: &Bytes) -> Result<Arc<VisitBlock>, StateError> {
        let key = (self.site.id, row, xxh3_64(bytes));
        self.cache.rows.get_or_insert_with(&key, || {
            let block = VisitBlock::decode(bytes);
            let block = block.map_err(|source| StateError::Row { row, source })?;
            Ok(Arc::new(block))
        })
    }

    /// Joins them for the second question: a single one is answered sooner without that.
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
        if let Some(known) = cache.get(&key) {
            return Ok(known);
        }
        let asked = JoinedKey::Asked(site, generation, hours);
        if cache.get(&asked).is_none() {
            cache.insert(asked, None);
            return Ok(None);
        }
        let guard = match cache.get_value_or_guard(&key, Some(Duration::ZERO)) {
            GuardResult::Value(known) => return Ok(known),
            GuardResult::Guard(guard) => guard,
            // Somebody else is joining them, which takes longer than to answer without that.
            GuardResult::Timeout => return Ok(None),
        };
        let bytes_max = self.cache.joined_bytes_max;
        let joined = join()?.filter(|block| block.memory_bytes() <= bytes_max);
        // What the cache does not keep is joined again.
        let _ = guard.insert(joined.clone());
        Ok(joined)
    }
}
