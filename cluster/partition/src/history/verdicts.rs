//! Reads the verdicts of a log range from the change records, and prefetches those of the following ranges.

use ringtail_proto::LogIndex;
use ringtail_runtime::spawn_blocking;

use crate::{
    error::PartitionError,
    partition::Partition,
    rows::change_record::recorded_verdicts,
    state::verdict_cache::{VerdictCache, Verdicts},
};

/// The number of archive batches to prefetch.
const PREFETCH_BATCHES: u64 = 15;

impl Partition {
    /// Returns the verdicts of `first..=last` and prefetches those of the next batches, up to `checkpointed`.
    pub(crate) async fn checkpointed_verdicts(
        &self,
        first: LogIndex,
        last: LogIndex,
        checkpointed: LogIndex,
    ) -> Result<Verdicts, PartitionError> {
        let known = self
            .verdict_cache
            .lock()
            .as_ref()
            .and_then(|cache| cache.range(first, last));
        if let Some(known) = known {
            return Ok(known);
        }
        let entries = last.0.saturating_sub(first.0) + 1;
        let ahead = last
            .0
            .saturating_add(entries.saturating_mul(PREFETCH_BATCHES));
        let through = LogIndex(ahead).min(checkpointed).max(last);
        let rows = self.rows().snapshot();
        let read = spawn_blocking(move || recorded_verdicts(&*rows, first, through)).await;
        let read = read.map_err(|_| PartitionError::Stopping(self.group))??;
        let cache = VerdictCache {
            first,
            last: through,
            verdicts: read.verdicts,
        };
        let known = cache.range(first, last).unwrap_or_default();
        // Nothing is cached for a caller that has caught up.
        *self.verdict_cache.lock() = (through > last).then_some(cache);
        Ok(known)
    }
}
