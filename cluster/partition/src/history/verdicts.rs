//! Reads the verdicts of a log range from the change records, and prefetches those of the following ranges.

use ringtail_proto::LogIndex;
use ringtail_runtime::spawn_blocking;

use crate::{
    error::PartitionError,
    partition::Partition,
    rows::notes::noted,
    state::verdict_book::{VerdictBook, Verdicts},
};

/// Seals that are read ahead for.
const SEALS_AHEAD: u64 = 15;

impl Partition {
    /// What notes tell of entries up to `settled`, and of some behind them for the next seals.
    pub(crate) async fn verdicts_of(
        &self,
        first: LogIndex,
        last: LogIndex,
        settled: LogIndex,
    ) -> Result<Verdicts, PartitionError> {
        let known = self
            .verdict_book
            .lock()
            .as_ref()
            .and_then(|book| book.of(first, last));
        if let Some(known) = known {
            return Ok(known);
        }
        let entries = last.0.saturating_sub(first.0) + 1;
        let ahead = last.0.saturating_add(entries.saturating_mul(SEALS_AHEAD));
        let through = LogIndex(ahead).min(settled).max(last);
        let rows = self.rows().snapshot();
        let read = spawn_blocking(move || noted(&*rows, first, through)).await;
        let read = read.map_err(|_| PartitionError::Stopping(self.group))??;
        let book = VerdictBook {
            first,
            last: through,
            verdicts: read.verdicts,
        };
        let known = book.of(first, last).unwrap_or_default();
        // Nothing is read ahead for who has caught up.
        *self.verdict_book.lock() = (through > last).then_some(book);
        Ok(known)
    }
}
