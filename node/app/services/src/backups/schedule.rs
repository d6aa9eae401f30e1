//! Scheduled backups, which the leader of the metadata group makes and prunes, and the age of the last good backup.

use std::{sync::Arc, time::Duration};

use ringtail_api_model::LastBackupDocument;
use ringtail_archive::{ArchiveError, BackupStore};
use ringtail_metadata::{Actor, LastBackup, MetadataView};
use ringtail_proto::{Feature, UnixMillis};
use ringtail_runtime::Clock;

use super::{BackupService, parse_location};
use crate::ApiError;

/// The end of the name of a scheduled backup. No other backups are pruned.
const SUFFIX: &str = "-scheduled";
/// The longest interval between checks whether a backup is due.
const CHECK_INTERVAL_MAX: Duration = Duration::from_secs(30);
/// The longest delay after a failure.
const RETRY_DELAY_MAX: Duration = Duration::from_secs(900);
/// The time that backups may take in addition to two intervals before they count as overdue.
const LATENESS_ALLOWED: Duration = Duration::from_secs(3_600);

/// The settings of scheduled backups.
#[derive(Clone, Debug)]
pub struct BackupSchedule {
    /// The URL of the destination.
    pub to: String,
    /// The time between the starts of two backups.
    pub interval: Duration,
    /// The number of scheduled backups that are kept, at least 1.
    pub kept: usize,
}

impl BackupService {
    /// Makes the scheduled backups while this node leads the metadata group. Runs until aborted.
    pub(crate) async fn run_schedule(self, schedule: BackupSchedule, actor: Actor) {
        let period = schedule.interval.min(CHECK_INTERVAL_MAX);
        let mut ticks = self.clock.job_timer("scheduled backup", period);
        let mut not_before = Duration::ZERO;
        loop {
            ticks.tick().await;
            if !self.metadata.is_leader() || self.clock.elapsed() < not_before {
                continue;
            }
            let delay = self.back_up_if_due(&schedule, &actor).await;
            let delay = delay.unwrap_or_else(|error| {
                tracing::warn!(%error, "backup: a step of the schedule failed");
                schedule.interval.min(RETRY_DELAY_MAX)
            });
            not_before = self.clock.elapsed() + delay;
        }
    }

    /// Returns the delay until the next check. The destination is the only record of the schedule's progress, so a new
    /// leader continues it.
    async fn back_up_if_due(
        &self,
        schedule: &BackupSchedule,
        actor: &Actor,
    ) -> Result<Duration, ApiError> {
        let age = self.age_of_newest(&schedule.to).await;
        // A backup reports an unusable destination in its status.
        if let Some(age) = age.ok().flatten().filter(|age| *age < schedule.interval) {
            return Ok(schedule.interval - age);
        }
        let job = self.new_job(&schedule.to, actor.clone(), SUFFIX).await?;
        if !job.run().await || job.lost_majority.is_some() {
            return Ok(schedule.interval.min(RETRY_DELAY_MAX));
        }
        let store = BackupStore::open(job.location.clone()).await?;
        let mut others = scheduled_names(&store).await?;
        // After a clock was set back, the new backup does not sort last.
        others.retain(|name| *name != job.tracker.name);
        others.truncate((others.len() + 1).saturating_sub(schedule.kept));
        // No backup can be deleted while another one is unreadable, so a damaged one must not wait for the older ones.
        for name in others.iter().rev() {
            match store.delete_backup(name).await {
                Ok(_) => tracing::info!(name, "backup: deleted an old scheduled backup"),
                Err(error) => {
                    tracing::warn!(name, %error, "backup: cannot delete an old scheduled backup")
                }
            }
        }
        Ok(Duration::ZERO)
    }

    /// Returns the time since the newest scheduled backup began. Backups with a date in the future are ignored.
    async fn age_of_newest(&self, to: &str) -> Result<Option<Duration>, ApiError> {
        let store = match BackupStore::open(parse_location(to)?).await {
            Err(ArchiveError::NoBackups { .. }) => return Ok(None),
            store => store?,
        };
        // A restored ring must not mistake its predecessor's backups for its own.
        if store.cluster() != &*self.uploads.cluster {
            return Ok(None);
        }
        for name in scheduled_names(&store).await?.iter().rev() {
            let began_ms = store.manifest(name).await?.began_ms;
            if let Ok(age_ms) = u64::try_from(self.clock.now().0 - began_ms) {
                return Ok(Some(Duration::from_millis(age_ms)));
            }
        }
        Ok(None)
    }
}

/// Returns the names of the scheduled backups, oldest first.
async fn scheduled_names(store: &BackupStore) -> Result<Vec<String>, ArchiveError> {
    let mut names = store.names().await?;
    names.retain(|name| name.ends_with(SUFFIX));
    Ok(names)
}

/// Reports the ring's last good backup, whether it was scheduled or not.
#[derive(Clone)]
pub(crate) struct BackupAge {
    metadata_view: Arc<MetadataView>,
    clock: Arc<dyn Clock>,
    /// The interval of the schedule, if there is one.
    interval: Option<Duration>,
    started: UnixMillis,
}

impl BackupAge {
    pub(crate) fn new(
        metadata_view: Arc<MetadataView>,
        clock: Arc<dyn Clock>,
        schedule: Option<&BackupSchedule>,
    ) -> Self {
        Self {
            metadata_view,
            interval: schedule.map(|schedule| schedule.interval),
            started: clock.now(),
            clock,
        }
    }

    pub(crate) fn last(&self) -> Option<LastBackup> {
        let stored = self.metadata_view.cluster_records().single().ok()?;
        stored.map(|stored| stored.record)
    }

    pub(crate) fn document(&self) -> Option<LastBackupDocument> {
        self.last().map(|last| LastBackupDocument {
            age_seconds: self.since(last.began).as_secs(),
            name: last.name,
            to: last.to,
        })
    }

    /// Returns the number of hours without a good backup if scheduled backups are overdue.
    pub(crate) fn hours_overdue(&self) -> Option<u64> {
        let interval = self
            .interval
            .filter(|_| self.metadata_view.has_feature(Feature::LastBackup))?;
        let age = self.since(self.last().map_or(self.started, |last| last.began));
        (age > 2 * interval + LATENESS_ALLOWED).then_some(age.as_secs() / 3_600)
    }

    fn since(&self, time: UnixMillis) -> Duration {
        Duration::from_millis(u64::try_from(self.clock.now().0 - time.0).unwrap_or_default())
    }
}
