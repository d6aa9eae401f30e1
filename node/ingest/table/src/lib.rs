//! Reads CSV files as people and spreadsheets save them.
//!
//! [`decode`] handles the encoding, [`Table`] finds the delimiter and the header, and [`Notation`] reads dates and
//! numbers. A value with two readings is an error unless the user or another value of the file settles it. The crate
//! does no I/O and does not know what the columns mean.

mod date;
mod encoding;
mod error;
mod header;
mod notation;
mod rows;
mod table;
#[cfg(test)]
mod tests;
mod time_of_day;

pub use encoding::{TextEncoding, decode, decode_line};
pub use error::{TableError, ValueError, preview};
pub use header::{Header, column_key};
pub use notation::{DateOrder, Notation};
pub use ringtail_fields::DecimalMark;
pub use rows::{ROW_BYTES_MAX, Row, Rows, count_line_ends};
pub use table::Table;
