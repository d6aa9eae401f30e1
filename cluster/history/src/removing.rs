//! Rows that have to go are taken out of the archive's objects.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use bytes::Bytes;
use ringtail_archive::{
    ArchiveError, BuiltObject, RewriteOutcome, RowView, ArchiveSelection, contains_row, may_contain, rewrite,
};
use ringtail_proto::{
    GroupId, LogIndex, SiteId,
    stored::{ArchiveObject, CarriedRemoval},
};
use ringtail_runtime::spawn_blocking;

use crate::{
    Archivist, HistoryError, Removal,
    archivist::ArchiveRound,
    removal_plan::{PlanInputs, RemovalPlan, Suspect},
    sealing::Change,
    work::{GroupWork, is_time},
};

/// A round begins with no further object when it has read so much of them: a group's seals wait for no more than that.
const ROUND_BYTES_MAX: u64 = 256 << 20;
/// Nor when it has looked at so many.
const ROUND_OBJECTS_MAX: usize = 256;

impl Archivist {
    /// True when no object of the archive has rows of entries up to one that a removal means, and what had them is deleted:
    /// everywhere in a shared archive, here where each node has its own. Every node has to be asked then; for a moment after
    /// a start it does not know.
    ///
    /// # Errors
    /// When the site's group is not on this node.
    pub fn is_carried_out(
        &self,
        site: SiteId,
        removal: u64,
        through: LogIndex,
    ) -> Result<bool, HistoryError> {
        let group = self.partitions.slots().group_of(site);
        let state = self.partitions.archive_state(group)?;
        let manifest = self.partitions.archive_manifest(group)?;
        // Entries that say nothing to sites are never sealed.
        let is_settled = state.checkpointed >= Some(through)
            && state.first_unarchived.is_none_or(|unsealed| unsealed > through);
        let Some(carried) = manifest.removal_progress.get(&(site, removal)) else {
            // A ring that began with a mirror may have sites that left nothing to archive.
            let has_nothing = manifest.archived.is_none() && manifest.objects.is_empty();
            return Ok(is_settled && has_nothing);
        };
        let is_all_sealed = is_settled && Some(LogIndex(carried.through_index)) >= manifest.archived;
        let is_noted = carried.through_index >= through.0 || is_all_sealed;
        // In a shared archive it is noted once its leader has deleted everything.
        let is_shared = self.archive.options().location.is_shared();
        Ok(is_noted && (is_shared || self.has_purged(group, manifest.purges)))
    }

    /// Looks through objects that may hold rows that have to go, and notes what is carried out.
    pub(crate) async fn remove_due(
        &self,
        group: GroupId,
        term: u64,
        work: &mut GroupWork,
        round: &mut ArchiveRound,
    ) -> Result<(), HistoryError> {
        let interval = Duration::from_millis(self.options.removal_interval_ms);
        if self.removals.is_none() || !is_time(&mut work.removed, interval) {
            return Ok(());
        }
        let plan = self.removal_plan(group, work)?;
        if plan.is_empty() {
            let manifest = self.partitions.archive_manifest(group)?;
            // What is noted tells of entries that are sealed; visits may be ahead of them.
            work.cleared.retain(|path, _| {
                let object = manifest.objects.get(path);
                object.is_some_and(|object| Some(LogIndex(object.last_index)) > manifest.archived)
            });
            return Ok(());
        }
        // Another group holds objects in memory: this one's turn comes.
        let Ok(_turn) = self.merging.try_acquire() else {
            work.removed = None;
            return Ok(());
        };
        tracing::debug!(%group, %plan, "archive: rows have to go");
        let looked = self.look_through(group, term, plan, work, round).await;
        let plan = self.removal_plan(group, work)?;
        if looked.is_ok() && !plan.is_empty() {
            // The next round goes on.
            work.removed = None;
        }
        if !plan.carried.is_empty() && self.may_note(group)? {
            let change = Change {
                carried: plan.carried,
                ..Change::default()
            };
            self.change(group, term, change).await?;
        }
        looked
    }

    /// What has to go of the sites of a group.
    pub(crate) fn removals_of(&self, group: GroupId) -> Result<Vec<Removal>, HistoryError> {
        let Some(removals) = &self.removals else {
            return Ok(Vec::new());
        };
        let slots = self.partitions.slots();
        // The log's time, not a clock's.
        let now = self.partitions.leader_time(group)?;
        Ok(removals.of_group(&|site| slots.group_of(site) == group, now))
    }

    fn removal_plan(
        &self,
        group: GroupId,
        work: &mut GroupWork,
    ) -> Result<RemovalPlan, HistoryError> {
        let removals = self.removals_of(group)?;
        let manifest = self.partitions.archive_manifest(group)?;
        let inputs = PlanInputs::new(&removals, &manifest);
        if work.nothing_to_remove.as_ref() == Some(&inputs) {
            return Ok(RemovalPlan::default());
        }
        work.cleared
            .retain(|path, _| manifest.objects.contains_key(path));
        let plan = RemovalPlan::new(&removals, &manifest, &work.cleared);
        work.nothing_to_remove = plan.is_empty().then_some(inputs);
        Ok(plan)
    }

    /// What is noted is gone for good: the objects that held it, too.
    fn may_note(&self, group: GroupId) -> Result<bool, HistoryError> {
        let purges = self.partitions.archive_manifest(group)?.purges;
        Ok(self.has_purged(group, purges))
    }

    /// One that cannot be read keeps no others waiting.
    async fn look_through(
        &self,
        group: GroupId,
        term: u64,
        plan: RemovalPlan,
        work: &mut GroupWork,
        round: &mut ArchiveRound,
    ) -> Result<(), HistoryError> {
        let mut failed = Ok(());
        let mut bytes = 0;
        for suspect in plan.suspects.into_iter().take(ROUND_OBJECTS_MAX) {
            if bytes > ROUND_BYTES_MAX {
                break;
            }
            if work.spared.contains_key(&suspect.object.path) {
                continue;
            }
            match self.clear(group, term, suspect, work, &mut bytes).await {
                Ok(removed) => round.removed_rows += removed,
                Err(error @ HistoryError::Archive(ArchiveError::Unavailable { .. })) => {
                    return Err(error);
                }
                Err(error) => failed = Err(error),
            }
        }
        failed
    }

    /// Sees to it that an object has no row that has to go; returns how many had to.
    async fn clear(
        &self,
        group: GroupId,
        term: u64,
        suspect: Suspect,
        work: &mut GroupWork,
        bytes_read: &mut u64,
    ) -> Result<u64, HistoryError> {
        let Suspect { object, removals } = suspect;
        let cleared = removals.iter();
        let cleared = cleared.map(|(removal, _)| (removal.full_name(), removal.before));
        let cleared = cleared.collect();
        let (removals, selections): (Vec<Removal>, Vec<ArchiveSelection>) = removals.into_iter().unzip();
        let may_hold = may_contain(&self.archive, &object, &selections).await?;
        let likely = removals.into_iter().zip(selections).zip(may_hold);
        let likely = likely.filter_map(|(likely, may_hold)| may_hold.then_some(likely));
        let likely: Vec<(Removal, ArchiveSelection)> = likely.collect();
        if likely.is_empty() {
            work.cleared.insert(object.path, cleared);
            return Ok(0);
        }
        *bytes_read += object.bytes;
        let bytes = self.get_or_spare(&object, work).await?;
        let begun = Instant::now();
        let path = object.path.clone();
        let taken = spawn_blocking(move || take_out(&object, bytes, likely));
        let (taken, found) = taken.await.map_err(|_| HistoryError::Stopping)??;
        let noted = self.partitions.archive_manifest(group)?.removal_progress;
        let carried = found.iter().map(|removal| CarriedRemoval {
            site: removal.site.0,
            removal: removal.name,
            has_taken: true,
            ..noted.get(&removal.full_name()).copied().unwrap_or_default()
        });
        let (built, removed) = match taken {
            RewriteOutcome::Unchanged => {
                work.cleared.insert(path, cleared);
                return Ok(0);
            }
            RewriteOutcome::Empty { removed } => (None, removed),
            RewriteOutcome::Changed { built, removed } => (Some(built.with_term(term)), removed),
        };
        let cleared_path = built
            .as_ref()
            .map(|built: &BuiltObject| built.object.path.clone());
        let shown = String::from_utf8_lossy(&path).into_owned();
        // What a generation began to be derived from meanwhile has to stay.
        let wanted = self.removals_of(group)?;
        let is_wanted = |found: &Removal| {
            let mut wanted = wanted.iter();
            wanted.any(|wanted| wanted.full_name() == found.full_name())
        };
        if !found.iter().all(is_wanted) {
            return Ok(0);
        }
        let change = Change {
            built: built.into_iter().collect(),
            removed: vec![path],
            purges: found.iter().any(|removal| removal.is_urgent),
            carried: carried.collect(),
            ..Change::default()
        };
        let holds = self.change(group, term, change).await?;
        let took_ms = begun.elapsed().as_millis() as u64;
        tracing::info!(%group, object = shown, removed, took_ms, holds, "archive: rows were taken out");
        if !holds {
            return Ok(0);
        }
        metrics::counter!("ringtail_archive_removed_rows_total").increment(removed);
        // An object that is gone has nothing any more.
        if let Some(path) = cleared_path {
            work.cleared.insert(path, cleared);
        }
        Ok(removed)
    }
}

/// The object without the rows that have to go, and the removals that mean some of them.
fn take_out(
    object: &ArchiveObject,
    bytes: Bytes,
    removals: Vec<(Removal, ArchiveSelection)>,
) -> Result<(RewriteOutcome, Vec<Removal>), ArchiveError> {
    let mut found = Vec::new();
    for (removal, selection) in removals {
        if contains_row(object, bytes.clone(), &selection, &|row| removal.takes(row))? {
            found.push(removal);
        }
    }
    let mut by_site: BTreeMap<SiteId, Vec<&Removal>> = BTreeMap::new();
    for removal in &found {
        by_site.entry(removal.site).or_default().push(removal);
    }
    let goes = |row: &RowView<'_>| {
        let of_site = by_site.get(&row.site);
        of_site.is_some_and(|removals| removals.iter().any(|removal| removal.takes(row)))
    };
    let rewritten = match found.is_empty() {
        true => RewriteOutcome::Unchanged,
        false => rewrite(object, bytes, &|row| !goes(row))?,
    };
    Ok((rewritten, found))
}
