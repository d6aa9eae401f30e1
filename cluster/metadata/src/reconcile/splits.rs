//! The decisions about splits that the leader of the metadata makes.

use std::{collections::BTreeSet, time::Duration};

use ringtail_proto::{Feature, NodeId};
use ringtail_ring::GroupMove;

use crate::{
    ring::growth::{GrowthChange, SplitStage},
    view::MetadataView,
};

/// How long the set of nodes must be unchanged before the ring splits by itself. A node that replaces another does not count then.
const GROWTH_DELAY: Duration = Duration::from_hours(1);

/// How long finished copies wait for the others. Their nodes keep the whole log meanwhile.
const COPY_WAIT_MAX: Duration = Duration::from_hours(1);

/// Returns the change that is due, if the active nodes have been the same for `stable_for`, and the split for `stalled_for`.
#[must_use]
pub fn next_growth_change(
    view: &MetadataView,
    reachable: &BTreeSet<NodeId>,
    stable_for: Duration,
    stalled_for: Duration,
) -> Option<GrowthChange> {
    let cluster = view
        .cluster()
        .filter(|_| view.has_feature(Feature::Splits))?;
    let placements = view.placement();
    let voters_of = |group| {
        placements
            .get(&group)
            .filter(|it| it.is_converged(group))
            .map(|it| BTreeSet::from_iter(it.voters.clone()))
    };
    if let Some(split) = cluster.split() {
        if split.stage != SplitStage::Copying {
            return None;
        }
        let voters = voters_of(split.parent).unwrap_or_default();
        let running = &voters & reachable;
        let (ready, is_overdue) = (
            &running & &split.prepared,
            stalled_for >= COPY_WAIT_MAX && !split.prepared.is_empty(),
        );
        if 2 * ready.len() > voters.len() && (ready == running || is_overdue) {
            return Some(GrowthChange::EndStage(split.child, split.stage));
        }
        return is_overdue.then_some(GrowthChange::SetTarget(cluster.groups));
    }
    if let Some(next) = cluster.next_split() {
        return voters_of(next.parent).map(|_| GrowthChange::Begin);
    }
    let nodes = view.nodes().iter().filter(|it| it.is_active()).count();
    // A cancelled split shows that the operator wants none.
    let is_due = nodes > view.replicas_max().max(cluster.groups as usize)
        && stable_for >= GROWTH_DELAY
        && cluster.growth.split.is_none();
    is_due.then(|| GrowthChange::SetTarget(nodes.next_power_of_two() as u32))
}

/// Returns true if a move waits for the end of a split. A move that adds a replica or leaves an inactive node waits only for the switch.
pub(super) fn waits_for_split(view: &MetadataView, change: &GroupMove) -> bool {
    let is_active = |node: &NodeId| view.node(*node).is_some_and(|it| it.is_active());
    let only_balances =
        change.add.len() <= change.remove.len() && change.remove.iter().all(is_active);
    view.split().is_some_and(|it| {
        it.involves(change.group) && (only_balances || it.stage == SplitStage::Switching)
    })
}
