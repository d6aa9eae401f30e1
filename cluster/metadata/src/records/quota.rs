//! The stored quotas: one record with the ring's defaults, and one for each team or site that overrides some of them.

use ringtail_proto::{Feature, Quota, SiteId};
use serde::{Deserialize, Serialize};

use crate::{
    error::MetadataError,
    records::{
        cluster_record::{ClusterRecord, ClusterRecordKey},
        stored_config::StoredConfig,
    },
};

/// The limits that were set explicitly at one level.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct QuotaRecord {
    pub(crate) site: Option<SiteId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) team: Option<u64>,
    pub(crate) limits: StoredConfig,
}

impl QuotaRecord {
    pub(crate) const fn new(level: QuotaLevel, limits: StoredConfig) -> Self {
        let (site, team) = match level {
            QuotaLevel::Ring => (None, None),
            QuotaLevel::Team(team) => (None, Some(team)),
            QuotaLevel::Site(site) => (Some(site), None),
        };
        Self { site, team, limits }
    }
}

/// The place at which a limit is set. Each level overrides the previous ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum QuotaLevel {
    /// The defaults.
    Ring,
    /// The team with this id.
    Team(u64),
    /// One site.
    Site(SiteId),
}

impl QuotaLevel {
    pub(crate) fn of_record(site: Option<SiteId>, team: Option<u64>) -> Self {
        site.map(Self::Site)
            .or(team.map(Self::Team))
            .unwrap_or(Self::Ring)
    }

    pub(crate) fn record_name(self) -> String {
        match self {
            Self::Ring => "all sites".to_owned(),
            Self::Team(team) => format!("team {team}"),
            Self::Site(site) => format!("site {site}"),
        }
    }
}

impl ClusterRecord for QuotaRecord {
    const KIND: &'static str = "quota";
    /// The limits on sites and teams bound the number of these records.
    const COUNT_MAX: u32 = u32::MAX;
    const FEATURE: Feature = Feature::Quotas;

    fn key(&self) -> ClusterRecordKey {
        ClusterRecordKey {
            name: QuotaLevel::of_record(self.site, self.team)
                .record_name()
                .into(),
            site: self.site,
            parent: self.team,
        }
    }

    fn validate(&self) -> Result<(), MetadataError> {
        self.limits.validate::<Quota>().map(drop)
    }
}
