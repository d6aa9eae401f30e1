//! Deduplication of event ids. The ids since the last checkpoint are held in memory. Older ones are checked against a
//! filter and then looked up in the store.
//!
//! Ids are grouped by the UTC hour of the leader timestamp of the entry that first accepted them, so that whole hours
//! can expire. An hour is retained until none of its events could be accepted again. Lines of imported logs are tracked
//! separately, by the hour of the log line, and are retained for weeks. The ids from files of events do not expire.

mod erased_ids;
mod hours;
mod id_filter;
mod id_rows;
mod imported_lines;
mod open_hour;
mod timed_ids;

pub(crate) use erased_ids::ErasedIds;
pub(crate) use hours::{Dedup, DedupView, IdScope, StoredDedup};
pub(crate) use id_filter::IdFilter;
pub(crate) use imported_lines::ImportedLines;
pub(crate) use timed_ids::TimedIds;
