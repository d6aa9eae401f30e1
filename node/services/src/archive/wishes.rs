//! Which generations of sites there should be, as the metadata say.

use std::sync::Arc;

use ringtail_history::{DesiredSiteState, DesiredGeneration, DesiredGenerations};
use ringtail_metadata::{MetadataView, Erasure, ErasureSubject, SiteGenerationSet};
use ringtail_proto::{Generation, SiteGeneration, SiteId};

/// What the metadata say about generations.
pub(super) struct DecidedGenerations {
    pub(super) directory: Arc<MetadataView>,
}

impl DesiredGenerations for DecidedGenerations {
    fn sites(&self) -> Vec<SiteId> {
        let pasts = self.directory.generation_sets();
        let deleted = self.directory.erasures();
        let deleted = deleted.iter().filter(|erasure| is_deletion(erasure));
        let pasts = pasts.iter().map(|past| past.site);
        pasts.chain(deleted.map(|erasure| erasure.site)).collect()
    }

    fn for_site(&self, site: SiteId) -> Option<DesiredSiteState> {
        if let Some(past) = self.directory.generation_set(site) {
            return Some(wish_of(&past));
        }
        let erasures = self.directory.erasures();
        let mut erasures = erasures.iter();
        let is_deleted = erasures.any(|erasure| erasure.site == site && is_deletion(erasure));
        is_deleted.then(|| DesiredSiteState {
            site,
            is_deleted,
            ..DesiredSiteState::default()
        })
    }

    fn is_paused(&self, site: SiteGeneration) -> bool {
        let past = self.directory.generation_set(site.site);
        let next = past.as_ref().and_then(|past| past.next.as_ref());
        next.is_some_and(|next| next.is_paused && next.record.generation == site.generation.0)
    }
}

/// True for the deletion of a site of which something may be left.
fn is_deletion(erasure: &Erasure) -> bool {
    erasure.is_open() && erasure.subject == ErasureSubject::Site
}

fn wish_of(past: &SiteGenerationSet) -> DesiredSiteState {
    let wanted = past.desired_generations().into_iter();
    DesiredSiteState {
        site: past.site,
        is_deleted: false,
        last: Generation(past.last),
        generations: wanted
            .map(|record| DesiredGeneration {
                generation: Generation(record.generation),
                rules: record.rules.clone().into(),
            })
            .collect(),
    }
}
