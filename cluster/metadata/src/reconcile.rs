//! Reconciliation of group placement: a plan for the ring, executed one safe step at a time.
//!
//! The leader of group 0 runs the [`PlacementReconciler`], which compares the groups' targets with the desired
//! placement and retargets a bounded number of groups. The leader of each group runs the [`GroupReconciler`], which
//! compares the group's members with its target and takes the next step. Neither keeps essential state, so after a
//! crash the new leader simply continues.

mod available_nodes;
mod control;
mod drain;
mod group_reconciler;
mod lost_nodes;
mod observation;
mod placement_reconciler;
mod plan;
mod raft_group;
mod replica_count;
mod splits;
mod step;
mod weights;
mod zones;

pub use control::{
    GroupControl, GroupMembers, LogBounds, NodeHealthSource, OpenGroups, ReplicaArchives,
};
pub use drain::{DrainProgress, drain_progress};
pub use group_reconciler::{GroupReconciler, GroupReconcilerOptions};
pub use lost_nodes::next_lost_node_transition;
pub use observation::GroupObservation;
pub use placement_reconciler::{PlacementReconciler, PlacementReconcilerOptions};
pub use plan::{PlanOptions, ReconcilePlan, plan};
pub use replica_count::{desired_replicas, under_replicated};
pub use splits::next_growth_change;
pub use step::{ReconcileStep, StepOptions, next_step};
pub use weights::is_rebalance_worthwhile;
pub use zones::groups_stopped_by_zone;
