//! What the ring knows about itself.

use ringtail_proto::UnixMillis;
use ringtail_ring::SlotTable;
use serde::{Deserialize, Serialize};

use crate::ids::ClusterId;

/// The ring: made once, at the first start of its first node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cluster {
    /// Its id.
    pub id: ClusterId,
    /// When it was born.
    pub created: UnixMillis,
    /// Number of partition groups, 1..=`groups`.
    pub groups: u32,
    /// Group of each slot of the site space.
    pub slots: SlotTable,
    /// Bounds of the metadata. They decide over commands, so that they are part of the replicated state.
    pub limits: Limits,
}

/// Bounds of the metadata; reaching one is a typed error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Limits {
    /// Sites of the ring.
    pub sites_max: u32,
    /// Other names of one site.
    pub aliases_per_site_max: u32,
    /// Goals of one site.
    pub goals_per_site_max: u32,
    /// Keys of the ring; revoked ones give way to new ones. Each takes some 400 bytes of every node's memory.
    pub keys_max: u32,
    /// Nodes of the ring.
    pub nodes_max: u32,
    /// Records of the audit log; the oldest give way.
    pub audit_records_max: u32,
}

impl Limits {
    /// Each as it is, or as high as there.
    #[must_use]
    pub fn raised_to(self, least: Self) -> Self {
        Self {
            sites_max: self.sites_max.max(least.sites_max),
            aliases_per_site_max: self.aliases_per_site_max.max(least.aliases_per_site_max),
            goals_per_site_max: self.goals_per_site_max.max(least.goals_per_site_max),
            keys_max: self.keys_max.max(least.keys_max),
            nodes_max: self.nodes_max.max(least.nodes_max),
            audit_records_max: self.audit_records_max.max(least.audit_records_max),
        }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            sites_max: 1_000_000,
            aliases_per_site_max: 16,
            goals_per_site_max: 100,
            // One to read and one to write for each site, and room to replace them.
            keys_max: 2_500_000,
            nodes_max: 256,
            audit_records_max: 10_000,
        }
    }
}
