//! Writing a site's checkpoint, on the actor's thread or on the blocking pool.

use std::sync::{Arc, atomic::Ordering};

use actix::Handler;
use ringtail_checkpoint::{GroupBatch, GroupStore};
use ringtail_proto::{LogIndex, RowWrite, SiteGeneration, SiteRow};

use super::{
    Checkpoint, CheckpointSummary, SiteActor, catch_panic, commit, response::ActorResponse,
};
use crate::{
    error::SiteError, machine::SiteMachineState, rows::change_record::ChangeRecord,
    site::lazy_rows::LazyRows, state::context::PartitionContext,
};

const STAGE: &str = "checkpoint";

/// A checkpoint that can be written on any thread. It owns the site's state, so a failure discards the state.
struct PendingCheckpoint {
    site: SiteGeneration,
    partition: Arc<PartitionContext>,
    state: Box<dyn SiteMachineState>,
    rows: Arc<dyn GroupStore>,
    record: ChangeRecord,
    keeps_hot_state: bool,
}

/// The state after a checkpoint, and a summary of its writes.
struct WrittenCheckpoint {
    state: Box<dyn SiteMachineState>,
    summary: CheckpointSummary,
}

impl PendingCheckpoint {
    fn write(mut self) -> Result<WrittenCheckpoint, SiteError> {
        let writes = catch_panic(STAGE, || {
            let rows = LazyRows::new(&*self.rows, self.site);
            if self.keeps_hot_state {
                self.state.checkpoint(&rows)
            } else {
                self.state.checkpoint_and_unload(&rows)
            }
        })?;
        let batch = self.change_records(self.state.applied(), &writes);
        let summary = CheckpointSummary {
            rows: writes.len(),
            has_hour_rollups: writes
                .iter()
                .any(|write| matches!(write.row, SiteRow::HourRollup(..))),
            value_bytes: commit(&*self.rows, batch, self.site, writes)?,
        };
        Ok(WrittenCheckpoint {
            state: self.state,
            summary,
        })
    }

    /// Returns a batch with the change records of the writes.
    fn change_records(&mut self, index: LogIndex, writes: &[RowWrite]) -> GroupBatch {
        let (mut record, mut batch) = (std::mem::take(&mut self.record), GroupBatch::new());
        if self.partition.options.is_mirror_enabled {
            record.record_changes(self.site, writes);
        }
        record.write(self.site, ChangeRecord::checkpoint_row(index), &mut batch);
        if self.partition.records_changed_hours() {
            let mut hours = ChangeRecord::default();
            hours.record_hours(self.site, writes.iter().map(|write| write.row));
            hours.write(self.site, ChangeRecord::hours_row(index), &mut batch);
        }
        batch
    }
}

impl SiteActor {
    /// Writes a checkpoint if the state depends on rows that are not in the store yet.
    pub(super) fn write_unwritten_rows(&mut self) -> Result<(), SiteError> {
        let state = self.state.as_ref();
        if state.is_some_and(|state| state.dirty_state().has_unwritten_rows) {
            self.checkpoint()?;
        }
        Ok(())
    }

    fn checkpoint(&mut self) -> Result<CheckpointSummary, SiteError> {
        match self.begin_checkpoint()? {
            Some(pending) => Ok(self.finish_checkpoint(pending.write()?)),
            None => Ok(CheckpointSummary::default()),
        }
    }

    fn checkpoint_on_blocking_pool(
        &mut self,
    ) -> ActorResponse<Result<CheckpointSummary, SiteError>> {
        match self.begin_checkpoint() {
            Ok(Some(pending)) => {
                self.on_blocking_pool(STAGE, || pending.write(), Self::finish_checkpoint)
            }
            Ok(None) => ActorResponse::Ready(Ok(CheckpointSummary::default())),
            Err(error) => ActorResponse::Ready(Err(error)),
        }
    }

    /// Takes the state out of the actor. Returns `None` if the site is clean.
    fn begin_checkpoint(&mut self) -> Result<Option<PendingCheckpoint>, SiteError> {
        if self.status.read().dirty_since.is_none() {
            return Ok(None);
        }
        // Check for free space first, because a rejected write discards the in-memory state.
        self.rows.check_free_space()?;
        let keeps_hot_state = self.should_keep_hot_state();
        Ok(Some(PendingCheckpoint {
            site: self.site,
            partition: Arc::clone(&self.partition),
            record: self.verdicts.to_change_record(),
            state: self.take_state(STAGE)?,
            rows: Arc::clone(&self.rows),
            keeps_hot_state,
        }))
    }

    /// Returns the state to the actor.
    fn finish_checkpoint(
        &mut self,
        WrittenCheckpoint { state, summary }: WrittenCheckpoint,
    ) -> CheckpointSummary {
        self.record_commit(summary.value_bytes);
        self.state = Some(state);
        self.poisoned.clear();
        self.verdicts.clear();
        self.publish_status();
        let checkpoints = &self.partition.counters.checkpoints;
        checkpoints.fetch_add(1, Ordering::Relaxed);
        summary
    }
}

impl Handler<Checkpoint> for SiteActor {
    type Result = ActorResponse<Result<CheckpointSummary, SiteError>>;

    fn handle(&mut self, message: Checkpoint, _: &mut Self::Context) -> Self::Result {
        match message {
            Checkpoint::OnBlockingPool if self.state.is_some() => {
                self.checkpoint_on_blocking_pool()
            }
            _ => self.with_state(Self::checkpoint),
        }
    }
}
