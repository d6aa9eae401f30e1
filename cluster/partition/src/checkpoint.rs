//! Background maintenance: checkpoints of sites, advancing the durable index, and removal of ended generations.

pub(crate) mod duties;
pub(crate) mod duty_plan;
pub(crate) mod ended_generations;
pub(crate) mod floors;
