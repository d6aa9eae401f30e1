//! Online backups of the whole ring.
//!
//! The node that receives the request coordinates the backup. It has each partition uploaded by its leader, a few at a
//! time, then uploads the metadata, verifies all parts, and finally writes the manifest. If that node fails, no backup
//! exists, but the next one reuses the uploaded parts. While a group has no majority, the node uploads its own replicas
//! instead.

mod job;
mod schedule;
mod service;
mod survivor;
mod tracker;
mod upload;

use std::sync::Arc;

use parking_lot::Mutex;
use ringtail_api_model::{LatestBackup, NewBackup};
use ringtail_archive::StoreLocation;
use ringtail_backup::{SURVIVOR_SUFFIX, SurvivingNode};
use ringtail_metadata::{Actor, BACKUP_LOCATION_BYTES_MAX, Metadata, Scope};
use ringtail_partition::SiteMachine;
use ringtail_peers::Peers;
use ringtail_proto::ErrorKind;
use ringtail_runtime::Clock;

use self::{job::BackupJob, tracker::BackupTracker};
use crate::{
    access::{AccessControl, ApiCaller},
    error::ApiError,
    ring::ClusterPoller,
};

pub(crate) use schedule::BackupAge;
pub use schedule::BackupSchedule;
pub(crate) use service::PeerBackupService;
pub(crate) use upload::GroupUploader;

/// Starts backups and reports their progress.
#[derive(Clone)]
pub struct BackupService {
    /// Checks the permissions of callers.
    pub access: AccessControl,
    pub(crate) metadata: Metadata,
    pub(crate) poller: ClusterPoller,
    pub(crate) peers: Peers,
    pub(crate) clock: Arc<dyn Clock>,
    /// Uploads the groups that this node leads.
    pub(crate) uploads: GroupUploader,
    /// The store and log of this node.
    pub(crate) local: SurvivingNode,
    pub(crate) machine: Arc<dyn SiteMachine>,
    /// The latest backup that this node has coordinated.
    pub(crate) last: Arc<Mutex<Option<Arc<BackupTracker>>>>,
}

impl BackupService {
    /// Starts a backup in the background.
    pub async fn begin(
        &self,
        caller: &ApiCaller,
        request: &NewBackup,
    ) -> Result<LatestBackup, ApiError> {
        caller.require(Scope::Admin, None)?;
        let job = self.new_job(&request.to, caller.actor(), "").await?;
        let backup = Some(job.tracker.document());
        tokio::spawn(async move { job.run().await });
        Ok(LatestBackup { backup })
    }

    /// Registers a backup whose name ends in `suffix` as this node's latest.
    async fn new_job(&self, to: &str, actor: Actor, suffix: &str) -> Result<BackupJob, ApiError> {
        let location = parse_location(to)?;
        let lost_majority = self.find_lost_majority().await;
        let mut last = self.last.lock();
        if let Some(tracker) = last.as_ref().filter(|last| !last.is_finished()) {
            let message = format!("backup {} is already running", tracker.name);
            return Err(ApiError::new(ErrorKind::Conflict, message));
        }
        // Listings and restores must show that a backup has only one node's replicas.
        let suffix = lost_majority.as_ref().map_or(suffix, |_| SURVIVOR_SUFFIX);
        let tracker = BackupTracker::new(self.clock.now(), location.to_string());
        let tracker = Arc::new(tracker.with_suffix(suffix));
        *last = Some(Arc::clone(&tracker));
        Ok(BackupJob {
            backups: self.clone(),
            to: to.to_owned(),
            location,
            actor,
            tracker,
            lost_majority,
        })
    }

    /// Returns the progress of the latest backup that this node has coordinated, or null if there is none.
    pub fn document(&self, caller: &ApiCaller) -> Result<LatestBackup, ApiError> {
        caller.require(Scope::Admin, None)?;
        let last = self.last.lock().clone();
        Ok(LatestBackup {
            backup: last.map(|last| last.document()),
        })
    }
}

/// Parses the URL of a location for backups.
pub fn parse_location(url: &str) -> Result<StoreLocation, ApiError> {
    if url.len() > BACKUP_LOCATION_BYTES_MAX {
        let message = format!("the backup URL exceeds {BACKUP_LOCATION_BYTES_MAX} bytes");
        return Err(ApiError::invalid(message));
    }
    StoreLocation::parse(url).map_err(ApiError::invalid)
}
