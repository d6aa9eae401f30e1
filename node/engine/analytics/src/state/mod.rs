//! A site's state: applying log entries, storing the state in rows, and the views that queries read.

mod apply_command;
mod apply_events;
mod batch_tables;
mod capped_hours;
mod checkpoint;
mod copies;
mod duplicates;
mod erasure;
pub(crate) mod error;
mod event_fields;
mod expiry;
mod hot_events;
pub(crate) mod hot_runs;
mod hour_cache;
mod hour_sums;
mod imports;
mod journal;
mod kept_sources;
mod keyed_properties;
mod late_merge;
mod load;
mod memory;
mod orders;
mod people;
mod recent;
mod repair;
mod resolve;
pub(crate) mod rewrite_log;
mod rollup_check;
mod row_changes;
mod run_lookup;
mod site_row;
mod site_state;
mod state_hash;
mod time_reset;
mod value_caps;
mod value_overflow;
mod view;

pub(crate) use batch_tables::BatchTables;
pub use capped_hours::has_capped_hours;
pub use erasure::{
    ErasedEventSearch, ErasurePlan, ErasurePlanner, HistoryItem, PlanError, SiteErasures,
};
pub use error::StateError;
pub use expiry::ExpiryBounds;
pub(crate) use imports::is_invalid_mark;
pub use imports::{IMPORT_SOURCES_MAX, ImportProgress};
pub use load::SiteHeader;
pub use recent::{RECENT_MINUTES, RecentCell, RecentTable};
pub use repair::discard_unreadable_hot_state;
pub(crate) use resolve::effective_time;
pub use rollup_check::check_rollups;
pub(crate) use row_changes::RowChanges;
pub use site_state::{DICTIONARY_BYTES_MAX, LATE_EVENTS_HARD_MAX, LATE_EVENTS_MAX, SiteState};
pub use state_hash::ContentHashes;
pub use view::{RangeVersion, SiteView, VisitSpan};
