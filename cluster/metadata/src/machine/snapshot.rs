//! Sending and receiving snapshots of group 0.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use ringtail_checkpoint::{GroupReplacement, GroupSnapshot, StoreError};
use ringtail_proto::{ErrorKind, UnixMillis};
use ringtail_raft::{
    DurableIndex, MachineError, SNAPSHOT_PART_BYTES_MAX, SnapshotPart, SnapshotSink, SnapshotSource,
};
use ringtail_runtime::spawn_blocking;

use crate::{
    error::MetadataError,
    machine::{ApplyState, MachineState, MetadataMachine},
    ring::group_placement::METADATA_GROUP,
};

/// A snapshot source for the rows at one position.
pub(crate) struct MetadataSnapshotSource {
    rows: Arc<dyn GroupSnapshot>,
    last: Option<Bytes>,
}

/// A snapshot sink whose rows replace all local rows.
pub(crate) struct MetadataSnapshotSink {
    shared: Arc<MachineState>,
    /// `None` after an error, which discards the rows received so far.
    replacement: Option<Box<dyn GroupReplacement>>,
}

impl MetadataMachine {
    /// Returns the current rows and their position, read consistently under one lock.
    pub(crate) fn snapshot_source(&self) -> (DurableIndex, MetadataSnapshotSource) {
        let (durable_index, _, source) = self.snapshot_source_with_time();
        (durable_index, source)
    }

    /// Like [`Self::snapshot_source`], but also returns the time of that position.
    pub(crate) fn snapshot_source_with_time(
        &self,
    ) -> (DurableIndex, UnixMillis, MetadataSnapshotSource) {
        let apply_state = self.shared.apply_state.lock();
        let source = MetadataSnapshotSource {
            rows: apply_state.rows.snapshot(),
            last: None,
        };
        (apply_state.durable_index(), apply_state.at(), source)
    }

    /// Starts receiving a snapshot. Readers see the previous state until it is finished, and keep seeing it if the
    /// snapshot is aborted.
    pub(crate) async fn snapshot_sink(&self) -> Result<MetadataSnapshotSink, MachineError> {
        let shared = Arc::clone(&self.shared);
        let begin = move || {
            let replacement = shared.store.replace_group(METADATA_GROUP);
            let replacement = replacement.map_err(store_error)?;
            Ok(MetadataSnapshotSink {
                shared,
                replacement: Some(replacement),
            })
        };
        blocking(begin).await
    }
}

#[async_trait]
impl SnapshotSource for MetadataSnapshotSource {
    async fn next(&mut self) -> Result<Option<SnapshotPart>, MachineError> {
        let (snapshot, last) = (Arc::clone(&self.rows), self.last.clone());
        let read = move || {
            let rows = snapshot.rows_after(last.as_deref(), SNAPSHOT_PART_BYTES_MAX as u64);
            rows.map_err(MetadataError::storage)
        };
        let rows = blocking(read).await?;
        let Some((key, _)) = rows.last() else {
            return Ok(None);
        };
        self.last = Some(key.clone());
        Ok(Some(SnapshotPart { rows }))
    }
}

#[async_trait]
impl SnapshotSink for MetadataSnapshotSink {
    async fn put(&mut self, part: SnapshotPart) -> Result<(), MachineError> {
        let mut replacement = self.replacement.take().ok_or_else(aborted_error)?;
        let put = move || {
            replacement.put(part.rows).map_err(store_error)?;
            Ok(replacement)
        };
        self.replacement = Some(blocking(put).await?);
        Ok(())
    }

    /// Installs the rows, then atomically switches the view to the new state.
    async fn finish(mut self: Box<Self>) -> Result<DurableIndex, MachineError> {
        let replacement = self.replacement.take().ok_or_else(aborted_error)?;
        let shared = Arc::clone(&self.shared);
        let finish = move || {
            let mut apply_state = shared.apply_state.lock();
            replacement.finish().map_err(store_error)?;
            shared.reload(&mut apply_state)
        };
        blocking(finish).await
    }
}

impl MachineState {
    /// Loads the state after all rows were replaced, and returns its position.
    pub(crate) fn reload(
        &self,
        apply_state: &mut ApplyState,
    ) -> Result<DurableIndex, MetadataError> {
        let (loaded, view) = ApplyState::open(&*self.store)?;
        *apply_state = loaded;
        self.view.replace_with(view);
        self.applied.send_replace(apply_state.index());
        Ok(apply_state.durable_index())
    }
}

fn store_error(error: StoreError) -> MetadataError {
    let message = error.to_string();
    match error.kind() {
        ErrorKind::StorageFull => MetadataError::StorageFull { message },
        _ => MetadataError::Storage { message },
    }
}

fn aborted_error() -> MachineError {
    MachineError::new("the snapshot was aborted after an earlier error")
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, MetadataError> + Send + 'static,
) -> Result<T, MachineError> {
    match spawn_blocking(work).await {
        Ok(result) => result.map_err(|error| MachineError::with_kind(error.kind(), error)),
        Err(error) => Err(MachineError::new(error)),
    }
}
