//! Reprocessing of a site's history with new rules: starting, monitoring, comparing, switching and undoing.

mod active_builds;
mod difference;
mod new_rules;
mod replicas;
mod timezone;

use ringtail_api_model::{
    BuildDocument, DiffDocument, DiffParameters, GenerationDocument, GenerationsDocument,
    NewReprocess, NextGenerationDocument, ReprocessStep,
};
use ringtail_metadata::{
    GenerationRecord, Metadata, MetadataCommand, MetadataError, Scope, Site, SiteGenerationSet,
};
use ringtail_proto::{ErrorKind, SiteId};

use self::replicas::SiteReplicas;
use crate::{
    access::{AccessControl, ApiCaller},
    admin::AUDIT_REASON,
    error::ApiError,
    reports::ReportService,
    ring::ClusterPoller,
    wire::api_time,
};

pub(crate) use self::active_builds::ActiveBuilds;

/// The maximum assumed clock skew between nodes.
const CLOCK_SKEW_MS_MAX: i64 = 5 * 60_000;

/// Reprocesses sites.
#[derive(Clone)]
pub struct ReprocessService {
    /// Checks the permissions of callers.
    pub access: AccessControl,
    pub(crate) metadata: Metadata,
    pub(crate) poller: ClusterPoller,
    pub(crate) reports: ReportService,
}

impl ReprocessService {
    /// Starts building a new generation of a site.
    pub async fn begin(
        &self,
        caller: &ApiCaller,
        domain: &str,
        request: NewReprocess,
    ) -> Result<GenerationsDocument, ApiError> {
        self.metadata.read_barrier().await?;
        // Read the site after the barrier, because the rules record the current settings revision.
        let site = self.access.site(caller, Scope::Admin, domain)?;
        let mut rules = new_rules::encode_rules(&request, &site, &self.metadata.view())?;
        self.check_history_available(&site).await?;
        self.fix_timezone(&site, [&mut rules]).await?;
        let command = MetadataCommand::Reprocess {
            site: site.id,
            rules,
            label: request.label,
        };
        self.execute(caller, command).await?;
        self.build_document(&site).await
    }

    /// Returns a site's generations and the build progress of the next one.
    pub async fn document(
        &self,
        caller: &ApiCaller,
        domain: &str,
    ) -> Result<GenerationsDocument, ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?;
        self.build_document(&site).await
    }

    /// Applies an action and returns the site's generations.
    pub async fn apply(
        &self,
        caller: &ApiCaller,
        domain: &str,
        action: ReprocessStep,
    ) -> Result<GenerationsDocument, ApiError> {
        self.metadata.read_barrier().await?;
        let site = self.access.site(caller, Scope::Admin, domain)?;
        let id = site.id;
        let generations = self.metadata.view().generation_set(id);
        let next = generations
            .as_ref()
            .and_then(|generations| generations.next.as_ref());
        let next_rules = next.map(|next| &next.record.rules);
        let next = next.map(|next| next.record.generation);
        let next = next.ok_or(MetadataError::NotReprocessed { site: id });
        let former = generations
            .as_ref()
            .and_then(|generations| generations.former.as_ref());
        let former = former.map(|former| former.generation);
        // A former generation that is newer than the serving one results from an undo.
        let serving = generations
            .as_ref()
            .map(|generations| generations.serving.generation);
        let undone = former.filter(|former| Some(*former) > serving);
        let former = former.ok_or(MetadataError::NoFormerGeneration { site: id });
        let command = match action {
            ReprocessStep::Pause | ReprocessStep::Resume => MetadataCommand::PauseReprocess {
                site: id,
                is_paused: action == ReprocessStep::Pause,
            },
            ReprocessStep::Cancel => MetadataCommand::CancelReprocess {
                site: id,
                generation: next?,
            },
            ReprocessStep::Switch => {
                let generation = match (next, undone) {
                    (Err(_), Some(undone)) => undone,
                    (next, _) => next?,
                };
                self.check_complete(&site, generation).await?;
                if let Some((generations, next)) = generations.as_ref().zip(next_rules) {
                    new_rules::check_exclusions(&generations.serving.rules, next)?;
                }
                MetadataCommand::SwitchGeneration {
                    site: id,
                    generation,
                }
            }
            ReprocessStep::Undo => MetadataCommand::SwitchGeneration {
                site: id,
                generation: former?,
            },
            ReprocessStep::Accept => MetadataCommand::AcceptGeneration {
                site: id,
                former: former?,
            },
        };
        self.execute(caller, command).await?;
        if matches!(
            action,
            ReprocessStep::Switch | ReprocessStep::Undo | ReprocessStep::Accept
        ) {
            self.adopt_counted_timezone(id, &caller.actor()).await?;
        }
        self.build_document(&site).await
    }

    /// Compares the serving generation with the next or the former one, metric by metric.
    pub async fn difference(
        &self,
        caller: &ApiCaller,
        domain: &str,
        request: &DiffParameters,
    ) -> Result<DiffDocument, ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?;
        let past = self.generation_set(site.id)?;
        let (before, after) = match (&past.next, &past.former) {
            (Some(next), _) => (&past.serving, &next.record),
            (None, Some(former)) => (former, &past.serving),
            (None, None) => return Err(nothing_to_compare(site.id)),
        };
        let generations = [before.generation, after.generation];
        let cluster_status = self.poller.poll_sites(&[site.id]).await;
        let difference =
            difference::compare(request, &self.reports, caller, domain, generations).await?;
        let nodes = cluster_status.nodes.values().flatten();
        let drops_not_kept = nodes.map(|node| node.drops_not_kept).sum();
        Ok(DiffDocument {
            drops_not_kept,
            ..difference
        })
    }

    /// Fails if some of the site's events are no longer available.
    pub(crate) async fn check_history_available(&self, site: &Site) -> Result<(), ApiError> {
        self.replicas(site).await?.check_history_available(site)
    }

    /// Returns true if every replica responds and has built all of the site's generations.
    pub(crate) async fn is_built_everywhere(&self, site: &Site, set: &SiteGenerationSet) -> bool {
        let Ok(replicas) = self.replicas(site).await else {
            return false;
        };
        let mut generations = set.desired_generations().into_iter();
        generations.all(|record| replicas.is_built_everywhere(record.generation))
    }

    /// Fails unless a majority of the replicas responds and all of those have built the generation.
    pub(crate) async fn check_complete(
        &self,
        site: &Site,
        generation: u32,
    ) -> Result<(), ApiError> {
        self.replicas(site).await?.check_complete(generation)
    }

    /// Returns the replicas' build progress for a generation.
    pub(crate) async fn progress(
        &self,
        site: &Site,
        generation: u32,
    ) -> Result<BuildDocument, ApiError> {
        Ok(self.replicas(site).await?.document(generation))
    }

    async fn execute(&self, caller: &ApiCaller, command: MetadataCommand) -> Result<(), ApiError> {
        let executed = self
            .metadata
            .execute(command, &caller.actor(), AUDIT_REASON)
            .await;
        Ok(executed.map(drop)?)
    }

    fn generation_set(&self, site: SiteId) -> Result<SiteGenerationSet, ApiError> {
        let generations = self.metadata.view().generation_set(site);
        let generations = generations.ok_or_else(|| nothing_to_compare(site))?;
        Ok(SiteGenerationSet::clone(&generations))
    }

    async fn replicas(&self, site: &Site) -> Result<SiteReplicas, ApiError> {
        let cluster_status = self.poller.poll_sites(&[site.id]).await;
        Ok(SiteReplicas::new(
            site.id,
            &self.metadata.view(),
            &cluster_status,
        ))
    }

    async fn build_document(&self, site: &Site) -> Result<GenerationsDocument, ApiError> {
        let generations = self.metadata.view().generation_set(site.id);
        let next = match generations
            .as_ref()
            .and_then(|generations| generations.next.as_ref())
        {
            Some(next) => Some(NextGenerationDocument {
                generation: record_document(&next.record),
                is_paused: next.is_paused,
                build: self.progress(site, next.record.generation).await?,
            }),
            None => None,
        };
        let former = generations
            .as_ref()
            .and_then(|generations| generations.former.as_ref());
        let serving = generations
            .as_ref()
            .map(|generations| record_document(&generations.serving));
        Ok(GenerationsDocument {
            site: site.domain.to_string(),
            serving: serving.unwrap_or_default(),
            former: former.map(record_document),
            next,
        })
    }
}

fn record_document(record: &GenerationRecord) -> GenerationDocument {
    GenerationDocument {
        generation: record.generation,
        label: record.label.clone(),
        rules_bytes: Some(record.rules.len()),
        created: Some(api_time(record.created)),
    }
}

fn nothing_to_compare(site: SiteId) -> ApiError {
    let message = format!("site {site} has only one generation");
    ApiError::new(ErrorKind::Conflict, message)
}
