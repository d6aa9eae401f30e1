//! The partition as sender and receiver of snapshots.

use std::sync::Arc;

use ringtail_checkpoint::GroupSnapshot;
use ringtail_raft::DurableIndex;
use ringtail_runtime::spawn_blocking;

use crate::{
    error::PartitionError, partition::Partition, rows::floor_row::FloorRow,
    snapshot::snapshot_source::StoreSource,
};

impl Partition {
    /// The rows of one moment, and the floor that is among them. Single sites may be ahead of the floor; whoever applies
    /// the log from there on skips what they hold already.
    pub(crate) async fn snapshot(self: &Arc<Self>) -> Result<(DurableIndex, StoreSource), PartitionError> {
        let _entrance = self.enter().await?;
        self.check_whole()?;
        self.ensure_floor().await?;
        let group = self.group;
        let (snapshot, floor) = self.rows_with_floor().await?;
        tracing::info!(%group, floor = %floor.position, "checkpoint: a peer is sent the rows");
        let clock = self.seams.clock.clone();
        let source = StoreSource::new(snapshot, self.node.clone(), clock);
        Ok((floor.into(), source))
    }

    /// The rows as they are now, and the floor among them.
    pub(crate) async fn rows_with_floor(
        &self,
    ) -> Result<(Arc<dyn GroupSnapshot>, FloorRow), PartitionError> {
        let (rows, group) = (self.rows(), self.group);
        let taken = spawn_blocking(move || {
            let snapshot = rows.snapshot();
            let row = snapshot.get(&FloorRow::KEY)?;
            let floor = row.map(|row| FloorRow::decode(group, row)).transpose()?;
            Ok::<_, PartitionError>((snapshot, floor))
        });
        let taken = taken.await;
        let (snapshot, floor) = taken.map_err(|_| PartitionError::Stopping(group))??;
        let floor = floor.ok_or_else(|| {
            self.snapshot_error("no floor can be written, a site cannot be checkpointed".to_owned())
        })?;
        Ok((snapshot, floor))
    }

    /// Writes what only memory holds unless there is a floor to begin from.
    pub(crate) async fn ensure_floor(self: &Arc<Self>) -> Result<(), PartitionError> {
        if self.floor().is_some() {
            return Ok(());
        }
        for (site, reading) in self.sites.readings() {
            if reading.dirty_since.is_some() {
                self.checkpoint_site(site).await?;
            }
        }
        let stored = self.store_floor().await;
        stored.inspect_err(|error| self.note_store_failure(error))?;
        Ok(())
    }
}
