//! Automatic backfill of sites whose older hours lack individual events or some of their values, so that filters cover
//! their whole history.
//!
//! The leader of a site's group starts a successor of the serving generation with the same rules, and switches to it
//! once all replicas have built it. The successor is recorded in the metadata, so a new leader resumes the work.
//! Replicas build it as for reprocessing: one site at a time, on low-priority threads.

mod tracker;

use std::{collections::BTreeSet, ops::ControlFlow, sync::Arc, time::Duration};

use parking_lot::Mutex;
use ringtail_analytics::{
    RowError, RuleSet, RuleSetError, StateError, has_capped_hours, has_unlisted_events,
};
use ringtail_checkpoint::{CheckpointStore, FreeSpace, SiteReader, StoreError};
use ringtail_metadata::{
    Actor, Metadata, MetadataCommand, MetadataView, Site, SiteGenerationSet, SiteSchedule,
};
use ringtail_partition::Partitions;
use ringtail_proto::{
    ErrorKind, Feature, HourStart, RowReadError, RowReader as _, SiteGeneration, SiteId, SiteRow,
};
use ringtail_runtime::spawn_background;
use tokio::time::{Instant, sleep};

use self::tracker::BackfillState;
use crate::{erasure::redacted_rules, error::ApiError, reprocess::ReprocessService};

pub(crate) use tracker::BackfillTracker;

/// The interval between progress checks of the sites that need a backfill.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The shortest delay before a site that had no stored hours is examined again.
const RECHECK_DELAY_MIN: Duration = Duration::from_secs(60);

/// The background job that backfills the sites whose groups this node leads.
pub(crate) struct BackfillJob {
    pub(crate) actor: Actor,
    pub(crate) metadata: Metadata,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) store: Arc<dyn CheckpointStore>,
    pub(crate) reprocess: ReprocessService,
    pub(crate) backfills: BackfillTracker,
    pub(crate) free_space: Arc<dyn FreeSpace>,
    pub(crate) disk_reserve_bytes: u64,
    /// The generations that are known never to need a backfill.
    pub(crate) complete: Mutex<BTreeSet<SiteGeneration>>,
}

/// An error checking whether a site needs a backfill.
#[derive(Debug, thiserror::Error)]
enum SearchError {
    #[error(transparent)]
    Rules(#[from] RuleSetError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Read(#[from] RowReadError),
    #[error(transparent)]
    Row(#[from] RowError),
    #[error(transparent)]
    State(#[from] StateError),
}

impl BackfillJob {
    /// Runs until aborted.
    pub(crate) async fn run(self: Arc<Self>) {
        let (mut schedule, job_started) = (SiteSchedule::new(self.metadata.view()), Instant::now());
        let mut keeps_many_values = false;
        loop {
            let started = Instant::now();
            let mut due = schedule.take_due(self.partitions.led(), job_started.elapsed());
            due.retain(|site| schedule.is_responsible_for(*site));
            // The earlier searches did not look for capped hours.
            if !keeps_many_values && self.metadata.view().has_feature(Feature::ManyValues) {
                keeps_many_values = true;
                self.complete.lock().clear();
            }
            // Older nodes do not support the rules that store individual events.
            if self.metadata.view().has_feature(Feature::EventLists) {
                if !due.is_empty() {
                    let (backfill_job, sites) = (Arc::clone(&self), due.clone());
                    let undecided = spawn_background(move || backfill_job.search(sites)).await;
                    // Only events from before an upgrade can need a backfill, so the delay grows with the node's uptime.
                    let now = job_started.elapsed();
                    for site in undecided.unwrap_or(due) {
                        schedule.schedule(site, now + now.max(RECHECK_DELAY_MIN));
                    }
                }
                self.advance_all().await;
                self.backfills.export_metrics();
            }
            // Back off if there are so many sites that a round is slow.
            sleep(POLL_INTERVAL.max(started.elapsed() * 20)).await;
        }
    }

    /// Records which of these sites need a backfill, and returns the sites to examine again.
    fn search(&self, mut sites: Vec<SiteId>) -> Vec<SiteId> {
        let metadata_view = self.metadata.view();
        let mut complete = self.complete.lock();
        sites.retain(|site| {
            let serving = metadata_view.serving(*site);
            if complete.contains(&serving) || metadata_view.site(*site).is_none() {
                return false;
            }
            match self.needs_backfill(&metadata_view, serving) {
                Ok(Some(true)) => self.backfills.add(*site),
                Ok(Some(false)) => {
                    complete.insert(serving);
                    return false;
                }
                Ok(None) => {}
                Err(error) => {
                    tracing::warn!(%site, %error, "backfill: cannot check a site; will retry")
                }
            }
            true
        });
        sites
    }

    /// Returns whether the site's stored hours lack individual events or values, or `None` if the site has no data.
    fn needs_backfill(
        &self,
        metadata_view: &MetadataView,
        serving: SiteGeneration,
    ) -> Result<Option<bool>, SearchError> {
        let generation_set = metadata_view.generation_set(serving.site);
        if successor(metadata_view, generation_set.as_deref()).is_some() {
            return Ok(Some(true));
        }
        if has_newest_storage(generation_set.as_deref(), metadata_view)? {
            return Ok(Some(false));
        }
        let rows = self.store.group(metadata_view.group_of(serving.site))?;
        let rows = SiteReader::new(rows.snapshot(), serving);
        if metadata_view.has_feature(Feature::ManyValues) && has_capped_hours(&rows)? {
            return Ok(Some(true));
        }
        let (first, last) = (HourStart(i64::MIN), HourStart(i64::MAX));
        let mut oldest = None;
        rows.range(SiteRow::Rows(first), SiteRow::Rows(last), &mut |_, row| {
            oldest = Some(row);
            ControlFlow::Break(())
        })?;
        Ok(oldest.map(|row| has_unlisted_events(&row)).transpose()?)
    }

    /// Advances each backfill by one step. Only one site per group has a successor at a time.
    async fn advance_all(&self) {
        let metadata_view = self.metadata.view();
        let (mut busy, mut waiting) = (BTreeSet::new(), Vec::new());
        for (id, backfill) in self.backfills.all() {
            let generation_set = metadata_view.generation_set(id);
            let known = metadata_view.site(id).filter(|_| self.leads(id));
            let lacks_events = has_newest_storage(generation_set.as_deref(), &metadata_view)
                .is_ok_and(|keeps| !keeps);
            let Some(site) = known.filter(|_| lacks_events) else {
                self.backfills.remove(id);
                continue;
            };
            if let Some(generation) = successor(&metadata_view, generation_set.as_deref()) {
                busy.insert(metadata_view.group_of(id));
                let built = self.advance(&site, generation).await;
                self.record(id, built);
            } else if !matches!(backfill, BackfillState::Rejected(_)) {
                waiting.push(site);
            }
        }
        for site in waiting {
            let group = metadata_view.group_of(site.id);
            if busy.contains(&group) {
                self.backfills.set(site.id, BackfillState::Waiting(None));
                continue;
            }
            let started = self.begin(&site).await;
            // A failure for one site would also occur for the other sites of its group.
            if matches!(started, Ok(BackfillState::Building(_)) | Err(_)) {
                busy.insert(group);
            }
            self.record(site.id, started);
        }
    }

    /// Starts a successor generation, unless the site is being erased or reprocessed.
    async fn begin(&self, site: &Site) -> Result<BackfillState, ApiError> {
        let metadata_view = self.metadata.view();
        let generation_set = metadata_view.generation_set(site.id);
        if let Some(reason) = blocking_reason(&metadata_view, site.id, generation_set.as_deref()) {
            return Ok(BackfillState::Waiting(Some(reason.to_owned())));
        }
        self.check_disk()?;
        match self.reprocess.check_history_available(site).await {
            Err(error) if error.kind == ErrorKind::Conflict => {
                tracing::warn!(site = %site.domain, %error, "backfill: not possible; filters will not cover the site's whole history");
                return Ok(BackfillState::Rejected(error.message));
            }
            checked => checked?,
        }
        let mut redacted = redacted_rules(generation_set.as_deref(), &[], |feature| {
            metadata_view.has_feature(feature)
        })
        .map_err(ApiError::internal)?;
        self.reprocess
            .fix_timezone(site, [&mut redacted.rules])
            .await?;
        tracing::info!(site = %site.domain, "backfill: rebuilding a site so that filters cover its whole history");
        self.execute(MetadataCommand::BeginErasure {
            site: site.id,
            erasures: Vec::new(),
            redacted_rules: redacted,
        })
        .await?;
        Ok(BackfillState::Building(0.0))
    }

    /// Fails if the backfill could fill the disk. An automatic job must not cause ingestion to stop.
    fn check_disk(&self) -> Result<(), ApiError> {
        let needed = self.disk_reserve_bytes + self.store.disk_bytes();
        match self.free_space.free_bytes() {
            Ok(free) if free < needed => {
                let message = format!(
                    "the disk has {free} bytes free, but a second copy of the store needs {needed}"
                );
                Err(ApiError::new(ErrorKind::StorageFull, message))
            }
            _ => Ok(()),
        }
    }

    /// Checks the successor's progress and switches to it once all replicas have built it.
    async fn advance(&self, site: &Site, generation: u32) -> Result<BackfillState, ApiError> {
        let built = self.reprocess.progress(site, generation).await?;
        if !built.is_complete {
            return match self.reprocess.check_history_available(site).await {
                Err(error) if error.kind == ErrorKind::Conflict => {
                    self.cancel(site, generation, error.message).await
                }
                _ => Ok(BackfillState::Building(built.progress)),
            };
        }
        if let Some(loss) = self.find_missing_events(site, generation).await? {
            return self.cancel(site, generation, loss).await;
        }
        tracing::info!(site = %site.domain, generation, "backfill: finished; filters cover the site's whole history");
        self.execute(MetadataCommand::ActivateErasure {
            site: site.id,
            generation,
        })
        .await?;
        Ok(BackfillState::Building(1.0))
    }

    /// Returns a message if the successor has fewer events than the serving generation on any day.
    async fn find_missing_events(
        &self,
        site: &Site,
        generation: u32,
    ) -> Result<Option<String>, ApiError> {
        let serving = self.metadata.view().serving(site.id).generation.0;
        let reports = &self.reprocess.reports;
        let before = reports.events_by_day(site, serving).await?;
        // Late events that the serving generation has counted may still await a checkpoint in the successor.
        self.partitions.checkpoint_site(site.id).await?;
        let after = reports.events_by_day(site, generation).await?;
        let found = |day: &String| after.get(day).copied().unwrap_or_default();
        let loss = before.iter().find(|(day, events)| found(day) < **events);
        Ok(loss.map(|(day, events)| {
            let found = found(day);
            format!("only {found} of the {events} events of {day} are in the archive and the log")
        }))
    }

    /// Cancels the backfill. The next process that leads the group tries again.
    async fn cancel(
        &self,
        site: &Site,
        generation: u32,
        reason: String,
    ) -> Result<BackfillState, ApiError> {
        tracing::warn!(site = %site.domain, reason, "backfill: not possible; filters will not cover the site's whole history");
        self.execute(MetadataCommand::CancelReprocess {
            site: site.id,
            generation,
        })
        .await?;
        Ok(BackfillState::Rejected(reason))
    }

    /// Records the result of a step. A failed step is retried.
    fn record(&self, site: SiteId, step: Result<BackfillState, ApiError>) {
        let backfill = step.unwrap_or_else(|error| {
            tracing::debug!(%site, %error, "backfill: site is waiting");
            BackfillState::Waiting(Some(error.message))
        });
        self.backfills.set(site, backfill);
    }

    fn leads(&self, site: SiteId) -> bool {
        self.partitions
            .is_leader(self.partitions.slots().group_of(site))
    }

    async fn execute(&self, command: MetadataCommand) -> Result<(), ApiError> {
        let executed = self.metadata.execute(command, &self.actor, "").await;
        Ok(executed.map(drop)?)
    }
}

/// Returns the site's successor generation if it belongs to a backfill and not to an erasure.
fn successor(
    metadata_view: &MetadataView,
    generation_set: Option<&SiteGenerationSet>,
) -> Option<u32> {
    let generation_set = generation_set?;
    let successor = generation_set.successor.as_ref()?;
    (!metadata_view.is_erasing(generation_set.site)).then_some(successor.generation)
}

/// Returns `true` if the serving generation's rules store as much of each event as the ring can, regardless of its age.
fn has_newest_storage(
    generation_set: Option<&SiteGenerationSet>,
    metadata_view: &MetadataView,
) -> Result<bool, RuleSetError> {
    let rules = generation_set.map_or(&[][..], |generation_set| &generation_set.serving.rules);
    let rules = RuleSet::decode_or_default(rules)?;
    Ok(rules.uses_event_lists
        && (rules.keeps_many_values || !metadata_view.has_feature(Feature::ManyValues)))
}

/// Returns the reason why a backfill cannot start now, if there is one.
fn blocking_reason(
    metadata_view: &MetadataView,
    site: SiteId,
    generation_set: Option<&SiteGenerationSet>,
) -> Option<&'static str> {
    let erasures = metadata_view.erasures();
    let mut erasures = erasures.iter();
    if erasures.any(|erasure| erasure.site == site && erasure.is_open()) {
        return Some("an erasure is in progress");
    }
    match generation_set? {
        generation_set if generation_set.next.is_some() => {
            Some("the site is being reprocessed; run `switch` or `cancel`")
        }
        generation_set if generation_set.former.is_some() => {
            Some("the site was reprocessed; run `accept`")
        }
        _ => None,
    }
}
