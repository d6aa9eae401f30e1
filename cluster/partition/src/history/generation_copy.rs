//! The start of a generation from the rows of another one.

use std::{collections::BTreeMap, ops::ControlFlow};

use bytes::Bytes;
use ringtail_checkpoint::{GroupBatch, SiteReader};
use ringtail_proto::{HourStart, RowReadError, RowReader as _, RowWrite, SiteGeneration, SiteRow};

/// The size at which a batch of copied rows is committed.
const BATCH_BYTES_MAX: usize = 4 << 20;
const LAST_ROW: SiteRow = SiteRow::Lines(HourStart(i64::MAX), HourStart(i64::MAX));

/// The rows of a new generation, as changes to those of another generation.
pub struct DerivedRows {
    /// The rows that are copied.
    pub base: SiteReader,
    /// The rows that differ, including the site row. A row without a value is not copied.
    pub changes: BTreeMap<SiteRow, Option<Bytes>>,
}

/// The progress of writing [`DerivedRows`]. The site row comes last, so an interrupted copy has none.
pub(crate) struct RowCopy {
    rows: DerivedRows,
    site: SiteGeneration,
    /// The next row of the base generation to copy.
    next: Option<SiteRow>,
}

impl RowCopy {
    pub(crate) const fn new(rows: DerivedRows, site: SiteGeneration) -> Self {
        Self {
            rows,
            site,
            next: Some(SiteRow::Site),
        }
    }

    /// Returns true if all batches have been returned.
    pub(crate) fn is_finished(&self) -> bool {
        self.next.is_none() && self.rows.changes.is_empty()
    }

    /// Returns the next batch to commit.
    pub(crate) fn next_batch(&mut self) -> Result<GroupBatch, RowReadError> {
        let (mut batch, mut bytes) = (GroupBatch::new(), 0);
        if let Some(first) = self.next.take() {
            self.rows.base.range(first, LAST_ROW, &mut |row, value| {
                if bytes >= BATCH_BYTES_MAX {
                    self.next = Some(row);
                    return ControlFlow::Break(());
                }
                let is_record = matches!(row, SiteRow::ChangeRecord(..));
                if !is_record && !self.rows.changes.contains_key(&row) {
                    bytes += value.len();
                    let value = Some(value);
                    batch.write(self.site, RowWrite { row, value });
                }
                ControlFlow::Continue(())
            })?;
            return Ok(batch);
        }
        while bytes < BATCH_BYTES_MAX
            && let Some((row, value)) = self.rows.changes.pop_last()
        {
            bytes += value.as_ref().map_or(0, Bytes::len);
            batch.write(self.site, RowWrite { row, value });
        }
        Ok(batch)
    }
}
