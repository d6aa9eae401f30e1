//! Background maintenance: checkpoints of sites, advancing the durable index, and removal of ended generations.

pub(crate) mod durable_index;
pub(crate) mod ended_generations;
mod evictions;
pub(crate) mod maintenance;
pub(crate) mod maintenance_plan;
pub(crate) mod pacing;
