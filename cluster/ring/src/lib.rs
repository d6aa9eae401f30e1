//! The mapping from sites to groups and from groups to nodes. It consists of pure functions that give the same result
//! on every node.
//!
//! Pipeline stage: *route* (site → slot → group) and the metadata leader's reconciler (groups → nodes). This crate does
//! not depend on Raft, the nodes' behavior or how a plan is executed.

mod lineage;
mod node;
mod placement;
mod plan;
mod slot_set;
mod slot_table;
mod weights;

pub use lineage::Lineage;
pub use node::RingNode;
pub use placement::{Placement, PlacementOptions, replication_factor};
pub use plan::{GroupMove, PlacementPlan};
pub use slot_set::SlotSet;
pub use slot_table::{SlotTable, SlotTableError};
pub use weights::{GroupWeight, GroupWeights};
