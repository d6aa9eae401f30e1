//! The desired generations of each site, according to the metadata.

use std::sync::Arc;

use ringtail_history::{DesiredGeneration, DesiredGenerations, DesiredSiteState};
use ringtail_metadata::{Erasure, ErasureSubject, MetadataView, SiteGenerationSet};
use ringtail_proto::{Generation, SiteGeneration, SiteId};

/// Derives the desired generations from the metadata.
pub(super) struct MetadataGenerations {
    pub(super) metadata_view: Arc<MetadataView>,
}

impl DesiredGenerations for MetadataGenerations {
    fn sites(&self) -> Vec<SiteId> {
        let generation_sets = self.metadata_view.generation_sets();
        let deleted = self.metadata_view.erasures();
        let deleted = deleted.iter().filter(|erasure| is_deletion(erasure));
        let generation_sets = generation_sets
            .iter()
            .map(|generation_set| generation_set.site);
        generation_sets
            .chain(deleted.map(|erasure| erasure.site))
            .collect()
    }

    fn for_site(&self, site: SiteId) -> Option<DesiredSiteState> {
        if let Some(generation_set) = self.metadata_view.generation_set(site) {
            return Some(desired_state(&generation_set));
        }
        let erasures = self.metadata_view.erasures();
        let mut erasures = erasures.iter();
        let is_deleted = erasures.any(|erasure| erasure.site == site && is_deletion(erasure));
        is_deleted.then(|| DesiredSiteState {
            site,
            is_deleted,
            ..DesiredSiteState::default()
        })
    }

    fn is_paused(&self, site: SiteGeneration) -> bool {
        let generation_set = self.metadata_view.generation_set(site.site);
        let next = generation_set
            .as_ref()
            .and_then(|generation_set| generation_set.next.as_ref());
        next.is_some_and(|next| next.is_paused && next.record.generation == site.generation.0)
    }
}

/// Returns `true` for a site deletion that is not finished.
fn is_deletion(erasure: &Erasure) -> bool {
    erasure.is_open() && erasure.subject == ErasureSubject::Site
}

fn desired_state(generation_set: &SiteGenerationSet) -> DesiredSiteState {
    let desired = generation_set.desired_generations().into_iter();
    DesiredSiteState {
        site: generation_set.site,
        is_deleted: false,
        last: Generation(generation_set.last),
        generations: desired
            .map(|record| DesiredGeneration {
                generation: Generation(record.generation),
                rules: record.rules.clone().into(),
            })
            .collect(),
    }
}
