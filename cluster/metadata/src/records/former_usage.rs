//! The usage that stays with a team after it has deleted or transferred a site.

use std::collections::BTreeMap;

use ringtail_proto::{Feature, SiteId, Tenant};
use serde::{Deserialize, Serialize};

use super::cluster_record::{ClusterRecord, ClusterRecordKey};
use crate::error::MetadataError;

/// The billed events of one month.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventCounts {
    /// All events, including page views.
    pub events: u64,
    /// The page views.
    pub pageviews: u64,
}

/// The events that a site received while a team owned it. The record outlives the site, the team and its sponsor.
///
/// It is written before the site leaves the team, and has no effect while the team owns the site.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FormerUsage {
    /// The site.
    pub site: SiteId,
    /// Its domain when it left the team.
    pub domain: String,
    /// Its time zone at that time.
    pub timezone: String,
    /// The id of the team.
    pub team: u64,
    /// The sponsor against whose monthly limit the events counted, if any.
    pub sponsor: Option<u64>,
    /// Whether the site had a monthly limit of its own, in which case the events do not count against that of the team.
    pub had_own_limit: bool,
    /// The events by month, such as `2026-05`.
    pub months: BTreeMap<String, EventCounts>,
}

impl FormerUsage {
    /// Returns the tenants by which the record can be found.
    pub(crate) fn tenants(&self) -> impl Iterator<Item = Tenant> + use<> {
        [Tenant::Site(self.site), Tenant::Team(self.team)]
            .into_iter()
            .chain(self.sponsor.map(Tenant::User))
    }
}

impl ClusterRecord for FormerUsage {
    const KIND: &'static str = "former usage";
    const COUNT_MAX: u32 = 20_000_000;
    const FEATURE: Feature = Feature::Tenants;
    const IS_AUDITED: bool = false;

    fn key(&self) -> ClusterRecordKey {
        ClusterRecordKey {
            name: format!("team {}: site {}", self.team, self.site).into(),
            site: None,
            parent: None,
        }
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}
