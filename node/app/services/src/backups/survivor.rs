//! The backup of one node's replicas while its ring has no majority.

use std::{collections::BTreeMap, sync::Arc};

use ringtail_archive::{BackupStore, GroupBackup};
use ringtail_backup::{BackupError, SurvivingMetadata, SurvivingPartition, Uploader};
use ringtail_metadata::METADATA_GROUP;
use ringtail_proto::{ErrorKind, GroupId};
use ringtail_runtime::spawn_blocking;
use tokio::runtime::Handle;

use super::{BackupService, job::BackupJob};
use crate::error::ApiError;

/// A group of which no majority of the voters responds.
pub(super) struct LostMajority {
    group: GroupId,
    /// The voters that do not respond, as text.
    unresponsive: String,
}

impl BackupService {
    /// Returns the first group that has no majority, and therefore no leader that could upload it.
    pub(super) async fn find_lost_majority(&self) -> Option<LostMajority> {
        let responsive = self.poller.poll().await.responsive_nodes();
        let placements = self.metadata.view().placement();
        placements.iter().find_map(|(group, placement)| {
            let voters = placement.voters.iter();
            let unresponsive = voters.filter(|node| !responsive.contains(node));
            let unresponsive: Vec<String> = unresponsive.map(ToString::to_string).collect();
            let is_lost =
                !unresponsive.is_empty() && 2 * unresponsive.len() >= placement.voters.len();
            is_lost.then(|| LostMajority {
                group: *group,
                unresponsive: unresponsive.join(" or "),
            })
        })
    }
}

impl LostMajority {
    /// Returns the error for a group of which this node has no replica.
    fn missing_replica(&self, missing: GroupId) -> ApiError {
        let Self {
            group,
            unresponsive,
        } = self;
        let message = format!(
            "group {group} has no majority, and this node has no replica of group {missing}; start node {unresponsive}, or \
             after a permanent loss use `ringtail recover`, which keeps all data of the surviving nodes"
        );
        ApiError::new(ErrorKind::Unavailable, message)
    }
}

impl BackupJob {
    /// Uploads this node's replicas of all groups. Returns them in the order of the manifest.
    pub(super) async fn upload_local_replicas(
        &self,
        store: &BackupStore,
        lost: &LostMajority,
    ) -> Result<Vec<GroupBackup>, ApiError> {
        let (backups, node) = (&self.backups, self.backups.poller.node);
        let placements = backups.metadata.view().placement();
        let mut partitions = placements.iter().filter(|(id, _)| **id != METADATA_GROUP);
        if let Some((group, _)) = partitions.find(|(_, placement)| !placement.hosts.contains(&node))
        {
            return Err(lost.missing_replica(*group));
        }
        self.tracker.expect_groups(placements.len());
        self.tracker.warn(format!(
            "group {} has no majority, so this backup contains only the replicas of node {node}; it may lack the newest \
             acknowledged events and administrative changes, and it omits spooled events, which `ringtail recover` keeps",
            lost.group
        ));
        let archive = backups.uploads.archive_service.archive();
        let (mut groups, mut live, mut missing_objects) = (Vec::new(), BTreeMap::new(), 0);
        for group in placements
            .keys()
            .copied()
            .filter(|id| *id != METADATA_GROUP)
        {
            let (nodes, runtime) = ([backups.local.clone()], Handle::current());
            let found = blocking(move || runtime.block_on(SurvivingPartition::find(&nodes, group)));
            let partition = Arc::new(found.await?.ok_or_else(|| lost.missing_replica(group))?);
            live.extend(partition.state.live_generations());
            let (uploader, machine) = (uploader(store), Arc::clone(&backups.machine));
            let (backup, missing) = uploader
                .upload_surviving_partition(partition, archive.as_deref(), machine)
                .await?;
            missing_objects += missing;
            self.record(&uploader, &backup);
            groups.push(backup);
        }
        if missing_objects > 0 {
            self.tracker.warn(format!(
                "the backup lacks {missing_objects} archive files that this node does not have"
            ));
        }
        let (nodes, runtime) = ([backups.local.clone()], Handle::current());
        let found = blocking(move || runtime.block_on(SurvivingMetadata::find(&nodes))).await?;
        let metadata = found.ok_or_else(|| lost.missing_replica(METADATA_GROUP))?;
        let uploader = uploader(store);
        let backup = uploader.upload_surviving_metadata(metadata, live).await?;
        self.record(&uploader, &backup);
        groups.insert(0, backup);
        Ok(groups)
    }

    fn record(&self, uploader: &Uploader, backup: &GroupBackup) {
        let written = uploader.progress.totals();
        self.tracker.record_written(GroupId(backup.group), written);
        self.tracker.record_done(backup);
    }
}

fn uploader(store: &BackupStore) -> Uploader {
    Uploader {
        location: store.clone(),
        progress: Arc::default(),
    }
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, BackupError> + Send + 'static,
) -> Result<T, BackupError> {
    let result = spawn_blocking(work).await;
    result.map_err(|_| BackupError::Stopping)?
}
