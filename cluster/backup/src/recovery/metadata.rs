//! Recovery of the metadata.

use std::sync::Arc;

use ringtail_checkpoint::{CheckpointStore, GroupSnapshot, MemoryStore, copy_rows};
use ringtail_metadata::{
    ClusterId, METADATA_GROUP, MetadataMachine, MetadataView, NewRing, begin_new_ring,
    reserve_node_ids, row_for_new_ring,
};
use ringtail_proto::UnixMillis;
use ringtail_raft::{Machine as _, RestoredLog, sole_membership};

use super::replica::{RecoveryTarget, SurvivingNode, SurvivingReplica};
use crate::BackupError;

/// The newest metadata that the survivors hold.
pub struct SurvivingMetadata {
    /// The replica that it comes from.
    pub replica: SurvivingReplica,
    /// The metadata as of the replica's last entry.
    pub view: Arc<MetadataView>,
    /// The time of that entry.
    pub at: UnixMillis,
    pub(crate) store: Arc<dyn CheckpointStore>,
}

impl SurvivingMetadata {
    /// Applies the log of the most advanced replica to a copy of its rows. Returns `None` if no node has metadata.
    ///
    /// # Errors
    /// Fails if rows or entries cannot be read or were written by a newer binary.
    pub async fn find(nodes: &[SurvivingNode]) -> Result<Option<Self>, BackupError> {
        let replica = SurvivingReplica::most_advanced(nodes, METADATA_GROUP, |rows| {
            let machine = MetadataMachine::open(copy_to_memory(&**rows)?)?;
            Ok(machine.current_durable_index().position)
        });
        let Some(replica) = replica? else {
            return Ok(None);
        };
        let store = copy_to_memory(&*replica.rows)?;
        let machine = MetadataMachine::open(Arc::clone(&store))?;
        let apply = async |entries| Ok(machine.apply(entries).await.map(drop)?);
        replica.for_each_batch(apply).await?;
        let view = machine.view();
        Ok(view.cluster().is_some().then(|| Self {
            replica,
            view,
            at: machine.applied_time(),
            store,
        }))
    }

    /// Writes the metadata for a new ring, with `description` in its audit log.
    ///
    /// # Errors
    /// Fails if the rows or the log cannot be written.
    pub async fn write(
        &self,
        target: &RecoveryTarget,
        cluster: ClusterId,
        at: UnixMillis,
        description: String,
    ) -> Result<(), BackupError> {
        let (rows, last) = (self.store.group(METADATA_GROUP)?, self.replica.last);
        let convert = |row| Ok(row_for_new_ring(row)?);
        copy_rows::<BackupError>(&*rows.snapshot(), &*target.store, METADATA_GROUP, convert)?;
        let ring = NewRing {
            cluster,
            membership: sole_membership(target.node, last)?,
            at,
            audit_summary: description,
        };
        begin_new_ring(&*target.store, ring)?;
        reserve_node_ids(&*target.store, &self.view)?;
        let log = RestoredLog::begin(&target.log, METADATA_GROUP, target.node, last).await?;
        Ok(log.finish().await?)
    }
}

fn copy_to_memory(rows: &dyn GroupSnapshot) -> Result<Arc<dyn CheckpointStore>, BackupError> {
    let store = Arc::new(MemoryStore::new());
    copy_rows::<BackupError>(rows, &*store, METADATA_GROUP, |row| Ok(Some(row)))?;
    Ok(store)
}
