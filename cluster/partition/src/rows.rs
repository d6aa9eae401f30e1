//! The rows that a group stores beside those of its sites, and their encodings.

pub(crate) mod capped;
pub(crate) mod codec;
pub(crate) mod complete_generations;
pub(crate) mod floor_row;
pub(crate) mod generations;
pub(crate) mod group_history;
pub(crate) mod manifest;
pub(crate) mod noted_since;
pub(crate) mod notes;
