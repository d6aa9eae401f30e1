//! Keys of the rows that store a site's state, and the trait through which pure code reads them.

use std::{collections::BTreeMap, ops::ControlFlow};

use bytes::Bytes;

use crate::{HourStart, LogIndex};

/// The key of one row of a site generation. The order of the variants and their fields is the sort order in the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SiteRow {
    /// The log index, settings, import marks and late events. Also holds the whole hot state if that is small.
    Site,
    /// One chunk of the hot state of a big site.
    Hot(u8),
    /// Visit rows and minutes of one local hour.
    Rows(HourStart),
    /// The rollup of one local hour, for all dimensions.
    HourRollup(HourStart),
    /// The rollup of one local day (by its UTC start) and one dimension (by its code).
    DayRollup(HourStart, u32),
    /// The rollup of one local month (by its UTC start) and one dimension (by its code).
    MonthRollup(HourStart, u32),
    /// Ids of the events first accepted in one UTC hour of leader time, as written by the checkpoint at an index.
    Ids(HourStart, LogIndex),
    /// The filter over all ids of one UTC hour of leader time.
    IdFilter(HourStart),
    /// The change record, for archive and mirror, of the batch that advanced the rows to this index. The second number
    /// distinguishes batches with the same index.
    ChangeRecord(LogIndex, u32),
    /// The imported log lines counted in one import period (by its start) for one UTC hour of the log.
    Lines(HourStart, HourStart),
    /// The orders and refunds of one UTC hour.
    Sales(HourStart),
    /// The copies and refunds of one order, by the hash of the order id.
    Order(u64),
    /// The visitors of one user, by the hash of the user id.
    Person(u64),
    /// Imported totals of one date (by its start in UTC). The number distinguishes the rows of a date.
    ImportedTotals(HourStart, u64),
    /// The users of one visitor, by the visitor id.
    Visitor(u64),
    /// The totals of the orders and refunds that one expiry deleted, by the end of their period.
    ExpiredSales(HourStart),
    /// The ids of the events that state a time in one UTC hour, as written by the checkpoint at an index.
    TimedIds(HourStart, LogIndex),
    /// The summaries of expired data, by the visitor id or the hash of the order id.
    Summaries(u64),
    /// The user of an order whose visit is anonymous, by the key of the order's row.
    Buyer(u64),
    /// The record that an order has expired, by the hash of one of its ids.
    ExpiredOrder(u64),
    /// The index of the links of one visitor id or user key. The second number distinguishes the rows of an id.
    LinkIndex(u64, u64),
    /// The exclusions of finished erasures, by the hash of a visitor or user. Row 0 holds the latest time that they cover.
    Exclusions(u64),
}

impl SiteRow {
    /// The key that sorts after all others.
    pub const LAST: Self = Self::Exclusions(u64::MAX);
}

/// An update or deletion of one row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RowWrite {
    /// The key of the row.
    pub row: SiteRow,
    /// The new value, or `None` to delete the row.
    pub value: Option<Bytes>,
}

/// Reads the rows of one site generation from a point-in-time view. Calls block, but only briefly, because they are
/// served by an embedded store or a cache.
pub trait RowReader: Send + Sync {
    /// Returns the value of a row.
    ///
    /// # Errors
    /// Fails if the store cannot be read. A missing row is not an error.
    fn get(&self, row: SiteRow) -> Result<Option<Bytes>, RowReadError>;

    /// Visits the rows `from..=to` in order until `visit` breaks.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    fn range(
        &self,
        from: SiteRow,
        to: SiteRow,
        visit: &mut dyn FnMut(SiteRow, Bytes) -> ControlFlow<()>,
    ) -> Result<(), RowReadError>;

    /// Like [`Self::range`], without the values. Implementations need not load them.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    fn keys(
        &self,
        from: SiteRow,
        to: SiteRow,
        visit: &mut dyn FnMut(SiteRow) -> ControlFlow<()>,
    ) -> Result<(), RowReadError> {
        self.range(from, to, &mut |row, _| visit(row))
    }

    /// Returns true if a row exists, without loading its value.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    fn contains(&self, row: SiteRow) -> Result<bool, RowReadError> {
        Ok(self.first(row, row)?.is_some())
    }

    /// Returns the key of the first row in `from..=to`. Implementations need not load its value.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    fn first(&self, from: SiteRow, to: SiteRow) -> Result<Option<SiteRow>, RowReadError> {
        let mut first = None;
        self.keys(from, to, &mut |row| {
            first = Some(row);
            ControlFlow::Break(())
        })?;
        Ok(first)
    }
}

/// Rows in memory.
impl RowReader for BTreeMap<SiteRow, Bytes> {
    fn get(&self, row: SiteRow) -> Result<Option<Bytes>, RowReadError> {
        Ok(self.get(&row).cloned())
    }

    fn range(
        &self,
        from: SiteRow,
        to: SiteRow,
        visit: &mut dyn FnMut(SiteRow, Bytes) -> ControlFlow<()>,
    ) -> Result<(), RowReadError> {
        for (row, value) in self.range(from..).take_while(|(row, _)| **row <= to) {
            if visit(*row, value.clone()).is_break() {
                break;
            }
        }
        Ok(())
    }
}

/// An error reading rows from the store.
#[derive(Clone, Debug, thiserror::Error)]
pub enum RowReadError {
    /// The store has failed with this message.
    #[error("the checkpoint store cannot be read: {0}")]
    Store(String),
    /// The store is intact, but the file with a row's value cannot be read now.
    #[error("older data is in a sealed file that cannot be read now: {0}")]
    Sealed(String),
}
