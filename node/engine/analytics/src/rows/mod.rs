//! Hour rows: the in-memory form from which cells are folded, and the stored encoding of an hour's visits.

mod archived_visits;
pub(crate) mod columns;
pub(crate) mod dense_columns;
pub(crate) mod error;
pub(crate) mod event_amounts;
pub(crate) mod event_columns;
pub(crate) mod framing;
pub(crate) mod hour_columns;
pub(crate) mod hour_layout;
pub(crate) mod hour_rows;
mod hour_visits;
pub(crate) mod joined_values;
pub(crate) mod minute;
pub(crate) mod packed_values;
pub(crate) mod sections;
pub(crate) mod stored_hour;
pub(crate) mod stored_row;
pub(crate) mod stored_runs;
pub(crate) mod stored_values;
pub(crate) mod texts;
pub(crate) mod version_1;

pub use archived_visits::archived_visits;
pub use error::RowError;
pub use hour_rows::HourRows;
pub use hour_visits::{FoundVisit, HourVisits, VisitFinder};
pub use minute::Minute;
pub use stored_hour::{decode_minutes, fold_row, has_unlisted_events};
