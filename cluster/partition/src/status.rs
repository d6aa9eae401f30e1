//! The status of a partition.

use ringtail_proto::{GroupId, LogIndex, UnixMillis};

/// The status of a partition, for the `status` command, tests and operators.
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionStatus {
    /// The partition's group.
    pub group: GroupId,
    /// Whether the replica has a state. Queries are rejected until it does.
    pub is_initialized: bool,
    /// The number of bytes received so far if a snapshot is being received.
    pub received_bytes: Option<u64>,
    /// The last applied entry.
    pub applied: Option<LogIndex>,
    /// The highest applied leader timestamp.
    pub leader_time: UnixMillis,
    /// The index up to which the state is stored on disk.
    pub durable_index: Option<LogIndex>,
    /// Whether this node leads the group.
    pub is_leader: bool,
    /// The number of sites with an actor.
    pub active_sites: usize,
    /// The number of sites with changes that are not checkpointed.
    pub dirty_sites: usize,
    /// The number of sites whose last checkpoint failed. Each is retried with increasing delays.
    pub failing_sites: usize,
    /// The longest time that a site has been dirty.
    pub dirty_age_ms: u64,
    /// The longest time that late events have waited.
    pub late_age_ms: u64,
    /// Bytes of commands applied since start.
    pub log_bytes: u64,
    /// Bytes of values written to the store since start.
    pub value_bytes: u64,
    /// Events applied since start.
    pub events: u64,
    /// Checkpoints since start.
    pub checkpoints: u64,
    /// Entries skipped since start because a site could not apply them.
    pub poisoned_entries: u64,
    /// The error that stopped the partition, if any.
    pub failure: Option<String>,
}

impl PartitionStatus {
    /// Returns the value bytes written to the store per byte of logged events, or `None` before the first event.
    #[must_use]
    pub fn write_amplification(&self) -> Option<f64> {
        (self.log_bytes > 0).then(|| self.value_bytes as f64 / self.log_bytes as f64)
    }
}
