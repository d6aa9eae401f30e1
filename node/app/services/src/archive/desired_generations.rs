//! The desired generations of each site, according to the metadata.

use std::sync::Arc;

use parking_lot::Mutex;
use ringtail_history::{DesiredGeneration, DesiredGenerations, DesiredSiteState};
use ringtail_metadata::{Erasure, ErasureSubject, MetadataView, SiteGenerationSet, SiteSchedule};
use ringtail_partition::Partitions;
use ringtail_proto::{Generation, SiteGeneration, SiteId};

/// Derives the desired generations from the metadata.
pub(super) struct MetadataGenerations {
    metadata_view: Arc<MetadataView>,
    partitions: Arc<Partitions>,
    schedule: Mutex<SiteSchedule>,
}

impl MetadataGenerations {
    pub(super) fn new(metadata_view: Arc<MetadataView>, partitions: Arc<Partitions>) -> Self {
        let schedule = Mutex::new(SiteSchedule::new(Arc::clone(&metadata_view)));
        Self {
            metadata_view,
            partitions,
            schedule,
        }
    }

    /// Returns true unless the site's partition is known to have exactly its desired generations. A new leader may not have applied
    /// the beginning of the last one yet.
    fn may_differ(&self, site: SiteId) -> bool {
        self.metadata_view.generation_set(site).is_some_and(|set| {
            let desired = set.desired_generations().into_iter();
            let desired = desired
                .map(|record| Generation(record.generation))
                .collect();
            !self
                .partitions
                .generations(site)
                .is_ok_and(|present| present.last.0 >= set.last && present.live == desired)
        })
    }
}

impl DesiredGenerations for MetadataGenerations {
    fn sites(&self) -> Vec<SiteId> {
        let led = self.partitions.led();
        let mut sites = self
            .schedule
            .lock()
            .unfinished(led, |site| self.may_differ(site));
        let erasures = self.metadata_view.erasures();
        sites.extend(
            erasures
                .iter()
                .filter(|erasure| is_deletion(erasure))
                .map(|erasure| erasure.site),
        );
        sites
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
