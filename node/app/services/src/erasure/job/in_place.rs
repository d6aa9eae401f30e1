//! The erasure of people or imports from a site's serving generation, which the leader of its group plans and replicates.

use std::sync::Arc;

use ringtail_analytics::{
    ErasedEventSearch, ErasurePlan, ErasurePlanner, Exclusion, HistoryItem, PlanError, RuleSet,
    SiteErasures, SiteView,
};
use ringtail_archive::IndexKey;
use ringtail_history::{HistoryError, SiteReplay};
use ringtail_metadata::{
    ERASED_HOURS_MAX, Erasure, InPlaceChange, MetadataCommand, Site, SiteGenerationSet,
};
use ringtail_partition::{ReplaySlice, SiteChange, ViewAt};
use ringtail_proto::{
    Feature, Generation, LogIndex, SiteGeneration, UnixMillis,
    stored::{SiteCommand, SiteErasure, site_command::Change, site_erasure::Stage},
};
use ringtail_runtime::spawn_background;

use super::{ErasureError, ErasureJob, redacted_rules};
use crate::archive::{exclusions, index_keys};

/// The maximum number of erasures that are carried out together. The record of each lists all changed hours.
const BATCH_ERASURES_MAX: usize = 32;
/// The number of failed attempts after which the history is replayed, which later events cannot disturb.
const FAILURES_MAX: u32 = 5;

/// The reason why an attempt has failed.
#[derive(Debug, thiserror::Error)]
enum AttemptError {
    /// The attempt is repeated.
    #[error(transparent)]
    Retry(ErasureError),
    /// The history is replayed instead.
    #[error(transparent)]
    Replay(#[from] PlanError),
}

impl<E: Into<ErasureError>> From<E> for AttemptError {
    fn from(error: E) -> Self {
        Self::Retry(error.into())
    }
}

impl ErasureJob {
    /// Erases the subjects of some of the resolved erasures in place. Returns false if a new generation must be built
    /// instead.
    pub(super) async fn erase_in_place(
        &self,
        site: &Site,
        generations: Option<&SiteGenerationSet>,
        erasures: &[&Erasure],
    ) -> Result<bool, ErasureError> {
        let failures = 1 + self.residue.failures.lock().remove(&site.id).unwrap_or(0);
        let mut kinds =
            erasures.chunk_by(|one, other| one.undoes_import() == other.undoes_import());
        let batch = kinds.next().unwrap_or_default();
        let batch = batch.get(..BATCH_ERASURES_MAX).unwrap_or(batch);
        match self.attempt(site, generations, batch).await {
            Ok(()) => Ok(true),
            Err(AttemptError::Retry(error)) if failures < FAILURES_MAX => {
                self.residue.failures.lock().insert(site.id, failures);
                Err(error)
            }
            Err(reason) => {
                tracing::info!(site = %site.id, %reason, "erase: replaying the site's whole history");
                Ok(false)
            }
        }
    }

    /// Confirms the erasures that a restore has reopened although the site no longer counts their subjects. Returns true
    /// if there were any.
    pub(super) async fn confirm_restored(
        &self,
        erasures: &[&Erasure],
    ) -> Result<bool, ErasureError> {
        let mut is_any_confirmed = false;
        for erasure in erasures {
            let Some(change) = &erasure.in_place else {
                continue;
            };
            let serving = self.metadata.view().serving(erasure.site);
            // Later generations were built with the exclusion, or from a history without the subject.
            let is_erased = serving.generation.0 > change.generation || {
                let found = self.current_view(serving).await?;
                found.view.has_erased(&exclusions(erasure), &found.reader)?
            };
            if is_erased {
                let erasure = erasure.id;
                self.execute(MetadataCommand::ConfirmErasedInPlace { erasure })
                    .await?;
                is_any_confirmed = true;
            }
        }
        Ok(is_any_confirmed)
    }

    async fn attempt(
        &self,
        site: &Site,
        generations: Option<&SiteGenerationSet>,
        erasures: &[&Erasure],
    ) -> Result<(), AttemptError> {
        if erasures.iter().any(|erasure| erasure.undoes_import())
            && !self.metadata.view().has_feature(Feature::UndoInPlace)
        {
            return Err(PlanError::Unsupported("the ring is below feature level 19").into());
        }
        self.check_supported(site, generations).await?;
        let redacted = redacted_rules(generations, erasures, |_| false).map_err(PlanError::from)?;
        let serving = SiteGeneration {
            site: site.id,
            generation: Generation(redacted.serving),
        };
        let added = RuleSet {
            exclusions: erasures
                .iter()
                .flat_map(|erasure| exclusions(erasure))
                .collect(),
            ..RuleSet::default()
        };
        if self.site_erasures(serving).await?.covers(&added.exclusions) {
            return Err(PlanError::Unsupported(
                "the hours that an earlier attempt changed are unknown",
            )
            .into());
        }
        let _permit = self.searches.acquire().await;
        let begin = Stage::Begin(added.encode().map_err(PlanError::from)?.into());
        self.propose(serving, begin).await?;
        let plan = self.plan(serving, &added.exclusions).await?;
        if plan.hours.len() > ERASED_HOURS_MAX {
            return Err(PlanError::Unsupported("too many hours change").into());
        }
        let change = self.apply(serving, plan).await?;
        let ids: Vec<u64> = erasures.iter().map(|erasure| erasure.id.0).collect();
        tracing::info!(site = %serving, erasures = ?ids, hours = change.hours.len(), "erase: the subjects are no longer counted");
        let command = MetadataCommand::RecordErasedInPlace {
            site: site.id,
            erasures: erasures.iter().map(|erasure| erasure.id).collect(),
            rules: redacted.rules,
            change,
        };
        Ok(self.execute(command).await?)
    }

    async fn check_supported(
        &self,
        site: &Site,
        generations: Option<&SiteGenerationSet>,
    ) -> Result<(), PlanError> {
        if !self.metadata.view().has_feature(Feature::ErasureInPlace) {
            return Err(PlanError::Unsupported("the ring is below feature level 7"));
        }
        let Some(set) = generations else {
            return Ok(());
        };
        if set.next.is_some() {
            return Err(PlanError::Unsupported("the site is being reprocessed"));
        }
        // A replica that builds the generation later would not find the steps in the archive.
        if set.serving.generation > 0 && !self.reprocess.is_built_everywhere(site, set).await {
            return Err(PlanError::Unsupported(
                "a replica is down or lacks a generation",
            ));
        }
        Ok(())
    }

    async fn plan(
        &self,
        site: SiteGeneration,
        excluded: &[Exclusion],
    ) -> Result<ErasurePlan, AttemptError> {
        let rules = self.partitions.initial_rules(site)?;
        let rules = RuleSet::decode_or_default(&rules).map_err(PlanError::from)?;
        let rows = Arc::new(self.partitions.stored_rows(site)?);
        let stored = Arc::clone(&rows);
        let search = in_background(move || ErasedEventSearch::new(site, &rules, &*stored)).await?;

        let history = self.history(site.site, search.index())?;
        let keys = index_keys(site.site, excluded);
        let search = history.search(&keys, search, |search, row| {
            if let Some(visitor) = row.visitor {
                search.inspect(
                    visitor,
                    row.visitor_previous,
                    row.user_id,
                    row.time,
                    row.import_source,
                );
            }
        });
        let (mut search, stored) = (search.await?, Arc::clone(&rows));
        let users = Vec::from_iter(
            search
                .imported_users()
                .map(|user| IndexKey::user(site.site, user)),
        );
        if !users.is_empty() {
            let searching = history.search(&users, search, |search, row| {
                if let Some(user) = row.user_id {
                    search.inspect_user(user, row.import_source);
                }
            });
            search = searching.await?;
        }
        let mut planner = in_background(move || search.finish(&*stored)).await?;

        let replay = history.replay(planner.times().to_vec());
        planner = read_replay(planner, replay, ErasurePlanner::read).await?;
        if let Some(index) = planner.first_undone_order() {
            planner = read_replay(
                planner,
                history.replay_after(index),
                ErasurePlanner::check_copies,
            )
            .await?;
        }
        metrics::counter!("ringtail_reprocess_events_total").increment(planner.replayed_events());
        Ok(in_background(move || planner.finish(&*rows)).await?)
    }

    /// Replicates the steps of a plan.
    async fn apply(
        &self,
        site: SiteGeneration,
        plan: ErasurePlan,
    ) -> Result<InPlaceChange, ErasureError> {
        let group = self.partitions.slots().group_of(site.site);
        let archiver = self.archive_service.archiver();
        let archiver = archiver.ok_or(HistoryError::ArchiveUnavailable)?;
        // Outdated visit rows are identified by their log index, so none may be archived between the steps.
        let _paused = archiver.pause(group).await;
        let _rewriting = self.archive_service.rewriting_hours.lock().await;
        let leading_term = || {
            self.partitions
                .archive_state(group)
                .map(|state| state.leading_term)
        };
        let term = leading_term()?;
        let mut progress = SiteErasures::default();
        for (applied, step) in (1..).zip(plan.steps) {
            progress = self.propose(site, Stage::Step(step)).await?;
            if progress.steps() != applied || term.is_none() || leading_term()? != term {
                return Err(ErasureError::ConcurrentChange);
            }
        }
        Ok(InPlaceChange {
            generation: site.generation.0,
            index: progress.changed_at(),
            hours: plan.hours,
        })
    }

    /// Replicates a command, checkpoints the site and returns the progress of its erasures.
    async fn propose(
        &self,
        site: SiteGeneration,
        stage: Stage,
    ) -> Result<SiteErasures, ErasureError> {
        let command = SiteCommand {
            site: site.site.0,
            change: Some(Change::Erasure(SiteErasure {
                generation: site.generation.0,
                stage: Some(stage),
            })),
        };
        self.router.command(site.site, command)?.applied().await?;
        self.partitions.checkpoint_site(site.site).await?;
        self.site_erasures(site).await
    }

    async fn site_erasures(&self, site: SiteGeneration) -> Result<SiteErasures, ErasureError> {
        Ok(self.current_view(site).await?.view.erasures().clone())
    }

    /// Returns a view of a generation once its partition has replayed its log.
    pub(super) async fn current_view(
        &self,
        site: SiteGeneration,
    ) -> Result<ViewAt<SiteView>, ErasureError> {
        self.applied_index(site.site).await?;
        Ok(self.partitions.view(site).await?)
    }
}

/// A method with which the planner reads the history.
type ReadItem =
    fn(&mut ErasurePlanner, LogIndex, UnixMillis, HistoryItem<'_>) -> Result<(), PlanError>;

async fn read_replay(
    mut planner: ErasurePlanner,
    mut replay: SiteReplay,
    read: ReadItem,
) -> Result<ErasurePlanner, AttemptError> {
    while let Some(slices) = replay.next().await? {
        planner = in_background(move || read_slices(planner, &slices, read)).await?;
    }
    Ok(planner)
}

fn read_slices(
    mut planner: ErasurePlanner,
    slices: &[Box<dyn ReplaySlice>],
    read: ReadItem,
) -> Result<ErasurePlanner, PlanError> {
    for slice in slices {
        let item = match slice.change() {
            Some(SiteChange::Events { batch, events }) => HistoryItem::Events {
                batch,
                events,
                codes: slice.codes(),
            },
            Some(SiteChange::Command(command)) => HistoryItem::Command(command),
            None => continue,
        };
        read(&mut planner, slice.at().index, slice.at().leader_time, item)?;
    }
    Ok(planner)
}

/// Runs a step on a low-priority thread. If it panics, the replay takes over, which can skip poisoned entries.
async fn in_background<T: Send + 'static>(
    step: impl FnOnce() -> Result<T, PlanError> + Send + 'static,
) -> Result<T, PlanError> {
    let outcome = spawn_background(step).await;
    outcome.unwrap_or(Err(PlanError::Unsupported(
        "the planning panicked or was cancelled",
    )))
}
