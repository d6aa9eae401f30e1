//! The ring's own rows in the mirror: its sites, keys and audit log, none of its nodes.

use std::time::Duration;

use ringtail_cassandra::{Mirror, MirrorError};
use ringtail_checkpoint::RawRow;
use ringtail_metadata::{METADATA_GROUP, Metadata, row_for_new_ring};
use ringtail_proto::{LogIndex, UnixMillis};
use ringtail_runtime::{boxed, ticker};

use crate::{MirroringError, group_state::GroupState};

/// How often it is looked whether something has changed.
const LOOK_INTERVAL: Duration = Duration::from_secs(10);

/// Writes the metadata as a new ring would begin with them, whenever they have changed.
pub struct RingMirror {
    metadata: Metadata,
    mirror: Mirror,
}

impl RingMirror {
    /// Of these metadata.
    #[must_use]
    pub const fn new(metadata: Metadata, mirror: Mirror) -> Self {
        Self { metadata, mirror }
    }

    /// Looks again and again until it is aborted; writes while `leads` says that this node leads them.
    #[boxed]
    pub async fn run(self, leads: impl Fn() -> bool + Send + Sync + 'static) {
        let mut ticks = ticker(LOOK_INTERVAL);
        let mut written = None;
        loop {
            ticks.tick().await;
            if !leads() {
                written = None;
                continue;
            }
            match self.write(written).await {
                Ok(index) => written = Some(index),
                Err(error) => {
                    tracing::debug!(%error, "checkpoint: the ring's own rows are mirrored later");
                }
            }
        }
    }

    /// Up to when the mirror knows what was decided in its ring; none while it knows nothing.
    ///
    /// # Errors
    /// When the servers do not answer.
    #[boxed]
    pub async fn known_until(mirror: &Mirror) -> Result<Option<UnixMillis>, MirrorError> {
        let found = mirror.reader().group(METADATA_GROUP).await?;
        let state = found.and_then(|(_, state)| GroupState::decode(&state).ok());
        Ok(state.map(|state| state.stamp()))
    }

    async fn write(&self, written: Option<LogIndex>) -> Result<LogIndex, MirroringError> {
        let (cut, mut source) = self.metadata.consistent_snapshot().await?;
        let index = cut.position.index;
        if written.is_some_and(|written| written >= index) {
            return Ok(index);
        }
        let mut rows: Vec<RawRow> = Vec::new();
        while let Some(part) = source.next().await? {
            for row in part.rows {
                rows.extend(row_for_new_ring(row)?);
            }
        }
        let state = GroupState::new(cut.position, cut.at, std::iter::empty(), rows);
        let writer = self.mirror.writer();
        let writing = writer.write_group(METADATA_GROUP, index, state.encode());
        writing.await?;
        Ok(index)
    }
}
