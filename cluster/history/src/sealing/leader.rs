//! The leader's round, and the writing of new files.

use std::collections::BTreeSet;

use ringtail_proto::{GroupId, SiteId};
use ringtail_sealed::{FileOrigin, RowSet, SealError};
use tokio::time::Instant;

use super::{GroupFiles, STEP_TIME_MAX, SealingState};
use crate::{Archiver, HistoryError, own_thread::spawn_on_own_thread, proposal::ProposedChange};

impl Archiver {
    /// Replaces outdated files and seals further rows. Returns true if no work is left.
    pub(super) async fn lead_sealing(
        &self,
        files: &GroupFiles<'_>,
        term: u64,
        has_adopted_all: bool,
        state: &mut SealingState,
    ) -> Result<bool, HistoryError> {
        let removed = self.remove_released(files, term, state).await;
        let replaced = self.replace_outdated(files, term, state).await;
        // The search would otherwise find rows that are in a file already.
        if has_adopted_all {
            let searched = self.continue_search(files, term, state).await;
            // A failure ends the search, so the next review must cover all sites.
            searched.inspect_err(|_| state.reviewed_for = Some((None, Some(term))))?;
        }
        Ok(removed? & replaced? & state.search.is_none())
    }

    async fn continue_search(
        &self,
        files: &GroupFiles<'_>,
        term: u64,
        state: &mut SealingState,
    ) -> Result<(), HistoryError> {
        let started = Instant::now();
        // Erasures do not queue for the permit, so the search must not keep it busy.
        while started.elapsed() < STEP_TIME_MAX
            && self.rewrite_permit.available_permits() > 0
            && let Some(mut search) = state.search.take().filter(|it| !it.is_finished())
        {
            let (found, search) = files
                .run(move |rows| Ok((search.step(rows)?, search)))
                .await?;
            if let Some(mut rows) = found {
                // An earlier leader may have recorded that the archive is free of data that this replica still has.
                let erasing = self.erasing_sites(files.group)?;
                state.skipped_sites.extend(rows.remove_sites(&erasing));
                self.seal(files, term, rows, false).await?;
            }
            state.search = Some(search);
        }
        Ok(())
    }

    /// Returns the sites of a group with an urgent removal.
    pub(super) fn erasing_sites(&self, group: GroupId) -> Result<BTreeSet<SiteId>, HistoryError> {
        Ok(self
            .removals_of(group)?
            .iter()
            .filter(|it| it.is_urgent)
            .map(|it| it.site)
            .collect())
    }

    /// Writes rows to a new file, adds it to the manifest and adopts it.
    pub(super) async fn seal(
        &self,
        files: &GroupFiles<'_>,
        term: u64,
        rows: RowSet,
        is_urgent: bool,
    ) -> Result<(), HistoryError> {
        let (_permit, group, store) = (
            self.rewrite_permit.acquire().await,
            files.group,
            files.rows.clone(),
        );
        let origin = FileOrigin {
            applied: self.partitions.archive_manifest(group)?.applied,
            term,
        };
        let built = spawn_on_own_thread(move || store.build(rows, origin)).await;
        let Some(built) = built
            .map_err(|_| HistoryError::Stopping)?
            .map_err(SealError::Store)?
        else {
            return Ok(());
        };
        let object = built.object.clone();
        let change = ProposedChange {
            built: vec![built],
            purges: is_urgent,
            ..ProposedChange::default()
        };
        if !self.commit_change(group, term, change).await? {
            return Err(HistoryError::Rejected { group });
        }
        tracing::info!(%group, rows = object.rows, bytes = object.bytes, "archive: sealed old rows");
        let applied = self.partitions.archive_manifest(group)?.applied;
        files.run(move |rows| rows.adopt(&object, applied)).await
    }
}
