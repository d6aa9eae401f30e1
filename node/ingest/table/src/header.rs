//! The header row.

use crate::Row;

/// The column names of a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Header {
    /// The names as they are written.
    pub names: Vec<String>,
    /// The [`column_key`] of each name.
    pub keys: Vec<String>,
    /// The byte that separates cells.
    pub delimiter: u8,
    /// The line number, starting at 1.
    pub line: u64,
}

impl Header {
    /// Creates a header from its names.
    #[must_use]
    pub fn new(names: Vec<String>, delimiter: u8, line: u64) -> Self {
        let keys = names.iter().map(|name| column_key(name)).collect();
        Self {
            names,
            keys,
            delimiter,
            line,
        }
    }

    /// Returns the position of the first of `keys` that the table has.
    #[must_use]
    pub fn column(&self, keys: &[&str]) -> Option<usize> {
        let position = |key: &&str| self.keys.iter().position(|it| it == key);
        keys.iter().find_map(position)
    }

    /// Returns true if the row repeats the header, as in concatenated files.
    pub(crate) fn is_repeated_by(&self, row: &Row) -> bool {
        let mut names = self.names.iter().enumerate();
        names.all(|(column, name)| name.is_empty() || name == row.cell(column))
    }
}

/// Returns the letters and digits of a column name in lower case, so that `Order ID` equals `order_id`.
#[must_use]
pub fn column_key(name: &str) -> String {
    let kept = name.chars().filter(|it| it.is_alphanumeric());
    kept.flat_map(char::to_lowercase).collect()
}
