//! Batches of entries that are replayed from the archive.

use ringtail_archive::ReplayItem;
use ringtail_proto::stored::site_command::Change;

use crate::site_history::ArchivedSlice;

/// The approximate memory that an applied event needs.
const EVENT_BYTES: usize = 100;
/// The approximate memory that the rows of exclusions need for each byte of their command.
const EXCLUSION_GROWTH: usize = 12;

/// A batch of whole entries that are applied together.
#[derive(Default)]
pub(crate) struct ReplayBatch {
    pub(crate) slices: Vec<ArchivedSlice>,
    pub(crate) events: usize,
    /// The size of the rows that commands add.
    row_bytes: usize,
}

impl ReplayBatch {
    /// Returns the memory that the batch needs until the next checkpoint, as a number of events.
    pub(crate) const fn weight(&self) -> usize {
        self.events + self.row_bytes / EVENT_BYTES
    }

    /// Returns true if `item` starts a new entry and the batch is already full.
    pub(crate) fn is_full_before(&self, item: &ReplayItem, weight_max: usize) -> bool {
        let last = self.slices.last();
        let is_next =
            last.is_some_and(|ArchivedSlice(last)| last.entry().index != item.entry().index);
        is_next && self.weight() >= weight_max
    }

    pub(crate) fn add(&mut self, item: ReplayItem) {
        match &item {
            ReplayItem::Events(slice) => self.events += slice.codes.len(),
            ReplayItem::Command { command, .. } => {
                if let Some(Change::Expiry(expiry)) = &command.change {
                    let bytes = expiry.totals.iter().map(|totals| totals.rollup.len());
                    self.row_bytes += bytes.sum::<usize>();
                }
                if let Some(Change::StoreExclusions(rules)) = &command.change {
                    self.row_bytes += rules.len() * EXCLUSION_GROWTH;
                }
                if let Some(Change::ImportedTotals(imported)) = &command.change {
                    let bytes = imported.tables.iter().map(|table| table.totals.len());
                    self.row_bytes += bytes.sum::<usize>();
                }
            }
        }
        self.slices.push(ArchivedSlice(item));
    }
}
