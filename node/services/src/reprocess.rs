//! History under other rules: begun, watched, compared, switched to, undone.

mod building;
mod difference;
mod new_rules;
mod replicas;

use ringtail_api_model::{
    BuildDocument, DiffDocument, DiffParameters, GenerationDocument, GenerationsDocument,
    NewReprocess, NextGenerationDocument, ReprocessStep,
};
use ringtail_metadata::{
    MetadataCommand, GenerationRecord, Metadata, MetadataError, Scope, Site, SiteGenerationSet,
};
use ringtail_proto::{ErrorKind, SiteId};

use self::replicas::Replicas;
use crate::{
    access::{Access, Caller},
    error::ApiError,
    reports::Reports,
    ring::Surveyor,
    wire::api_time,
};

pub(crate) use self::building::Building;

/// The reason that the audit log shows.
const WHY: &str = "asked through the API";
/// Clocks of nodes may differ by so much.
const CLOCKS_DIFFER_MS_MAX: i64 = 5 * 60_000;

/// Reprocesses sites.
#[derive(Clone)]
pub struct Reprocess {
    /// Checks the permissions of callers.
    pub access: Access,
    pub(crate) metadata: Metadata,
    pub(crate) surveyor: Surveyor,
    pub(crate) reports: Reports,
}

impl Reprocess {
    /// Begins another generation of a site.
    pub async fn begin(
        &self,
        caller: &Caller,
        domain: &str,
        wanted: NewReprocess,
    ) -> Result<GenerationsDocument, ApiError> {
        self.metadata.read_barrier().await?;
        // Read behind the barrier: the rules hold for settings up to those that are known now.
        let site = self.access.site(caller, Scope::Admin, domain)?;
        let rules = new_rules::encoded(&wanted, &site, &self.metadata.view())?;
        self.check_past(&site).await?;
        let command = MetadataCommand::Reprocess {
            site: site.id,
            rules,
            label: wanted.label,
        };
        self.execute(caller, command).await?;
        self.document_of(&site).await
    }

    /// The generations of a site, and how far the next one is.
    pub async fn document(
        &self,
        caller: &Caller,
        domain: &str,
    ) -> Result<GenerationsDocument, ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?;
        self.document_of(&site).await
    }

    /// Takes a step.
    pub async fn take(
        &self,
        caller: &Caller,
        domain: &str,
        step: ReprocessStep,
    ) -> Result<GenerationsDocument, ApiError> {
        self.metadata.read_barrier().await?;
        let site = self.access.site(caller, Scope::Admin, domain)?;
        let id = site.id;
        let past = self.metadata.view().generation_set(id);
        let next = past.as_ref().and_then(|past| past.next.as_ref());
        let next_rules = next.map(|next| &next.record.rules);
        let next = next.map(|next| next.record.generation);
        let next = next.ok_or(MetadataError::NotReprocessed { site: id });
        let former = past.as_ref().and_then(|past| past.former.as_ref());
        let former = former.map(|former| former.generation);
        // One that is newer than what is served was switched to before.
        let serving = past.as_ref().map(|past| past.serving.generation);
        let undone = former.filter(|former| Some(*former) > serving);
        let former = former.ok_or(MetadataError::NoFormerGeneration { site: id });
        let command = match step {
            ReprocessStep::Pause | ReprocessStep::Resume => MetadataCommand::PauseReprocess {
                site: id,
                is_paused: step == ReprocessStep::Pause,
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
                if let Some((past, next)) = past.as_ref().zip(next_rules) {
                    new_rules::check_left_out(&past.serving.rules, next)?;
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
        self.document_of(&site).await
    }

    /// Both generations of a site that there is a choice between, metric by metric.
    pub async fn difference(
        &self,
        caller: &Caller,
        domain: &str,
        wanted: &DiffParameters,
    ) -> Result<DiffDocument, ApiError> {
        let site = self.access.site(caller, Scope::Admin, domain)?;
        let past = self.past(site.id)?;
        let (before, after) = match (&past.next, &past.former) {
            (Some(next), _) => (&past.serving, &next.record),
            (None, Some(former)) => (former, &past.serving),
            (None, None) => return Err(nothing_to_compare(site.id)),
        };
        let generations = [before.generation, after.generation];
        let survey = self.surveyor.ask_about(&[site.id]).await;
        let difference =
            difference::compare(wanted, &self.reports, caller, domain, generations).await?;
        let nodes = survey.nodes.values().flatten();
        let drops_not_kept = nodes.map(|node| node.drops_not_kept).sum();
        Ok(DiffDocument {
            drops_not_kept,
            ..difference
        })
    }

    /// Refuses a site of which not all events can be had any more.
    pub(crate) async fn check_past(&self, site: &Site) -> Result<(), ApiError> {
        self.replicas(site).await?.check_past(site)
    }

    /// Refuses while a replica does not hold a generation.
    pub(crate) async fn check_complete(
        &self,
        site: &Site,
        generation: u32,
    ) -> Result<(), ApiError> {
        self.replicas(site).await?.check_complete(generation)
    }

    /// How far the replicas are with a generation.
    pub(crate) async fn progress(
        &self,
        site: &Site,
        generation: u32,
    ) -> Result<BuildDocument, ApiError> {
        Ok(self.replicas(site).await?.document(generation))
    }

    async fn execute(&self, caller: &Caller, command: MetadataCommand) -> Result<(), ApiError> {
        let executed = self.metadata.execute(command, &caller.actor(), WHY).await;
        Ok(executed.map(drop)?)
    }

    fn past(&self, site: SiteId) -> Result<SiteGenerationSet, ApiError> {
        let past = self.metadata.view().generation_set(site);
        let past = past.ok_or_else(|| nothing_to_compare(site))?;
        Ok(SiteGenerationSet::clone(&past))
    }

    async fn replicas(&self, site: &Site) -> Result<Replicas, ApiError> {
        let survey = self.surveyor.ask_about(&[site.id]).await;
        Ok(Replicas::new(site.id, &self.metadata.view(), &survey))
    }

    async fn document_of(&self, site: &Site) -> Result<GenerationsDocument, ApiError> {
        let past = self.metadata.view().generation_set(site.id);
        let next = match past.as_ref().and_then(|past| past.next.as_ref()) {
            Some(next) => Some(NextGenerationDocument {
                generation: record_document(&next.record),
                is_paused: next.is_paused,
                build: self.progress(site, next.record.generation).await?,
            }),
            None => None,
        };
        let former = past.as_ref().and_then(|past| past.former.as_ref());
        let serving = past.as_ref().map(|past| record_document(&past.serving));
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
    let message = format!("site {site} has one generation only");
    ApiError::new(ErrorKind::Conflict, message)
}
