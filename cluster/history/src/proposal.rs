//! Archiving of log ranges on the leader, and the protocol for committing a change to the archive.

use std::time::Duration;

use bytes::Bytes;
use ringtail_archive::BuiltObject;
use ringtail_partition::ArchiveBatchLimits;
use ringtail_proto::{
    GroupId,
    stored::{ArchiveChange, ArchiveObject, CarriedRemoval, Seal},
};
use tokio::time::{Instant, timeout};

use crate::{
    Archiver, HistoryError, archiver::ArchiveRound, encode, free_space::WritePriority,
    group_state::GroupArchiverState, own_thread::spawn_on_own_thread,
};

/// The time to wait for a change to be applied. After a timeout, the next round detects whether it took effect.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(30);

/// A change to the archive that a leader is about to propose.
#[derive(Default)]
pub(crate) struct ProposedChange {
    pub(crate) range: Option<Seal>,
    pub(crate) built: Vec<BuiltObject>,
    /// The paths of the objects to remove.
    pub(crate) removed: Vec<Bytes>,
    /// Whether the removed objects must be deleted immediately.
    pub(crate) purges: bool,
    pub(crate) progress: Vec<CarriedRemoval>,
    /// The index up to which the visits table has all changes.
    pub(crate) visits_index: Option<u64>,
}

impl Archiver {
    /// Archives batches of entries for as long as one is due.
    pub(crate) async fn archive_due(
        &self,
        group: GroupId,
        term: u64,
        force: bool,
        group_state: &mut GroupArchiverState,
        round: &mut ArchiveRound,
    ) -> Result<(), HistoryError> {
        while self.is_due(group, force, group_state)? {
            // Archiving ahead of the schedule must not delay requests. The regular kind must keep up with ingest.
            let is_early = round.archived_ranges == 0 && !self.is_due(group, false, group_state)?;
            if !self.archive_batch(group, term, is_early).await? {
                break;
            }
            group_state.pending_since = None;
            group_state.visits.is_due = true;
            round.archived_ranges += 1;
        }
        Ok(())
    }

    fn is_due(
        &self,
        group: GroupId,
        force: bool,
        group_state: &mut GroupArchiverState,
    ) -> Result<bool, HistoryError> {
        let state = self.partitions.archive_state(group)?;
        if !state.has_archivable_entries() {
            group_state.pending_since = None;
            return Ok(false);
        }
        let waiting = group_state
            .pending_since
            .get_or_insert((Instant::now(), state.log_bytes));
        let (since, log_bytes) = *waiting;
        let age_max = Duration::from_millis(self.options.archive_age_ms_max);
        Ok(force
            || since.elapsed() >= age_max
            || state.log_bytes.saturating_sub(log_bytes) >= self.options.archive_log_bytes_max)
    }

    pub(crate) const fn batch_limits(&self) -> ArchiveBatchLimits {
        ArchiveBatchLimits {
            bytes_max: self.options.batch_bytes_max,
            events_max: self.options.batch_events_max,
        }
    }

    /// Archives one batch. Returns true if the change took effect.
    async fn archive_batch(
        &self,
        group: GroupId,
        term: u64,
        is_early: bool,
    ) -> Result<bool, HistoryError> {
        let Some(unarchived) = self
            .partitions
            .unarchived_batch(group, self.batch_limits())
            .await?
        else {
            return Ok(false);
        };
        let started_at = Instant::now();
        let last = unarchived.range.index;
        let built = spawn_on_own_thread(move || {
            if is_early {
                ringtail_runtime::lower_thread_priority();
            }
            let built = encode::build(group, &unarchived.entries, &unarchived.verdicts);
            built.map(|built| (unarchived.range, built))
        });
        let (range, built) = built.await.map_err(|_| HistoryError::Stopping)??;
        let rows: u64 = built.iter().map(|built| built.object.rows).sum();
        let bytes: u64 = built.iter().map(|built| built.object.bytes).sum();
        let change = ProposedChange {
            range: Some(range),
            built,
            ..ProposedChange::default()
        };
        let took_effect = self.commit_change(group, term, change).await?;
        if took_effect {
            metrics::counter!("ringtail_archive_seals_total").increment(1);
            metrics::counter!("ringtail_archive_rows_total").increment(rows);
            metrics::counter!("ringtail_archive_bytes_total").increment(bytes);
        }
        let took_ms = started_at.elapsed().as_millis() as u64;
        tracing::info!(%group, last, rows, bytes, took_ms, took_effect, "archive: archived a log range");
        Ok(took_effect)
    }

    /// Stores the built objects and then proposes the change. Returns true if it took effect.
    ///
    /// The caller must hold the lock on the group's state. That makes it safe to discard the objects of a rejected
    /// change: any earlier change with an unknown outcome precedes it in the log, so objects added by that change are
    /// already in the manifest.
    pub(crate) async fn commit_change(
        &self,
        group: GroupId,
        term: u64,
        change: ProposedChange,
    ) -> Result<bool, HistoryError> {
        let built = change.built.into_iter().map(|built| built.with_term(term));
        let built: Vec<BuiltObject> = built.collect();
        let priority = if change.range.is_some() || change.purges {
            WritePriority::Critical
        } else {
            WritePriority::Deferrable
        };
        if !built.is_empty() {
            self.check_free_space(priority, built.iter().map(|built| built.object.bytes).sum())?;
        }
        for object in &built {
            self.archive.put(object).await?;
        }
        let added: Vec<ArchiveObject> = built.into_iter().map(|built| built.object).collect();
        let paths: Vec<Bytes> = added.iter().map(|object| object.path.clone()).collect();
        let change = ArchiveChange {
            seal: change.range,
            added,
            removed: change.removed,
            term,
            carried: change.progress,
            purges: change.purges,
            visits_index: change.visits_index,
        };
        let took_effect = self.propose(group, change).await?;
        if took_effect {
            self.partitions.mark_objects_present(group, &paths)?
        } else {
            self.discard(group, &paths).await?
        }
        Ok(took_effect)
    }

    /// Proposes an empty change, which decides all earlier proposals of this term. Returns false if this node no longer
    /// leads in that term.
    pub(crate) async fn term_barrier(
        &self,
        group: GroupId,
        term: u64,
    ) -> Result<bool, HistoryError> {
        let change = ArchiveChange {
            term,
            ..ArchiveChange::default()
        };
        self.propose(group, change).await
    }

    /// Proposes a change and returns true if it took effect.
    async fn propose(&self, group: GroupId, change: ArchiveChange) -> Result<bool, HistoryError> {
        let changed = self.partitions.change_archive(group, change);
        let changed = timeout(CHANGE_TIMEOUT, changed).await;
        Ok(changed.map_err(|_| HistoryError::Undecided { group })??)
    }

    /// Deletes the objects of a change that had no effect.
    async fn discard(&self, group: GroupId, paths: &[Bytes]) -> Result<(), HistoryError> {
        let referenced = self.partitions.archive_manifest(group)?.objects;
        for path in paths.iter().filter(|path| !referenced.contains_key(*path)) {
            let path = String::from_utf8_lossy(path);
            self.archive.delete(&path).await?;
        }
        Ok(())
    }
}
