//! The division of an archive after a split.
//!
//! A child inherits its parent's manifest. First the child and then the parent rewrite each file with only their own sites, so that
//! every file has one owner again.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use ringtail_archive::{RewriteOutcome, group_and_term, rewrite_for};
use ringtail_partition::Ownership;
use ringtail_proto::{
    GroupId,
    stored::{ArchiveObject, ArchiveTable, SplitPhase},
};
use tokio::time::Instant;

use crate::{
    Archiver, HistoryError, group_state::GroupArchiverState, own_thread::spawn_on_own_thread,
    proposal::ProposedChange,
};

/// The time after which a round leaves the remaining files to the next one.
const STEP_TIME_MAX: Duration = Duration::from_secs(5);

/// The work that a leader has left. A new leader examines the files again.
pub(crate) struct Division {
    term: u64,
    ownership: Arc<Ownership>,
    tables: Vec<Bytes>,
    sealed: Vec<Bytes>,
    has_requested_purge: bool,
}

/// Returns true if an object is in the folder of another group.
pub(crate) fn is_inherited(object: &ArchiveObject, group: GroupId) -> bool {
    group_and_term(&object.path).is_some_and(|(owner, _)| owner != group)
}

impl Archiver {
    /// Continues the division of a group that this node leads, if one is due.
    pub(crate) async fn divide(
        &self,
        group: GroupId,
        term: u64,
        state: &mut GroupArchiverState,
    ) -> Result<(), HistoryError> {
        let ownership = self.partitions.ownership(group)?;
        // A sealed file counts as outdated only once the foreign rows no longer point to it.
        if ownership.phase() != SplitPhase::Dividing || self.partitions.has_foreign_rows(group) {
            return Ok(());
        }
        if state
            .division
            .as_ref()
            .is_none_or(|it| it.term != term || it.ownership != ownership)
        {
            state.division = self.plan_division(group, term, ownership).await?;
        }
        let Some(division) = &mut state.division else {
            return Ok(());
        };
        let started = Instant::now();
        while let Some(path) = division
            .tables
            .last()
            .filter(|_| started.elapsed() < STEP_TIME_MAX)
        {
            let object = self
                .partitions
                .archive_manifest(group)?
                .objects
                .get(path)
                .cloned();
            if let Some(object) = object {
                self.divide_object(group, term, object, Arc::clone(&division.ownership))
                    .await?;
            }
            division.tables.pop();
        }
        self.divide_sealed(group, &mut division.sealed, &mut state.sealing)
            .await?;
        if !division.tables.is_empty() || !division.sealed.is_empty() {
            return Ok(());
        }
        // Replaced files hold the child's sites too, and the child's erasures would not delete them.
        if division.ownership.last_child().is_some() {
            if !division.has_requested_purge {
                let change = ProposedChange {
                    purges: true,
                    ..ProposedChange::default()
                };
                division.has_requested_purge = self.commit_change(group, term, change).await?;
                return Ok(());
            }
            if !self.has_purged(group, self.partitions.archive_manifest(group)?.purges) {
                return Ok(());
            }
        }
        Ok(self
            .partitions
            .end_phase(group, &division.ownership)
            .await?)
    }

    async fn plan_division(
        &self,
        group: GroupId,
        term: u64,
        ownership: Arc<Ownership>,
    ) -> Result<Option<Division>, HistoryError> {
        if !self.term_barrier(group, term).await? {
            return Ok(None);
        }
        let objects = self.partitions.archive_manifest(group)?.objects;
        let mixed = objects
            .values()
            .filter(|it| ownership.last_child().is_some() || is_inherited(it, group));
        let [tables, sealed] = [false, true].map(|is_sealed| {
            mixed
                .clone()
                .filter(|it| (it.table() == ArchiveTable::Sealed) == is_sealed)
                .map(|it| it.path.clone())
                .collect()
        });
        Ok(Some(Division {
            term,
            ownership,
            tables,
            sealed,
            has_requested_purge: false,
        }))
    }

    async fn divide_object(
        &self,
        group: GroupId,
        term: u64,
        object: ArchiveObject,
        ownership: Arc<Ownership>,
    ) -> Result<(), HistoryError> {
        let _permit = self.rewrite_permit.acquire().await;
        let bytes = self.archive.get(&object).await?;
        // The parent frees the space of each old file at once.
        let mut change = ProposedChange {
            removed: vec![object.path.clone()],
            purges: !is_inherited(&object, group),
            ..ProposedChange::default()
        };
        match without_foreign_sites(group, ownership, object, bytes).await? {
            RewriteOutcome::Unchanged => return Ok(()),
            RewriteOutcome::Empty { .. } => {}
            RewriteOutcome::Changed { built, .. } => change.built.push(built),
        }
        if self.commit_change(group, term, change).await? {
            Ok(())
        } else {
            Err(HistoryError::Rejected { group })
        }
    }
}

/// Rewrites an object for a group. A repair repeats this, and must get the same bytes.
pub(crate) async fn without_foreign_sites(
    group: GroupId,
    ownership: Arc<Ownership>,
    object: ArchiveObject,
    bytes: Bytes,
) -> Result<RewriteOutcome, HistoryError> {
    let rewritten = spawn_on_own_thread(move || {
        rewrite_for(Some(group), &object, bytes, &|row| {
            !ownership.is_foreign(row.site)
        })
    });
    Ok(rewritten.await.map_err(|_| HistoryError::Stopping)??)
}
