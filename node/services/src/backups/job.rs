//! The making of one backup.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures::{StreamExt as _, TryStreamExt as _, stream};
use ringtail_archive::{BackupStore, BackupManifest, GroupBackup, BackupLease, StoreLocation};
use ringtail_backup::{UploadProgress, Uploader, UploadTotals};
use ringtail_metadata::{Actor, MetadataCommand, METADATA_GROUP, MetadataError, SiteGenerationSet};
use ringtail_proto::{
    ErrorKind, GroupId, NodeId,
    wire::peer::{UploadReply, UploadRequest, backups_client::BackupsClient},
};
use ringtail_runtime::Backoff;
use tokio::time::sleep;
use tonic::{Code, Status};

use super::{
    Backups, Running,
    upload::{Step, Steps, Wanted},
};
use crate::error::ApiError;

/// Partitions that are stored at once, over the whole ring.
const GROUPS_AT_ONCE: usize = 3;
/// Attempts to store a group: its leader may change or die, and what was stored need not be stored again.
const ATTEMPTS_MAX: u32 = 6;
/// Groups whose sites went over to another generation meanwhile are stored again, so often at most.
const ROUNDS_MAX: u32 = 5;
/// Waits between attempts.
const RETRY: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(8));

/// The reason that the audit log shows.
const WHY: &str = "asked through the API";

/// The generations of a group's sites.
type Pasts = Vec<Arc<SiteGenerationSet>>;

/// Makes one backup.
pub(super) struct Job {
    pub(super) backups: Backups,
    /// Where it goes, as the operator named it.
    pub(super) to: String,
    pub(super) location: StoreLocation,
    pub(super) actor: Actor,
    pub(super) running: Arc<Running>,
}

impl Job {
    pub(super) async fn run(self) {
        let name = &self.running.name;
        match self.make().await {
            Ok(catalogue) => {
                tracing::info!(name, "backup: finished");
                metrics::gauge!("ringtail_backup_finished_unix_seconds")
                    .set(catalogue.finished_ms as f64 / 1_000.0);
                self.running.end(Ok(&catalogue));
            }
            Err(error) => {
                tracing::error!(name, %error, "backup: failed, there is none of this name");
                metrics::counter!("ringtail_backup_failures_total").increment(1);
                self.running.end(Err(error));
            }
        }
    }

    async fn make(&self) -> Result<BackupManifest, ApiError> {
        let cluster = &self.backups.uploads.cluster;
        let place = BackupStore::open_for(self.location.clone(), cluster).await?;
        let lease = place.begin_writing(&self.running.name).await?;
        self.note().await;
        let made = self.fill(&place, &lease).await;
        lease.release().await;
        made
    }

    /// Tells the audit log, as soon as all nodes know how: a ring that is being upgraded is backed up all the same.
    async fn note(&self) {
        let command = MetadataCommand::RecordBackup {
            name: self.running.name.clone(),
            to: self.location.to_string(),
        };
        let metadata = &self.backups.metadata;
        let noted = metadata.execute(command, &self.actor, WHY).await;
        if let Err(error) = noted {
            tracing::warn!(%error, by = self.actor.who, "backup: the audit log does not tell of it");
        }
    }

    async fn fill(&self, place: &BackupStore, lease: &BackupLease) -> Result<BackupManifest, ApiError> {
        let directory = self.backups.metadata.view();
        let cluster = directory.cluster().ok_or(MetadataError::NotInitialised)?;
        self.running.expect_groups(cluster.groups as usize + 1);
        let mut due: Vec<GroupId> = (1..=cluster.groups).map(GroupId).collect();
        let mut stored = BTreeMap::new();
        let mut rounds = 0;
        let metadata = loop {
            let partitions = due.into_iter().map(|group| self.partition(group));
            let partitions = stream::iter(partitions).buffer_unordered(GROUPS_AT_ONCE);
            stored.extend(partitions.try_collect::<Vec<_>>().await?);
            // After the partitions, so that every site that they have is known.
            let metadata = self.metadata(place).await?;
            // A generation that serves by now may not have been complete in the group as it was stored.
            let is_due = |(group, (pasts, _)): (&GroupId, &(Pasts, _))| {
                (self.pasts(*group) != *pasts).then_some(*group)
            };
            due = stored.iter().filter_map(is_due).collect();
            if due.is_empty() {
                break metadata;
            }
            rounds += 1;
            if rounds == ROUNDS_MAX {
                let message = "generations of sites change all the time, try again later";
                return Err(ApiError::new(ErrorKind::Conflict, message));
            }
        };
        let partitions = stored.into_values().map(|(_, backup)| backup);
        let groups = std::iter::once(metadata).chain(partitions).collect();
        let catalogue = BackupManifest {
            name: self.running.name.clone(),
            cluster: self.backups.uploads.cluster.to_string(),
            began_ms: self.running.began.0,
            finished_ms: self.backups.clock.now().0,
            groups,
        };
        place.finish(&catalogue, lease).await?;
        Ok(catalogue)
    }

    /// The generations of a group's sites, as this node knows them.
    fn pasts(&self, group: GroupId) -> Pasts {
        let directory = self.backups.metadata.view();
        let pasts = directory.generation_sets().into_iter();
        let of_group = pasts.filter(|past| directory.group_of(past.site) == group);
        of_group.collect()
    }

    async fn metadata(&self, place: &BackupStore) -> Result<GroupBackup, ApiError> {
        let (cut, source) = self.backups.metadata.consistent_snapshot().await?;
        let uploader = Uploader {
            location: place.clone(),
            progress: Arc::new(UploadProgress::default()),
        };
        let backup = uploader.upload_metadata(cut, source).await?;
        let written = uploader.progress.totals();
        self.running.note_written(METADATA_GROUP, written);
        self.running.note_done(&backup);
        Ok(backup)
    }

    /// Stores a group, and tells which generations its sites had before.
    async fn partition(&self, group: GroupId) -> Result<(GroupId, (Pasts, GroupBackup)), ApiError> {
        let mut attempts = 1;
        loop {
            let pasts = self.pasts(group);
            let error = match self.store(group).await {
                Ok(backup) => {
                    self.running.note_done(&backup);
                    return Ok((group, (pasts, backup)));
                }
                Err(error) => error,
            };
            if attempts >= ATTEMPTS_MAX || !error.may_be_answered_elsewhere() {
                let message = format!("group {group}: {error}");
                return Err(ApiError::new(error.kind, message));
            }
            tracing::warn!(%group, %error, attempts, "backup: a group is tried again");
            sleep(RETRY.after(attempts)).await;
            attempts += 1;
        }
    }

    /// Has the group stored by whoever leads it now.
    async fn store(&self, group: GroupId) -> Result<GroupBackup, ApiError> {
        let survey = self.backups.surveyor.ask().await;
        let Some((leader, _)) = survey.leader_of(group) else {
            let message = survey.why_unknown(group, &[]);
            return Err(ApiError::new(ErrorKind::Unavailable, message));
        };
        let wanted = Wanted {
            group,
            to: self.to.clone(),
            name: self.running.name.clone(),
        };
        let mut steps = match leader == self.backups.surveyor.node {
            true => self.backups.uploads.upload(wanted),
            false => self.upload_at(leader, wanted).await?,
        };
        while let Some(step) = steps.next().await {
            let step = step?;
            self.running.note_written(group, step.written);
            if let Some(backup) = step.backup {
                return Ok(backup);
            }
        }
        let message = format!("node {leader} has ended without an answer");
        Err(ApiError::new(ErrorKind::Unavailable, message))
    }

    async fn upload_at(&self, node: NodeId, wanted: Wanted) -> Result<Steps, ApiError> {
        let unavailable = move |message: &str| {
            ApiError::new(ErrorKind::Unavailable, format!("node {node}: {message}"))
        };
        // What was asked for is wrong, and will be.
        let refused = move |status: &Status| match status.code() {
            Code::InvalidArgument => {
                ApiError::invalid(format!("node {node}: {}", status.message()))
            }
            _ => unavailable(status.message()),
        };
        let channel = self.backups.peers.channel(node);
        let channel = channel.ok_or_else(|| unavailable("there is no connection"))?;
        let request = UploadRequest {
            group: wanted.group.0,
            to: wanted.to,
            name: wanted.name,
        };
        let replies = BackupsClient::new(channel).upload(request).await;
        let replies = replies.map_err(|status| refused(&status))?;
        let steps = replies.into_inner().map(move |reply| {
            let reply = reply.map_err(|status| refused(&status))?;
            step_of(&reply).map_err(|error| unavailable(&error.to_string()))
        });
        Ok(steps.boxed())
    }
}

fn step_of(reply: &UploadReply) -> serde_json::Result<Step> {
    let backup = match reply.backup.is_empty() {
        true => None,
        false => Some(serde_json::from_slice(&reply.backup)?),
    };
    Ok(Step {
        written: UploadTotals {
            parts: reply.parts,
            bytes: reply.bytes,
            new_parts: reply.new_parts,
            new_bytes: reply.new_bytes,
        },
        backup,
    })
}
