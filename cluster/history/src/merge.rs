//! Merging of a day's many small objects into a few large ones.

use std::{collections::BTreeSet, time::Duration};

use bytes::Bytes;
use ringtail_archive::{
    ArchiveError, MergePlan, ObjectPath, PlannedMerge, SealedPath, merge, received_date,
};
use ringtail_partition::{ManifestRevision, folder_of};
use ringtail_proto::{GroupId, stored::ArchiveObject};
use tokio::time::Instant;

use crate::{
    Archiver, HistoryError,
    archiver::ArchiveRound,
    free_space::WritePriority,
    group_state::{GroupArchiverState, has_interval_elapsed},
    own_thread::spawn_on_own_thread,
    proposal::ProposedChange,
};

/// The folders to check again even if they do not change: those of open days and of planned merges.
#[derive(Default)]
pub(crate) struct MergeCandidates {
    revision: ManifestRevision,
    folders: BTreeSet<String>,
}

impl Archiver {
    /// Runs at most one worthwhile merge, so that archiving of the group is not delayed further. Unreadable objects are
    /// skipped until they are repaired.
    pub(crate) async fn merge_due(
        &self,
        group: GroupId,
        term: u64,
        group_state: &mut GroupArchiverState,
        round: &mut ArchiveRound,
    ) -> Result<(), HistoryError> {
        // Another group is merging, so try again in a later round.
        let Ok(_permit) = self.rewrite_permit.try_acquire() else {
            return Ok(());
        };
        let interval = Duration::from_millis(self.options.merge_interval_ms);
        if !has_interval_elapsed(&mut group_state.last_merge_check, interval) {
            return Ok(());
        }
        let mut failed = Ok(());
        let mut merges = self
            .merge_plan(group, &mut group_state.merge_candidates)?
            .merges
            .into_iter();
        for merge in merges.by_ref() {
            match self.merge(group, term, merge).await {
                Ok(took_effect) => {
                    round.merges += usize::from(took_effect);
                    break;
                }
                Err(error @ HistoryError::Archive(ArchiveError::Unavailable { .. })) => {
                    return Err(error);
                }
                Err(error) => failed = Err(error),
            }
        }
        if merges.next().is_some() {
            // Continue in the next round.
            group_state.last_merge_check = None;
        }
        failed
    }

    fn merge_plan(
        &self,
        group: GroupId,
        candidates: &mut MergeCandidates,
    ) -> Result<MergePlan, HistoryError> {
        let changed = self
            .partitions
            .changed_folders(group, candidates.revision)?;
        let objects = match changed.folders {
            Some(mut folders) => {
                folders.retain(|it| !it.starts_with(SealedPath::ROOT));
                self.partitions
                    .objects_spanned_by(group, &(&folders | &candidates.folders))?
            }
            None => self.partitions.archive_objects(group)?,
        };
        // Use the log's time instead of a clock, because objects are added to a day as long as it lasts in the log.
        let today = received_date(self.partitions.leader_time(group)?);
        let plan = MergePlan::new(&objects, today, self.options.merge);
        let of_open_days = objects
            .iter()
            .filter(|it| ObjectPath::from_object(it).is_some_and(|path| path.received >= today));
        let planned = plan.merges.iter().flat_map(|merge| &merge.objects);
        *candidates = MergeCandidates {
            revision: changed.revision,
            folders: planned
                .chain(of_open_days)
                .map(|it| folder_of(&it.path))
                .collect(),
        };
        Ok(plan.excluding(|object| self.archive.unreadable().contains(object)))
    }

    /// Reads the objects to be merged.
    async fn read_inputs(
        &self,
        plan: PlannedMerge,
    ) -> Result<Vec<(ArchiveObject, Bytes)>, HistoryError> {
        let mut objects = Vec::with_capacity(plan.objects.len());
        for object in plan.objects {
            let bytes = self.archive.get(&object).await?;
            objects.push((object, bytes));
        }
        Ok(objects)
    }

    async fn merge(
        &self,
        group: GroupId,
        term: u64,
        plan: PlannedMerge,
    ) -> Result<bool, HistoryError> {
        let started_at = Instant::now();
        let description = plan.to_string();
        let bytes = plan.objects.iter().map(|object| object.bytes).sum();
        self.check_free_space(WritePriority::Deferrable, bytes)?;
        let objects = self.read_inputs(plan).await?;
        let removed = objects.iter().map(|(object, _)| object.path.clone());
        let removed = removed.collect();
        let built = spawn_on_own_thread(move || {
            // Requests come first. The log holds the entries whose archiving has to wait meanwhile.
            ringtail_runtime::lower_thread_priority();
            merge(&objects)
        });
        let built = built.await.map_err(|_| HistoryError::Stopping)??;
        let bytes = built.object.bytes;
        let change = ProposedChange {
            built: vec![built],
            removed,
            ..ProposedChange::default()
        };
        let took_effect = self.commit_change(group, term, change).await?;
        if took_effect {
            metrics::counter!("ringtail_archive_merges_total").increment(1);
            metrics::counter!("ringtail_archive_merged_bytes_total").increment(bytes);
        }
        let took_ms = started_at.elapsed().as_millis() as u64;
        tracing::info!(plan = %description, bytes, took_ms, took_effect, "archive: merged");
        Ok(took_effect)
    }
}
