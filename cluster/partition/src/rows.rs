//! The rows that a group stores beside those of its sites, and their encodings.

pub(crate) mod change_record;
pub(crate) mod checkpointed_index;
pub(crate) mod codec;
pub(crate) mod complete_generations;
pub(crate) mod durable_index_row;
pub(crate) mod generations;
pub(crate) mod group_history;
pub(crate) mod manifest;
pub(crate) mod ownership;
pub(crate) mod recorded_since;
pub(crate) mod retention_bound;
