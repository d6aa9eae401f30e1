//! The cells of one dimension over one span of time.

use hashbrown::HashMap;
use ringtail_proto::Text;

use super::{sums::Cell, uniques::Precision};
use crate::Dimension;

/// The maximum number of values that a rollup keeps per dimension. The others are merged into its remainder.
pub const ROLLUP_VALUES_MAX: usize = 1_000;

/// The cells of one dimension, sorted by value, plus a remainder for the values that exceeded a limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CellTable {
    /// Sorted by the bytes of the value, without duplicates. The empty value means "none".
    cells: Vec<(Text, Cell)>,
    remainder: Option<Remainder>,
    precision: Precision,
}

/// The combined values that exceeded a limit. They are counted and shown, never dropped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remainder {
    /// An upper bound on the number of values. A value that overflowed in several hours counts once for each.
    pub values: u64,
    /// Their sums and visitors.
    pub cell: Cell,
}

impl CellTable {
    /// Creates an empty table with the precision of the dimension.
    #[must_use]
    pub const fn new(dimension: Dimension) -> Self {
        Self {
            cells: Vec::new(),
            remainder: None,
            precision: Self::precision_of(dimension),
        }
    }

    /// Returns the sketch precision of a dimension. Totals are counted more precisely than values.
    #[must_use]
    pub const fn precision_of(dimension: Dimension) -> Precision {
        match dimension {
            Dimension::Total => Precision::Total,
            _ => Precision::Value,
        }
    }

    /// Creates a table from cells in any order. Each value may occur only once.
    pub(super) fn from_cells(
        mut cells: Vec<(Text, Cell)>,
        remainder: Option<Remainder>,
        precision: Precision,
    ) -> Self {
        cells.sort_unstable_by(|left, right| left.0.cmp(&right.0));
        Self {
            cells,
            remainder,
            precision,
        }
    }

    /// Returns the cells, sorted by value.
    #[must_use]
    pub fn cells(&self) -> &[(Text, Cell)] {
        &self.cells
    }

    /// Returns the combined values that exceeded a limit.
    #[must_use]
    pub const fn remainder(&self) -> Option<&Remainder> {
        self.remainder.as_ref()
    }

    /// Returns the precision of the table's visitor sets.
    #[must_use]
    pub const fn precision(&self) -> Precision {
        self.precision
    }

    /// Returns whether the table has neither cells nor a remainder.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.cells.is_empty() && self.remainder.is_none()
    }

    /// Returns the cell of a value.
    #[must_use]
    pub fn get(&self, value: &str) -> Option<&Cell> {
        let index = self
            .cells
            .binary_search_by(|(existing, _)| existing.as_bytes().cmp(value.as_bytes()))
            .ok()?;
        self.cells.get(index).map(|(_, cell)| cell)
    }

    /// Returns whether any revenue sum has an event count, which version 1 rollups cannot store.
    pub(super) fn has_revenue_counts(&self) -> bool {
        let cells = self.cells.iter().map(|(_, cell)| cell);
        let remainder = self.remainder.iter().map(|remainder| &remainder.cell);
        cells
            .chain(remainder)
            .any(|cell| cell.revenue.iter().any(|sum| sum.events > 0))
    }

    /// Replaces the hashes of all visitors with ones under `key`, which leaves the counts unchanged.
    pub(super) fn rekey_visitors(&mut self, key: &[u8; 32]) {
        let cells = self.cells.iter_mut().map(|(_, cell)| cell);
        let remainder = self.remainder.iter_mut().map(|rest| &mut rest.cell);
        for cell in cells.chain(remainder) {
            cell.visitors.rekey(key);
        }
    }

    /// Returns the approximate memory usage in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        let cells = self.cells.iter().map(|(value, cell)| {
            size_of::<(Text, Cell)>() + value.len() + cell.visitors.heap_bytes()
        });
        size_of::<Self>() + cells.sum::<usize>()
    }

    /// Merges all cells and the remainder into one cell. If an event can have several values or none in this dimension,
    /// the result differs from the site's total, which [`Dimension::Total`] holds.
    #[must_use]
    pub fn sum(&self) -> Cell {
        let mut sum = Cell::new(self.precision);
        for (_, cell) in &self.cells {
            sum.merge(cell);
        }
        if let Some(remainder) = &self.remainder {
            sum.merge(&remainder.cell);
        }
        sum
    }

    /// Returns an upper bound on the events that one value has lost to the remainder, if this table was merged from tables that were
    /// truncated at `levels` levels, such as hours and days.
    ///
    /// A table drops a value only if [`ROLLUP_VALUES_MAX`] others have at least as many events. All but `k` of those are outside the `k`
    /// largest values of this table, so the events outside these limit the loss at each level.
    #[must_use]
    pub fn missing_events_max(&self, levels: u64) -> u64 {
        let Some(remainder) = self.remainder.as_ref().map(|it| it.cell.events) else {
            return 0;
        };
        // No table was truncated, so the remainder comes from a cap that does not rank the values.
        if self.cells.len() < ROLLUP_VALUES_MAX {
            return remainder;
        }
        let mut counts = Vec::from_iter(self.cells.iter().map(|(_, cell)| cell.events));
        counts.sort_unstable();
        let (mut outside, mut bound) = (remainder + counts.iter().sum::<u64>(), remainder);
        for (count, others) in counts
            .iter()
            .rev()
            .zip((1..=ROLLUP_VALUES_MAX as u64).rev())
        {
            bound = bound.min(outside / others * levels);
            outside -= count;
        }
        bound
    }

    /// Adds a table of the same dimension without truncating. Merging is associative and commutative.
    pub fn merge(&mut self, other: &Self) {
        *self = Self::merge_all(self.precision, [&*self, other]);
    }

    /// Merges tables of one dimension without truncating.
    #[must_use]
    pub fn merge_all<'a>(precision: Precision, tables: impl IntoIterator<Item = &'a Self>) -> Self {
        let mut sum = TableSum::new(precision);
        tables.into_iter().for_each(|table| sum.add(table));
        sum.finish()
    }

    /// Keeps the `values_max` values with the most events, breaking ties by value, and merges the others into the
    /// remainder.
    #[must_use]
    pub fn truncate(mut self, values_max: usize) -> Self {
        if self.cells.len() <= values_max {
            return self;
        }
        self.cells.sort_unstable_by(|left, right| {
            (right.1.events.cmp(&left.1.events)).then_with(|| left.0.cmp(&right.0))
        });
        for (_, cell) in self.cells.drain(values_max..) {
            add_remainder(&mut self.remainder, self.precision, 1, &cell);
        }
        Self::from_cells(self.cells, self.remainder, self.precision)
    }
}

/// The sum of some tables of one dimension. Adding a table takes time in proportion to that table, not to the sum.
pub(super) struct TableSum {
    index_by_value: HashMap<Text, usize>,
    cells: Vec<(Text, Cell)>,
    remainder: Option<Remainder>,
    precision: Precision,
}

impl TableSum {
    pub(super) fn new(precision: Precision) -> Self {
        Self {
            index_by_value: HashMap::new(),
            cells: Vec::new(),
            remainder: None,
            precision,
        }
    }

    pub(super) fn add(&mut self, table: &CellTable) {
        for (value, cell) in &table.cells {
            let index = self.index_by_value.get(value);
            match index.and_then(|index| self.cells.get_mut(*index)) {
                Some((_, existing)) => existing.merge(cell),
                None => {
                    self.index_by_value.insert(value.clone(), self.cells.len());
                    self.cells.push((value.clone(), cell.clone()));
                }
            }
        }
        if let Some(Remainder { values, cell }) = &table.remainder {
            add_remainder(&mut self.remainder, self.precision, *values, cell);
        }
    }

    pub(super) fn finish(self) -> CellTable {
        CellTable::from_cells(self.cells, self.remainder, self.precision)
    }
}

pub(super) fn add_remainder(
    remainder: &mut Option<Remainder>,
    precision: Precision,
    values: u64,
    cell: &Cell,
) {
    let remainder = remainder.get_or_insert_with(|| Remainder {
        values: 0,
        cell: Cell::new(precision),
    });
    remainder.values = remainder.values.saturating_add(values);
    remainder.cell.merge(cell);
}
