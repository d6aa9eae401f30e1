//! Mirroring of the ring's metadata. This includes its sites, keys and audit log, but not its nodes.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use ringtail_cassandra::{Mirror, MirrorError};
use ringtail_checkpoint::RawRow;
use ringtail_metadata::{METADATA_GROUP, Metadata, row_for_new_ring};
use ringtail_proto::{LogIndex, UnixMillis};
use ringtail_runtime::{boxed, ticker};

use crate::{MirroringError, group_state::MirroredGroupState};

/// The interval between checks for changes.
const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// Writes the metadata to the mirror whenever it changes, in the form in which a new ring would start with it.
pub struct RingMirror {
    metadata: Metadata,
    mirror: Mirror,
    rejection: Mutex<Option<String>>,
}

impl RingMirror {
    /// Creates a job that writes `metadata` to `mirror`.
    #[must_use]
    pub const fn new(metadata: Metadata, mirror: Mirror) -> Self {
        Self {
            metadata,
            mirror,
            rejection: Mutex::new(None),
        }
    }

    /// Returns the reason why the servers rejected the last write, if they did. [`Mirror::state`] reports outages.
    #[must_use]
    pub fn rejection(&self) -> Option<String> {
        self.rejection.lock().clone()
    }

    /// Polls until it is aborted, and writes while `is_leader` reports that this node leads the metadata group.
    #[boxed]
    pub async fn run(self: Arc<Self>, is_leader: impl Fn() -> bool + Send + Sync + 'static) {
        let mut ticks = ticker(POLL_INTERVAL);
        let mut written = None;
        loop {
            ticks.tick().await;
            if !is_leader() {
                written = None;
                *self.rejection.lock() = None;
                continue;
            }
            match self.write(written).await {
                Ok(index) => {
                    written = Some(index);
                    *self.rejection.lock() = None;
                }
                Err(MirroringError::Mirror(error)) if !error.is_outage() => {
                    let reason = format!("cannot write the metadata: {error}");
                    if self.rejection.lock().replace(reason).is_none() {
                        tracing::warn!(%error, "checkpoint: the mirror rejects the metadata; will retry");
                    }
                }
                Err(error) => {
                    tracing::debug!(%error, "checkpoint: failed to mirror the metadata; will retry");
                }
            }
        }
    }

    /// Returns the time of the metadata in the mirror, or `None` if it has no metadata yet.
    ///
    /// # Errors
    /// Fails if the servers do not respond.
    #[boxed]
    pub async fn known_until(mirror: &Mirror) -> Result<Option<UnixMillis>, MirrorError> {
        let found = mirror.reader().group(METADATA_GROUP).await?;
        let state = found.and_then(|(_, state)| MirroredGroupState::decode(&state).ok());
        Ok(state.map(|state| state.leader_time()))
    }

    async fn write(&self, written: Option<LogIndex>) -> Result<LogIndex, MirroringError> {
        let (snapshot, mut source) = self.metadata.consistent_snapshot().await?;
        let index = snapshot.position.index;
        if written.is_some_and(|written| written >= index) {
            return Ok(index);
        }
        let mut rows: Vec<RawRow> = Vec::new();
        while let Some(part) = source.next().await? {
            for row in part.rows {
                rows.extend(row_for_new_ring(row)?);
            }
        }
        let state =
            MirroredGroupState::new(snapshot.position, snapshot.at, std::iter::empty(), rows);
        let writer = self.mirror.writer();
        let writing = writer.write_group(METADATA_GROUP, index, state.encode());
        writing.await?;
        Ok(index)
    }
}
