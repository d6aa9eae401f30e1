//! The rows of imported daily totals.
//!
//! Each import has its own rows: one for each date and dimension, and an index of them. Overlaps are resolved when a
//! report reads them, so the order of imports does not matter, and removing one uncovers the others.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::{ControlFlow, RangeInclusive},
    sync::Arc,
};

use bytes::Bytes;
use ringtail_proto::{HourStart, RowReader, RowWrite, SiteRow, stored};
use serde::{Deserialize, Serialize};

use super::{Ledger, table::Table};
use crate::{DAY_MS, DailyTotals, Dimension, SiteView, StateError};

/// The number of bits in the id of an import of totals. The other bits of a row's number hold the dimension.
pub const TOTALS_ID_BITS: u32 = 56;
/// The valid dates, in days since 1970-01-01. Day 0 holds the indexes.
const DAYS: RangeInclusive<u32> = 1..=100_000;

/// The rows that have changed since the last checkpoint.
#[derive(Clone, Debug, Default)]
pub(crate) struct ImportedRows {
    indexes: Table<TotalsIndex>,
    tables: Table<Bytes>,
}

/// Lists the tables of one import.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct TotalsIndex {
    product: u32,
    /// A bit for the code of each dimension that has a table on any day.
    dimensions: u32,
    /// The same bits for each day.
    days: BTreeMap<u32, u32>,
}

impl TotalsIndex {
    /// Returns true if the export includes the day and the dimension. Exports omit days without activity.
    fn covers(&self, day: u32, dimension: u32) -> bool {
        has_bit(self.dimensions, dimension)
            && self.days.range(..=day).next().is_some()
            && self.days.range(day..).next().is_some()
    }
}

fn has_bit(bits: u32, position: u32) -> bool {
    bits.checked_shr(position).is_some_and(|bits| bits & 1 == 1)
}

const fn index_row(import: u64) -> SiteRow {
    SiteRow::ImportedTotals(HourStart(0), import)
}

fn table_row(import: u64, day: u32, dimension: u32) -> SiteRow {
    let number = u64::from(dimension) << TOTALS_ID_BITS | import;
    SiteRow::ImportedTotals(HourStart(i64::from(day) * DAY_MS), number)
}

impl ImportedRows {
    /// Stores the tables of a command. An invalid command changes nothing.
    pub(crate) fn add(
        &mut self,
        command: &stored::ImportedTotals,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        let is_valid = |table: &stored::ImportedTable| {
            DAYS.contains(&table.day)
                && table.dimension < u32::BITS
                && DailyTotals::decode(&table.totals).is_ok()
        };
        if command.import >> TOTALS_ID_BITS != 0 || !command.tables.iter().all(is_valid) {
            return Ok(());
        }
        let index = self.indexes.get_mut(index_row(command.import), rows)?;
        index.product = command.product;
        for table in &command.tables {
            index.dimensions |= 1 << table.dimension;
            *index.days.entry(table.day).or_default() |= 1 << table.dimension;
            let row = table_row(command.import, table.day, table.dimension);
            self.tables.set(row, table.totals.clone());
        }
        Ok(())
    }

    /// Removes all rows of an import.
    pub(crate) fn remove(&mut self, import: u64, rows: &dyn RowReader) -> Result<(), StateError> {
        let index = std::mem::take(self.indexes.get_mut(index_row(import), rows)?);
        for (day, dimensions) in index.days {
            for dimension in (0..u32::BITS).filter(|code| has_bit(dimensions, *code)) {
                self.tables
                    .set(table_row(import, day, dimension), Bytes::new());
            }
        }
        Ok(())
    }

    pub(super) fn unsaved_rows(&self) -> usize {
        self.indexes.unsaved_rows() + self.tables.unsaved_rows()
    }

    pub(super) fn writes(&self) -> impl Iterator<Item = RowWrite> {
        self.indexes.writes().chain(self.tables.writes())
    }
}

/// The imported totals in a view of a site. Days are counted from 1970-01-01.
#[derive(Debug, Default)]
pub struct TotalsCatalog {
    ledger: Arc<Ledger>,
    /// The indexes by product and import id.
    indexes: BTreeMap<(u32, u64), TotalsIndex>,
}

impl TotalsCatalog {
    /// Reads the indexes of all imports.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn load(view: &SiteView, rows: &dyn RowReader) -> Result<Self, StateError> {
        let (ledger, mut indexes) = (Arc::clone(&view.ledger), BTreeMap::new());
        let all = (index_row(u64::MIN), index_row(u64::MAX));
        ledger
            .imported
            .indexes
            .for_each(all, rows, &mut |row, index| {
                if let SiteRow::ImportedTotals(_, import) = row
                    && !index.days.is_empty()
                {
                    indexes.insert((index.product, import), index.clone());
                }
                ControlFlow::Continue(())
            })?;
        Ok(Self { ledger, indexes })
    }

    /// Returns true if the site has no imported totals.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.indexes.is_empty()
    }

    /// Returns the first day with totals.
    #[must_use]
    pub fn first_day(&self) -> Option<u32> {
        self.indexes
            .values()
            .filter_map(|index| index.days.keys().next().copied())
            .min()
    }

    /// Returns the days in `first..=last` that have totals.
    #[must_use]
    pub fn days(&self, first: u32, last: u32) -> BTreeSet<u32> {
        let days = self.indexes.values().flat_map(|index| {
            let days = index.days.range(first..).map(|(day, _)| *day);
            days.take_while(|day| *day <= last)
        });
        days.collect()
    }

    /// Returns the totals of a day, merged from the imports of one product, or `None` if no import covers the day and
    /// the dimension.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn totals(
        &self,
        day: u32,
        dimension: Dimension,
        rows: &dyn RowReader,
    ) -> Result<Option<DailyTotals>, StateError> {
        let code = dimension.code();
        let (mut merged, mut chosen_product) = (None, None);
        for (&(product, import), index) in &self.indexes {
            if !index.covers(day, code) {
                continue;
            }
            let merged = merged.get_or_insert_with(DailyTotals::default);
            let has_table = index
                .days
                .get(&day)
                .is_some_and(|bits| has_bit(*bits, code));
            if has_table && *chosen_product.get_or_insert(product) == product {
                let row = table_row(import, day, code);
                let bytes = self.ledger.imported.tables.get(row, rows)?;
                merged.merge(
                    DailyTotals::decode(&bytes)
                        .map_err(|source| StateError::Row { row, source })?,
                );
            }
        }
        Ok(merged)
    }
}
