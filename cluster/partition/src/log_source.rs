//! Interfaces through which a partition reads back and releases its log.

use std::sync::Arc;

use async_trait::async_trait;
use ringtail_log::SegmentLog;
use ringtail_proto::{GroupId, LogIndex};
use ringtail_raft::{CommittedEntry, Group, LogPosition, MachineError, read_entries};

/// Reads committed entries again, to rebuild a site whose state in memory was lost.
#[async_trait]
pub trait LogSource: Send + Sync + 'static {
    /// Returns consecutive entries of a group from `from` up to `to`. Returns fewer if they exceed `bytes_max` bytes,
    /// but at least one.
    ///
    /// # Errors
    /// Fails if an entry has been purged or cannot be read.
    async fn read(
        &self,
        group: GroupId,
        from: LogIndex,
        to: LogIndex,
        bytes_max: u64,
    ) -> Result<Vec<CommittedEntry>, MachineError>;
}

/// The node's log, which holds the entries of every group.
pub struct SharedLog(pub Arc<SegmentLog>);

#[async_trait]
impl LogSource for SharedLog {
    async fn read(
        &self,
        group: GroupId,
        from: LogIndex,
        to: LogIndex,
        bytes_max: u64,
    ) -> Result<Vec<CommittedEntry>, MachineError> {
        let entries = read_entries(&self.0, group, from, to, bytes_max)
            .await
            .map_err(MachineError::new)?;
        let first = entries.first().map(|entry| entry.position.index);
        if first == Some(from) {
            return Ok(entries);
        }
        Err(MachineError::new(format!(
            "entry {from} of group {group} has been purged from the log"
        )))
    }
}

/// Receives the durable index, below which the log can be purged.
#[async_trait]
pub trait DurableIndexSink: Send + Sync + 'static {
    /// Reports that the state up to and including this entry is durable.
    ///
    /// # Errors
    /// Fails if the group has stopped.
    async fn advance_durable_index(&self, durable_index: LogPosition) -> Result<(), MachineError>;
}

#[async_trait]
impl DurableIndexSink for Group {
    async fn advance_durable_index(&self, durable_index: LogPosition) -> Result<(), MachineError> {
        Self::advance_durable_index(self, durable_index)
            .await
            .map_err(MachineError::new)
    }
}
