//! The coordination of one backup.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures::{StreamExt as _, TryStreamExt as _, stream};
use ringtail_archive::{
    ArchiveError, BackupLease, BackupManifest, BackupPart, BackupStore, GroupBackup, StoreLocation,
};
use ringtail_backup::{UploadProgress, UploadTotals, Uploader};
use ringtail_metadata::{
    Actor, LastBackup, METADATA_GROUP, MetadataCommand, MetadataError, SiteGenerationSet,
    SplitStage,
};
use ringtail_proto::{
    ErrorKind, Feature, GroupId, NodeId,
    wire::peer::{UploadReply, UploadRequest, backups_client::BackupsClient},
};
use ringtail_runtime::Backoff;
use tokio::time::sleep;
use tonic::{Code, Status};

use super::{
    BackupService, BackupTracker,
    survivor::LostMajority,
    upload::{GroupUploadRequest, UploadUpdate, UploadUpdates},
};
use crate::{admin::AUDIT_REASON, error::ApiError};

/// The maximum number of partitions uploaded concurrently across the ring.
const CONCURRENT_GROUPS_MAX: usize = 3;
/// The maximum number of attempts to upload a group, whose leader may change or fail. A retry skips the parts that are
/// already uploaded.
const ATTEMPTS_MAX: u32 = 6;
/// The maximum number of rounds. A group is uploaded again if its [`GroupMetadata`] changed during the backup.
const ROUNDS_MAX: u32 = 5;
/// The backoff between attempts.
const RETRY: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(8));

/// The metadata with which a group's upload must agree.
#[derive(PartialEq)]
struct GroupMetadata {
    generation_sets: Vec<Arc<SiteGenerationSet>>,
    children: usize,
    split_stage: Option<SplitStage>,
}
/// The manifest of a complete backup, or the parts that failed its verification.
type Attempt = Result<BackupManifest, Vec<(BackupPart, ArchiveError)>>;

/// The job that coordinates one backup.
pub(super) struct BackupJob {
    pub(super) backups: BackupService,
    /// The destination URL as the operator entered it.
    pub(super) to: String,
    pub(super) location: StoreLocation,
    pub(super) actor: Actor,
    pub(super) tracker: Arc<BackupTracker>,
    /// If this is set, the backup contains only this node's replicas.
    pub(super) lost_majority: Option<LostMajority>,
}

impl BackupJob {
    /// Makes the backup. Returns true if it exists afterwards; the tracker has the details.
    pub(super) async fn run(&self) -> bool {
        let name = &self.tracker.name;
        match self.create().await {
            Ok(manifest) => {
                tracing::info!(name, "backup: finished");
                // A backup that may be outdated must not silence the alert about missing backups.
                if self.lost_majority.is_none() {
                    metrics::gauge!("ringtail_backup_finished_unix_seconds")
                        .set(manifest.finished_ms as f64 / 1_000.0);
                    self.record_as_last().await;
                }
                self.tracker.finish(Ok(&manifest));
                true
            }
            Err(error) => {
                tracing::error!(name, %error, "backup: failed; no backup with this name exists");
                metrics::counter!("ringtail_backup_failures_total").increment(1);
                self.tracker.finish(Err(error));
                false
            }
        }
    }

    async fn create(&self) -> Result<BackupManifest, ApiError> {
        let cluster = &self.backups.uploads.cluster;
        let store = BackupStore::open_for(self.location.clone(), cluster).await?;
        if self.lost_majority.is_none() {
            self.record_in_audit_log().await;
        }
        // A damaged listing hides the state of the parts that it lists, so a second repair may be needed.
        for _ in 0..2 {
            let faults = match self.attempt(&store).await? {
                Ok(manifest) => return Ok(manifest),
                Err(faults) => faults,
            };
            // The parts were reused from earlier backups, which writing them again repairs too.
            let parts: Vec<BackupPart> = faults.iter().map(|(part, _)| *part).collect();
            let warning = format!(
                "{} damaged or missing parts were written again",
                parts.len()
            );
            self.tracker.warn(warning);
            store.remove_damaged(&parts).await?;
        }
        self.attempt(&store).await?.map_err(|faults| {
            let errors: Vec<String> = faults
                .iter()
                .take(3)
                .map(|(_, error)| error.to_string())
                .collect();
            let message = format!(
                "the backup cannot be read back, and a directory must be shared by all nodes: {}",
                errors.join("; ")
            );
            ApiError::new(ErrorKind::Unavailable, message)
        })
    }

    async fn attempt(&self, store: &BackupStore) -> Result<Attempt, ApiError> {
        let lease = store.begin_writing(&self.tracker.name).await?;
        let result = self.write(store, &lease).await;
        lease.release().await;
        result
    }

    /// Records the backup for the status. Failure is not fatal, because the backup exists anyway.
    async fn record_as_last(&self) {
        let metadata = &self.backups.metadata;
        if !metadata.view().has_feature(Feature::LastBackup) {
            return;
        }
        let change = |last: &mut LastBackup| {
            *last = LastBackup {
                name: self.tracker.name.clone(),
                to: self.location.to_string(),
                began: self.tracker.began,
            };
        };
        if let Err(error) = metadata.change_single_record(change, &self.actor, "").await {
            tracing::warn!(%error, "backup: cannot record the backup for the status");
        }
    }

    /// Records the backup in the audit log. Failure is not fatal, because a ring that is being upgraded may not support
    /// the command yet.
    async fn record_in_audit_log(&self) {
        let command = MetadataCommand::RecordBackup {
            name: self.tracker.name.clone(),
            to: self.location.to_string(),
        };
        let metadata = &self.backups.metadata;
        let result = metadata.execute(command, &self.actor, AUDIT_REASON).await;
        if let Err(error) = result {
            tracing::warn!(%error, by = self.actor.who, "backup: cannot record the backup in the audit log");
        }
    }

    async fn write(&self, store: &BackupStore, lease: &BackupLease) -> Result<Attempt, ApiError> {
        let groups = match &self.lost_majority {
            Some(lost) => self.upload_local_replicas(store, lost).await?,
            None => self.upload_from_leaders(store).await?,
        };
        let verified = store.verify_new(&groups, self.tracker.began.0).await?;
        if !verified.errors.is_empty() {
            return Ok(Err(verified.errors));
        }
        let manifest = BackupManifest {
            name: self.tracker.name.clone(),
            cluster: self.backups.uploads.cluster.to_string(),
            began_ms: self.tracker.began.0,
            finished_ms: self.backups.clock.now().0,
            groups,
        };
        store.finish(&manifest, lease).await?;
        Ok(Ok(manifest))
    }

    async fn upload_from_leaders(&self, store: &BackupStore) -> Result<Vec<GroupBackup>, ApiError> {
        let metadata_view = self.backups.metadata.view();
        let cluster = metadata_view
            .cluster()
            .ok_or(MetadataError::NotInitialised)?;
        self.tracker.expect_groups(cluster.groups as usize + 1);
        let mut due: Vec<GroupId> = (1..=cluster.groups).map(GroupId).collect();
        let mut stored = BTreeMap::<GroupId, (GroupMetadata, GroupBackup)>::new();
        let mut rounds = 0;
        let metadata = loop {
            let partitions = due.into_iter().map(|group| self.upload_partition(group));
            let partitions = stream::iter(partitions).buffer_unordered(CONCURRENT_GROUPS_MAX);
            stored.extend(partitions.try_collect::<Vec<_>>().await?);
            // Upload the metadata last, so that it includes every site in the partitions.
            let metadata = self.upload_metadata(store).await?;
            // A generation that is serving now may have been incomplete when its group was uploaded.
            let is_due = |group: &GroupId| {
                stored
                    .get(group)
                    .is_none_or(|(before, _)| *before != self.group_metadata(*group))
            };
            let count = metadata_view.partition_count();
            self.tracker.expect_groups(count as usize + 1);
            due = (1..=count).map(GroupId).filter(is_due).collect();
            if due.is_empty() {
                break metadata;
            }
            rounds += 1;
            if rounds == ROUNDS_MAX {
                let message = "site generations or partitions keep changing during the backup; try again later";
                return Err(ApiError::new(ErrorKind::Conflict, message));
            }
        };
        let partitions = stored.into_values().map(|(_, backup)| backup);
        Ok(std::iter::once(metadata).chain(partitions).collect())
    }

    fn group_metadata(&self, group: GroupId) -> GroupMetadata {
        let metadata_view = self.backups.metadata.view();
        let generation_sets = metadata_view.generation_sets().into_iter();
        let of_group = generation_sets
            .filter(|generation_set| metadata_view.group_of(generation_set.site) == group);
        GroupMetadata {
            generation_sets: of_group.collect(),
            split_stage: metadata_view
                .split()
                .filter(|it| it.involves(group))
                .map(|it| it.stage),
            children: metadata_view.lineage().children(group).count(),
        }
    }

    async fn upload_metadata(&self, store: &BackupStore) -> Result<GroupBackup, ApiError> {
        let (snapshot, source) = self.backups.metadata.consistent_snapshot().await?;
        let uploader = Uploader {
            location: store.clone(),
            progress: Arc::new(UploadProgress::default()),
        };
        let backup = uploader.upload_metadata(snapshot, source).await?;
        let written = uploader.progress.totals();
        self.tracker.record_written(METADATA_GROUP, written);
        self.tracker.record_done(&backup);
        Ok(backup)
    }

    /// Uploads a group, with retries. Also returns its metadata from before the upload.
    async fn upload_partition(
        &self,
        group: GroupId,
    ) -> Result<(GroupId, (GroupMetadata, GroupBackup)), ApiError> {
        let mut attempts = 1;
        loop {
            let before = self.group_metadata(group);
            let error = match self.upload_from_leader(group).await {
                Ok(backup) => {
                    self.tracker.record_done(&backup);
                    return Ok((group, (before, backup)));
                }
                Err(error) => error,
            };
            if attempts >= ATTEMPTS_MAX || !error.allows_failover() {
                let message = format!("group {group}: {error}");
                return Err(ApiError::new(error.kind, message));
            }
            tracing::warn!(%group, %error, attempts, "backup: retrying a group");
            sleep(RETRY.after(attempts)).await;
            attempts += 1;
        }
    }

    /// Has the group's current leader upload it.
    async fn upload_from_leader(&self, group: GroupId) -> Result<GroupBackup, ApiError> {
        let cluster_status = self.backups.poller.poll().await;
        let Some((leader, _)) = cluster_status.leader_of(group) else {
            let message = cluster_status.explain_unknown_leader(group, &[]);
            return Err(ApiError::new(ErrorKind::Unavailable, message));
        };
        let upload = GroupUploadRequest {
            group,
            to: self.to.clone(),
            name: self.tracker.name.clone(),
        };
        let mut updates = if leader == self.backups.poller.node {
            self.backups.uploads.upload(upload)
        } else {
            self.upload_at(leader, upload).await?
        };
        while let Some(update) = updates.next().await {
            let update = update?;
            self.tracker.record_written(group, update.written);
            if let Some(backup) = update.backup {
                return Ok(backup);
            }
        }
        let message = format!("node {leader} ended the upload without a result");
        Err(ApiError::new(ErrorKind::Unavailable, message))
    }

    async fn upload_at(
        &self,
        node: NodeId,
        upload: GroupUploadRequest,
    ) -> Result<UploadUpdates, ApiError> {
        let unavailable = move |message: &str| {
            ApiError::new(ErrorKind::Unavailable, format!("node {node}: {message}"))
        };
        // An invalid request is not retried.
        let to_api_error = move |status: &Status| match status.code() {
            Code::InvalidArgument => {
                ApiError::invalid(format!("node {node}: {}", status.message()))
            }
            _ => unavailable(status.message()),
        };
        let channel = self.backups.peers.channel(node);
        let channel = channel.ok_or_else(|| unavailable("not connected"))?;
        let request = UploadRequest {
            group: upload.group.0,
            to: upload.to,
            name: upload.name,
        };
        let replies = BackupsClient::new(channel).upload(request).await;
        let replies = replies.map_err(|status| to_api_error(&status))?;
        let updates = replies.into_inner().map(move |reply| {
            let reply = reply.map_err(|status| to_api_error(&status))?;
            parse_update(&reply).map_err(|error| unavailable(&error.to_string()))
        });
        Ok(updates.boxed())
    }
}

fn parse_update(reply: &UploadReply) -> serde_json::Result<UploadUpdate> {
    let backup = if reply.backup.is_empty() {
        None
    } else {
        Some(serde_json::from_slice(&reply.backup)?)
    };
    Ok(UploadUpdate {
        written: UploadTotals {
            parts: reply.parts,
            bytes: reply.bytes,
            new_parts: reply.new_parts,
            new_bytes: reply.new_bytes,
        },
        backup,
    })
}
