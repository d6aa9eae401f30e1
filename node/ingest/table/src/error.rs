//! Errors in rows and values.

const PREVIEW_CHARS_MAX: usize = 80;

/// An error at a line of a file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {cause}")]
pub struct TableError {
    /// The line number, starting at 1.
    pub line: u64,
    /// A description of the error.
    pub cause: String,
}

impl TableError {
    /// Creates an error.
    pub fn new(line: u64, cause: impl Into<String>) -> Self {
        let cause = cause.into();
        Self { line, cause }
    }
}

/// An error in a cell. Each variant holds a [`preview`] of the cell.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ValueError {
    /// The cell is not a date, or it contradicts the order of the other dates.
    #[error("`{0}` is not a valid date or time; write it as 2026-01-31 14:30:00")]
    Date(String),
    /// The order of day and month is unknown.
    #[error(
        "`{0}` can have the day or the month first; specify --date-order dmy or --date-order mdy"
    )]
    AmbiguousDate(String),
    /// The cell is not a number, or the number is too large.
    #[error("`{0}` is not a valid number")]
    Number(String),
    /// The cell contradicts the decimal mark of the other numbers.
    #[error("`{0}` has a different decimal mark than the file's other numbers")]
    OtherDecimalMark(String),
    /// The cell is negative or has a fraction.
    #[error("`{0}` is not a whole number of zero or more")]
    Count(String),
    /// The separator can be a decimal mark or a thousands separator.
    #[error(
        "`{0}` can have a decimal mark or a thousands separator; specify --decimal-mark point or --decimal-mark comma"
    )]
    AmbiguousNumber(String),
}

impl ValueError {
    /// Returns true if the value has two valid readings.
    #[must_use]
    pub const fn is_ambiguous(&self) -> bool {
        matches!(self, Self::AmbiguousDate(_) | Self::AmbiguousNumber(_))
    }

    /// Adds the position of the cell.
    #[must_use]
    pub fn at(&self, line: u64, column: &str) -> TableError {
        TableError::new(line, format!("column `{}`: {self}", preview(column)))
    }
}

/// Returns the start of a text without control characters, for use in a message.
#[must_use]
pub fn preview(text: &str) -> String {
    let start = text.chars().take(PREVIEW_CHARS_MAX);
    start
        .map(|it| if it.is_control() { ' ' } else { it })
        .collect()
}
