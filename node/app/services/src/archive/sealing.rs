//! The policy for sealed history that follows from the settings and the metadata.

use std::sync::Arc;

use ringtail_history::SealingPolicy;
use ringtail_membership::is_clock_settled;
use ringtail_metadata::{ErasureId, ErasureLocation, MetadataView};
use ringtail_partition::Partitions;
use ringtail_proto::{Feature, NodeId, SiteId, UnixMillis};
use ringtail_sealed::{SealedStore, month_start};

/// The sealed history of one node.
#[derive(Clone)]
pub struct SealedHistory {
    /// The node's id.
    pub node: NodeId,
    /// The store that the partitions use.
    pub store: Arc<SealedStore>,
    /// The number of days after its end at which a month is sealed, or 0 for never.
    pub after_days: u32,
}

pub(super) struct MetadataSealing {
    pub(super) node: NodeId,
    pub(super) after_days: u32,
    pub(super) metadata_view: Arc<MetadataView>,
    pub(super) partitions: Arc<Partitions>,
}

impl SealingPolicy for MetadataSealing {
    fn sealed_before(&self) -> Option<UnixMillis> {
        let clock = self.partitions.clock();
        let limit = UnixMillis(clock.now().0 - i64::from(self.after_days) * UnixMillis::DAY);
        let is_enabled =
            self.after_days > 0 && self.metadata_view.has_feature(Feature::SealedHistory);
        (is_enabled && is_clock_settled(clock)).then(|| month_start(limit))
    }

    fn is_removed_from_rows(&self, site: SiteId, removal: u64) -> bool {
        let erasure = self.metadata_view.erasure(ErasureId(removal));
        erasure
            .is_some_and(|it| it.site == site && it.is_cleared(self.node, ErasureLocation::State))
    }
}
