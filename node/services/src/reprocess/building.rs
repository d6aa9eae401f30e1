//! What is derived anew at this moment, of all sites.

use std::sync::Arc;

use ringtail_api_model::{ActiveBuildDocument, BuildReason};
use ringtail_metadata::{MetadataView, GenerationRecord, SiteGenerationSet};
use ringtail_proto::SiteId;

use super::Replicas;
use crate::ring::Survey;

/// Sites that operators are told of.
const SITES_MAX: usize = 100;

/// Sites that have a generation which is built, or is built and waits for a word.
pub(crate) struct Building(Vec<Arc<SiteGenerationSet>>);

impl Building {
    pub(crate) fn of(directory: &MetadataView) -> Self {
        let pasts = directory.generation_sets().into_iter();
        let built = pasts.filter(|past| past.next.is_some() || past.successor.is_some());
        Self(built.take(SITES_MAX).collect())
    }

    pub(crate) fn sites(&self) -> Vec<SiteId> {
        self.0.iter().map(|past| past.site).collect()
    }

    /// How far each generation is, by what the nodes say of these sites.
    pub(crate) fn documents(
        &self,
        directory: &MetadataView,
        survey: &Survey,
    ) -> Vec<ActiveBuildDocument> {
        let pasts = self.0.iter();
        let documents = pasts.flat_map(|past| documents_of(past, directory, survey));
        documents.collect()
    }
}

fn documents_of(
    past: &SiteGenerationSet,
    directory: &MetadataView,
    survey: &Survey,
) -> Vec<ActiveBuildDocument> {
    let Some(site) = directory.site(past.site) else {
        return Vec::new();
    };
    let replicas = Replicas::new(site.id, directory, survey);
    let document = |record: &GenerationRecord, why, is_paused| ActiveBuildDocument {
        site: site.domain.to_string(),
        generation: record.generation,
        label: record.label.clone(),
        why,
        is_paused,
        build: replicas.document(record.generation),
    };
    let next = past.next.as_ref();
    let next = next.map(|next| document(&next.record, BuildReason::Rules, next.is_paused));
    let successor = past.successor.as_ref().map(|record| {
        let why = match directory.is_erasing(site.id) {
            true => BuildReason::Erasure,
            false => BuildReason::Upgrade,
        };
        document(record, why, false)
    });
    next.into_iter().chain(successor).collect()
}
