//! A stub for builds without the `mirror` feature. It behaves as if no mirror were configured.

use std::{collections::BTreeSet, sync::Arc};

use ringtail_api_model::MirrorDocument;
use ringtail_metadata::Metadata;
use ringtail_partition::Partitions;
use ringtail_proto::{Generation, SiteId, UnixMillis};
use ringtail_raft::RaftNode;
use ringtail_runtime::JobRunner;

/// The mirror of a binary without the `mirror` feature.
#[derive(Clone, Default)]
pub struct MirrorService;

impl MirrorService {
    /// Returns false.
    pub const fn is_enabled(&self) -> bool {
        false
    }

    /// Does nothing.
    pub const fn enable_prefetch(&self, _: &RaftNode) {}

    pub(crate) const fn start(
        &self,
        _: &mut JobRunner,
        _: &Arc<Partitions>,
        _: &Metadata,
        _: &Arc<RaftNode>,
    ) {
    }

    pub(crate) async fn has_only_generations(
        &self,
        _: SiteId,
        _: &BTreeSet<Generation>,
        _: Option<UnixMillis>,
    ) -> bool {
        true
    }

    pub(crate) const fn failure(&self) -> Option<String> {
        None
    }

    pub(crate) const fn document(&self) -> Option<MirrorDocument> {
        None
    }
}
