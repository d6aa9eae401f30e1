//! A cache of scan results, for queries that are repeated before the data changes, and for those that need the same counts.

use std::sync::Arc;

use quick_cache::{Weighter, sync::Cache};
use ringtail_scan::{ScanResult, ScanRow};

use crate::{cache::entry_weight, count::SpanResult, count_visits::ScanOutcome, error::QueryError};

/// Enough for the panels of several dashboards.
const RESULTS_EXPECTED: usize = 1_000;
/// The counts of a scan with more rows are not cached.
const COUNTS_ROWS_MAX: usize = 1_000;

/// Scan results, keyed by the query and the version of the data.
pub(crate) struct ResultCache {
    results: Cache<String, Cached, MemoryWeighter>,
}

#[derive(Clone)]
enum Cached {
    Span(Arc<SpanResult>),
    /// The events, page views, visits and visitors of a scan. Other reports need them as the denominators of rates.
    Counts(Arc<ScanResult>),
}

#[derive(Clone)]
struct MemoryWeighter;

impl Weighter<String, Cached> for MemoryWeighter {
    fn weight(&self, key: &String, result: &Cached) -> u64 {
        let row_bytes = |row: &ScanRow| {
            size_of_val(row)
                + row
                    .values
                    .iter()
                    .flatten()
                    .map(|it| size_of_val(it) + it.len())
                    .sum::<usize>()
        };
        entry_weight(
            key.len()
                + match result {
                    Cached::Span(result) => result.memory_bytes(),
                    Cached::Counts(result) => result.rows.iter().map(row_bytes).sum(),
                },
        )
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
        if let Some(Cached::Span(cached)) = self.results.get(&key) {
            return Ok(ScanOutcome::Counted(cached));
        }
        let result = count()?;
        if let ScanOutcome::Counted(result) = &result {
            self.results.insert(key, Cached::Span(Arc::clone(result)));
        }
        Ok(result)
    }

    pub(crate) fn counts(&self, key: &str) -> Option<ScanResult> {
        match self.results.get(key)? {
            Cached::Counts(result) => Some(result.rows_with_events()),
            Cached::Span(_) => None,
        }
    }

    pub(crate) fn insert_counts(&self, key: String, result: &ScanResult) {
        if result.rows.len() <= COUNTS_ROWS_MAX {
            self.results
                .insert(key, Cached::Counts(Arc::new(result.rows_with_events())));
        }
    }
}
