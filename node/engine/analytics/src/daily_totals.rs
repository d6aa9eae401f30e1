//! The totals of one date and dimension that were imported from another product.

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    ops::{Index, IndexMut},
};

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{
    ROLLUP_VALUES_MAX, RowError,
    rows::{
        error::damaged,
        framing::{pack_plain, strip_version},
    },
};

const VERSION: u8 = 1;
/// The maximum total length of a table's values. It bounds the size of a log entry.
const TEXT_BYTES_MAX: usize = 512 << 10;

/// The totals of one date by the values of one dimension. The site's own totals have the empty value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DailyTotals {
    /// The columns that the export has. All others are zero.
    pub columns: BTreeMap<TotalsColumn, TotalsAccuracy>,
    /// The row of each value. `None` is the sum of the values beyond the limits.
    pub rows: BTreeMap<Option<String>, TotalsRow>,
}

/// A quantity in imported totals. The order is part of the stored format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum TotalsColumn {
    /// The number of visitors.
    Visitors,
    /// The number of visits.
    Visits,
    /// The number of page views.
    Pageviews,
    /// The number of events.
    Events,
    /// The number of engaged visits.
    EngagedVisits,
    /// The bounces among the sampled visits.
    Bounces,
    /// The duration of the sampled visits.
    DurationMs,
    /// The page views of the sampled visits.
    VisitPageviews,
    /// The scroll depths of the sampled visits, in percent.
    ScrollDepth,
    /// The time that the sampled visits spent on a page.
    TimeOnPageMs,
}

/// How a column was obtained, from worst to best. The order is part of the stored format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum TotalsAccuracy {
    /// It was summed over other dimensions, so a visitor may count several times.
    Summed,
    /// It was computed from a rounded rate or mean.
    Rounded,
    /// The export states it.
    Stated,
}

/// A count, or the numerator and denominator of a mean.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    /// The count or numerator.
    pub sum: u64,
    /// The denominator, or 0 for a count.
    pub samples: u64,
}

/// A tally for each [`TotalsColumn`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TotalsRow([Tally; TotalsColumn::TimeOnPageMs as usize + 1]);

impl TotalsRow {
    /// Adds another row.
    pub fn add(&mut self, other: &Self) {
        self.combine(other, u64::saturating_add);
    }

    /// Subtracts another row, stopping at zero.
    pub fn subtract(&mut self, other: &Self) {
        self.combine(other, u64::saturating_sub);
    }

    /// Returns true if all tallies are zero.
    #[must_use]
    pub fn is_zero(&self) -> bool {
        *self == Self::default()
    }

    fn combine(&mut self, other: &Self, operation: impl Fn(u64, u64) -> u64) {
        for (own, other) in self.0.iter_mut().zip(&other.0) {
            own.sum = operation(own.sum, other.sum);
            own.samples = operation(own.samples, other.samples);
        }
    }
}

impl Index<TotalsColumn> for TotalsRow {
    type Output = Tally;

    fn index(&self, column: TotalsColumn) -> &Tally {
        self.0
            .get(column as usize)
            .expect("each column has a tally")
    }
}

impl IndexMut<TotalsColumn> for TotalsRow {
    fn index_mut(&mut self, column: TotalsColumn) -> &mut Tally {
        self.0
            .get_mut(column as usize)
            .expect("each column has a tally")
    }
}

impl DailyTotals {
    /// Merges another export of the same date and dimension. Nothing is added: each column comes whole from the table
    /// that ranks higher for it.
    pub fn merge(&mut self, other: Self) {
        if self.columns.is_empty() {
            *self = other;
            return;
        }
        for (&column, &accuracy) in &other.columns {
            if other.rank(column) <= self.rank(column) {
                continue;
            }
            self.columns.insert(column, accuracy);
            for row in self.rows.values_mut() {
                row[column] = Tally::default();
            }
            for (value, row) in &other.rows {
                self.rows.entry(value.clone()).or_default()[column] = row[column];
            }
        }
        self.rows.retain(|_, row| !row.is_zero());
    }

    /// Ranks a column. The larger one wins, because an export that was made during the day is incomplete.
    fn rank(&self, column: TotalsColumn) -> Option<impl Ord + use<>> {
        let accuracy = *self.columns.get(&column)?;
        let Tally { sum, samples } = self.total()[column];
        Some((accuracy != TotalsAccuracy::Summed, samples, accuracy, sum))
    }

    /// Returns the sum of all rows.
    #[must_use]
    pub fn total(&self) -> TotalsRow {
        let mut total = TotalsRow::default();
        self.rows.values().for_each(|row| total.add(row));
        total
    }

    /// Sums the smallest rows into the remainder until the table is within its limits.
    pub fn truncate(&mut self) {
        let mut rows: Vec<_> = std::mem::take(&mut self.rows).into_iter().collect();
        rows.sort_by_key(|(_, row)| Reverse(row.0.map(|tally| tally.sum)));
        let mut bytes = 0;
        for (position, (value, row)) in rows.into_iter().enumerate() {
            bytes += value.as_ref().map_or(0, String::len);
            let value = value.filter(|_| position < ROLLUP_VALUES_MAX && bytes <= TEXT_BYTES_MAX);
            self.rows.entry(value).or_default().add(&row);
        }
    }

    /// Encodes the table as a version byte and postcard.
    #[must_use]
    pub fn encode(&self) -> Bytes {
        [vec![VERSION], pack_plain(self)].concat().into()
    }

    /// Decodes the output of [`Self::encode`].
    ///
    /// # Errors
    ///
    /// Fails if the bytes are damaged or were written by a newer version.
    pub fn decode(bytes: &[u8]) -> Result<Self, RowError> {
        postcard::from_bytes(strip_version(bytes, VERSION..=VERSION)?).map_err(damaged)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_format_is_stable() {
        let mut row = TotalsRow::default();
        row[TotalsColumn::Bounces] = Tally { sum: 3, samples: 7 };
        let totals = DailyTotals {
            columns: [(TotalsColumn::Bounces, TotalsAccuracy::Stated)].into(),
            rows: [(Some("/".to_owned()), row)].into(),
        };
        let bytes = [&[1, 1, 5, 2, 1, 1, 1, b'/'][..], &[0; 10], &[3, 7], &[0; 8]].concat();
        assert_eq!(totals.encode(), bytes);
        assert_eq!(DailyTotals::decode(&bytes).unwrap(), totals);
        assert!(matches!(
            DailyTotals::decode(&[2]),
            Err(RowError::Newer { .. })
        ));
    }

    #[test]
    fn truncation_keeps_the_largest_rows_and_the_total() {
        for (width, kept) in [(4, ROLLUP_VALUES_MAX), (1 << 10, 512)] {
            let mut totals = DailyTotals::default();
            for visits in 1..=1_500 {
                let row = totals.rows.entry(Some(format!("{visits:width$}")));
                row.or_default()[TotalsColumn::Visits].sum = visits;
            }
            let total = totals.total();
            totals.truncate();
            assert_eq!((totals.rows.len(), totals.total()), (kept + 1, total));
            assert!(totals.rows.contains_key(&Some(format!("{:width$}", 1_500))));
        }
    }
}
