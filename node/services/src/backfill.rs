//! Sites with hours from before events were kept one by one: they are derived anew by themselves, so that filters see all of
//! their past.
//!
//! The leader of a site's group begins a successor of the generation that serves, under the same rules, and has it read as soon
//! as all replicas hold it. That a site has a successor is in the metadata, so whoever leads next goes on. Replicas build it as
//! they do when somebody reprocesses: one site at a time, on threads that give way to all others.

mod renewals;

use std::{collections::BTreeSet, ops::ControlFlow, sync::Arc, time::Duration};

use parking_lot::Mutex;
use ringtail_analytics::{RowError, RuleSet, RuleSetError, has_unlisted_events};
use ringtail_checkpoint::{CheckpointStore, FreeSpace, SiteReader, StoreError};
use ringtail_metadata::{Actor, MetadataCommand, MetadataView, LEVEL_5, Metadata, Site, SiteGenerationSet};
use ringtail_partition::Partitions;
use ringtail_proto::{
    ErrorKind, HourStart, RowReadError, RowReader as _, SiteGeneration, SiteId, SiteRow,
};
use ringtail_runtime::spawn_background;
use tokio::time::{Instant, sleep};

use self::renewals::Renewal;
use crate::{erasure::cleansed, error::ApiError, reprocess::Reprocess};

pub(crate) use renewals::Renewals;

/// Time between two looks at sites that are known to lack events.
const LOOK_INTERVAL: Duration = Duration::from_secs(2);
/// Time between two searches for them: each reads a row of every site that may be one.
const SEARCH_INTERVAL: Duration = Duration::from_secs(60);

/// Looks after the sites whose groups this node leads.
pub(crate) struct Renewer {
    pub(crate) actor: Actor,
    pub(crate) metadata: Metadata,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) store: Arc<dyn CheckpointStore>,
    pub(crate) reprocess: Reprocess,
    pub(crate) renewals: Renewals,
    pub(crate) free: Arc<dyn FreeSpace>,
    pub(crate) disk_reserve_bytes: u64,
    /// Generations that lack nothing, and never will.
    pub(crate) whole: Mutex<BTreeSet<SiteGeneration>>,
}

/// Why a site could not be looked at.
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
}

impl Renewer {
    /// Rounds until it is aborted.
    pub(crate) async fn run(self: Arc<Self>) {
        let mut searched = None::<Instant>;
        let mut led_before = BTreeSet::new();
        loop {
            let begun = Instant::now();
            let mut led = self.partitions.hosted();
            led.retain(|group| self.partitions.is_leader(*group));
            // The last search passed over the sites of a group that was won after it, as all are at a start.
            if !led.is_subset(&led_before) {
                searched = None;
            }
            led_before = led;
            // Older nodes do not know the rules that keep events one by one.
            if self.metadata.view().is_feature_level_enabled(LEVEL_5) {
                if searched.is_none_or(|searched| searched.elapsed() >= SEARCH_INTERVAL) {
                    let renewer = Arc::clone(&self);
                    let search = spawn_background(move || renewer.search());
                    searched = search.await.is_ok().then(Instant::now);
                }
                self.look().await;
                self.renewals.show();
            }
            // With very many sites looks become rare.
            sleep(LOOK_INTERVAL.max(begun.elapsed() * 20)).await;
        }
    }

    /// Finds the sites that lack events.
    fn search(&self) {
        let directory = self.metadata.view();
        let mut whole = self.whole.lock();
        for site in directory.sites() {
            let serving = directory.serving(site.id);
            if whole.contains(&serving) || !self.leads(site.id) {
                continue;
            }
            match self.lacks_events(&directory, serving) {
                Ok(Some(true)) => self.renewals.add(site.id),
                Ok(Some(false)) => {
                    whole.insert(serving);
                }
                Ok(None) => {}
                Err(error) => {
                    tracing::warn!(site = %site.domain, %error, "renew: a site is looked at again")
                }
            }
        }
    }

    /// What the oldest hour of a site says; nothing for a site without any.
    fn lacks_events(
        &self,
        directory: &MetadataView,
        serving: SiteGeneration,
    ) -> Result<Option<bool>, SearchError> {
        let past = directory.generation_set(serving.site);
        if successor(directory, past.as_deref()).is_some() {
            return Ok(Some(true));
        }
        if keeps_events(past.as_deref())? {
            return Ok(Some(false));
        }
        let rows = self.store.group(directory.group_of(serving.site))?;
        let rows = SiteReader::new(rows.snapshot(), serving);
        let (first, last) = (HourStart(i64::MIN), HourStart(i64::MAX));
        let mut oldest = None;
        rows.range(SiteRow::Rows(first), SiteRow::Rows(last), &mut |_, row| {
            oldest = Some(row);
            ControlFlow::Break(())
        })?;
        Ok(oldest.map(|row| has_unlisted_events(&row)).transpose()?)
    }

    /// One step for each site that lacks events; one at a time has a successor in each group.
    async fn look(&self) {
        let directory = self.metadata.view();
        let (mut busy, mut waiting) = (BTreeSet::new(), Vec::new());
        for (id, renewal) in self.renewals.all() {
            let past = directory.generation_set(id);
            let known = directory.site(id).filter(|_| self.leads(id));
            let lacks_events = keeps_events(past.as_deref()).is_ok_and(|keeps| !keeps);
            let Some(site) = known.filter(|_| lacks_events) else {
                self.renewals.forget(id);
                continue;
            };
            if let Some(generation) = successor(&directory, past.as_deref()) {
                busy.insert(directory.group_of(id));
                let built = self.carry_on(&site, generation).await;
                self.note(id, built);
            } else if !matches!(renewal, Renewal::Refused(_)) {
                waiting.push(site);
            }
        }
        for site in waiting {
            let group = directory.group_of(site.id);
            if busy.contains(&group) {
                self.renewals.note(site.id, Renewal::Waiting(None));
                continue;
            }
            let begun = self.begin(&site).await;
            // What failed for one site fails for the others of its group, too.
            if matches!(begun, Ok(Renewal::Building(_)) | Err(_)) {
                busy.insert(group);
            }
            self.note(site.id, begun);
        }
    }

    /// Begins a successor, unless somebody decides about the site's past now.
    async fn begin(&self, site: &Site) -> Result<Renewal, ApiError> {
        let directory = self.metadata.view();
        let past = directory.generation_set(site.id);
        if let Some(reason) = undecided(&directory, site.id, past.as_deref()) {
            return Ok(Renewal::Waiting(Some(reason.to_owned())));
        }
        self.check_disk()?;
        match self.reprocess.check_past(site).await {
            Err(error) if error.kind == ErrorKind::Conflict => {
                tracing::warn!(site = %site.domain, %error, "renew: filters will not see all of a site's past");
                return Ok(Renewal::Refused(error.message));
            }
            checked => checked?,
        }
        let cleansed = cleansed(past.as_deref(), &[], true).map_err(ApiError::internal)?;
        tracing::info!(site = %site.domain, "renew: a site is derived anew, so that filters see all of its past");
        self.execute(MetadataCommand::BeginErasure {
            site: site.id,
            erasures: Vec::new(),
            redacted_rules: cleansed,
        })
        .await?;
        Ok(Renewal::Building(0.0))
    }

    /// What nobody asked for must not fill the disk: no event would be taken any more.
    fn check_disk(&self) -> Result<(), ApiError> {
        let needed = self.disk_reserve_bytes + self.store.disk_bytes();
        match self.free.free_bytes() {
            Ok(free) if free < needed => {
                let message = format!(
                    "the disk has {free} bytes free, a second copy of the store needs {needed}"
                );
                Err(ApiError::new(ErrorKind::StorageFull, message))
            }
            _ => Ok(()),
        }
    }

    /// Has the successor read once all replicas hold it.
    async fn carry_on(&self, site: &Site, generation: u32) -> Result<Renewal, ApiError> {
        let built = self.reprocess.progress(site, generation).await?;
        if !built.is_complete {
            return match self.reprocess.check_past(site).await {
                Err(error) if error.kind == ErrorKind::Conflict => {
                    self.give_up(site, generation, error.message).await
                }
                _ => Ok(Renewal::Building(built.progress)),
            };
        }
        if let Some(loss) = self.loss(site, generation).await? {
            return self.give_up(site, generation, loss).await;
        }
        tracing::info!(site = %site.domain, generation, "renew: filters see all of a site's past");
        self.execute(MetadataCommand::ActivateErasure {
            site: site.id,
            generation,
        })
        .await?;
        Ok(Renewal::Building(1.0))
    }

    /// A day with fewer events in the successor than reports show now.
    async fn loss(&self, site: &Site, generation: u32) -> Result<Option<String>, ApiError> {
        let serving = self.metadata.view().serving(site.id).generation.0;
        let reports = &self.reprocess.reports;
        let before = reports.events_by_day(site, serving).await?;
        // Late events that the serving generation has counted may wait for their checkpoint in the other one.
        self.partitions.checkpoint_site(site.id).await?;
        let after = reports.events_by_day(site, generation).await?;
        let found = |day: &String| after.get(day).copied().unwrap_or_default();
        let loss = before.iter().find(|(day, events)| found(day) < **events);
        Ok(loss.map(|(day, events)| {
            let found = found(day);
            format!("of the {events} events of {day}, only {found} are in archive and log")
        }))
    }

    /// The next process that leads the group tries again.
    async fn give_up(
        &self,
        site: &Site,
        generation: u32,
        reason: String,
    ) -> Result<Renewal, ApiError> {
        tracing::warn!(site = %site.domain, reason, "renew: filters will not see all of a site's past");
        self.execute(MetadataCommand::CancelReprocess {
            site: site.id,
            generation,
        })
        .await?;
        Ok(Renewal::Refused(reason))
    }

    /// What fails is tried again.
    fn note(&self, site: SiteId, step: Result<Renewal, ApiError>) {
        let renewal = step.unwrap_or_else(|error| {
            tracing::debug!(%site, %error, "renew: a site waits");
            Renewal::Waiting(Some(error.message))
        });
        self.renewals.note(site, renewal);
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

/// The successor of a site that is derived anew for nobody's erasure.
fn successor(directory: &MetadataView, past: Option<&SiteGenerationSet>) -> Option<u32> {
    let past = past?;
    let successor = past.successor.as_ref()?;
    (!directory.is_erasing(past.site)).then_some(successor.generation)
}

/// True when the rules of the serving generation keep all events one by one, whenever they came.
fn keeps_events(past: Option<&SiteGenerationSet>) -> Result<bool, RuleSetError> {
    let rules = past.map_or(&[][..], |past| &past.serving.rules);
    Ok(RuleSet::decode_or_default(rules)?.is_of_level_5)
}

/// Why nothing may begin by itself now.
fn undecided(directory: &MetadataView, site: SiteId, past: Option<&SiteGenerationSet>) -> Option<&'static str> {
    let erasures = directory.erasures();
    let mut erasures = erasures.iter();
    if erasures.any(|erasure| erasure.site == site && erasure.is_open()) {
        return Some("somebody is being erased");
    }
    match past? {
        past if past.next.is_some() => Some("it is being reprocessed: `switch` or `cancel`"),
        past if past.former.is_some() => Some("it was reprocessed: `accept`"),
        _ => None,
    }
}
