//! The leader's replacement of files that hold erased, expired or otherwise outdated values.

use std::{collections::BTreeSet, time::Duration};

use bytes::Bytes;
use ringtail_proto::{
    GroupId, LogIndex, SiteId,
    stored::{ArchiveObject, CarriedRemoval},
};
use ringtail_sealed::{FileState, file_number};
use tokio::time::Instant;

use super::{GroupFiles, STEP_TIME_MAX, SealingState, may_hold, peers::request_release};
use crate::{Archiver, HistoryError, proposal::ProposedChange};

impl Archiver {
    /// Withholds the progress of each urgent removal whose data may be in a sealed file, and plans the replacement of such files.
    pub(crate) async fn withhold_progress(
        &self,
        group: GroupId,
        term: u64,
        progress: &mut Vec<CarriedRemoval>,
        state: &mut SealingState,
    ) -> Result<(), HistoryError> {
        let Some(sealing) = self.sealing.as_ref().filter(|_| !progress.is_empty()) else {
            return Ok(());
        };
        let files = self.group_files(sealing, group).await?;
        let earlier = std::mem::take(&mut state.removed_since);
        for removal in self.removals_of(group)? {
            let site = BTreeSet::from([removal.site]);
            if !removal.is_urgent || !files.listed().any(|it| may_hold(it, &site)) {
                continue;
            }
            // A file stays current until the data has left the rows, so this must be checked first.
            if sealing
                .policy
                .is_removed_from_rows(removal.site, removal.name)
            {
                // Later files are ignored, because writes of other sites could outdate one after another.
                let known = earlier
                    .get(&removal.key())
                    .filter(|(known, _)| *known == term);
                let since = known.map_or(files.manifest.applied, |(_, index)| *index);
                state.removed_since.insert(removal.key(), (term, since));
                let outdated = files
                    .outdated(|it| file_number(it) < since.0 && may_hold(it, &site))
                    .await?;
                if outdated.is_empty() {
                    continue;
                }
                state.to_replace.extend(outdated.iter().map(file_number));
                state.idle_at = None;
            }
            progress.retain(|it| (SiteId(it.site), it.removal) != removal.key());
        }
        Ok(())
    }

    /// Keeps the sorted paths whose files may hold rows of another group, and plans the replacement of those files.
    pub(crate) async fn divide_sealed(
        &self,
        group: GroupId,
        paths: &mut Vec<Bytes>,
        state: &mut SealingState,
    ) -> Result<(), HistoryError> {
        let Some(sealing) = self.sealing.as_ref().filter(|_| !paths.is_empty()) else {
            return Ok(());
        };
        let files = self.group_files(sealing, group).await?;
        let outdated = files
            .outdated(|it| paths.binary_search(&it.path).is_ok())
            .await?;
        state.to_replace.extend(outdated.iter().map(file_number));
        state.idle_at = None;
        *paths = outdated.into_iter().map(|it| it.path).collect();
        Ok(())
    }

    /// Replaces some of the planned files. Returns true if there were none.
    pub(super) async fn replace_outdated(
        &self,
        files: &GroupFiles<'_>,
        term: u64,
        state: &mut SealingState,
    ) -> Result<bool, HistoryError> {
        let due = Vec::from_iter(files.listed().filter(|it| match files.state(it) {
            // The loss of a file that was never adopted costs nothing. An adopted one must be repaired first.
            adoption if files.lost.contains(&it.path) => adoption.is_none(),
            adoption => {
                adoption < Some(FileState::Released) && state.to_replace.contains(&file_number(it))
            }
        }));
        let (started, mut outcome) = (Instant::now(), Ok(due.is_empty()));
        for object in due {
            match self.replace(files, term, object).await {
                Ok(()) => _ = state.to_replace.remove(&file_number(object)),
                Err(error) => outcome = Err(error),
            }
            if started.elapsed() >= STEP_TIME_MAX {
                break;
            }
        }
        outcome
    }

    /// Moves the values that are still in use to a new file or to the store, and releases the old file.
    async fn replace(
        &self,
        files: &GroupFiles<'_>,
        term: u64,
        object: &ArchiveObject,
    ) -> Result<(), HistoryError> {
        if !files.lost.contains(&object.path) && !files.is_too_recent(object) {
            // Rows may have been written again with the same values.
            files.adopt(object).await?;
            if files.outdated(|it| it == object).await?.is_empty() {
                return Ok(());
            }
            let old = object.clone();
            let rows = files.run(move |rows| rows.rows_in(&old)).await?;
            if rows.is_worth_a_file() {
                self.seal(
                    files,
                    term,
                    rows,
                    may_hold(object, &self.erasing_sites(files.group)?),
                )
                .await?;
            }
        }
        files.release(object).await
    }

    /// Removes the files that this replica has released from the manifest, once the others have released them too. Returns true if
    /// there were none.
    pub(super) async fn remove_released(
        &self,
        files: &GroupFiles<'_>,
        term: u64,
        state: &mut SealingState,
    ) -> Result<bool, HistoryError> {
        let released = Vec::from_iter(
            files
                .listed()
                .filter(|it| files.state(it) >= Some(FileState::Released)),
        );
        let (group, started, mut change) = (files.group, Instant::now(), ProposedChange::default());
        let since = |file| {
            (
                file,
                state
                    .released_at
                    .get(&file)
                    .copied()
                    .unwrap_or((started, files.manifest.applied)),
            )
        };
        state.released_at = released.iter().map(|it| since(file_number(it))).collect();
        for (object, since) in released.iter().zip(state.released_at.values()) {
            if started.elapsed() < STEP_TIME_MAX
                && self.is_released_by_others(files, object, *since).await?
            {
                change.purges |= may_hold(object, &self.erasing_sites(group)?);
                change.removed.push(object.path.clone());
            }
        }
        if !change.removed.is_empty() {
            self.commit_change(group, term, change).await?;
        }
        Ok(released.is_empty())
    }

    /// Asks the other replicas to release a file. After a time, a majority suffices, because a node may be down for days while the file
    /// holds erased data. A replica that needs the file afterwards is replaced.
    async fn is_released_by_others(
        &self,
        files: &GroupFiles<'_>,
        object: &ArchiveObject,
        (since, index): (Instant, LogIndex),
    ) -> Result<bool, HistoryError> {
        let raft = self.partitions.group(files.group)?;
        let (members, mut waiting) = (raft.members(), BTreeSet::new());
        for node in &members.voters | &members.learners {
            if node != raft.node() && !request_release(files, node, object, index).await {
                waiting.insert(node);
            }
        }
        let has_majority = 2 * waiting.intersection(&members.voters).count() < members.voters.len();
        Ok(waiting.is_empty()
            || has_majority
                && since.elapsed() >= Duration::from_millis(self.options.release_wait_ms_max))
    }
}
