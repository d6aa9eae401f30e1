//! The partition as sender and receiver of snapshots.

use std::sync::Arc;

use ringtail_checkpoint::GroupSnapshot;
use ringtail_raft::DurableIndex;
use ringtail_runtime::spawn_blocking;

use crate::{
    error::PartitionError, partition::Partition, rows::durable_index_row::DurableIndexRow,
    snapshot::snapshot_source::StoreSource,
};

impl Partition {
    /// Returns a snapshot of the rows and the durable index stored in them. Individual sites may be ahead of that
    /// index; the receiver skips the entries that they already include.
    pub(crate) async fn snapshot(
        self: &Arc<Self>,
    ) -> Result<(DurableIndex, StoreSource), PartitionError> {
        let _access = self.acquire_shared().await?;
        self.check_initialized()?;
        self.ensure_durable_index().await?;
        let group = self.group;
        let (snapshot, durable_index) = self.rows_with_durable_index().await?;
        tracing::info!(%group, durable_index = %durable_index.position, "checkpoint: sending a snapshot to a peer");
        let clock = self.deps.clock.clone();
        let source = StoreSource::new(group, snapshot, self.node.clone(), clock);
        Ok((durable_index.into(), source))
    }

    /// Returns a snapshot of the current rows and the durable index stored in them.
    pub(crate) async fn rows_with_durable_index(
        &self,
    ) -> Result<(Arc<dyn GroupSnapshot>, DurableIndexRow), PartitionError> {
        let (rows, group) = (self.rows(), self.group);
        let result = spawn_blocking(move || {
            let snapshot = rows.snapshot();
            let row = snapshot.get(&DurableIndexRow::KEY)?;
            let durable_index = row
                .map(|row| DurableIndexRow::decode(group, row))
                .transpose()?;
            Ok::<_, PartitionError>((snapshot, durable_index))
        });
        let result = result.await;
        let (snapshot, durable_index) = result.map_err(|_| PartitionError::Stopping(group))??;
        let durable_index = durable_index.ok_or_else(|| {
            self.snapshot_error(
                "cannot write a durable index because a site cannot be checkpointed".to_owned(),
            )
        })?;
        Ok((snapshot, durable_index))
    }

    /// Checkpoints all dirty sites and writes a durable index, unless one already exists.
    pub(crate) async fn ensure_durable_index(self: &Arc<Self>) -> Result<(), PartitionError> {
        if self.durable_index().is_some() {
            return Ok(());
        }
        tracing::debug!(group = %self.group, "checkpoint: writing the first durable index for a snapshot");
        let mut statuses = self.sites.statuses();
        statuses.sort_unstable_by_key(|(site, _)| *site);
        for (site, status) in statuses {
            if status.dirty_since.is_some() {
                self.checkpoint_site(site).await?;
            }
        }
        let stored = self.store_durable_index().await;
        stored.inspect_err(|error| self.report_store_failure(error))?;
        Ok(())
    }
}
