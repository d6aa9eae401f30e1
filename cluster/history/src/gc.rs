//! Garbage collection, which deletes unreferenced objects once they can have no more readers.

use std::{collections::BTreeSet, time::Duration};

use ringtail_archive::{ObjectPath, OrphanPlan, TableKind, received_date};
use ringtail_partition::{ManifestRevision, folder_of};
use ringtail_proto::{GroupId, stored::SplitPhase};
use tokio::time::Instant;

use crate::{
    Archiver, HistoryError,
    archiver::ArchiveRound,
    division::is_inherited,
    group_state::{GroupArchiverState, has_interval_elapsed},
};

/// The maximum time that a replaced object is kept in order to recreate its missing replacement.
const REPAIR_RETENTION_MAX: Duration = Duration::from_secs(24 * 3_600);

/// The interval at which all folders are listed. This finds late uploads to the folders of earlier days.
const COMPLETE_LISTING_INTERVAL: Duration = Duration::from_secs(24 * 3_600);

/// The last search for unreferenced objects. The next one can skip the folders that have not changed since.
#[derive(Clone, Copy)]
pub(crate) struct Listing {
    revision: ManifestRevision,
    term: u64,
    /// The time of the last search that covered all folders.
    complete_at: Instant,
}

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
            group_state.listing = None;
            return Ok(());
        }
        let interval = Duration::from_millis(self.options.clean_interval_ms);
        // The changes are read first, so that the manifest includes all of them.
        let listed = group_state
            .listing
            .map(|it| it.revision)
            .unwrap_or_default();
        let changed = self.partitions.changed_folders(group, listed)?;
        let manifest = self.partitions.archive_manifest(group)?;
        let is_purge_pending = !self.has_purged(group, manifest.purges);
        if !has_interval_elapsed(&mut group_state.last_gc, interval) && !is_purge_pending {
            return Ok(());
        }
        // If the listing below is skipped or fails, the next one covers all folders.
        let previous = group_state.listing.take();
        if self.shares_objects(group)? {
            return Ok(());
        }
        let Some(term) = leading_term.or(manifest.decided_term) else {
            return Ok(());
        };
        // A former leader may have left objects in any folder, and an erasure must find every copy.
        let previous = previous.filter(|it| {
            it.term == term
                && !is_purge_pending
                && it.complete_at.elapsed() < COMPLETE_LISTING_INTERVAL
        });
        let (mut plan, complete_at) = match previous.zip(changed.folders) {
            Some((previous, mut folders)) => {
                folders.extend(
                    group_state
                        .unreferenced
                        .keys()
                        .map(|path| folder_of(path.as_bytes())),
                );
                // An upload that arrives after its writer has given up usually belongs to today.
                let today = received_date(self.partitions.leader_time(group)?);
                folders.extend(TableKind::ALL.map(|table| ObjectPath::folder(table, group, today)));
                let plan =
                    OrphanPlan::find_in(&folders, &self.archive, group, &manifest.objects, term);
                (plan.await?, previous.complete_at)
            }
            None => (
                OrphanPlan::find(&self.archive, group, &manifest.objects, term).await?,
                Instant::now(),
            ),
        };
        group_state.listing = Some(Listing {
            revision: changed.revision,
            term,
            complete_at,
        });
        let missing = self.missing_paths(group)?;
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

    /// Returns the objects that this node lacks and could recreate from the group's replaced objects.
    fn missing_paths(&self, group: GroupId) -> Result<Vec<ObjectPath>, HistoryError> {
        let mut missing = self.partitions.missing_objects(group)?;
        for (child, split) in &self.partitions.ownership(group)?.children {
            let of_child = self.partitions.missing_objects(*child).unwrap_or_default();
            missing.extend(of_child.into_iter().filter(|it| it.first_index <= split.0));
        }
        let paths = missing.iter().filter_map(ObjectPath::from_object);
        Ok(paths.map(|path| ObjectPath { group, ..path }).collect())
    }

    /// Returns true while another partition may use objects that the group no longer lists.
    fn shares_objects(&self, group: GroupId) -> Result<bool, HistoryError> {
        let phase = self.partitions.ownership(group)?.phase();
        // A recovered partition can inherit from any of its ancestors, all of which have lower ids.
        let mut others = self
            .partitions
            .hosted()
            .into_iter()
            .filter(|it| *it > group);
        Ok(
            matches!(phase, SplitPhase::HandingOver | SplitPhase::Sharing)
                || others.any(|other| self.may_inherit_from(other, group).unwrap_or(true)),
        )
    }

    fn may_inherit_from(&self, group: GroupId, origin: GroupId) -> Result<bool, HistoryError> {
        if !self.partitions.ownership(group)?.is_new_child() {
            return Ok(false);
        }
        // The manifest is incomplete while the replica replays its log.
        let raft = self.partitions.group(group)?;
        let is_replaying = raft
            .applied()
            .is_none_or(|it| it.term < raft.watch_leadership().current().term);
        let objects = self.partitions.archive_manifest(group)?.objects;
        Ok(is_replaying || objects.values().any(|it| !is_inherited(it, origin)))
    }

    /// Returns true if all urgent deletions up to the given purge count are complete on this node.
    #[must_use]
    pub fn has_purged(&self, group: GroupId, purges: u64) -> bool {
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
