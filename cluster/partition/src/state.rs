//! The in-memory state of a partition. Nothing here knows the partition or its actors.

pub(crate) mod active_generations;
pub(crate) mod context;
pub(crate) mod failure;
pub(crate) mod folder_changes;
pub(crate) mod index_runs;
pub(crate) mod last_data_index;
pub(crate) mod log_holds;
pub(crate) mod memberships;
pub(crate) mod memory_budget;
pub(crate) mod node_state;
pub(crate) mod positions;
pub(crate) mod progress;
pub(crate) mod recent_verdicts;
pub(crate) mod roll_ups;
pub(crate) mod throttle;
pub(crate) mod verdict_cache;
