//! Questions with filters and several dimensions: answered from whole visits with their events, whatever hours they lie in.
//!
//! [`VisitBlock`]s hold the visits of stored hours or of memory. A scan walks them in the order of visitors, so that
//! distinct visitors are counted in passing, and folds what passes the [`Filter`] by one set of definitions.

mod block;
mod block_writer;
mod condition;
mod event_set;
mod field;
mod filter;
mod fold;
mod goals;
mod groups;
mod joined;
mod memo;
mod names;
mod question;
mod returning;
mod rows;
mod seen;
mod site_visits;
mod stored_hours;
mod unlisted;
mod walk;
mod whole_visits;

pub use block::VisitBlock;
pub use field::Field;
pub use filter::{Filter, Matcher};
pub use question::{Measure, Question, ScanError, ScanLimits, Scanned, Tally};
pub use site_visits::{Shard, SiteVisits};
pub use stored_hours::{ReadHours, StoredHours};
pub use walk::Scan;
