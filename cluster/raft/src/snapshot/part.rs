//! The parts in which a state machine exports and imports its rows.

use async_trait::async_trait;
use bytes::Bytes;

use crate::machine::{DurableIndex, MachineError};

/// The maximum bytes of keys and values in one part. A larger row forms a part of its own.
pub const SNAPSHOT_PART_BYTES_MAX: usize = 1 << 20;

/// A chunk of a state machine's durable rows, in ascending key order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SnapshotPart {
    /// Keys and values.
    pub rows: Vec<(Bytes, Bytes)>,
}

/// A consistent view of a state machine's durable rows.
#[async_trait]
pub trait SnapshotSource: Send {
    /// Returns the next rows, or `None` after the last. May wait in order to throttle disk and network use.
    async fn next(&mut self) -> Result<Option<SnapshotPart>, MachineError>;

    /// Reports that this many bytes of the last part were not sent because the receiver already has them.
    fn record_skipped_bytes(&mut self, _bytes: u64) {}
}

/// A destination for snapshot rows, which replace the state machine's rows once the snapshot is complete.
#[async_trait]
pub trait SnapshotSink: Send {
    /// Adds rows. Keys are ascending across all parts.
    async fn put(&mut self, part: SnapshotPart) -> Result<(), MachineError>;

    /// Makes the rows durable and switches the state machine to them. If the sink is dropped before this call, the
    /// state machine keeps its previous state.
    async fn finish(self: Box<Self>) -> Result<DurableIndex, MachineError>;
}
