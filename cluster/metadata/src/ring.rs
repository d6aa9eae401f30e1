//! The ring: its limits, its nodes and the placement of its groups.

pub(crate) mod cluster;
pub(crate) mod group_placement;
pub(crate) mod growth;
pub(crate) mod node;
pub(crate) mod placement_map;
pub(crate) mod ring_state;
