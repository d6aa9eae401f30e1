//! The source of a snapshot that sends a group's rows to a peer.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use bytes::Bytes;
use ringtail_checkpoint::{GroupSnapshot, RawRow};
use ringtail_proto::GroupId;
use ringtail_raft::{MachineError, SNAPSHOT_PART_BYTES_MAX, SnapshotPart, SnapshotSource};
use ringtail_runtime::{Clock, spawn_blocking};

use crate::{snapshot::snapshot_row::chunk_key, state::node_state::SharedNodeState};

/// Reads a snapshot of the store in key order, throttled to the node's rate limit.
pub(crate) struct StoreSource {
    group: GroupId,
    snapshot: Arc<dyn GroupSnapshot>,
    node: Arc<SharedNodeState>,
    clock: Arc<dyn Clock>,
    /// The last row's key.
    last: Option<Bytes>,
    /// The unsent remainder of the last row's value, followed by the number of its next chunk.
    remainder: Bytes,
    next_chunk_number: u32,
    pause: Duration,
}

impl StoreSource {
    pub(crate) fn new(
        group: GroupId,
        snapshot: Arc<dyn GroupSnapshot>,
        node: Arc<SharedNodeState>,
        clock: Arc<dyn Clock>,
    ) -> Self {
        Self {
            group,
            snapshot,
            node,
            clock,
            last: None,
            remainder: Bytes::new(),
            next_chunk_number: 1,
            pause: Duration::ZERO,
        }
    }

    async fn next_rows(&mut self) -> Result<Vec<RawRow>, MachineError> {
        if let (Some(last), false) = (&self.last, self.remainder.is_empty()) {
            let key = chunk_key(last, self.next_chunk_number);
            self.next_chunk_number += 1;
            return Ok(vec![(key.clone(), self.next_chunk(&key))]);
        }
        let (snapshot, last) = (self.snapshot.clone(), self.last.clone());
        let bytes_max = SNAPSHOT_PART_BYTES_MAX as u64;
        let read = spawn_blocking(move || snapshot.rows_after(last.as_deref(), bytes_max)).await;
        let mut rows = read
            .map_err(MachineError::new)?
            .map_err(MachineError::new)?;
        if let Some((key, value)) = rows.last_mut() {
            self.last = Some(key.clone());
            // Several rows that were read together always fit. Only a single row can be too large.
            if key.len() + value.len() > SNAPSHOT_PART_BYTES_MAX {
                self.remainder = std::mem::take(value);
                self.next_chunk_number = 1;
                *value = self.next_chunk(key);
            }
        }
        Ok(rows)
    }

    /// Splits off as much of the remainder as fits into a part together with the key.
    fn next_chunk(&mut self, key: &[u8]) -> Bytes {
        let capacity = SNAPSHOT_PART_BYTES_MAX.saturating_sub(key.len());
        self.remainder.split_to(self.remainder.len().min(capacity))
    }
}

#[async_trait]
impl SnapshotSource for StoreSource {
    async fn next(&mut self) -> Result<Option<SnapshotPart>, MachineError> {
        if !self.pause.is_zero() {
            self.clock.sleep(std::mem::take(&mut self.pause)).await;
        }
        let rows = self.next_rows().await?;
        if rows.is_empty() {
            tracing::debug!(group = %self.group, "checkpoint: read the last part of a snapshot");
            return Ok(None);
        }
        let bytes = rows.iter().map(|(key, value)| key.len() + value.len());
        let bytes = bytes.sum::<usize>() as u64;
        self.pause = self.node.throttle.spend(self.clock.monotonic_ms(), bytes);
        tracing::debug!(group = %self.group, rows = rows.len(), bytes, pause = ?self.pause, "checkpoint: read a snapshot part");
        Ok(Some(SnapshotPart { rows }))
    }

    fn record_skipped_bytes(&mut self, bytes: u64) {
        if bytes > 0 {
            self.pause = self.node.throttle.refund(self.clock.monotonic_ms(), bytes);
        }
    }
}
