//! The work of every replica: adopting the files that enter the manifest, and releasing those that leave it.

use std::collections::BTreeSet;

use ringtail_archive::{ArchiveError, OrphanPlan, SealedPath};
use ringtail_checkpoint::CheckpointStore as _;
use ringtail_proto::{GroupId, LogIndex};
use ringtail_sealed::{FileRecord, FileState, SealError, file_number};
use tokio::time::Instant;

use super::{GroupFiles, STEP_TIME_MAX, SealingState};
use crate::{Archiver, HistoryError, Sealing};

impl Archiver {
    /// Verifies the files in which a read has failed. The archive records the result, which starts the repair.
    pub(super) async fn verify_suspects(&self, sealing: &Sealing, group: GroupId) {
        for object in sealing.store.reader().take_suspects(group) {
            if !self.archive.unreadable().contains(&object) {
                _ = self.archive.scrub(&object).await;
            }
        }
    }

    /// Brings the replica's records in line with the manifest. Returns true if no work is left.
    pub(super) async fn follow_manifest(
        &self,
        files: &GroupFiles<'_>,
        state: &mut SealingState,
    ) -> Result<bool, HistoryError> {
        let missing = BTreeSet::from_iter(
            self.partitions
                .missing_objects(files.group)?
                .into_iter()
                .map(|it| it.path),
        );
        state
            .to_adopt
            .retain(|file| files.records.contains_key(file));
        let due = Vec::from_iter(files.listed().filter(|it| {
            files.awaits_adoption(it)
                || state.to_adopt.contains(&file_number(it)) && !files.lost.contains(&it.path)
        }));
        let (started, mut is_complete) = (Instant::now(), true);
        for object in due {
            if missing.contains(&object.path) || started.elapsed() >= STEP_TIME_MAX {
                is_complete = false;
            } else {
                files.adopt(object).await?;
                state.to_adopt.remove(&file_number(object));
            }
        }
        // While an adoption is pending, rows may still move from a removed file to its replacement.
        if is_complete {
            for record in files.records.values() {
                // After a restart or a snapshot, the records can be ahead of the manifest.
                if record.since <= files.manifest.applied
                    && !files.manifest.objects.contains_key(&record.object.path)
                {
                    finish_removal(files, record.clone()).await?;
                }
            }
        }
        Ok(is_complete)
    }

    /// Removes the sealed files that this replica has not released yet from a plan, and returns their number.
    pub(crate) async fn exclude_unreleased(
        &self,
        group: GroupId,
        plan: &mut OrphanPlan,
    ) -> Result<usize, HistoryError> {
        let number = |path: &str| SealedPath::from_bytes(path.as_bytes()).map(|it| it.number);
        let Some(sealing) = self
            .sealing
            .as_ref()
            .filter(|_| plan.objects.iter().any(|it| number(&it.path).is_some()))
        else {
            return Ok(0);
        };
        let records = self.group_files(sealing, group).await?.records;
        let is_used = |file| {
            records
                .get(&file)
                .is_some_and(|it| it.state < FileState::Released)
        };
        Ok(plan
            .objects
            .extract_if(.., |it| number(&it.path).is_some_and(is_used))
            .count())
    }

    /// Deletes the cached parts of the sealed files that a group no longer has, or all of them if the group is not on this node.
    /// A reader with an old snapshot may have cached a file after its release.
    pub fn purge_sealed_cache(&self, group: GroupId) {
        if let Some(sealing) = &self.sealing {
            let manifest = self.partitions.archive_manifest(group).unwrap_or_default();
            sealing
                .store
                .reader()
                .evict_unlisted(group, &manifest.objects);
        }
    }

    /// Releases a file at the leader's request. Returns false if the replica must first reach `index` or adopt a newer file.
    pub(super) async fn release_sealed(
        &self,
        group: GroupId,
        path: &[u8],
        index: LogIndex,
    ) -> Result<bool, HistoryError> {
        let sealing = self
            .sealing
            .as_ref()
            .ok_or(HistoryError::ArchiveUnavailable)?;
        if self.partitions.archive_manifest(group)?.applied < index {
            return Ok(false);
        }
        let files = self.group_files(sealing, group).await?;
        let Some(object) = files.manifest.objects.get(path) else {
            return Ok(false);
        };
        if files
            .listed()
            .any(|it| file_number(it) > file_number(object) && files.awaits_adoption(it))
        {
            return Ok(false);
        }
        files.release(object).await.map(|()| true)
    }
}

/// Handles a file that has left the manifest. Rows still point to it only if the replica was absent, or if its loss was accepted.
async fn finish_removal(files: &GroupFiles<'_>, record: FileRecord) -> Result<(), HistoryError> {
    let (group, applied, durable) = (files.group, files.manifest.applied, files.manifest.durable);
    let finished = files.run(move |rows| match record.state {
        FileState::Removed if record.since <= durable => Ok(rows.forget(&record)?),
        FileState::Removed => Ok(()),
        _ => rows.release_removed(&record.object, applied),
    });
    finished.await.inspect_err(|error| {
        if let HistoryError::Sealed(SealError::File(ArchiveError::Missing { .. } | ArchiveError::Damaged { .. })) = error {
            tracing::error!(%group, %error, "archive: the replica needs a sealed file that was removed, and will be replaced");
            files.sealing.store.mark_damaged(group);
        }
    })
}
