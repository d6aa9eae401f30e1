//! Coordination of erasures by the leader of the site's group. The leader resolves the subject and erases it in
//! place. If that is not possible, it starts a generation that excludes the subject, and switches to that generation
//! once all responsive replicas have built it.

use std::{collections::BTreeSet, time::Duration};

use ringtail_analytics::{RuleSet, RuleSetError};
use ringtail_metadata::{
    ERASED_VISITORS_MAX, Erasure, ErasureId, ErasureStage, MetadataCommand, REASON_BYTES_MAX,
    RedactedRules, Site, SiteGenerationSet,
};
use ringtail_proto::{ErrorKind, Feature, SiteId};

use super::{ErasureError, ErasureJob, identity::AHEAD_MS_MAX, log_failure};
use crate::{archive::exclusions, error::ApiError};

/// The delay after which only late events can still have a time before the erasure's cutoff.
const INGESTION_GRACE_PERIOD: Duration = Duration::from_millis(AHEAD_MS_MAX as u64 + 1_000);
/// The time without a response after which an erasure no longer waits for a node's spool.
const DOWN_AFTER_MS: i64 = 15_000;

/// Slow work, which runs concurrently with that of other erasures.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ErasureTask {
    /// Finds the visitors of an erasure's subject.
    Resolve(ErasureId),
    /// Stops counting the resolved subjects of a site.
    Erase(SiteId),
}

impl ErasureJob {
    /// Advances the erasures of sites whose groups this node leads, and returns the tasks that they need.
    pub(super) async fn coordinate(&self) -> BTreeSet<ErasureTask> {
        let mut erasures = self.metadata.view().erasures();
        let slots = self.partitions.slots();
        erasures.retain(|erasure| {
            erasure.is_visible() && self.partitions.is_leader(slots.group_of(erasure.site))
        });
        self.residue.first_seen.lock().retain(|id, _| {
            let mut open = erasures.iter();
            open.any(|erasure| erasure.id == *id)
        });
        let (mut tasks, mut building) = (BTreeSet::new(), BTreeSet::new());
        for erasure in &erasures {
            match erasure.stage {
                ErasureStage::Requested => {
                    let mut first_seen = self.residue.first_seen.lock();
                    first_seen.entry(erasure.id).or_insert(self.clock.elapsed());
                    tasks.insert(ErasureTask::Resolve(erasure.id))
                }
                ErasureStage::Resolved => tasks.insert(ErasureTask::Erase(erasure.site)),
                _ => building.insert((erasure.site, erasure.generation)),
            };
        }
        self.residue
            .failures
            .lock()
            .retain(|site, _| tasks.contains(&ErasureTask::Erase(*site)));
        for (site, generation) in building {
            log_failure(self.switch_generation(site, generation).await);
        }
        tasks
    }

    /// Runs a task and returns it.
    pub(super) async fn run_task(&self, task: ErasureTask) -> ErasureTask {
        log_failure(match task {
            ErasureTask::Resolve(id) => match self.metadata.view().erasure(id) {
                Some(erasure) => self.resolve(&erasure).await,
                None => Ok(()),
            },
            ErasureTask::Erase(site) => self.erase(site).await,
        });
        task
    }

    async fn resolve(&self, erasure: &Erasure) -> Result<(), ErasureError> {
        // An import has no linked visitors, and its events are excluded whenever they arrive.
        if erasure.undoes_import() {
            let (erasure, visitors, until) = (erasure.id, Vec::new(), erasure.until);
            return self
                .execute(MetadataCommand::ResolveErasure {
                    erasure,
                    visitors,
                    until,
                })
                .await;
        }
        if !self.is_ingestion_complete(erasure).await {
            return Ok(());
        }
        let linked = self.resolve_identity(erasure).await?;
        let id = erasure.id;
        if linked.exceeds_limit() {
            let reason =
                format!("the user ID is linked to more than {ERASED_VISITORS_MAX} visitors");
            let erasure = id;
            return self
                .execute(MetadataCommand::RejectErasure { erasure, reason })
                .await;
        }
        tracing::info!(erasure = %id, visitors = linked.visitors.len(), "erase: subject resolved");
        self.execute(linked.into_command(id)).await
    }

    /// Erases the subjects resolved so far. Subjects resolved later wait for the next round.
    async fn erase(&self, site: SiteId) -> Result<(), ErasureError> {
        let metadata_view = self.metadata.view();
        let Some(site_record) = metadata_view
            .site(site)
            .filter(|_| !metadata_view.is_erasing(site))
        else {
            return Ok(());
        };
        let erasures = metadata_view.erasures();
        let resolved = erasures
            .iter()
            .filter(|erasure| erasure.site == site && erasure.stage == ErasureStage::Resolved);
        let mut resolved: Vec<&Erasure> = resolved.map(|erasure| &**erasure).collect();
        let Some(first) = resolved.first().copied() else {
            return Ok(());
        };
        if self.confirm_restored(&resolved).await? {
            return Ok(());
        }
        let generation_set = metadata_view.generation_set(site);
        if let Err(error) = self.reprocess.check_history_available(&site_record).await {
            // The archive may have dropped events since the request. Other errors, such as an unresponsive node, are
            // temporary.
            return match error.kind {
                ErrorKind::Conflict => self.reject(first.id, &error).await,
                _ => Ok(()),
            };
        }
        let generation_set = generation_set.as_deref();
        let fits = |erasures: &[&Erasure]| {
            redacted_rules(generation_set, erasures, |feature| {
                metadata_view.has_feature(feature)
            })
            .is_ok()
        };
        while resolved.len() > 1 && !fits(&resolved) {
            resolved.truncate(resolved.len() / 2);
        }
        // The rules have room again once the earlier erasures are done.
        if !fits(&resolved) && self.will_retire_exclusions(generation_set)? {
            return Ok(());
        }
        if self
            .erase_in_place(&site_record, generation_set, &resolved)
            .await?
        {
            Ok(())
        } else {
            self.start_generation(&site_record, generation_set, resolved)
                .await
        }
    }

    /// Starts generations that exclude the subjects of the given erasures.
    async fn start_generation(
        &self,
        site_record: &Site,
        generation_set: Option<&SiteGenerationSet>,
        known: Vec<&Erasure>,
    ) -> Result<(), ErasureError> {
        let (site, metadata_view) = (site_record.id, self.metadata.view());
        let has_feature = |feature| metadata_view.has_feature(feature);
        let redacted = redacted_rules(generation_set, &known, has_feature);
        let mut redacted = match (redacted, known.first()) {
            (Ok(redacted), _) => redacted,
            (Err(error), None) => return Err(error.into()),
            (Err(error), Some(erasure)) => {
                let reason = format!("cannot exclude any more subjects from the site: {error}");
                let erasure = erasure.id;
                return self
                    .execute(MetadataCommand::RejectErasure { erasure, reason })
                    .await;
            }
        };
        let next = redacted.next.as_mut().map(|(_, rules)| rules);
        let rules: Vec<_> = next.into_iter().chain([&mut redacted.rules]).collect();
        if let Err(error) = self.reprocess.fix_timezone(site_record, rules).await {
            return match (error.kind, known.first()) {
                (ErrorKind::Conflict | ErrorKind::InvalidRequest, Some(erasure)) => {
                    self.reject(erasure.id, &error).await
                }
                _ => Ok(()),
            };
        }
        let erasures: Vec<ErasureId> = known.iter().map(|erasure| erasure.id).collect();
        let numbers: Vec<u64> = erasures.iter().map(|erasure| erasure.0).collect();
        tracing::info!(%site, erasures = ?numbers, "erase: building a generation without the subjects");
        metrics::counter!("ringtail_erasure_full_replays_total").increment(1);
        self.execute(MetadataCommand::BeginErasure {
            site,
            erasures,
            redacted_rules: redacted,
        })
        .await
    }

    async fn switch_generation(&self, site: SiteId, generation: u32) -> Result<(), ErasureError> {
        let Some(known) = self.metadata.view().site(site) else {
            return Ok(());
        };
        if let Err(error) = self.reprocess.check_complete(&known, generation).await {
            tracing::debug!(%site, generation, ?error, "erase: not all replicas are ready");
            return self.reject_if_unbuildable(&known, generation).await;
        }
        tracing::info!(%site, generation, "erase: the subjects are no longer counted");
        self.execute(MetadataCommand::ActivateErasure { site, generation })
            .await
    }
}

impl ErasureJob {
    /// Returns `true` once the events accepted by any node before the cutoff have reached the log. Only then can all
    /// linked visitors be found. A node that is down is skipped: the exclusions drop its spooled events when it
    /// returns, but cannot link further visitors through them.
    async fn is_ingestion_complete(&self, erasure: &Erasure) -> bool {
        let since = self.residue.first_seen.lock().get(&erasure.id).copied();
        if since.is_none_or(|since| self.clock.elapsed() < since + INGESTION_GRACE_PERIOD) {
            return false;
        }
        let cluster_status = self.reprocess.poller.poll().await;
        let down_before_ms = self.clock.now().0 - DOWN_AFTER_MS;
        let mut responses = cluster_status.nodes.iter();
        responses.all(|(node, response)| match response {
            Ok(status) => status.spool_files == 0,
            Err(_) => {
                let last_response = self.node_health.last_response_time(*node);
                last_response.is_none_or(|last| last.0 < down_before_ms)
            }
        })
    }

    /// Rejects the erasure if its generation can never be built, so that it does not block the site.
    async fn reject_if_unbuildable(
        &self,
        site: &Site,
        generation: u32,
    ) -> Result<(), ErasureError> {
        let Err(error) = self.reprocess.check_history_available(site).await else {
            return Ok(());
        };
        let erasures = self.metadata.view().erasures();
        let mut erasures = erasures.iter();
        let building = erasures.find(|erasure| {
            let is_building = erasure.stage == ErasureStage::Building;
            is_building && erasure.site == site.id && erasure.generation == generation
        });
        match building.filter(|_| error.kind == ErrorKind::Conflict) {
            Some(erasure) => self.reject(erasure.id, &error).await,
            None => Ok(()),
        }
    }

    async fn reject(&self, erasure: ErasureId, error: &ApiError) -> Result<(), ErasureError> {
        let reason = error.message.chars().take(REASON_BYTES_MAX / 2).collect();
        self.execute(MetadataCommand::RejectErasure { erasure, reason })
            .await
    }
}

/// Returns the rules of a site's generations with exclusions for the subjects of `erasures` added. The rules store as
/// much of each event as `has_feature` allows.
pub(crate) fn redacted_rules(
    generation_set: Option<&SiteGenerationSet>,
    erasures: &[&Erasure],
    has_feature: impl Fn(Feature) -> bool,
) -> Result<RedactedRules, RuleSetError> {
    let serving = generation_set.map(|generation_set| &generation_set.serving);
    let serving_rules = serving.map_or(&[][..], |serving| &serving.rules);
    // The next generation takes these too, because only the serving rules lose the exclusions of finished erasures.
    let current = RuleSet::decode_or_default(serving_rules)?.exclusions;
    let with_exclusions = |rules: &[u8]| {
        let mut rules = RuleSet::decode_or_default(rules)?;
        rules.exclusions.clone_from(&current);
        for exclusion in erasures.iter().flat_map(|erasure| exclusions(erasure)) {
            rules.exclude(exclusion);
        }
        rules.uses_event_lists |= has_feature(Feature::EventLists);
        rules.keeps_many_values |= has_feature(Feature::ManyValues);
        rules.encode()
    };
    let next = generation_set.and_then(|generation_set| generation_set.next.as_ref());
    let next = next.map(|next| Ok((next.record.generation, with_exclusions(&next.record.rules)?)));
    Ok(RedactedRules {
        serving: serving.map_or(0, |serving| serving.generation),
        rules: with_exclusions(serving_rules)?,
        next: next.transpose()?,
    })
}
