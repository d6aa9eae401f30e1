//! The job that enforces the retention of the sites whose groups this node leads.
//!
//! It writes the summaries and totals of expired days to the partition's log, whereupon every replica deletes their visits
//! from its store, and the mirror follows. Only then may the archive remove their events. All progress is in the site's state,
//! so a new leader resumes the work.
//!
//! Nothing advances while any replica still has to build a generation, because all replicas must build it from the same
//! events.

mod summaries;
mod truncation;

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use ringtail_analytics::{DAY_MS, ExpiryBounds, HOUR_MS, SiteView};
use ringtail_membership::is_clock_settled;
use ringtail_metadata::{Metadata, MetadataView, Site, SiteSchedule};
use ringtail_partition::{Partitions, ViewAt};
use ringtail_proto::{
    Feature, Generation, HourStart, SiteGeneration, SiteId, UnixMillis,
    stored::{SiteCommand, site_command::Change},
};
use ringtail_router::Router;
use ringtail_runtime::{Clock, spawn_background};

use crate::{
    archive::ArchiveService, error::ApiError, reports::ReportService, reprocess::ReprocessService,
};

/// The interval between searches for sites that are due.
const ROUND_INTERVAL: Duration = Duration::from_secs(2);
/// The interval between checks of a site that waits for an import or for a reliable clock.
const WAIT_INTERVAL: Duration = Duration::from_secs(3_600);
/// The delay after a check that failed or had to wait for a generation.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);
/// The maximum number of checks for which a site's first expiry waits for imports.
const IMPORT_WAITS_MAX: u32 = 24;

/// The sites whose expired events the archive may remove.
#[derive(Clone, Default)]
pub(crate) struct ExpiredSites(Arc<Mutex<BTreeMap<SiteId, ExpiredSite>>>);

#[derive(Clone, Copy)]
struct ExpiredSite {
    deleted_before: UnixMillis,
    /// The site's highest generation number when no replica had a build left.
    last_generation: u32,
}

impl ExpiredSites {
    /// Returns the sites that match.
    pub(crate) fn sites(&self, matches: impl Fn(SiteId) -> bool) -> Vec<SiteId> {
        self.0
            .lock()
            .keys()
            .copied()
            .filter(|site| matches(*site))
            .collect()
    }

    /// Returns the time before which the archive may remove a site's events, or `None` if it must keep all of them.
    pub(crate) fn deleted_before(&self, site: SiteId, view: &MetadataView) -> Option<UnixMillis> {
        let expired = self.0.lock().get(&site).copied()?;
        (expired.last_generation == last_generation(view, site)).then_some(expired.deleted_before)
    }
}

/// The background job that expires old days.
pub(crate) struct RetentionJob {
    pub(crate) metadata: Metadata,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) router: Router,
    pub(crate) reports: ReportService,
    pub(crate) reprocess: ReprocessService,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) archive_service: ArchiveService,
}

/// The metadata that a site's expiry depends on. A change ends the current check and starts a new one.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Policy {
    days: u32,
    last_generation: u32,
}

/// The schedule of one site.
struct SiteCheck {
    policy: Policy,
    /// The reading of [`Clock::elapsed`] from which the next check is due.
    due: Duration,
    /// A hash of the progress of the site's imports at the previous check.
    imports: Option<u64>,
    import_waits: u32,
    /// The bounds at the last completed check.
    bounds: ExpiryBounds,
}

impl SiteCheck {
    /// Returns true if the site's first expiry should wait, because it would reject the rest of an import.
    fn awaits_imports(&mut self, view: &SiteView) -> bool {
        let mut hasher = DefaultHasher::new();
        view.imports()
            .for_each(|(_, import)| import.last_line.hash(&mut hasher));
        let is_importing = match self.imports.replace(hasher.finish()) {
            Some(previous) => previous != hasher.finish(),
            None => view.imports().any(|(_, import)| !import.is_finished),
        };
        self.import_waits = if is_importing {
            self.import_waits.saturating_add(1)
        } else {
            0
        };
        view.expiry() == ExpiryBounds::NONE && (1..=IMPORT_WAITS_MAX).contains(&self.import_waits)
    }
}

impl RetentionJob {
    /// Runs until aborted.
    pub(crate) async fn run(self) {
        let mut ticks = self.clock.job_timer("retention", ROUND_INTERVAL);
        let (mut schedule, mut checks) = (SiteSchedule::new(self.metadata.view()), BTreeMap::new());
        loop {
            ticks.tick().await;
            for site in schedule.take_due(self.partitions.led(), self.clock.elapsed()) {
                if let Some(check) = self.check_if_due(site, checks.remove(&site)).await {
                    schedule.schedule(site, check.due);
                    checks.insert(site, check);
                    continue;
                }
                self.archive_service.expired_sites.0.lock().remove(&site);
            }
        }
    }

    /// Checks a site if its time has come or its policy has changed. Returns `None` if it has no policy on this node.
    async fn check_if_due(&self, id: SiteId, previous: Option<SiteCheck>) -> Option<SiteCheck> {
        let (policy, site) = (self.policy(id)?, self.metadata.view().site(id)?);
        let mut check = previous
            .filter(|check| check.policy == policy)
            .unwrap_or(SiteCheck {
                policy,
                due: self.clock.elapsed(),
                imports: None,
                import_waits: 0,
                bounds: ExpiryBounds::NONE,
            });
        if check.due <= self.clock.elapsed() {
            let delay = self.check(&site, &mut check).await.unwrap_or_else(|error| {
                metrics::counter!("ringtail_retention_failures_total").increment(1);
                tracing::warn!(site = %id, %error, "retention: a step failed and will be retried");
                RETRY_INTERVAL
            });
            check.due = self.clock.elapsed() + delay;
        }
        Some(check)
    }

    /// Returns a site's policy, or `None` if its visits do not expire or this node does not lead its group.
    fn policy(&self, site: SiteId) -> Option<Policy> {
        let view = self.metadata.view();
        let days = view.expiry_days(site)?;
        let last_generation = last_generation(&view, site);
        let is_leader = self.partitions.is_leader(view.group_of(site));
        is_leader.then_some(Policy {
            days,
            last_generation,
        })
    }

    /// Expires the site's days that are due, and returns the delay until its next check.
    async fn check(&self, site: &Site, check: &mut SiteCheck) -> Result<Duration, ApiError> {
        if !self.are_generations_ready(site).await? {
            tracing::debug!(site = %site.id, "retention: waiting for a generation");
            return Ok(RETRY_INTERVAL);
        }
        let policy = check.policy;
        let before = UnixMillis(self.clock.now().0 - i64::from(policy.days) * DAY_MS);
        // This follows the reading, which may be the one that confirms a jump.
        if !is_clock_settled(&*self.clock) {
            tracing::debug!(site = %site.id, "retention: waiting after a jump of the clock");
            return Ok(WAIT_INTERVAL);
        }
        let view = self.serving_view(site.id).await?.view;
        // A new site stays open for imports of its history until it has something to expire.
        let first_ms = view.first_hour().map_or(i64::MAX, |hour| hour.0);
        let first_kept_day = view.zone().day_of(before);
        let is_due = first_ms.min(site.created.0) < first_kept_day.0;
        // A day has 23 to 25 hours.
        let next_day = view
            .zone()
            .day_of(UnixMillis(first_kept_day.0 + DAY_MS + 2 * HOUR_MS));
        let until_next_day = Duration::from_millis(next_day.0.abs_diff(before.0));
        if check.awaits_imports(&view) {
            return Ok(WAIT_INTERVAL);
        }
        if !is_due && view.expiry() == ExpiryBounds::NONE {
            return Ok(until_next_day);
        }
        let Some(bounds) = self.expire(site, policy, before).await? else {
            return Ok(RETRY_INTERVAL);
        };
        let expired = ExpiredSite {
            deleted_before: bounds.deleted_before(),
            last_generation: policy.last_generation,
        };
        self.archive_service
            .expired_sites
            .0
            .lock()
            .insert(site.id, expired);
        if check.bounds != bounds {
            self.end_truncation(site).await?;
            check.bounds = bounds;
        }
        Ok(until_next_day)
    }

    /// Returns true if all replicas have all of the site's generations, and those have the same time zone. They all
    /// receive the totals of the serving generation.
    async fn are_generations_ready(&self, site: &Site) -> Result<bool, ApiError> {
        let set = self.metadata.view().generation_set(site.id);
        // The initial generation needs no build.
        let Some(set) = set.filter(|set| set.last > 0) else {
            return Ok(true);
        };
        if !self.reprocess.is_built_everywhere(site, &set).await {
            return Ok(false);
        }
        let serving = self.serving_view(site.id).await?.view;
        for record in set.desired_generations() {
            let (site, generation) = (site.id, Generation(record.generation));
            let other = self.partitions.view(SiteGeneration { site, generation });
            let other: ViewAt<SiteView> = other.await?;
            if other.view.zone().name() != serving.zone().name() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Expires the days before `before` and returns the new bounds, or `None` if it was interrupted.
    async fn expire(
        &self,
        site: &Site,
        policy: Policy,
        before: UnixMillis,
    ) -> Result<Option<ExpiryBounds>, ApiError> {
        // Summaries need the final visits, so the days are closed first.
        let closed = self.advance(site.id, policy, before, |bounds| bounds.closed_before);
        if closed.await?.is_none() || self.awaits_erasure(site.id) {
            return Ok(None);
        }
        self.store_summaries(site, before).await?;
        self.advance(site.id, policy, before, |bounds| bounds.expired_before)
            .await
    }

    /// Proposes commands until one of the bounds has reached the day of `before`. Returns `None` if it was interrupted.
    async fn advance(
        &self,
        site: SiteId,
        policy: Policy,
        before: UnixMillis,
        bound: fn(ExpiryBounds) -> HourStart,
    ) -> Result<Option<ExpiryBounds>, ApiError> {
        let mut secret = [0; 32];
        getrandom::fill(&mut secret).map_err(ApiError::internal)?;
        let mut previous = None;
        loop {
            // Totals that were computed before a step of an erasure would count the person forever.
            let _rewriting = self.archive_service.rewriting_hours.lock().await;
            let ViewAt { view, reader, .. } = self.serving_view(site).await?;
            let bounds = view.expiry();
            if bound(bounds) >= view.zone().day_of(before) {
                return Ok(Some(bounds));
            }
            // This replica has not applied the last command yet.
            if previous.replace(bounds) == Some(bounds) {
                return Ok(None);
            }
            let [keeps_sales, keeps_order_ids] = [Feature::ExpiredSales, Feature::ExpiredOrderIds]
                .map(|feature| self.metadata.view().has_feature(feature));
            let next = spawn_background(move || {
                let next = view.next_expiry(before, &secret, &reader);
                let Some(mut expiry) = next.map_err(ApiError::internal)? else {
                    return Ok(Vec::new());
                };
                if keeps_sales {
                    view.add_sales_totals(&mut expiry, &reader)
                        .map_err(ApiError::internal)?;
                }
                let mut commands = if keeps_order_ids {
                    view.order_id_commands(&expiry, &reader)
                        .map_err(ApiError::internal)?
                } else {
                    Vec::new()
                };
                commands.push(expiry);
                Ok::<_, ApiError>(commands)
            });
            let commands = next.await.map_err(ApiError::internal)??;
            let Some(hours) = commands.last().map(|expiry| expiry.totals.len()) else {
                return Ok(Some(bounds));
            };
            // The retention may have been extended at another node.
            self.metadata.read_barrier().await?;
            if self.policy(site) != Some(policy) {
                return Ok(None);
            }
            for expiry in commands {
                let command = SiteCommand {
                    site: site.0,
                    change: Some(Change::Expiry(expiry)),
                };
                self.router.command(site, command)?.applied().await?;
            }
            self.partitions.checkpoint_site(site).await?;
            if hours > 0 {
                tracing::info!(%site, hours, "retention: replaced expired visits with their totals");
            }
        }
    }

    async fn serving_view(&self, site: SiteId) -> Result<ViewAt<SiteView>, ApiError> {
        let serving = self.metadata.view().serving(site);
        Ok(self.partitions.view(serving).await?)
    }
}

fn last_generation(view: &MetadataView, site: SiteId) -> u32 {
    view.generation_set(site).map_or(0, |set| set.last)
}
