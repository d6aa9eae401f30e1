//! The receiver of a peer's snapshot, which replaces this replica's rows.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use async_trait::async_trait;
use bytes::{Bytes, BytesMut};
use ringtail_checkpoint::{GroupKey, GroupReplacement, RawRow, VALUE_BYTES_MAX};
use ringtail_raft::{
    DurableIndex, MachineError, SNAPSHOT_PART_BYTES_MAX, SnapshotPart, SnapshotSink,
};
use ringtail_runtime::spawn_blocking;

use crate::{
    error::PartitionError, partition::Partition, rows::durable_index_row::DurableIndexRow,
    snapshot::snapshot_row::chunk_number,
};

/// Stages received rows next to the replica's current rows. Dropping it before `finish` leaves the replica unchanged,
/// even if it was empty.
pub(crate) struct StoreSink {
    partition: Arc<Partition>,
    /// `None` after an error, when the sink can only be dropped.
    replacement: Option<Box<dyn GroupReplacement>>,
    /// The last received row, whose value may continue in the next part.
    partial_row: Option<PartialRow>,
    durable_index: Option<DurableIndexRow>,
    /// The number of bytes received so far.
    received_bytes: Arc<AtomicU64>,
}

/// A row whose value may continue in further chunks.
struct PartialRow {
    key: Bytes,
    value: Bytes,
    chunks: u32,
}

impl StoreSink {
    pub(crate) async fn begin(partition: Arc<Partition>) -> Result<Self, PartitionError> {
        let (store, group) = (partition.deps.store.clone(), partition.group);
        let result = spawn_blocking(move || store.replace_group(group)).await;
        let replacement = result.map_err(|_| PartitionError::Stopping(group))??;
        tracing::debug!(%group, "checkpoint: receiving a snapshot");
        Ok(Self {
            received_bytes: partition.begin_receiving(),
            partition,
            replacement: Some(replacement),
            partial_row: None,
            durable_index: None,
        })
    }

    async fn receive_part(&mut self, part: SnapshotPart) -> Result<(), PartitionError> {
        let bytes: usize = part
            .rows
            .iter()
            .map(|(key, value)| key.len() + value.len())
            .sum();
        if bytes > SNAPSHOT_PART_BYTES_MAX {
            return Err(self.reject(format!(
                "a part has {bytes} bytes, at most {SNAPSHOT_PART_BYTES_MAX} are allowed"
            )));
        }
        let mut rows = Vec::with_capacity(part.rows.len());
        for (key, value) in part.rows {
            match self.partial_row.as_mut() {
                Some(open) if chunk_number(&key, &open.key) == Some(open.chunks + 1) => {
                    open.chunks += 1;
                    let mut joined = BytesMut::from(std::mem::take(&mut open.value));
                    joined.extend_from_slice(&value);
                    open.value = joined.freeze();
                    self.check_value()?;
                }
                _ => {
                    let next = PartialRow {
                        key,
                        value,
                        chunks: 0,
                    };
                    if let Some(row) = self.partial_row.replace(next) {
                        rows.push(self.finish_row(row)?);
                    }
                }
            }
        }
        let complete_rows = rows.len();
        self.write(rows).await?;
        let total_bytes = self
            .received_bytes
            .fetch_add(bytes as u64, Ordering::Relaxed)
            + bytes as u64;
        tracing::debug!(group = %self.partition.group, complete_rows, bytes, total_bytes, "checkpoint: staged a snapshot part");
        metrics::counter!("ringtail_replicate_snapshot_received_bytes_total")
            .increment(bytes as u64);
        Ok(())
    }

    /// Rejects an oversized value before it exhausts memory.
    fn check_value(&self) -> Result<(), PartitionError> {
        let open = self.partial_row.as_ref();
        let bytes = open.map_or(0, |open| open.value.len() as u64);
        let bytes_max = VALUE_BYTES_MAX.min(self.partition.options.snapshot_value_bytes_max);
        if bytes > bytes_max {
            Err(self.reject(format!(
                "a value has {bytes} bytes, at most {bytes_max} are allowed"
            )))
        } else {
            Ok(())
        }
    }

    /// Validates and returns a row whose value is complete.
    fn finish_row(&mut self, row: PartialRow) -> Result<RawRow, PartitionError> {
        let (key, value) = (row.key, row.value);
        let decoded = GroupKey::decode(&key).map_err(|error| self.reject(error.to_string()))?;
        match decoded {
            GroupKey::Site(site, _) => {
                let layout = self.partition.node.layout.read();
                let owner = layout.slots.group_of(site.site);
                if !layout.lineage.comes_from(owner, self.partition.group) {
                    let message = format!("it has a row of site {site}, which is in group {owner}");
                    return Err(self.reject(message));
                }
            }
            row if row == DurableIndexRow::KEY => {
                self.durable_index = Some(DurableIndexRow::decode(
                    self.partition.group,
                    value.clone(),
                )?);
            }
            GroupKey::Group(_) => {}
        }
        Ok((key, value))
    }

    async fn write(&mut self, rows: Vec<RawRow>) -> Result<(), PartitionError> {
        if rows.is_empty() {
            return Ok(());
        }
        let Some(mut replacement) = self.replacement.take() else {
            return Err(self.reject("an earlier part was rejected".to_owned()));
        };
        let written = spawn_blocking(move || replacement.put(rows).map(|()| replacement)).await;
        let written = written.map_err(|_| PartitionError::Stopping(self.partition.group))?;
        self.replacement = Some(written?);
        Ok(())
    }

    async fn complete(mut self) -> Result<DurableIndex, PartitionError> {
        if let Some(row) = self.partial_row.take() {
            let row = self.finish_row(row)?;
            self.write(vec![row]).await?;
        }
        let Some(durable_index) = self.durable_index.take() else {
            return Err(self.reject("it has no durable index row".to_owned()));
        };
        let Some(replacement) = self.replacement.take() else {
            return Err(self.reject("an earlier part was rejected".to_owned()));
        };
        let (store, group) = (self.partition.deps.store.clone(), self.partition.group);
        tracing::debug!(%group, durable_index = %durable_index.position, "checkpoint: installing a snapshot");
        let switch = move || {
            replacement.finish()?;
            store.group(group)
        };
        self.partition
            .install_snapshot(durable_index.clone(), switch)
            .await?;
        tracing::info!(%group, durable_index = %durable_index.position, "checkpoint: replaced the rows with a snapshot");
        Ok(durable_index.into())
    }

    fn reject(&self, message: String) -> PartitionError {
        self.partition.snapshot_error(message)
    }
}

#[async_trait]
impl SnapshotSink for StoreSink {
    async fn put(&mut self, part: SnapshotPart) -> Result<(), MachineError> {
        let result = self.receive_part(part).await;
        result.map_err(|error| {
            tracing::debug!(group = %self.partition.group, %error, "checkpoint: cannot stage a snapshot part");
            self.replacement = None;
            self.partition.report_store_failure(&error);
            error.into()
        })
    }

    async fn finish(self: Box<Self>) -> Result<DurableIndex, MachineError> {
        let partition = self.partition.clone();
        // Run this in its own task so that it cannot be cancelled. The partition's state must match the contents of the
        // store.
        let completed = tokio::spawn(self.complete()).await;
        let completed = completed.unwrap_or(Err(PartitionError::Stopping(partition.group)));
        completed.map_err(|error| {
            tracing::debug!(group = %partition.group, %error, "checkpoint: cannot install a snapshot");
            partition.report_store_failure(&error);
            error.into()
        })
    }
}
