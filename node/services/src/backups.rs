//! Backups of the whole ring, while it serves.
//!
//! The node that is asked makes the backup: it has each partition stored by the node that leads it, a few at once, then
//! stores the metadata, and writes the catalogue in the end. When it dies there is no backup, and the next one finds what was
//! stored.

mod job;
mod running;
mod service;
mod upload;

use std::sync::Arc;

use parking_lot::Mutex;
use ringtail_api_model::{LatestBackup, NewBackup};
use ringtail_archive::StoreLocation;
use ringtail_metadata::{BACKUP_LOCATION_BYTES_MAX, Metadata, Scope};
use ringtail_peers::Peers;
use ringtail_proto::ErrorKind;
use ringtail_runtime::Clock;

use self::{job::Job, running::Running};
use crate::{
    access::{Access, Caller},
    error::ApiError,
    ring::Surveyor,
};

pub(crate) use service::UploadsService;
pub(crate) use upload::Uploads;

/// Makes backups and tells how far they are.
#[derive(Clone)]
pub struct Backups {
    /// Checks the permissions of callers.
    pub access: Access,
    pub(crate) metadata: Metadata,
    pub(crate) surveyor: Surveyor,
    pub(crate) peers: Peers,
    pub(crate) clock: Arc<dyn Clock>,
    /// What this node stores itself.
    pub(crate) uploads: Uploads,
    /// The last one that this node was asked for.
    pub(crate) last: Arc<Mutex<Option<Arc<Running>>>>,
}

impl Backups {
    /// Begins a backup, which then goes on by itself.
    pub fn begin(&self, caller: &Caller, wanted: &NewBackup) -> Result<LatestBackup, ApiError> {
        caller.require(Scope::Admin, None)?;
        if wanted.to.len() > BACKUP_LOCATION_BYTES_MAX {
            let message =
                format!("the address of a place has at most {BACKUP_PLACE_BYTES_MAX} bytes");
            return Err(ApiError::invalid(message));
        }
        let location = StoreLocation::parse(&wanted.to).map_err(ApiError::invalid)?;
        let running = {
            let mut last = self.last.lock();
            if let Some(running) = last.as_ref().filter(|last| !last.is_over()) {
                let message = format!("backup {} is being made already", running.name);
                return Err(ApiError::new(ErrorKind::Conflict, message));
            }
            let running = Arc::new(Running::new(self.clock.now(), location.to_string()));
            *last = Some(Arc::clone(&running));
            running
        };
        let job = Job {
            backups: self.clone(),
            to: wanted.to.clone(),
            location,
            actor: caller.actor(),
            running: Arc::clone(&running),
        };
        tokio::spawn(job.run());
        Ok(LatestBackup {
            backup: Some(running.document()),
        })
    }

    /// How far the last backup is that this node was asked for; null when it was asked for none.
    pub fn document(&self, caller: &Caller) -> Result<LatestBackup, ApiError> {
        caller.require(Scope::Admin, None)?;
        let last = self.last.lock().clone();
        Ok(LatestBackup {
            backup: last.map(|last| last.document()),
        })
    }
}
