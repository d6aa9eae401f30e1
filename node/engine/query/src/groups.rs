//! The denominators of the group conversion rate.

use std::collections::HashMap;

use ringtail_analytics::CellTable;

use crate::{count::RowValue, metric::VisitorCount};

/// The visitors who could have converted, by time bucket and by the values of the dimensions that form a group.
#[derive(Clone, Debug, Default)]
pub(crate) struct GroupVisitors {
    /// For each non-time dimension, whether it forms groups. The other dimensions describe the conversion.
    pub(crate) is_grouping: Vec<bool>,
    pub(crate) visitors: HashMap<(usize, Vec<RowValue>), u64>,
    /// The largest relative standard error of those numbers.
    pub(crate) error: f64,
}

impl GroupVisitors {
    /// Estimates the visitors of a single bucket from its cells.
    pub(crate) fn from_table(table: &CellTable, is_grouping: Vec<bool>) -> Self {
        let mut groups = Self {
            is_grouping,
            ..Self::default()
        };
        for (value, cell) in table.cells() {
            let visitors = VisitorCount::from_cell(cell, None, false);
            groups
                .visitors
                .insert((0, vec![RowValue::Text(value.clone())]), visitors.count);
            groups.error = groups.error.max(visitors.error);
        }
        groups
    }

    /// Returns the visitors in the group of a row.
    pub(crate) fn get(&self, bucket: usize, values: &[RowValue]) -> VisitorCount {
        let values = values.iter().zip(&self.is_grouping);
        let values = values.filter(|(_, is_grouping)| **is_grouping);
        let key = (bucket, values.map(|(value, _)| value.clone()).collect());
        VisitorCount {
            count: self.visitors.get(&key).copied().unwrap_or_default(),
            error: self.error,
        }
    }

    /// Returns the approximate memory usage in bytes.
    pub(crate) fn memory_bytes(&self) -> usize {
        let value_bytes = |value: &RowValue| match value {
            RowValue::Text(text) => size_of::<RowValue>() + text.len(),
            RowValue::Remainder => size_of::<RowValue>(),
        };
        let values = self.visitors.keys().flat_map(|(_, values)| values);
        self.visitors.capacity() * size_of::<(usize, Vec<RowValue>, u64)>()
            + values.map(value_bytes).sum::<usize>()
    }
}
