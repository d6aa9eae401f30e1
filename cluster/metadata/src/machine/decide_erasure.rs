//! The rules for erasures and for the deletion of sites.

use std::{collections::BTreeMap, sync::Arc};

use ringtail_proto::{NodeId, SiteId, UnixMillis};

use crate::{
    directory::cluster_records::Owner,
    error::MetadataError,
    ids::ErasureId,
    machine::{
        command::Outcome,
        decision::{Change, Decision, Rules},
    },
    site::{
        erasure::{ERASURES_MAX, Erasure, ErasurePlace, ErasureStage, ErasureSubject},
        site_past::Cleansed,
    },
};

impl Rules<'_> {
    /// Who asks again while an erasure goes on gets that one.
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
            return Decision::unchanged(Outcome::Erasure(open.id));
        }
        let (erasure, mut changes) = self.new_erasure(&site, subject)?;
        let outcome = Outcome::Erasure(erasure.id);
        changes.push(Change::Erasure(Arc::new(erasure)));
        Ok(Decision { outcome, changes })
    }

    /// The site, its names, its keys and its generations are gone at once; what is left of it on disks goes as that of
    /// somebody who is erased does.
    pub(crate) fn delete_site(&self, id: SiteId) -> Result<Decision, MetadataError> {
        if let Some(open) = self.open_erasure(id, &ErasureSubject::Site) {
            return Decision::unchanged(Outcome::Erasure(open.id));
        }
        let site = self.site(id)?;
        let (erasure, mut changes) = self.new_erasure(&site, ErasureSubject::Site)?;
        let outcome = Outcome::Erasure(erasure.id);
        changes.push(Change::Erasure(Arc::new(Erasure {
            stage: ErasureStage::Clearing,
            ..erasure
        })));
        let erasures = self.directory.erasures();
        let moot = erasures.iter().filter(|other| other.site == id);
        for other in moot.filter(|other| other.is_visible()) {
            changes.push(Change::Erasure(Arc::new(Erasure {
                stage: ErasureStage::Clearing,
                ..Erasure::clone(other)
            })));
        }
        let keys = self.directory.keys_of(id).into_iter();
        changes.extend(keys.map(|key| Change::ForgetKey(key.id)));
        changes.extend(self.remove_descendants(Owner::Site(id)));
        changes.push(Change::ForgetSite(id));
        Ok(Decision { outcome, changes })
    }

    /// Takes what was found; what was taken once is not replaced, for nobody could find it again.
    pub(crate) fn resolve_erasure(
        &self,
        id: ErasureId,
        visitors: Vec<u64>,
        until: UnixMillis,
    ) -> Result<Decision, MetadataError> {
        let erasure = self.erasure(id)?;
        if erasure.stage != ErasureStage::Asked {
            return Decision::unchanged(Outcome::Erasure(id));
        }
        Decision::erasure(Erasure {
            visitors,
            until,
            stage: ErasureStage::Known,
            ..erasure
        })
    }

    /// Gives up an erasure before anything has come of it; with it go those that share its generation.
    pub(crate) fn refuse_erasure(
        &self,
        id: ErasureId,
        reason: String,
    ) -> Result<Decision, MetadataError> {
        let erasure = self.erasure(id)?;
        match erasure.stage {
            ErasureStage::Asked | ErasureStage::Known => Decision::erasure(Erasure {
                stage: ErasureStage::Refused(reason),
                ..erasure
            }),
            ErasureStage::Building => {
                let mut past = self.past(erasure.site)?;
                past.successor = None;
                let mut given_up = self.directory.erasures();
                given_up.retain(|other| {
                    other.site == erasure.site && other.stage == ErasureStage::Building
                });
                let mut changes = vec![Change::Past(Arc::new(past))];
                changes.extend(given_up.iter().map(|other| {
                    Change::Erasure(Arc::new(Erasure {
                        stage: ErasureStage::Refused(reason.clone()),
                        ..Erasure::clone(other)
                    }))
                }));
                let outcome = Outcome::Erasure(id);
                Ok(Decision { outcome, changes })
            }
            _ => Decision::unchanged(Outcome::Erasure(id)),
        }
    }

    /// Begins the generation without the subjects of some erasures. One that is for none only keeps events one by one: it gives
    /// way to the first erasure, and takes nobody's way back.
    pub(crate) fn begin_erasure(
        &self,
        site: SiteId,
        erasures: &[ErasureId],
        cleansed: Cleansed,
    ) -> Result<Decision, MetadataError> {
        let mut past = self.past(site)?;
        match erasures.is_empty() {
            true if past.former.is_some() => {
                return Err(MetadataError::GenerationsChanged { site });
            }
            false if !self.directory.is_erasing(site) => past.successor = None,
            _ => {}
        }
        let generation = past.begin_successor(cleansed, self.at)?;
        let mut changes = vec![Change::Past(Arc::new(past))];
        for id in erasures {
            let erasure = self.erasure(*id)?;
            if erasure.site != site || erasure.stage != ErasureStage::Known {
                return Err(MetadataError::ErasureOutdated { erasure: *id });
            }
            changes.push(Change::Erasure(Arc::new(Erasure {
                generation,
                stage: ErasureStage::Building,
                ..erasure
            })));
        }
        let outcome = Outcome::Generation(generation);
        Ok(Decision { outcome, changes })
    }

    /// Queries read the successor, and the generations before it end.
    pub(crate) fn enter_erasure(
        &self,
        site: SiteId,
        generation: u32,
    ) -> Result<Decision, MetadataError> {
        let mut past = self.past(site)?;
        past.enter_successor(generation)?;
        let mut changes = vec![Change::Past(Arc::new(past))];
        let erasures = self.directory.erasures();
        let entered = erasures.iter().filter(|erasure| {
            erasure.site == site
                && erasure.stage == ErasureStage::Building
                && erasure.generation == generation
        });
        changes.extend(entered.map(|erasure| {
            Change::Erasure(Arc::new(Erasure {
                stage: ErasureStage::Clearing,
                ..Erasure::clone(erasure)
            }))
        }));
        let outcome = Outcome::Site(site);
        Ok(Decision { outcome, changes })
    }

    /// A node has cleared a place; with the last one the erasure is done.
    pub(crate) fn note_cleared(
        &self,
        id: ErasureId,
        node: NodeId,
        place: ErasurePlace,
    ) -> Result<Decision, MetadataError> {
        let mut erasure = self.erasure(id)?;
        if erasure.stage != ErasureStage::Clearing {
            return Decision::unchanged(Outcome::Erasure(id));
        }
        let places = erasure.cleared.entry(node).or_default();
        places.entry(place).or_insert(self.at);
        let nodes = self.directory.nodes();
        let members = nodes.iter().map(|node| &**node);
        if erasure.is_cleared_by(members.filter(|node| node.is_member())) {
            erasure.stage = ErasureStage::Done(self.at);
        }
        Decision::erasure(erasure)
    }

    /// Erasures that waited for nobody but a node that leaves the ring.
    pub(crate) fn finished_without(&self, gone: NodeId) -> Vec<Change> {
        let nodes = self.directory.nodes();
        let others = || {
            let members = nodes.iter().filter(|node| node.is_member());
            members.map(|node| &**node).filter(|node| node.id != gone)
        };
        let mut finished = self.directory.erasures();
        finished.retain(|erasure| {
            erasure.stage == ErasureStage::Clearing && erasure.is_cleared_by(others())
        });
        let finished = finished.iter().map(|erasure| {
            Change::Erasure(Arc::new(Erasure {
                stage: ErasureStage::Done(self.at),
                ..Erasure::clone(erasure)
            }))
        });
        finished.collect()
    }

    /// Refuses rules that may not know whom they have to leave out.
    pub(crate) fn nobody_is_erased(&self, site: SiteId) -> Result<(), MetadataError> {
        let erasures = self.directory.erasures();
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
        let erasure = self.directory.erasure(id);
        let erasure = erasure.ok_or(MetadataError::UnknownErasure { erasure: id })?;
        Ok(Erasure::clone(&erasure))
    }

    fn open_erasure(&self, site: SiteId, subject: &ErasureSubject) -> Option<Arc<Erasure>> {
        let mut erasures = self.directory.erasures().into_iter();
        erasures.find(|erasure| {
            erasure.is_open() && erasure.site == site && erasure.subject == *subject
        })
    }

    /// The newest one stays whatever gives way, so that no id is used twice.
    fn new_erasure(
        &self,
        site: &crate::Site,
        subject: ErasureSubject,
    ) -> Result<(Erasure, Vec<Change>), MetadataError> {
        let erasures = self.directory.erasures();
        let mut changes = Vec::new();
        if erasures.len() >= ERASURES_MAX {
            let mut done = erasures.iter().filter(|erasure| !erasure.is_open());
            let Some(oldest) = done.next() else {
                let max = ERASURES_MAX as u32;
                return Err(MetadataError::TooManyErasures { max });
            };
            changes.push(Change::ForgetErasure(oldest.id));
        }
        let last = erasures.last().map_or(0, |erasure| erasure.id.0);
        let erasure = Erasure {
            id: ErasureId(last + 1),
            site: site.id,
            domain: site.domain.clone(),
            subject,
            asked: self.at,
            visitors: Vec::new(),
            until: self.at,
            generation: 0,
            stage: ErasureStage::Asked,
            cleared: BTreeMap::new(),
        };
        Ok((erasure, changes))
    }
}
