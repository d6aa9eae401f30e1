//! What the leader of a site's group does: it finds out whom an erasure covers, begins a generation without them, and has it
//! read as soon as all replicas hold it.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use ringtail_analytics::{RuleSet, RuleSetError};
use ringtail_metadata::{
    RedactedRules, MetadataCommand, ERASED_VISITORS_MAX, Erasure, ErasureId, ErasureStage, LEVEL_5,
    REASON_BYTES_MAX, Site, SiteGenerationSet,
};
use ringtail_proto::{ErrorKind, SiteId};
use tokio::time::Instant;

use super::{Eraser, ErasingError, linked::AHEAD_MS_MAX, note};
use crate::{archive::withouts, error::ApiError};

/// After so long no client's time lies before an erasure's last moment but by coming late.
const ALL_THERE_AFTER: Duration = Duration::from_millis(AHEAD_MS_MAX as u64 + 1_000);

impl Eraser {
    /// One look at the erasures of sites whose groups are led here; returns those whose subject has to be found.
    pub(super) async fn lead(&self) -> Vec<Arc<Erasure>> {
        let mut erasures = self.metadata.view().erasures();
        let slots = self.partitions.slots();
        erasures.retain(|erasure| {
            erasure.is_visible() && self.partitions.is_leader(slots.group_of(erasure.site))
        });
        self.traces.asked.lock().retain(|id, _| {
            let mut open = erasures.iter();
            open.any(|erasure| erasure.id == *id)
        });
        let (mut asked, mut known, mut building) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        for erasure in &erasures {
            match erasure.stage {
                ErasureStage::Requested => asked.push(Arc::clone(erasure)),
                ErasureStage::Resolved => {
                    known.insert(erasure.site);
                }
                ErasureStage::Building => {
                    building.insert((erasure.site, erasure.generation));
                }
                _ => {}
            }
        }
        for site in known {
            note(self.begin(site, &erasures).await);
        }
        for (site, generation) in building {
            note(self.enter(site, generation).await);
        }
        asked
    }

    /// Looks for whom an erasure means. That may take long, and other erasures go on meanwhile.
    pub(super) async fn find_subject(&self, erasure: Arc<Erasure>) -> ErasureId {
        note(self.resolve(&erasure).await);
        erasure.id
    }

    async fn resolve(&self, erasure: &Erasure) -> Result<(), ErasingError> {
        if !self.is_all_there(erasure).await {
            return Ok(());
        }
        let linked = self.linked(erasure).await?;
        let id = erasure.id;
        if linked.are_too_many() {
            let reason = format!("the user id stands for more than {ERASED_VISITORS_MAX} visitors");
            let erasure = id;
            return self
                .execute(MetadataCommand::RejectErasure { erasure, reason })
                .await;
        }
        tracing::info!(erasure = %id, visitors = linked.visitors.len(), "erase: it is known who is meant");
        self.execute(MetadataCommand::ResolveErasure {
            erasure: id,
            visitors: linked.visitors.into_iter().collect(),
            until: linked.until,
        })
        .await
    }

    /// Begins the site's generations without all who are known by now; who comes later has to wait for the next ones.
    async fn begin(&self, site: SiteId, erasures: &[Arc<Erasure>]) -> Result<(), ErasingError> {
        let directory = self.metadata.view();
        let Some(known) = directory.site(site) else {
            return Ok(());
        };
        if directory.is_erasing(site) {
            return Ok(());
        }
        let past = directory.generation_set(site);
        let checked = self.reprocess.check_past(&known).await;
        let known = erasures
            .iter()
            .filter(|erasure| erasure.site == site && erasure.stage == ErasureStage::Resolved);
        let mut known: Vec<&Erasure> = known.map(|erasure| &**erasure).collect();
        if let Err(error) = checked {
            // The archive may have given up events since somebody asked; a node that does not answer may do so later.
            return match (error.kind, known.first()) {
                (ErrorKind::Conflict, Some(erasure)) => self.refuse(erasure.id, &error).await,
                _ => Ok(()),
            };
        }
        let is_of_level_5 = directory.is_feature_level_enabled(LEVEL_5);
        let cleansed = match cleansed(past.as_deref(), &known, is_of_level_5) {
            // Perhaps there is room for one of them.
            Err(_) if known.len() > 1 => {
                known.truncate(1);
                cleansed(past.as_deref(), &known, is_of_level_5)
            }
            cleansed => cleansed,
        };
        let cleansed = match (cleansed, known.first()) {
            (Ok(cleansed), _) => cleansed,
            (Err(error), None) => return Err(error.into()),
            (Err(error), Some(erasure)) => {
                let reason = format!("nobody else can be left out of the site: {error}");
                let erasure = erasure.id;
                return self
                    .execute(MetadataCommand::RejectErasure { erasure, reason })
                    .await;
            }
        };
        let erasures: Vec<ErasureId> = known.iter().map(|erasure| erasure.id).collect();
        let numbers: Vec<u64> = erasures.iter().map(|erasure| erasure.0).collect();
        tracing::info!(%site, erasures = ?numbers, "erase: a generation without who is erased begins");
        self.execute(MetadataCommand::BeginErasure {
            site,
            erasures,
            redacted_rules: cleansed,
        })
        .await
    }

    async fn enter(&self, site: SiteId, generation: u32) -> Result<(), ErasingError> {
        let Some(known) = self.metadata.view().site(site) else {
            return Ok(());
        };
        if let Err(error) = self.reprocess.check_complete(&known, generation).await {
            tracing::debug!(%site, generation, ?error, "erase: not all replicas are ready");
            return self.give_up_impossible(&known, generation).await;
        }
        tracing::info!(%site, generation, "erase: who is erased is counted no more");
        self.execute(MetadataCommand::ActivateErasure { site, generation })
            .await
    }
}

impl Eraser {
    /// What was taken before the erasure's last moment has had the time to be logged, wherever it was taken: only then all can
    /// be found that tells who is the same person.
    async fn is_all_there(&self, erasure: &Erasure) -> bool {
        let since = {
            let mut asked = self.traces.asked.lock();
            *asked.entry(erasure.id).or_insert_with(Instant::now)
        };
        if since.elapsed() < ALL_THERE_AFTER {
            return false;
        }
        let survey = self.reprocess.surveyor.ask().await;
        let mut answers = survey.nodes.values();
        answers.all(|answer| answer.as_ref().is_ok_and(|look| look.spool_files == 0))
    }

    /// A generation that can never be derived must not keep the site for itself.
    async fn give_up_impossible(&self, site: &Site, generation: u32) -> Result<(), ErasingError> {
        let Err(error) = self.reprocess.check_past(site).await else {
            return Ok(());
        };
        let erasures = self.metadata.view().erasures();
        let mut erasures = erasures.iter();
        let building = erasures.find(|erasure| {
            let is_building = erasure.stage == ErasureStage::Building;
            is_building && erasure.site == site.id && erasure.generation == generation
        });
        match building.filter(|_| error.kind == ErrorKind::Conflict) {
            Some(erasure) => self.refuse(erasure.id, &error).await,
            None => Ok(()),
        }
    }

    async fn refuse(&self, erasure: ErasureId, error: &ApiError) -> Result<(), ErasingError> {
        let reason = error.message.chars().take(REASON_BYTES_MAX / 2).collect();
        self.execute(MetadataCommand::RejectErasure { erasure, reason })
            .await
    }
}

/// The rules of a site's generations without the subjects of some erasures.
pub(crate) fn cleansed(
    past: Option<&SiteGenerationSet>,
    erasures: &[&Erasure],
    is_of_level_5: bool,
) -> Result<RedactedRules, RuleSetError> {
    let without = |rules: &[u8]| {
        let mut rules = RuleSet::decode_or_default(rules)?;
        for without in erasures.iter().flat_map(|erasure| withouts(erasure)) {
            rules.exclude(without);
        }
        rules.is_of_level_5 |= is_of_level_5;
        rules.encode()
    };
    let serving = past.map(|past| &past.serving);
    let next = past.and_then(|past| past.next.as_ref());
    let next = next.map(|next| Ok((next.record.generation, without(&next.record.rules)?)));
    Ok(RedactedRules {
        serving: serving.map_or(0, |serving| serving.generation),
        rules: without(serving.map_or(&[], |serving| &serving.rules))?,
        next: next.transpose()?,
    })
}
