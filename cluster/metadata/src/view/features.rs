//! The features that the nodes of the ring support.

use ringtail_proto::Feature;

use super::MetadataView;
use crate::error::MetadataError;

impl MetadataView {
    /// Returns true if every node that will ever read the log supports a feature.
    #[must_use]
    pub fn has_feature(&self, feature: Feature) -> bool {
        self.feature_gate() >= feature.level()
    }

    /// Checks that all nodes support a feature.
    ///
    /// # Errors
    /// Fails with [`MetadataError::FeatureNotReady`] otherwise.
    pub fn check_feature(&self, feature: Feature) -> Result<(), MetadataError> {
        self.check_level(feature.level())
    }

    pub(crate) fn check_level(&self, needed: u32) -> Result<(), MetadataError> {
        let gate = self.feature_gate();
        if gate >= needed {
            Ok(())
        } else {
            Err(MetadataError::FeatureNotReady { needed, gate })
        }
    }

    /// Returns the highest feature level that all members support, so that any of them can read data written at that
    /// level.
    #[must_use]
    pub fn feature_level(&self) -> u32 {
        let tables = self.tables();
        let nodes = tables.nodes.load();
        let members = nodes.iter().filter(|node| node.is_member());
        members.map(|node| node.feature_level).min().unwrap_or(0)
    }

    /// Returns the highest level that all members support and whose enabling deletes no data.
    ///
    /// [`Feature::VisitRetention`] makes existing retentions delete visits, unless [`Feature::KeptVisits`] comes with it.
    #[must_use]
    pub fn safe_feature_level(&self) -> u32 {
        let level = self.feature_level();
        let would_delete = level == Feature::VisitRetention.level()
            && !self.has_feature(Feature::VisitRetention)
            && !self.own_retentions().is_empty();
        level - u32::from(would_delete)
    }

    /// Returns the minimum feature level that a binary must support to be in the ring, because data may have been
    /// written at that level.
    #[must_use]
    pub fn feature_gate(&self) -> u32 {
        self.ring_state().feature_gate
    }
}
