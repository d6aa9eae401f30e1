//! Cells, the building blocks of reports.
//!
//! A cell maps (dimension, hour, value) to sums and distinct visitors. Cells are only *folded* from the rows of an hour
//! and *merged* with each other. They are never corrected in place, because a sketch does not support subtraction.
//! Merging is associative and commutative, so hours can be merged into days and days into months in any order.

mod codec;
mod expired_totals;
mod fold;
mod registers;
mod roll_up_job;
mod rollup;
mod sums;
mod table;
mod uniques;
mod uniques_stored;
mod wire;

pub(crate) use expired_totals::expired_totals;
pub use fold::{Dictionary, fold_dimension, fold_hour};
pub(crate) use fold::{DimensionFold, value_text, with_version};
pub use roll_up_job::{RollUpError, remove_rollups_covering, roll_up};
pub(crate) use roll_up_job::{
    Span, day_of, day_rollups, first_hour, month_of, roll_up_whole_month,
};
pub use rollup::{DimensionRollup, HourRollup, rollup_dimensions};
pub use sums::{Cell, RevenueSum};
pub use table::{CellTable, ROLLUP_VALUES_MAX, Remainder};
pub use uniques::{Precision, Uniques};
pub use wire::RollupDecodeError;
