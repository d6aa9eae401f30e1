//! The builder of new generations, which replays the archive and the log.

use std::{collections::BTreeMap, ops::RangeInclusive, sync::Arc, time::Duration};

use futures::{StreamExt as _, stream};
use parking_lot::Mutex;
use ringtail_archive::{Archive, ArchiveSelection, Replay};
use ringtail_partition::{GenerationBuild, Partitions, PendingBuild};
use ringtail_proto::{GroupId, LogIndex, SiteGeneration, SiteId};
use ringtail_runtime::boxed;

use crate::{DesiredGenerations, HistoryError, HistoryOptions, Removal, replay_batch::ReplayBatch};

/// The number of events applied in one batch. A batch always contains at least one whole entry.
const BATCH_EVENTS: usize = 4_096;

/// The background job that builds the generations that this node's replicas lack.
pub struct GenerationBuilder {
    partitions: Arc<Partitions>,
    archive: Arc<Archive>,
    desired_state: Arc<dyn DesiredGenerations>,
    options: HistoryOptions,
    /// The progress of builds that have started and are not complete.
    progress: Mutex<BTreeMap<SiteGeneration, BuildProgress>>,
}

/// The progress of a build.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BuildProgress {
    /// The site's last applied entry, or the index up to which it has no further entries.
    pub at: LogIndex,
    /// The number of events that this process has applied for the build.
    pub events: u64,
}

/// The outcome of replaying the archive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ReplayOutcome {
    /// All entries were applied.
    Finished,
    /// The build was reset to its last checkpoint.
    Reset,
    /// The build was paused and its state was checkpointed.
    Paused,
}

impl GenerationBuilder {
    /// Creates a builder for this node's partitions.
    #[must_use]
    pub fn new(
        partitions: Arc<Partitions>,
        archive: Arc<Archive>,
        desired_state: Arc<dyn DesiredGenerations>,
        options: HistoryOptions,
    ) -> Self {
        Self {
            partitions,
            archive,
            desired_state,
            options,
            progress: Mutex::default(),
        }
    }

    /// Runs rounds until it is aborted.
    #[boxed]
    pub async fn run(self: Arc<Self>) {
        let period = Duration::from_millis(self.options.round_interval_ms);
        let mut ticks = self
            .partitions
            .clock()
            .job_timer("generation builder", period);
        loop {
            ticks.tick().await;
            self.run_once().await;
        }
    }

    /// Returns the progress of a build, or `None` if this process has not started it or it is no longer pending.
    #[must_use]
    pub fn progress(&self, site: SiteGeneration) -> Option<BuildProgress> {
        self.progress.lock().get(&site).copied()
    }

    /// Builds all generations that local replicas lack, and returns the number that completed. A failed build resumes
    /// from its last checkpoint in the next round.
    #[boxed]
    pub async fn run_once(&self) -> usize {
        let groups = self.partitions.hosted().into_iter();
        let pending = Vec::from_iter(groups.flat_map(|group| {
            self.partitions
                .pending_builds(group)
                .unwrap_or_default()
                .into_iter()
                .map(move |it| (group, it))
        }));
        let builds = Vec::from_iter(pending.iter().map(|(group, it)| self.try_build(*group, it)));
        let completed: Vec<bool> = stream::iter(builds)
            .buffer_unordered(self.options.builds_max)
            .collect()
            .await;
        self.progress
            .lock()
            .retain(|site, _| pending.iter().any(|(_, it)| it.site == *site));
        completed.into_iter().map(usize::from).sum()
    }

    /// Logs the outcome of a build, and returns true if the generation is complete.
    async fn try_build(&self, group: GroupId, pending_build: &PendingBuild) -> bool {
        let site = pending_build.site;
        if self.desired_state.is_paused(site) {
            return false;
        }
        // The box keeps the builds that have not started small.
        let outcome = Box::pin(self.build(group, pending_build)).await;
        match &outcome {
            Ok(true) => tracing::info!(%group, %site, "reprocess: a generation is complete"),
            Ok(false) => tracing::info!(%group, %site, "reprocess: paused"),
            Err(error) => {
                metrics::counter!("ringtail_reprocess_failures_total").increment(1);
                tracing::warn!(%group, %site, %error, "reprocess: a build failed and will be retried");
            }
        }
        outcome.unwrap_or(false)
    }

    /// Returns true if the generation is complete and false if it is paused.
    async fn build(
        &self,
        group: GroupId,
        pending_build: &PendingBuild,
    ) -> Result<bool, HistoryError> {
        self.check_history_complete(group, pending_build.site.site)?;
        let mut build = self.partitions.build(pending_build.site).await?;
        loop {
            let state = self.partitions.archive_state(group)?;
            let archived = state.archived.unwrap_or_default();
            let next = LogIndex(build.applied().0 + 1);
            let outcome = if next > archived {
                ReplayOutcome::Finished
            } else {
                self.replay(&mut build, next..=archived).await?
            };
            match outcome {
                ReplayOutcome::Finished => {
                    let replayed = archived.max(build.applied());
                    self.progress
                        .lock()
                        .entry(pending_build.site)
                        .or_default()
                        .at = replayed;
                    self.check_history_complete(group, pending_build.site.site)?;
                    build.finish(replayed).await?;
                    return Ok(true);
                }
                ReplayOutcome::Reset => {}
                ReplayOutcome::Paused => return Ok(false),
            }
        }
    }

    /// Fails if the site's oldest events have been removed from the archive, or if a file of it was given up.
    fn check_history_complete(&self, group: GroupId, site: SiteId) -> Result<(), HistoryError> {
        let progress = self.partitions.archive_manifest(group)?.removal_progress;
        if Removal::has_left_gap(&progress, site) {
            Err(HistoryError::HistoryTruncated { site })
        } else {
            Ok(())
        }
    }

    /// Applies the archived entries in the given range.
    async fn replay(
        &self,
        build: &mut GenerationBuild,
        indexes: RangeInclusive<LogIndex>,
    ) -> Result<ReplayOutcome, HistoryError> {
        let site = build.site().site;
        let group = self.partitions.slots().group_of(site);
        let objects = self.partitions.archive_objects(group)?;
        let selection = ArchiveSelection::for_site(site, indexes);
        let mut replay = Replay::new(Arc::clone(&self.archive), &objects, selection)?;
        let mut batch = ReplayBatch::default();
        let mut unwritten = 0;
        loop {
            let item = replay.next().await?;
            let is_end = item.is_none();
            if is_end
                || item
                    .as_ref()
                    .is_some_and(|item| batch.is_full_before(item, BATCH_EVENTS))
            {
                let weight = batch.weight();
                if !self.apply(build, std::mem::take(&mut batch)).await? {
                    return Ok(ReplayOutcome::Reset);
                }
                unwritten += weight;
                let is_paused = self.desired_state.is_paused(build.site());
                if is_end || is_paused || unwritten >= self.options.build_events_max {
                    build.checkpoint().await?;
                    unwritten = 0;
                }
                if is_paused {
                    return Ok(ReplayOutcome::Paused);
                }
            }
            match item {
                Some(item) => batch.add(item),
                None => return Ok(ReplayOutcome::Finished),
            }
        }
    }

    async fn apply(
        &self,
        build: &mut GenerationBuild,
        batch: ReplayBatch,
    ) -> Result<bool, HistoryError> {
        let events = batch.events as u64;
        let is_applied = build.apply(batch.slices).await?;
        metrics::counter!("ringtail_reprocess_events_total").increment(events);
        let mut progress = self.progress.lock();
        let progress = progress.entry(build.site()).or_default();
        progress.at = build.applied();
        progress.events += events;
        Ok(is_applied)
    }
}
