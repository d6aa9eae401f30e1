//! The ring's identity and limits.

use ringtail_proto::UnixMillis;
use ringtail_ring::SlotTable;
use serde::{Deserialize, Serialize};

use super::growth::Growth;

use crate::ids::ClusterId;

/// The ring's description, created once at the first start of its first node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Cluster {
    pub id: ClusterId,
    /// The time of the bootstrap.
    pub created: UnixMillis,
    /// Number of partition groups, 1..=`groups`.
    pub groups: u32,
    /// The group of each hash slot.
    pub slots: SlotTable,
    /// The limits of the metadata. They affect the outcome of commands, so they are part of the replicated state.
    pub limits: Limits,
    /// The splits of partitions.
    pub growth: Growth,
}

/// The limits of the metadata. Each limit has its own error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Limits {
    /// The maximum number of sites.
    pub sites_max: u32,
    /// The maximum number of aliases per site.
    pub aliases_per_site_max: u32,
    /// The maximum number of goals per site.
    pub goals_per_site_max: u32,
    /// The maximum number of keys. Revoked keys are evicted for new ones. Each key uses about 400 bytes of memory on
    /// every node.
    pub keys_max: u32,
    /// The maximum number of nodes.
    pub nodes_max: u32,
    /// The maximum number of audit records. The oldest are evicted.
    pub audit_records_max: u32,
}

impl Limits {
    /// Returns the limits of a ring for this many sites.
    #[must_use]
    pub const fn for_sites(sites_max: u32) -> Self {
        Self {
            sites_max,
            aliases_per_site_max: 16,
            goals_per_site_max: 100,
            // One read key and one write key per site, plus capacity to rotate them.
            keys_max: sites_max.saturating_mul(5) / 2,
            nodes_max: 256,
            audit_records_max: 10_000,
        }
    }

    /// Returns these limits with each raised to at least its value in `minimum`.
    #[must_use]
    pub fn raised_to(self, minimum: Self) -> Self {
        Self {
            sites_max: self.sites_max.max(minimum.sites_max),
            aliases_per_site_max: self.aliases_per_site_max.max(minimum.aliases_per_site_max),
            goals_per_site_max: self.goals_per_site_max.max(minimum.goals_per_site_max),
            keys_max: self.keys_max.max(minimum.keys_max),
            nodes_max: self.nodes_max.max(minimum.nodes_max),
            audit_records_max: self.audit_records_max.max(minimum.audit_records_max),
        }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self::for_sites(1_000_000)
    }
}
