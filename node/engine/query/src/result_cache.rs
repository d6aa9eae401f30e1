//! A cache of scan results, for queries that are repeated before the data changes.

use std::sync::Arc;

use quick_cache::{Weighter, sync::Cache};

use crate::{cache::entry_weight, count::SpanResult, count_visits::ScanOutcome, error::QueryError};

/// Enough for the panels of several dashboards.
const RESULTS_EXPECTED: usize = 1_000;

/// Scan results, keyed by the query and the version of the data.
pub(crate) struct ResultCache {
    results: Cache<String, Arc<SpanResult>, MemoryWeighter>,
}

#[derive(Clone)]
struct MemoryWeighter;

impl Weighter<String, Arc<SpanResult>> for MemoryWeighter {
    fn weight(&self, key: &String, result: &Arc<SpanResult>) -> u64 {
        entry_weight(key.len() + result.memory_bytes())
    }
}

impl ResultCache {
    pub(crate) fn new(bytes_max: u64) -> Self {
        Self {
            results: Cache::with_weighter(RESULTS_EXPECTED, bytes_max, MemoryWeighter),
        }
    }

    /// Returns the cached result or calls `count`. Only successful results are cached, because a rejected query may
    /// succeed later.
    pub(crate) fn get_or_count(
        &self,
        key: String,
        count: impl FnOnce() -> Result<ScanOutcome, QueryError>,
    ) -> Result<ScanOutcome, QueryError> {
        if let Some(cached) = self.results.get(&key) {
            return Ok(ScanOutcome::Counted(cached));
        }
        let result = count()?;
        if let ScanOutcome::Counted(result) = &result {
            self.results.insert(key, Arc::clone(result));
        }
        Ok(result)
    }
}
