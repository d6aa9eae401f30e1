//! Reads the CSV exports of Plausible and Google Analytics 4 into daily totals.
//!
//! [`ExportReader`] unpacks a file, splits it into tables, and sums each table by date and by each of its dimensions. The
//! resulting [`TotalsExport`] becomes commands for the site's log. The crate does no I/O.

mod columns;
mod dates;
mod export;
mod layout;
mod numbers;
mod reader;
mod sections;
#[cfg(test)]
mod tests;
mod values;
mod zip;

pub use columns::ExportProduct;
pub use export::TotalsExport;
pub use reader::{ExportReader, TotalsError};
pub use values::country_code;
