//! Scans: queries with filters and several dimensions, computed from whole visits and their events across hours.
//!
//! A [`VisitBlock`] holds the visits of stored or in-memory hours. A scan walks the blocks visitor by visitor, so
//! distinct visitors are counted along the way, and aggregates the events that match the [`Filter`] with one set of
//! metric definitions.

pub(crate) mod analysis;
mod block;
mod block_writer;
mod evaluator;
mod event_set;
mod field;
mod field_values;
mod filter;
mod fold;
mod goals;
mod groups;
mod joined;
mod measures;
mod people;
mod query;
mod refs;
mod returning;
mod rows;
mod site_visits;
mod stored_hours;
mod unlisted;
mod value_cache;
mod walk;
mod whole_visits;

pub use block::VisitBlock;
pub use field::{Field, HistoryField, ItemField};
pub use filter::{Filter, Matcher};
pub use measures::{UserCount, VitalSamples};
pub use people::{People, PeopleSource};
pub use query::{Measure, ScanError, ScanLimits, ScanQuery, ScanResult, ScanRow};
pub use site_visits::{Shard, SiteVisits};
pub use stored_hours::{ReadHours, StoredHoursKey};
pub use walk::Scan;
