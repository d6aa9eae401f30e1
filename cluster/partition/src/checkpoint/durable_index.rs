//! The durable index, up to which a group's state is stored on disk.

use ringtail_checkpoint::GroupBatch;
use ringtail_proto::{LogIndex, stored::SplitPhase};
use ringtail_raft::LogPosition;
use ringtail_runtime::spawn_blocking;

use crate::{
    error::PartitionError,
    partition::Partition,
    rows::{
        checkpointed_index::CheckpointedIndex, durable_index_row::DurableIndexRow,
        retention_bound::RetentionBound,
    },
    state::last_data_index::LastDataIndex,
};

/// The minimum number of entries by which the checkpointed index advances.
const CHECKPOINTED_STEP_MIN: u64 = 256;

impl Partition {
    /// Returns the highest durable index that the committed rows allow, which is just below the first entry that exists
    /// only in memory.
    ///
    /// The applied index is read before the site statuses, so a site that becomes dirty in between does so at a higher
    /// index.
    pub(crate) fn highest_durable_index(&self) -> Option<DurableIndexRow> {
        let applied = self.applied().0?.index;
        let index = match self.sites.dirty_since() {
            Some(dirty) => applied.min(LogIndex(dirty.0.saturating_sub(1))),
            None => applied,
        };
        let progress = self.progress.lock();
        Some(DurableIndexRow {
            position: progress.positions.at(index)?,
            leader_time: progress.leader_time,
            // Do not use a later membership: Raft assumes that a snapshot's membership is at or below its position.
            membership: progress.memberships.at(index),
        })
    }

    /// Writes the highest durable index that the rows allow, or returns `None` if it cannot advance. The rows that it
    /// covers are synced to disk before the index is written.
    pub(crate) async fn store_durable_index(&self) -> Result<Option<LogPosition>, PartitionError> {
        let lock = self.durable_index_lock.clone().lock_owned().await;
        self.forget_recent_verdicts();
        // Compute this before reading the history, so that the durable index covers no entry that is missing from the
        // batch.
        let highest = self.highest_durable_index();
        let durable_index = highest.clone().and_then(|it| self.next_durable_index(it));
        let checkpointed =
            highest.and_then(|it| self.next_checkpointed(&it, durable_index.as_ref()));
        let (mut batch, history_index) = {
            let mut batch = GroupBatch::new();
            let history = &self.progress.lock().history;
            // The stored state must stay before the split, so that this replica can still be copied for the child.
            if history.ownership.phase() == SplitPhase::HandingOver {
                return Ok(None);
            }
            history.write(&mut batch);
            (batch, history.index())
        };
        if let Some(checkpointed) = checkpointed {
            batch.put(&CheckpointedIndex::KEY, checkpointed.encode());
        }
        if batch.is_empty() && durable_index.is_none() {
            return Ok(None);
        }
        self.persist().await?;
        if let Some(durable_index) = &durable_index {
            batch.put(&DurableIndexRow::KEY, durable_index.encode());
            match self.progress.lock().retention_bound {
                Some(since) => batch.put(&RetentionBound::KEY, since.encode()),
                None => batch.remove(&RetentionBound::KEY),
            }
            let last_data_row = self
                .progress
                .lock()
                .last_data_index
                .row(durable_index.position.index);
            batch.put(&LastDataIndex::KEY, last_data_row);
        }
        let rows = self.rows();
        // The commit owns the lock, because it continues if this future is dropped.
        let committed = spawn_blocking(move || rows.commit(batch).map(|()| lock)).await;
        let _lock = committed.map_err(|_| PartitionError::Stopping(self.group))??;
        self.persist().await?;
        self.progress.lock().history.mark_written(history_index);
        if let Some(checkpointed) = checkpointed {
            self.progress.lock().checkpointed = checkpointed;
        }
        let Some(durable_index) = durable_index else {
            return Ok(None);
        };
        let position = durable_index.position;
        self.set_durable_index(durable_index);
        metrics::counter!("ringtail_checkpoint_floors_total").increment(1);
        let group = self.group;
        tracing::debug!(%group, durable_index = %position, "checkpoint: durable index advanced");
        Ok(Some(position))
    }

    /// Returns the durable index that can be written now, if it is higher than the one on disk. The log is purged up
    /// to this index, so the index stays below the first entry that the archive still needs.
    fn next_durable_index(&self, highest: DurableIndexRow) -> Option<DurableIndexRow> {
        if self.log_holds.is_held() {
            return None;
        }
        let progress = self.progress.lock();
        let is_retained = progress.retention_bound.is_some();
        let unarchived = progress.unarchived.first().filter(|_| is_retained);
        let written = progress
            .durable_index
            .as_ref()
            .map(|durable_index| durable_index.position.index);
        let first_missing = if self.options.has_local_archive {
            progress.first_missing_above(written.unwrap_or_default())
        } else {
            None
        };
        let needed = unarchived.into_iter().chain(first_missing).min();
        let durable_index = match needed {
            Some(needed) if needed <= highest.position.index => {
                let index = LogIndex(needed.0.checked_sub(1)?);
                DurableIndexRow {
                    position: progress.positions.at(index)?,
                    leader_time: highest.leader_time,
                    membership: progress.memberships.at(index),
                }
            }
            _ => highest,
        };
        assert!(
            needed.is_none_or(|needed| durable_index.position.index < needed),
            "the log must keep the entries that the archive still needs"
        );
        (Some(durable_index.position.index) > written).then_some(durable_index)
    }

    /// Returns a new checkpointed index if it would save a restart enough entries to be worth a sync.
    fn next_checkpointed(
        &self,
        highest: &DurableIndexRow,
        next: Option<&DurableIndexRow>,
    ) -> Option<CheckpointedIndex> {
        let progress = self.progress.lock();
        let durable = next.or(progress.durable_index.as_ref());
        let durable = durable.map_or(LogIndex(0), |row| row.position.index);
        let known = durable.max(progress.checkpointed.index);
        (highest.position.index.0 >= known.0 + CHECKPOINTED_STEP_MIN).then_some(CheckpointedIndex {
            index: highest.position.index,
            leader_time: highest.leader_time,
        })
    }

    pub(crate) async fn persist(&self) -> Result<(), PartitionError> {
        let store = self.deps.store.clone();
        match spawn_blocking(move || store.persist()).await {
            Ok(result) => Ok(result?),
            Err(_) => Err(PartitionError::Stopping(self.group)),
        }
    }

    /// Updates the in-memory state after the durable index has been written to disk.
    fn set_durable_index(&self, durable_index: DurableIndexRow) {
        let mut progress = self.progress.lock();
        let index = Some(durable_index.position.index);
        let previous = progress
            .durable_index
            .as_ref()
            .map(|row| row.position.index);
        assert!(previous < index, "the durable index must advance");
        assert!(
            index <= progress.applied.map(|applied| applied.index),
            "the durable index must cover only applied entries"
        );
        progress
            .positions
            .forget_below(durable_index.position.index);
        progress
            .memberships
            .forget_below(durable_index.position.index);
        progress
            .last_data_index
            .advance(durable_index.position.index);
        progress.durable_index = Some(durable_index);
    }
}
