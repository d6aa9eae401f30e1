//! The generations that are currently being built, across all sites.

use std::sync::Arc;

use ringtail_api_model::{ActiveBuildDocument, BuildReason};
use ringtail_metadata::{GenerationRecord, MetadataView, SiteGenerationSet};
use ringtail_proto::SiteId;

use super::SiteReplicas;
use crate::ring::ClusterStatus;

/// The maximum number of sites reported.
const SITES_MAX: usize = 100;

/// The sites with a generation that is being built or is waiting to be switched to.
pub(crate) struct ActiveBuilds(Vec<Arc<SiteGenerationSet>>);

impl ActiveBuilds {
    pub(crate) fn from_metadata(metadata_view: &MetadataView) -> Self {
        let generation_sets = metadata_view.generation_sets().into_iter();
        let built = generation_sets.filter(|generation_set| {
            generation_set.next.is_some() || generation_set.successor.is_some()
        });
        Self(built.take(SITES_MAX).collect())
    }

    pub(crate) fn sites(&self) -> Vec<SiteId> {
        self.0
            .iter()
            .map(|generation_set| generation_set.site)
            .collect()
    }

    /// Returns the progress of each generation, as reported by the nodes.
    pub(crate) fn documents(
        &self,
        metadata_view: &MetadataView,
        cluster_status: &ClusterStatus,
    ) -> Vec<ActiveBuildDocument> {
        let generation_sets = self.0.iter();
        let documents = generation_sets.flat_map(|generation_set| {
            site_documents(generation_set, metadata_view, cluster_status)
        });
        documents.collect()
    }
}

fn site_documents(
    generation_set: &SiteGenerationSet,
    metadata_view: &MetadataView,
    cluster_status: &ClusterStatus,
) -> Vec<ActiveBuildDocument> {
    let Some(site) = metadata_view.site(generation_set.site) else {
        return Vec::new();
    };
    let replicas = SiteReplicas::new(site.id, metadata_view, cluster_status);
    let document = |record: &GenerationRecord, why, is_paused| ActiveBuildDocument {
        site: site.domain.to_string(),
        generation: record.generation,
        label: record.label.clone(),
        why,
        is_paused,
        build: replicas.document(record.generation),
    };
    let next = generation_set.next.as_ref();
    let next = next.map(|next| document(&next.record, BuildReason::Rules, next.is_paused));
    let successor = generation_set.successor.as_ref().map(|record| {
        let why = if metadata_view.is_erasing(site.id) {
            BuildReason::Erasure
        } else {
            BuildReason::Upgrade
        };
        document(record, why, false)
    });
    next.into_iter().chain(successor).collect()
}
