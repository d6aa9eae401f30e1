//! Writing a site's checkpoint, on the actor's thread or on the blocking pool.

use std::sync::{Arc, atomic::Ordering};

use actix::{Handler, WrapFuture as _, fut::ActorFutureExt as _};
use ringtail_checkpoint::GroupStore;
use ringtail_proto::{RowWrite, SiteGeneration, SiteRow};
use ringtail_runtime::spawn_blocking;

use super::{Checkpoint, CheckpointSummary, SiteActor, catch_panic, response::ActorResponse};
use crate::{error::SiteError, machine::SiteMachineState, site::lazy_rows::LazyRows};

const STAGE: &str = "checkpoint";

/// The encoding of a checkpoint, which can run on any thread. It owns the site's state, so a failure discards the state.
struct CheckpointEncoding {
    site: SiteGeneration,
    state: Box<dyn SiteMachineState>,
    rows: Arc<dyn GroupStore>,
    keeps_hot_state: bool,
}

/// The rows of a checkpoint, and the state that is valid once they are written.
struct EncodedCheckpoint {
    state: Box<dyn SiteMachineState>,
    writes: Vec<RowWrite>,
}

impl CheckpointEncoding {
    fn run(self) -> Result<EncodedCheckpoint, SiteError> {
        let (mut state, rows) = (self.state, LazyRows::new(&*self.rows, self.site));
        let writes = catch_panic(STAGE, || {
            if self.keeps_hot_state {
                state.checkpoint(&rows)
            } else {
                state.checkpoint_and_unload(&rows)
            }
        })?;
        Ok(EncodedCheckpoint { state, writes })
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
            Some(encoding) => self.finish_checkpoint(encoding.run()?),
            None => Ok(CheckpointSummary::default()),
        }
    }

    /// Encodes the checkpoint on the blocking pool. This actor waits for it, but the others on its thread do not.
    fn checkpoint_on_blocking_pool(
        &mut self,
    ) -> ActorResponse<Result<CheckpointSummary, SiteError>> {
        let encoding = match self.begin_checkpoint() {
            Ok(Some(encoding)) => encoding,
            Ok(None) => return ActorResponse::Ready(Ok(CheckpointSummary::default())),
            Err(error) => return ActorResponse::Ready(Err(error)),
        };
        let encoded = spawn_blocking(|| encoding.run()).into_actor(self);
        ActorResponse::Pending(Box::pin(encoded.map(|encoded, actor, _| {
            let encoded = encoded.map_err(|error| SiteError::Panicked {
                stage: STAGE,
                message: error.to_string(),
            })?;
            actor.finish_checkpoint(encoded?)
        })))
    }

    /// Takes the state out of the actor. Returns `None` if the site is clean.
    fn begin_checkpoint(&mut self) -> Result<Option<CheckpointEncoding>, SiteError> {
        if self.status.read().dirty_since.is_none() {
            return Ok(None);
        }
        // Check for free space first, because a rejected write discards the in-memory state.
        self.rows.check_free_space()?;
        let keeps_hot_state = self.should_keep_hot_state();
        Ok(Some(CheckpointEncoding {
            site: self.site,
            state: self.take_state(STAGE)?,
            rows: Arc::clone(&self.rows),
            keeps_hot_state,
        }))
    }

    /// Writes the rows and returns the state to the actor.
    fn finish_checkpoint(
        &mut self,
        EncodedCheckpoint { state, writes }: EncodedCheckpoint,
    ) -> Result<CheckpointSummary, SiteError> {
        let is_hour_rollup = |write: &RowWrite| matches!(write.row, SiteRow::HourRollup(..));
        let (rows, has_hour_rollups) = (writes.len(), writes.iter().any(is_hour_rollup));
        let record = self.verdicts.to_change_record();
        let value_bytes = self.commit(Some((record, state.applied())), writes)?;
        self.state = Some(state);
        self.poisoned.clear();
        self.verdicts.clear();
        self.publish_status();
        let checkpoints = &self.partition.counters.checkpoints;
        checkpoints.fetch_add(1, Ordering::Relaxed);
        Ok(CheckpointSummary {
            rows,
            value_bytes,
            has_hour_rollups,
        })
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
