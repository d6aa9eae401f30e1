//! Moves the content of the log to the store and the archive ahead of their schedules, so that it can be purged.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use ringtail_checkpoint::CheckpointStore;
use ringtail_history::ForcedWork;
use ringtail_metadata::{Metadata, MetadataError};
use ringtail_partition::{PartitionError, Partitions};
use ringtail_proto::GroupId;
use tokio::time::{Instant, sleep};

use crate::archive::ArchiveService;

/// The ratio of pause to work for a group with new events. All nodes flush at the same time, and must leave their CPUs to requests.
const PAUSE_RATIO: u32 = 4;
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Checkpoints the groups of this node one at a time, and archives the log of those that it leads. The visits and sealed files of the
/// `changed` groups are updated too.
pub(crate) async fn flush_logs<E: From<MetadataError> + From<PartitionError>>(
    metadata: &Metadata,
    store: &Arc<dyn CheckpointStore>,
    partitions: &Partitions,
    archive_service: &ArchiveService,
    changed: &BTreeSet<GroupId>,
) -> Result<(), E> {
    metadata.advance_durable_index(Arc::clone(store)).await?;
    let flush = async |group| {
        let started = Instant::now();
        let report = partitions.checkpoint_group(group).await?;
        if let Some(archiver) = archive_service.archiver() {
            archiver
                .round(
                    group,
                    if changed.contains(&group) {
                        ForcedWork::All
                    } else {
                        ForcedWork::Log
                    },
                )
                .await;
            partitions.advance_durable_index(group).await?;
        }
        if report.checkpoints > 0 {
            sleep(PAUSE_MAX.min(PAUSE_RATIO * started.elapsed())).await;
        }
        Ok::<_, PartitionError>(())
    };
    let mut outcome = Ok(());
    for group in partitions.hosted() {
        outcome = outcome.and(flush(group).await);
    }
    Ok(outcome?)
}
