//! The job that reads a node's store and local archive in the background, so that damage is found while other copies
//! still exist. It only reads: the store and the archive record a failed read, and their repair starts from there.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use bytes::Bytes;
use ringtail_checkpoint::{CheckpointStore, StoreError};
use ringtail_metadata::METADATA_GROUP;
use ringtail_partition::Partitions;
use ringtail_proto::GroupId;
use ringtail_runtime::{Clock, JobRunner, spawn_background};
use tokio::time::sleep;

use crate::{archive::ArchiveService, registry::NodeServices};

/// The longest delay before the first pass. A node that has just started has more urgent work.
const FIRST_DELAY_MAX: Duration = Duration::from_secs(600);
/// The bytes of rows that are read in one step.
const STEP_BYTES: u64 = 1 << 20;

/// The schedule and the cost of the scrub.
#[derive(Clone, Copy, Debug)]
pub struct ScrubOptions {
    /// The pause between two passes.
    pub interval: Duration,
    /// The share of the time, from 1 to 100, that a pass spends reading. Zero disables the scrub.
    pub percent: u32,
}

impl NodeServices {
    /// Starts the scrub, unless it is disabled.
    pub fn start_scrub(&self, jobs: &mut JobRunner, options: ScrubOptions) {
        if options.percent == 0 {
            return;
        }
        let job = ScrubJob {
            options,
            clock: Arc::clone(&self.deps.clock),
            store: Arc::clone(&self.deps.store),
            partitions: Arc::clone(&self.deps.partitions),
            archive_service: self.deps.archive.clone(),
        };
        jobs.spawn("scrub", job.run());
    }
}

struct ScrubJob {
    options: ScrubOptions,
    clock: Arc<dyn Clock>,
    store: Arc<dyn CheckpointStore>,
    partitions: Arc<Partitions>,
    archive_service: ArchiveService,
}

impl ScrubJob {
    async fn run(self) {
        sleep(self.options.interval.min(FIRST_DELAY_MAX)).await;
        loop {
            for group in [METADATA_GROUP].into_iter().chain(self.partitions.hosted()) {
                if let Err(error) = self.read_rows(group).await {
                    tracing::warn!(%group, %error, "scrub: cannot read the rows of a group");
                }
                self.read_objects(group).await;
            }
            let seconds = self.clock.now().0 / 1_000;
            metrics::gauge!("ringtail_checkpoint_scrub_finished_unix_seconds").set(seconds as f64);
            sleep(self.options.interval).await;
        }
    }

    async fn read_rows(&self, group: GroupId) -> Result<(), StoreError> {
        let mut last: Option<Bytes> = None;
        while group == METADATA_GROUP || self.partitions.group(group).is_ok() {
            let store = Arc::clone(&self.store);
            // Each step takes a new snapshot, because an old one would keep erased rows on disk.
            let step = move || {
                let snapshot = store.group(group)?.snapshot();
                snapshot.rows_after(last.as_deref(), STEP_BYTES)
            };
            // The task is only cancelled when the node stops.
            let Ok(rows) = self.throttled(spawn_background(step)).await else {
                break;
            };
            last = rows?.pop().map(|(key, _)| key);
            if last.is_none() {
                break;
            }
        }
        Ok(())
    }

    /// Reads the objects of a local archive. A bucket checks its own data, and each replica would pay for the transfer.
    async fn read_objects(&self, group: GroupId) {
        let archive = self.archive_service.archive();
        let Some(archive) = archive.filter(|_| self.archive_service.is_local()) else {
            return;
        };
        for object in self.partitions.archive_objects(group).unwrap_or_default() {
            if let Err(error) = self.throttled(archive.scrub(&object)).await {
                // The object may have been merged in the meantime. The archive reports actual damage.
                tracing::debug!(%group, %error, "scrub: cannot read an object");
            }
        }
    }

    /// Runs a step, and then pauses in proportion to the time that it took.
    async fn throttled<T>(&self, step: impl Future<Output = T>) -> T {
        let started = Instant::now();
        let result = step.await;
        sleep(pause_after(started.elapsed(), self.options.percent)).await;
        result
    }
}

fn pause_after(work: Duration, percent: u32) -> Duration {
    work * 100_u32.saturating_sub(percent) / percent
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pause_keeps_the_work_within_its_share() {
        let work = Duration::from_millis(20);
        assert_eq!(work + pause_after(work, 2), Duration::from_secs(1));
        assert_eq!(pause_after(work, 100), Duration::ZERO);
    }
}
