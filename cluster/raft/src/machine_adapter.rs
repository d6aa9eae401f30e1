//! An adapter from [`Machine`] to openraft's state machine trait.
//!
//! The state machine's data is in the node's own store, so snapshots are virtual: they record the durable index and
//! contain no data. Rows are transferred directly from one state machine to the other; see `snapshot`.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures::{Stream, TryStreamExt};
use openraft::storage::{ApplyResponder, EntryResponder, RaftStateMachine};
use openraft::{OptionalSend, RaftSnapshotBuilder};
use parking_lot::Mutex;
use ringtail_log::GroupLog;
use ringtail_runtime::{spawn_blocking, stage_span};
use tokio::time::sleep;

use crate::applied_state::AppliedState;
use crate::convert;
use crate::entry_traces::trace_of;
use crate::error::RaftError;
use crate::machine::{CommittedEntry, Machine, MachineError};
use crate::snapshot::{
    SnapshotData, SnapshotStaging, StagedFile, align_log_with_rows, align_log_with_snapshot,
    purge_durably,
};
use crate::types::{LogId, Reply, Snapshot, SnapshotMeta, StoredMembership, TypeConfig};

/// The maximum number of entries in one batch for the state machine.
const APPLY_ENTRIES_MAX: usize = 256;
/// The size at which a batch is closed. This bounds memory use while a long log is replayed.
const APPLY_BYTES_MAX: usize = 8 << 20;
/// The initial delay before a snapshot installation is retried after a full disk.
const DISK_FULL_BACKOFF_MIN: Duration = Duration::from_millis(500);
/// The maximum delay between such retries, each of which writes rows until the disk is full.
const DISK_FULL_BACKOFF_MAX: Duration = Duration::from_secs(30);

/// Implements openraft's state machine trait for a [`Machine`]. Clones share the state machine.
#[derive(Clone)]
pub(crate) struct MachineAdapter {
    log: GroupLog,
    machine: Arc<dyn Machine>,
    state: Arc<Mutex<AppliedState>>,
    staging: Option<SnapshotStaging>,
}

type Batch = (Vec<CommittedEntry>, Vec<Option<ApplyResponder<TypeConfig>>>);

impl MachineAdapter {
    /// Reads the state machine's durable index, and installs any snapshot that was fully received before the process
    /// exited.
    pub(crate) async fn open(
        log: GroupLog,
        machine: Arc<dyn Machine>,
        staging: Option<SnapshotStaging>,
    ) -> Result<Self, RaftError> {
        let group = log.group();
        let machine_error = |source| RaftError::Machine { group, source };
        let durable_index = machine.durable_index().await.map_err(machine_error)?;
        let membership = match &durable_index.membership {
            Some(bytes) => Some(convert::membership(bytes)?),
            None => None,
        };
        let state = AppliedState::new(
            durable_index.position.map(convert::position_log_id),
            membership,
        );
        let adapter = Self {
            log,
            machine,
            state: Arc::new(Mutex::new(state)),
            staging,
        };
        adapter.install_leftover().await.map_err(machine_error)?;
        let durable_index = adapter.state.lock().durable_index();
        if let Some(durable_index) = durable_index {
            align_log_with_rows(&adapter.log, durable_index).await?;
        }
        Ok(adapter)
    }

    /// Completes an interrupted snapshot installation. The process may have exited before all rows were replaced, or
    /// before the log recorded the snapshot.
    async fn install_leftover(&self) -> Result<(), MachineError> {
        let Some(staging) = &self.staging else {
            return Ok(());
        };
        let leftover = staging.leftover(self.log.group()).await;
        let Some(file) = leftover.map_err(MachineError::new)? else {
            return Ok(());
        };
        let meta = convert::snapshot_meta(file.meta()).map_err(MachineError::new)?;
        let applied = self.state.lock().applied();
        if meta.last_log_id > applied {
            tracing::info!(group = %self.log.group(), %meta, "installing a snapshot that was received before the restart");
            self.install(&meta, &file).await?;
        }
        if let Some(last) = meta.last_log_id
            && Some(last) >= applied
        {
            let aligned = align_log_with_snapshot(&self.log, last).await;
            aligned.map_err(MachineError::new)?;
        }
        staging.delete(&file).await.map_err(MachineError::new)
    }

    /// Replaces the state machine's rows with those in the file, retrying while the disk is full.
    async fn install(
        &self,
        meta: &SnapshotMeta,
        file: &Arc<StagedFile>,
    ) -> Result<(), MachineError> {
        let mut pause = DISK_FULL_BACKOFF_MIN;
        loop {
            match self.try_to_install(meta, file).await {
                Err(error) if error.is_storage_full() => {
                    let group = self.log.group();
                    tracing::warn!(%group, %error, "waiting for free disk space to install a snapshot");
                    sleep(pause).await;
                    pause = DISK_FULL_BACKOFF_MAX.min(2 * pause);
                }
                installed => return installed,
            }
        }
    }

    async fn try_to_install(
        &self,
        meta: &SnapshotMeta,
        file: &Arc<StagedFile>,
    ) -> Result<(), MachineError> {
        let last = meta.last_log_id;
        let last = last.ok_or_else(|| MachineError::new("the snapshot has no log position"))?;
        let mut sink = self.machine.receive_snapshot().await?;
        let mut offset = file.parts_offset();
        loop {
            let staged_file = file.clone();
            let read = spawn_blocking(move || staged_file.part_at(offset)).await;
            match read
                .map_err(MachineError::new)?
                .map_err(MachineError::new)?
            {
                Some((part, next)) => {
                    sink.put(part).await?;
                    offset = next;
                }
                None => break,
            }
        }
        let durable_index = sink.finish().await?;
        if durable_index.position.map(convert::position_log_id) != Some(last) {
            let text = format!(
                "the snapshot's metadata is at {last}, but its rows are at {:?}",
                durable_index.position
            );
            return Err(MachineError::new(text));
        }
        self.state
            .lock()
            .replace(last, meta.last_membership.clone());
        Ok(())
    }

    pub(crate) fn state(&self) -> &Arc<Mutex<AppliedState>> {
        &self.state
    }

    async fn apply_batch(&self, batch: Batch) -> Result<(), RaftError> {
        let (entries, responders) = batch;
        let Some(last) = entries.last().map(|entry| entry.position) else {
            return Ok(());
        };
        let expected = entries.len();
        let group = self.log.group();
        let submission = SubmissionGuard::new(&self.state, convert::position_log_id(last));
        let replies = self
            .machine
            .apply(entries)
            .await
            .map_err(|source| RaftError::Machine { group, source })?;
        if replies.len() != expected {
            let text = format!("returned {} replies for {expected} entries", replies.len());
            let source = crate::machine::MachineError::new(text);
            return Err(RaftError::Machine { group, source });
        }
        submission.advance();
        for (responder, reply) in responders.into_iter().zip(replies) {
            if let Some(responder) = responder {
                responder.send(Reply(reply));
            }
        }
        Ok(())
    }
}

impl RaftStateMachine<TypeConfig> for MachineAdapter {
    type SnapshotData = SnapshotData;
    type SnapshotBuilder = DurableSnapshotBuilder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let state = self.state.lock();
        Ok((state.applied(), state.membership()))
    }

    async fn apply<Strm>(&mut self, mut entries: Strm) -> io::Result<()>
    where
        Strm: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        let mut batch = Batch::default();
        let (mut batch_bytes, mut spans) = (0, Vec::new());
        while let Some((entry, responder)) = entries.try_next().await? {
            let position = convert::position(&entry.log_id);
            // The node that proposed a command has its responder, and reports that span itself.
            if let (Some(trace), None) = (trace_of(&entry), &responder) {
                spans.push(stage_span!(trace, "apply", group = self.log.group().0));
            }
            let (body, membership) = convert::body(entry).map_err(io::Error::other)?;
            if let Some(membership) = membership {
                self.state.lock().record_membership(membership);
            }
            batch_bytes += body.bytes();
            batch.0.push(CommittedEntry { position, body });
            batch.1.push(responder);
            if batch.0.len() >= APPLY_ENTRIES_MAX || batch_bytes >= APPLY_BYTES_MAX {
                batch_bytes = 0;
                let full = std::mem::take(&mut batch);
                self.apply_batch(full).await.map_err(io::Error::other)?;
                spans.clear();
            }
        }
        self.apply_batch(batch).await.map_err(io::Error::other)
    }

    /// Returns `None` while the state machine has no durable state, because there is nothing to snapshot or purge.
    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<DurableSnapshotBuilder> {
        let has_durable_index = self.state.lock().durable_index().is_some();
        (has_durable_index || force).then(|| self.builder())
    }

    async fn get_snapshot_builder(&mut self) -> DurableSnapshotBuilder {
        self.builder()
    }

    /// Installs a received snapshot. A snapshot at or below the applied index has no effect.
    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: SnapshotData,
    ) -> io::Result<()> {
        let SnapshotData::Received(file) = snapshot else {
            return Err(io::Error::other(
                "only a received snapshot can be installed",
            ));
        };
        if let Some(last) = meta.last_log_id
            && Some(last) > self.state.lock().applied()
        {
            self.install(meta, &file).await.map_err(io::Error::other)?;
            let purged = purge_durably(&self.log, last).await;
            purged.map_err(io::Error::other)?;
            let group = self.log.group();
            tracing::info!(%group, %meta, "snapshot installed");
        }
        match &self.staging {
            Some(staging) => staging.delete(&file).await,
            None => Ok(()),
        }
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        let meta = self.state.lock().durable_snapshot_meta();
        Ok(meta.map(|meta| Snapshot {
            meta,
            snapshot: SnapshotData::Local(self.machine.clone()),
        }))
    }
}

impl MachineAdapter {
    fn builder(&self) -> DurableSnapshotBuilder {
        DurableSnapshotBuilder {
            state: self.state.clone(),
            machine: self.machine.clone(),
        }
    }
}

/// A guard for the entries being applied. Cancels their submission if the apply fails or is dropped.
struct SubmissionGuard<'a> {
    state: &'a Mutex<AppliedState>,
    last: LogId,
}

impl<'a> SubmissionGuard<'a> {
    fn new(state: &'a Mutex<AppliedState>, last: LogId) -> Self {
        state.lock().mark_submitted(last);
        Self { state, last }
    }

    fn advance(self) {
        self.state.lock().advance(self.last);
    }
}

impl Drop for SubmissionGuard<'_> {
    fn drop(&mut self) {
        let mut state = self.state.lock();
        if state.applied() < Some(self.last) {
            state.cancel_submitted();
        }
    }
}

/// Builds the virtual snapshot at the durable index.
pub(crate) struct DurableSnapshotBuilder {
    state: Arc<Mutex<AppliedState>>,
    machine: Arc<dyn Machine>,
}

impl RaftSnapshotBuilder<TypeConfig> for DurableSnapshotBuilder {
    type SnapshotData = SnapshotData;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let meta = self.state.lock().durable_snapshot_meta();
        let meta =
            meta.ok_or_else(|| io::Error::other("the state machine has no durable state yet"))?;
        Ok(Snapshot {
            meta,
            snapshot: SnapshotData::Local(self.machine.clone()),
        })
    }
}

#[cfg(test)]
mod tests;
