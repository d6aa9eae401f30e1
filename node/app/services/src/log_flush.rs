//! Moves the content of the log to the store and the archive ahead of their schedules, so that it can be purged.

use std::sync::Arc;

use ringtail_checkpoint::CheckpointStore;
use ringtail_metadata::{Metadata, MetadataError};
use ringtail_partition::{PartitionError, Partitions};

use crate::archive::ArchiveService;

/// Checkpoints all groups of this node, and archives those that it leads.
pub(crate) async fn flush_logs<E: From<MetadataError> + From<PartitionError>>(
    metadata: &Metadata,
    store: &Arc<dyn CheckpointStore>,
    partitions: &Partitions,
    archive_service: &ArchiveService,
) -> Result<(), E> {
    metadata.advance_durable_index(Arc::clone(store)).await?;
    partitions.checkpoint_all().await?;
    if let Some(archiver) = archive_service.archiver() {
        archiver.run_once(true).await;
        partitions.checkpoint_all().await?;
    }
    Ok(())
}
