//! The rules for erasures and for the deletion of sites.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ringtail_proto::{Feature, NodeId, SiteId, UnixMillis};

use crate::{
    error::MetadataError,
    ids::ErasureId,
    machine::{
        command::CommandOutcome,
        decision::{Change, CommandRules, Decision},
    },
    site::{
        erasure::{
            DeviceSpan, ERASURES_MAX, Erasure, ErasureLocation, ErasureStage, ErasureSubject,
            InPlaceChange,
        },
        generation_set::RedactedRules,
    },
    view::cluster_records::Owner,
};

impl CommandRules<'_> {
    /// Starts an erasure, or returns the open one if the subject is already being erased.
    pub(crate) fn erase(
        &self,
        site: SiteId,
        subject: ErasureSubject,
    ) -> Result<Decision, MetadataError> {
        if matches!(subject, ErasureSubject::Site) {
            return Err(MetadataError::invalid("subject", "a site is deleted"));
        }
        let site = self.site(site)?;
        if let Some(open) = self.open_erasure(site.id, &subject) {
            return Decision::unchanged(CommandOutcome::Erasure(open.id));
        }
        let (erasure, mut changes) = self.new_erasure(&site, subject)?;
        let outcome = CommandOutcome::Erasure(erasure.id);
        changes.push(Change::Erasure(Arc::new(erasure)));
        Ok(Decision { outcome, changes })
    }

    /// Removes the site with its domains, keys and generations immediately. Its remaining data on disk is cleared like
    /// that of an erased person.
    pub(crate) fn delete_site(&self, id: SiteId) -> Result<Decision, MetadataError> {
        if let Some(open) = self.open_erasure(id, &ErasureSubject::Site) {
            return Decision::unchanged(CommandOutcome::Erasure(open.id));
        }
        let mut site = self.site(id)?;
        if let Some(deleted) = self.view.deleted_site(id) {
            site.domain = deleted.domain.clone();
        }
        let (erasure, mut changes) = self.new_erasure(&site, ErasureSubject::Site)?;
        let outcome = CommandOutcome::Erasure(erasure.id);
        changes.push(Change::Erasure(Arc::new(Erasure {
            stage: ErasureStage::Clearing,
            ..erasure
        })));
        let erasures = self.view.erasures();
        let superseded = erasures.iter().filter(|other| other.site == id);
        for other in superseded.filter(|other| other.is_visible() || other.in_place.is_some()) {
            let stage = if other.is_visible() {
                ErasureStage::Clearing
            } else {
                other.stage.clone()
            };
            changes.push(Change::Erasure(Arc::new(Erasure {
                stage,
                in_place: None,
                ..Erasure::clone(other)
            })));
        }
        let keys = self.view.keys_of(id).into_iter();
        changes.extend(keys.map(|key| Change::RemoveKey(key.id)));
        changes.extend(self.remove_descendants(Owner::Site(id)));
        changes.push(Change::RemoveSite(id));
        Ok(Decision { outcome, changes })
    }

    /// Records the resolved visitors. An earlier result is never replaced, because the data to resolve it again may be
    /// gone.
    pub(crate) fn resolve_erasure(
        &self,
        id: ErasureId,
        visitors: Vec<u64>,
        shared_devices: Vec<DeviceSpan>,
        other_user_ids: Vec<[u8; 16]>,
        until: UnixMillis,
    ) -> Result<Decision, MetadataError> {
        let erasure = self.erasure(id)?;
        if erasure.stage != ErasureStage::Requested {
            return Decision::unchanged(CommandOutcome::Erasure(id));
        }
        Decision::erasure(Erasure {
            visitors,
            shared_devices,
            other_user_ids,
            until,
            stage: ErasureStage::Resolved,
            ..erasure
        })
    }

    /// Abandons an erasure that has had no effect yet, together with the erasures that share its generation.
    pub(crate) fn reject_erasure(
        &self,
        id: ErasureId,
        reason: String,
    ) -> Result<Decision, MetadataError> {
        let erasure = self.erasure(id)?;
        match erasure.stage {
            ErasureStage::Requested | ErasureStage::Resolved => Decision::erasure(Erasure {
                stage: ErasureStage::Rejected(reason),
                in_place: None,
                ..erasure
            }),
            ErasureStage::Building => {
                let mut generation_set = self.generation_set(erasure.site)?;
                generation_set.successor = None;
                let mut abandoned = self.view.erasures();
                abandoned.retain(|other| {
                    other.site == erasure.site && other.stage == ErasureStage::Building
                });
                let mut changes = vec![Change::GenerationSet(Arc::new(generation_set))];
                changes.extend(abandoned.iter().map(|other| {
                    Change::Erasure(Arc::new(Erasure {
                        stage: ErasureStage::Rejected(reason.clone()),
                        ..Erasure::clone(other)
                    }))
                }));
                let outcome = CommandOutcome::Erasure(id);
                Ok(Decision { outcome, changes })
            }
            _ => Decision::unchanged(CommandOutcome::Erasure(id)),
        }
    }

    /// Starts the generation that excludes the subjects of the given erasures. Without erasures, this is a backfill
    /// that stores events individually: the first real erasure replaces it, and it is rejected if it would discard a
    /// former generation.
    pub(crate) fn begin_erasure(
        &self,
        site: SiteId,
        erasures: &[ErasureId],
        redacted_rules: RedactedRules,
    ) -> Result<Decision, MetadataError> {
        let mut generation_set = self.generation_set(site)?;
        match erasures.is_empty() {
            true if generation_set.former.is_some() => {
                return Err(MetadataError::GenerationsChanged { site });
            }
            false if !self.view.is_erasing(site) => generation_set.successor = None,
            _ => {}
        }
        let generation = generation_set.begin_successor(redacted_rules, self.at)?;
        let mut changes = vec![Change::GenerationSet(Arc::new(generation_set))];
        for id in erasures {
            let erasure = self.resolved_erasure(site, *id)?;
            changes.push(Change::Erasure(Arc::new(Erasure {
                generation,
                stage: ErasureStage::Building,
                in_place: None,
                ..erasure
            })));
        }
        let outcome = CommandOutcome::Generation(generation);
        Ok(Decision { outcome, changes })
    }

    /// Records that the subjects of the given erasures were removed from the serving generation, and that these rules
    /// exclude them. The other generations still count them, so they are discarded.
    pub(crate) fn record_erased_in_place(
        &self,
        site: SiteId,
        erasures: &[ErasureId],
        rules: Vec<u8>,
        change: &InPlaceChange,
    ) -> Result<Decision, MetadataError> {
        let mut generation_set = self.generation_set(site)?;
        let is_current = generation_set.serving.generation == change.generation
            && generation_set.next.is_none()
            && !self.view.is_erasing(site);
        if !is_current {
            return Err(MetadataError::GenerationsChanged { site });
        }
        generation_set.serving.rules = rules;
        generation_set.former = None;
        generation_set.successor = None;
        let generation = generation_set.last + 1;
        let mut changes = vec![Change::GenerationSet(Arc::new(generation_set))];
        for id in erasures {
            changes.push(Change::Erasure(Arc::new(Erasure {
                generation,
                stage: ErasureStage::Clearing,
                in_place: Some(change.clone()),
                ..self.resolved_erasure(site, *id)?
            })));
        }
        let outcome = CommandOutcome::Site(site);
        Ok(Decision { outcome, changes })
    }

    /// Resumes the clearing of an erasure whose change in place has survived a restore.
    pub(crate) fn confirm_erased_in_place(&self, id: ErasureId) -> Result<Decision, MetadataError> {
        let erasure = self.erasure(id)?;
        if erasure.stage != ErasureStage::Resolved || erasure.in_place.is_none() {
            return Decision::unchanged(CommandOutcome::Erasure(id));
        }
        Decision::erasure(Erasure {
            stage: ErasureStage::Clearing,
            ..erasure
        })
    }

    pub(crate) fn retire_exclusions(
        &self,
        site: SiteId,
        before: &[u8],
        after: Vec<u8>,
    ) -> Result<Decision, MetadataError> {
        let mut generation_set = self.generation_set(site)?;
        if generation_set.serving.rules != before {
            return Err(MetadataError::GenerationsChanged { site });
        }
        generation_set.serving.rules = after;
        Decision::change(
            CommandOutcome::Site(site),
            Change::GenerationSet(Arc::new(generation_set)),
        )
    }

    /// Switches queries to the successor and discards the earlier generations.
    pub(crate) fn activate_erasure(
        &self,
        site: SiteId,
        generation: u32,
    ) -> Result<Decision, MetadataError> {
        let mut generation_set = self.generation_set(site)?;
        generation_set.activate_successor(generation)?;
        let mut changes = vec![Change::GenerationSet(Arc::new(generation_set))];
        let erasures = self.view.erasures();
        let activated = erasures.iter().filter(|erasure| {
            erasure.site == site
                && erasure.stage == ErasureStage::Building
                && erasure.generation == generation
        });
        changes.extend(activated.map(|erasure| {
            Change::Erasure(Arc::new(Erasure {
                stage: ErasureStage::Clearing,
                ..Erasure::clone(erasure)
            }))
        }));
        let outcome = CommandOutcome::Site(site);
        Ok(Decision { outcome, changes })
    }

    /// Records that a node has cleared a location. The erasure is done when all nodes have cleared all locations.
    pub(crate) fn record_cleared(
        &self,
        id: ErasureId,
        node: NodeId,
        location: ErasureLocation,
    ) -> Result<Decision, MetadataError> {
        let mut erasure = self.erasure(id)?;
        if erasure.stage != ErasureStage::Clearing {
            return Decision::unchanged(CommandOutcome::Erasure(id));
        }
        let locations = erasure.cleared.entry(node).or_default();
        locations.entry(location).or_insert(self.at);
        let nodes = self.view.nodes();
        let members = nodes.iter().map(|node| &**node);
        if erasure.is_cleared_by(members.filter(|node| node.is_member())) {
            erasure.finish(self.at);
        }
        Decision::erasure(erasure)
    }

    pub(crate) fn record_all_cleared(
        &self,
        erasures: &BTreeSet<ErasureId>,
        node: NodeId,
        location: ErasureLocation,
    ) -> Decision {
        let known = erasures
            .iter()
            .filter_map(|id| self.record_cleared(*id, node, location).ok());
        Decision {
            outcome: CommandOutcome::Done,
            changes: known.flat_map(|decision| decision.changes).collect(),
        }
    }

    /// Completes the erasures that were waiting only for the node that is leaving the ring.
    pub(crate) fn erasures_completed_by_removal(&self, leaving: NodeId) -> Vec<Change> {
        let nodes = self.view.nodes();
        let others = || {
            let members = nodes.iter().filter(|node| node.is_member());
            members
                .map(|node| &**node)
                .filter(|node| node.id != leaving)
        };
        let mut finished = self.view.erasures();
        finished.retain(|erasure| {
            erasure.stage == ErasureStage::Clearing && erasure.is_cleared_by(others())
        });
        let finished = finished.iter().map(|erasure| {
            let mut erasure = Erasure::clone(erasure);
            erasure.finish(self.at);
            Change::Erasure(Arc::new(erasure))
        });
        finished.collect()
    }

    /// Fails while an erasure's subject is still visible, because other generations' rules might not exclude the
    /// subject.
    pub(crate) fn check_no_visible_erasure(&self, site: SiteId) -> Result<(), MetadataError> {
        let erasures = self.view.erasures();
        let mut erasures = erasures.iter();
        match erasures.find(|erasure| erasure.site == site && erasure.is_visible()) {
            Some(erasure) => Err(MetadataError::ErasureUnderWay {
                site,
                erasure: erasure.id,
            }),
            None => Ok(()),
        }
    }

    fn erasure(&self, id: ErasureId) -> Result<Erasure, MetadataError> {
        let erasure = self.view.erasure(id);
        let erasure = erasure.ok_or(MetadataError::UnknownErasure { erasure: id })?;
        Ok(Erasure::clone(&erasure))
    }

    fn resolved_erasure(&self, site: SiteId, id: ErasureId) -> Result<Erasure, MetadataError> {
        let erasure = self.erasure(id)?;
        if erasure.site == site && erasure.stage == ErasureStage::Resolved {
            Ok(erasure)
        } else {
            Err(MetadataError::ErasureOutdated { erasure: id })
        }
    }

    fn open_erasure(&self, site: SiteId, subject: &ErasureSubject) -> Option<Arc<Erasure>> {
        let mut erasures = self.view.erasures().into_iter();
        erasures.find(|erasure| {
            erasure.is_open() && erasure.site == site && erasure.subject == *subject
        })
    }

    /// Creates an erasure, evicting the oldest finished one at the limit. The newest one is always kept, so ids are
    /// never reused.
    fn new_erasure(
        &self,
        site: &crate::Site,
        subject: ErasureSubject,
    ) -> Result<(Erasure, Vec<Change>), MetadataError> {
        let erasures = self.view.erasures();
        let mut changes = Vec::new();
        if erasures.len() >= ERASURES_MAX {
            let mut done = erasures.iter().filter(|erasure| !erasure.is_open());
            let oldest = done.next();
            // The operator must be able to delete a site however many erasures are open.
            let is_exempt = subject == ErasureSubject::Site
                && self.view.has_feature(Feature::UnlimitedSiteDeletion);
            if oldest.is_none() && !is_exempt {
                let max = ERASURES_MAX as u32;
                return Err(MetadataError::TooManyErasures { max });
            }
            changes.extend(oldest.map(|oldest| Change::RemoveErasure(oldest.id)));
        }
        let last = erasures.last().map_or(0, |erasure| erasure.id.0);
        let erasure = Erasure {
            id: ErasureId(last + 1),
            site: site.id,
            domain: site.domain.clone(),
            subject,
            requested_at: self.at,
            visitors: Vec::new(),
            shared_devices: Vec::new(),
            other_user_ids: Vec::new(),
            until: self.at,
            generation: 0,
            stage: ErasureStage::Requested,
            cleared: BTreeMap::new(),
            in_place: None,
        };
        Ok((erasure, changes))
    }
}
