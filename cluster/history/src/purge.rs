//! Removal of rows from the archive's objects.

use std::{collections::BTreeMap, time::Duration};

use bytes::Bytes;
use ringtail_archive::{
    ArchiveError, ArchiveSelection, BuiltObject, RewriteOutcome, RowView, contains_row,
    may_contain, rewrite,
};
use ringtail_proto::{
    GroupId, LogIndex, SiteId,
    stored::{ArchiveObject, CarriedRemoval},
};
use tokio::time::Instant;

use crate::{
    Archiver, HistoryError, Removal, RemovedRows,
    archiver::ArchiveRound,
    group_state::{GroupArchiverState, has_interval_elapsed},
    own_thread::spawn_on_own_thread,
    proposal::ProposedChange,
    removal_plan::{Candidate, PlanInputs, PlanScope, RemovalPlan},
};

/// The number of bytes read after which a round starts no further object. This bounds the delay for archiving the
/// group.
const ROUND_BYTES_MAX: u64 = 256 << 20;
/// The maximum number of objects that a round examines.
const ROUND_OBJECTS_MAX: usize = 256;

impl Archiver {
    /// Returns true if the archive has no rows matching the removal in entries up to `through`, and the objects that
    /// contained them have been deleted. For a shared archive, the result covers the whole ring. For local archives it
    /// covers only this node, so every node must be queried. Shortly after a start, a node returns false because it
    /// does not know yet.
    ///
    /// # Errors
    /// Fails if the site's group is not on this node.
    pub fn is_removal_complete(
        &self,
        site: SiteId,
        removal: u64,
        through: LogIndex,
    ) -> Result<bool, HistoryError> {
        let group = self.partitions.slots().group_of(site);
        let state = self.partitions.archive_state(group)?;
        let manifest = self.partitions.archive_manifest(group)?;
        // Entries without site data are never archived.
        let is_checkpointed = state.checkpointed >= Some(through)
            && state
                .first_unarchived
                .is_none_or(|unarchived| unarchived > through);
        let Some(progress) = manifest.removal_progress.get(&(site, removal)) else {
            // A ring that was restored from a mirror may have sites with nothing to archive.
            let has_nothing = manifest.archived.is_none() && manifest.objects.is_empty();
            return Ok(is_checkpointed && has_nothing);
        };
        let is_all_archived =
            is_checkpointed && Some(LogIndex(progress.through_index)) >= manifest.archived;
        let is_recorded = progress.through_index >= through.0 || is_all_archived;
        // For a shared archive, progress is recorded only after the leader has deleted the old objects.
        let is_shared = self.archive.options().location.is_shared();
        Ok(is_recorded && (is_shared || self.has_purged(group, manifest.purges)))
    }

    /// Scans the objects that may contain rows to remove, and records completed removals.
    pub(crate) async fn remove_due(
        &self,
        group: GroupId,
        term: u64,
        group_state: &mut GroupArchiverState,
        round: &mut ArchiveRound,
    ) -> Result<(), HistoryError> {
        let interval = Duration::from_millis(self.options.removal_interval_ms);
        if self.removals.is_none()
            || !has_interval_elapsed(&mut group_state.last_removal_check, interval)
        {
            return Ok(());
        }
        let plan = self.removal_plan(group, group_state)?;
        if plan.is_empty() {
            let manifest = self.partitions.archive_manifest(group)?;
            // Recorded progress covers only archived entries, and visit objects may be ahead of them.
            group_state.cleared.retain(|path, _| {
                let object = manifest.objects.get(path);
                object.is_some_and(|object| Some(LogIndex(object.last_index)) > manifest.archived)
            });
            return Ok(());
        }
        // Another group is holding objects in memory, so try again in the next round.
        let Ok(_permit) = self.rewrite_permit.try_acquire() else {
            group_state.last_removal_check = None;
            return Ok(());
        };
        tracing::debug!(%group, %plan, "archive: removing rows");
        let scanned = self
            .scan_candidates(group, term, plan, group_state, round)
            .await;
        let mut plan = self.removal_plan(group, group_state)?;
        if scanned.is_ok() && !plan.is_empty() {
            // Continue in the next round.
            group_state.last_removal_check = None;
        }
        self.withhold_progress(group, term, &mut plan.progress, &mut group_state.sealing)
            .await?;
        if !plan.progress.is_empty() && self.can_record_progress(group)? {
            let change = ProposedChange {
                progress: plan.progress,
                ..ProposedChange::default()
            };
            self.commit_change(group, term, change).await?;
        }
        scanned
    }

    /// Returns the removals for the sites of a group.
    pub(crate) fn removals_of(&self, group: GroupId) -> Result<Vec<Removal>, HistoryError> {
        let Some(removals) = &self.removals else {
            return Ok(Vec::new());
        };
        let slots = self.partitions.slots();
        // Use the log's time instead of a clock.
        let now = self.partitions.leader_time(group)?;
        Ok(removals.for_group(&|site| slots.group_of(site) == group, now))
    }

    fn removal_plan(
        &self,
        group: GroupId,
        group_state: &mut GroupArchiverState,
    ) -> Result<RemovalPlan, HistoryError> {
        let removals = self.removals_of(group)?;
        // During a split, the slot table and the manifest can disagree about the group's sites.
        if self.partitions.is_splitting(group) {
            return Ok(RemovalPlan::default());
        }
        let (revision, earlier) = group_state
            .nothing_to_remove
            .as_ref()
            .map(|(revision, inputs)| (*revision, inputs))
            .unzip();
        let changes = || {
            self.partitions
                .changed_folders(group, revision.unwrap_or_default())
        };
        // The revision is read before the manifest and the folders after it, so that no concurrent change is missed.
        let new_revision = changes()?.revision;
        let manifest = self.partitions.archive_manifest(group)?;
        let inputs = PlanInputs::new(&removals, &manifest);
        if earlier == Some(&inputs) {
            return Ok(RemovalPlan::default());
        }
        group_state
            .cleared
            .retain(|path, _| manifest.objects.contains_key(path));
        let scope = match earlier.zip(changes()?.folders) {
            Some((earlier, folders)) => PlanScope::after(earlier, &removals, folders),
            None => PlanScope::complete(&removals),
        };
        let plan = RemovalPlan::new(&removals, &manifest, &group_state.cleared, &scope);
        if plan.is_empty() {
            group_state.nothing_to_remove = Some((new_revision, inputs));
        }
        Ok(plan)
    }

    /// Returns true if the replaced objects have been deleted. Recorded progress promises that the rows are gone
    /// permanently.
    fn can_record_progress(&self, group: GroupId) -> Result<bool, HistoryError> {
        let purges = self.partitions.archive_manifest(group)?.purges;
        Ok(self.has_purged(group, purges))
    }

    /// Scans and rewrites the candidates. An unreadable object does not block the others.
    async fn scan_candidates(
        &self,
        group: GroupId,
        term: u64,
        plan: RemovalPlan,
        group_state: &mut GroupArchiverState,
        round: &mut ArchiveRound,
    ) -> Result<(), HistoryError> {
        let mut failed = Ok(());
        let mut bytes = 0;
        for candidate in plan.candidates.into_iter().take(ROUND_OBJECTS_MAX) {
            if bytes > ROUND_BYTES_MAX {
                break;
            }
            match self
                .purge_object(group, term, candidate, group_state, &mut bytes)
                .await
            {
                Ok(removed) => round.removed_rows += removed,
                Err(error @ HistoryError::Archive(ArchiveError::Unavailable { .. })) => {
                    return Err(error);
                }
                Err(error) => failed = Err(error),
            }
        }
        failed
    }

    /// Returns the removals that the object's index and statistics do not rule out.
    async fn likely_removals(
        &self,
        object: &ArchiveObject,
        removals: Vec<(Removal, ArchiveSelection)>,
    ) -> Result<Vec<(Removal, ArchiveSelection)>, ArchiveError> {
        let (mut indexed, mut selections) = (Vec::new(), Vec::new());
        for (removal, selection) in removals {
            if let RemovedRows::Matching { keys, .. } = &removal.rows
                && !keys.is_empty()
                && !self.archive.may_have_any(object, keys).await?
            {
                continue;
            }
            indexed.push(removal);
            selections.push(selection);
        }
        if indexed.is_empty() {
            return Ok(Vec::new());
        }
        let may_hold = may_contain(&self.archive, object, &selections).await?;
        let likely = indexed.into_iter().zip(selections).zip(may_hold);
        Ok(likely
            .filter_map(|(likely, may_hold)| may_hold.then_some(likely))
            .collect())
    }

    /// Removes all matching rows from an object and returns their number.
    async fn purge_object(
        &self,
        group: GroupId,
        term: u64,
        candidate: Candidate,
        group_state: &mut GroupArchiverState,
        bytes_read: &mut u64,
    ) -> Result<u64, HistoryError> {
        let Candidate { object, removals } = candidate;
        let cleared = removals.iter();
        let cleared = cleared.map(|(removal, _)| (removal.key(), removal.before));
        let cleared = cleared.collect();
        let likely = self.likely_removals(&object, removals).await?;
        if likely.is_empty() {
            group_state.cleared.insert(object.path, cleared);
            return Ok(0);
        }
        // The object stays a candidate until it is repaired.
        if self.archive.unreadable().contains(&object) {
            return Ok(0);
        }
        *bytes_read += object.bytes;
        let bytes = self.archive.get(&object).await?;
        metrics::counter!("ringtail_archive_removal_read_bytes_total").increment(object.bytes);
        let started_at = Instant::now();
        let path = object.path.clone();
        let rewritten = spawn_on_own_thread(move || remove_rows(&object, bytes, likely));
        let (rewritten, found) = rewritten.await.map_err(|_| HistoryError::Stopping)??;
        let recorded = self.partitions.archive_manifest(group)?.removal_progress;
        let progress = found.iter().map(|removal| CarriedRemoval {
            site: removal.site.0,
            removal: removal.name,
            has_taken: true,
            ..recorded.get(&removal.key()).copied().unwrap_or_default()
        });
        let (built, removed) = match rewritten {
            RewriteOutcome::Unchanged => {
                group_state.cleared.insert(path, cleared);
                return Ok(0);
            }
            RewriteOutcome::Empty { removed } => (None, removed),
            RewriteOutcome::Changed { built, removed } => (Some(built.with_term(term)), removed),
        };
        let cleared_path = built
            .as_ref()
            .map(|built: &BuiltObject| built.object.path.clone());
        let path_text = String::from_utf8_lossy(&path).into_owned();
        // A removal may have been withdrawn because a generation build now needs these rows.
        let requested = self.removals_of(group)?;
        let is_requested = |found: &Removal| {
            let mut requested = requested.iter();
            requested.any(|removal| removal.key() == found.key())
        };
        if !found.iter().all(is_requested) {
            return Ok(0);
        }
        let change = ProposedChange {
            built: built.into_iter().collect(),
            removed: vec![path],
            purges: found.iter().any(|removal| removal.is_urgent),
            progress: progress.collect(),
            ..ProposedChange::default()
        };
        let took_effect = self.commit_change(group, term, change).await?;
        let took_ms = started_at.elapsed().as_millis() as u64;
        tracing::info!(%group, object = path_text, removed, took_ms, took_effect, "archive: removed rows");
        if !took_effect {
            return Ok(0);
        }
        metrics::counter!("ringtail_archive_removed_rows_total").increment(removed);
        // If the object was dropped entirely, there is no path to mark as cleared.
        if let Some(path) = cleared_path {
            group_state.cleared.insert(path, cleared);
        }
        Ok(removed)
    }
}

/// Returns the object without the matching rows, and the removals that matched at least one row.
fn remove_rows(
    object: &ArchiveObject,
    bytes: Bytes,
    removals: Vec<(Removal, ArchiveSelection)>,
) -> Result<(RewriteOutcome, Vec<Removal>), ArchiveError> {
    let mut found = Vec::new();
    for (removal, selection) in removals {
        if contains_row(object, bytes.clone(), &selection, &|row| {
            removal.matches(row)
        })? {
            found.push(removal);
        }
    }
    let mut by_site: BTreeMap<SiteId, Vec<&Removal>> = BTreeMap::new();
    for removal in &found {
        by_site.entry(removal.site).or_default().push(removal);
    }
    let is_removed = |row: &RowView<'_>| {
        let of_site = by_site.get(&row.site);
        of_site.is_some_and(|removals| removals.iter().any(|removal| removal.matches(row)))
    };
    let rewritten = if found.is_empty() {
        RewriteOutcome::Unchanged
    } else {
        rewrite(object, bytes, &|row| !is_removed(row))?
    };
    Ok((rewritten, found))
}
