//! Garbage collection, which deletes unreferenced objects once they can have no more readers.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use ringtail_archive::{ObjectPath, OrphanPlan};
use ringtail_proto::GroupId;

use crate::{
    Archiver, HistoryError,
    archiver::ArchiveRound,
    group_state::{GroupArchiverState, has_interval_elapsed},
};

/// The maximum time that a replaced object is kept in order to recreate its missing replacement.
const REPAIR_RETENTION_MAX: Duration = Duration::from_secs(24 * 3_600);

impl Archiver {
    /// Deletes unreferenced objects. The group's leader does this for a shared archive, and each node does it for a
    /// local one. An object is deleted once it has been unreferenced for the grace period and no pending change can add
    /// it. After a purge there is no grace period, because any unreferenced object may contain purged rows.
    pub(crate) async fn collect_garbage(
        &self,
        group: GroupId,
        leading_term: Option<u64>,
        group_state: &mut GroupArchiverState,
        round: &mut ArchiveRound,
    ) -> Result<(), HistoryError> {
        if self.archive.options().location.is_shared() && leading_term.is_none() {
            group_state.unreferenced.clear();
            return Ok(());
        }
        let interval = Duration::from_millis(self.options.clean_interval_ms);
        let manifest = self.partitions.archive_manifest(group)?;
        let is_purge_pending = !self.has_purged(group, manifest.purges);
        if !has_interval_elapsed(&mut group_state.last_gc, interval) && !is_purge_pending {
            return Ok(());
        }
        let Some(term) = leading_term.or(manifest.decided_term) else {
            return Ok(());
        };
        let mut plan = OrphanPlan::find(&self.archive, group, &manifest.objects, term).await?;
        let missing = self.partitions.missing_objects(group)?;
        let missing: Vec<ObjectPath> = missing.iter().filter_map(ObjectPath::from_object).collect();
        let retained = exclude_needed_for_repair(&mut plan, group_state, &missing)
            + self.exclude_unreleased(group, &mut plan).await?;
        if !is_purge_pending {
            self.exclude_within_grace_period(&mut plan, group_state);
        }
        let is_purge = is_purge_pending && plan.undecided == 0 && retained == 0;
        let is_deleted = plan.objects.is_empty()
            || self
                .delete(group, leading_term, plan, group_state, round)
                .await?;
        if is_purge && is_deleted {
            self.purged.lock().insert(group, manifest.purges);
        }
        Ok(())
    }

    /// Returns true if all urgent deletions up to the given purge count are complete on this node.
    pub(crate) fn has_purged(&self, group: GroupId, purges: u64) -> bool {
        let purged = self.purged.lock().get(&group).copied();
        purged.unwrap_or_default() >= purges
    }

    /// Deletes the planned objects. Returns false, without deleting anything, if this node is no longer the leader.
    async fn delete(
        &self,
        group: GroupId,
        leading_term: Option<u64>,
        mut plan: OrphanPlan,
        group_state: &mut GroupArchiverState,
        round: &mut ArchiveRound,
    ) -> Result<bool, HistoryError> {
        if let Some(term) = leading_term {
            // Any undecided changes of this term precede this barrier in the log.
            if !self.term_barrier(group, term).await? {
                return Ok(false);
            }
        }
        let referenced = self.partitions.archive_manifest(group)?.objects;
        plan.objects
            .retain(|object| !referenced.contains_key(object.path.as_bytes()));
        tracing::info!(%group, %plan, "archive: deleting unreferenced objects");
        for object in &plan.objects {
            self.archive.delete(&object.path).await?;
            group_state.unreferenced.remove(&object.path);
            round.deletes += 1;
            metrics::counter!("ringtail_archive_deleted_objects_total").increment(1);
        }
        Ok(true)
    }

    /// Removes objects from the plan that may still have readers.
    fn exclude_within_grace_period(&self, plan: &mut OrphanPlan, group_state: &GroupArchiverState) {
        let grace = Duration::from_millis(self.options.grace_ms);
        plan.objects.retain(|object| {
            let since = group_state.unreferenced.get(&object.path);
            since.is_none_or(|since| since.elapsed() >= grace)
        });
    }
}

/// Removes objects from the plan that may be needed to recreate a missing object, for a limited time. Returns their
/// number.
fn exclude_needed_for_repair(
    plan: &mut OrphanPlan,
    group_state: &mut GroupArchiverState,
    missing: &[ObjectPath],
) -> usize {
    let found: BTreeSet<&String> = plan.objects.iter().map(|object| &object.path).collect();
    group_state
        .unreferenced
        .retain(|path, _| found.contains(path));
    let before = plan.objects.len();
    plan.objects.retain(|object| {
        let since = group_state.unreferenced.entry(object.path.clone());
        let since = *since.or_insert_with(Instant::now);
        let path = ObjectPath::parse(&object.path);
        let is_needed = path.is_some_and(|path| missing.iter().any(|other| path.overlaps(other)));
        !is_needed || since.elapsed() >= REPAIR_RETENTION_MAX
    });
    before - plan.objects.len()
}
