//! The per-group state that the archiver keeps between rounds.

use std::{collections::BTreeMap, time::Duration};

use bytes::Bytes;
use ringtail_partition::ManifestRevision;
use tokio::time::Instant;

use crate::{
    gc::Listing,
    merge::MergeCandidates,
    removal_plan::{ClearedObjects, PlanInputs},
    sealing::SealingState,
    visits::VisitsExportState,
};

/// The archiver's state for one group. Holding its lock gives exclusive access to the group's archive on this node.
#[derive(Default)]
pub(crate) struct GroupArchiverState {
    /// If entries wait to be archived, the time when the wait began and the log byte counter at that time.
    pub(crate) pending_since: Option<(Instant, u64)>,
    pub(crate) visits: VisitsExportState,
    pub(crate) sealing: SealingState,
    pub(crate) division: Option<crate::division::Division>,
    /// The time of the last check for merges.
    pub(crate) last_merge_check: Option<Instant>,
    pub(crate) merge_candidates: MergeCandidates,
    /// The time of the last check for rows to remove.
    pub(crate) last_removal_check: Option<Instant>,
    /// Objects that have been scanned, kept until the result is recorded in the manifest.
    pub(crate) cleared: ClearedObjects,
    /// The manifest's revision and the other inputs of the last removal plan that was empty.
    pub(crate) nothing_to_remove: Option<(ManifestRevision, PlanInputs)>,
    /// The time of the last check for unreferenced objects.
    pub(crate) last_gc: Option<Instant>,
    pub(crate) listing: Option<Listing>,
    /// Unreferenced objects, each with the time when it was first seen.
    pub(crate) unreferenced: BTreeMap<String, Instant>,
    /// The time at which the objects that readers had reported were last read again.
    pub(crate) last_recheck: Option<Instant>,
    /// Objects that this node could not recreate, each with the time of the attempt.
    pub(crate) irreproducible: BTreeMap<Bytes, Instant>,
}

/// Returns true and resets `last` to now if `interval` has elapsed.
pub(crate) fn has_interval_elapsed(last: &mut Option<Instant>, interval: Duration) -> bool {
    if last.is_some_and(|last| last.elapsed() < interval) {
        return false;
    }
    *last = Some(Instant::now());
    true
}

/// Removes the entries that are older than `age_max`.
pub(crate) fn remove_expired(since: &mut BTreeMap<Bytes, Instant>, age_max: Duration) {
    since.retain(|_, since| since.elapsed() < age_max);
}
