//! The stored quotas: one record with the ring's defaults, and one for each site that overrides some of them.

use ringtail_proto::{Feature, Quota, SiteId};
use serde::{Deserialize, Serialize};

use crate::{
    error::MetadataError,
    records::{
        cluster_record::{ClusterRecord, ClusterRecordKey},
        stored_config::StoredConfig,
    },
};

/// The limits that were set explicitly for a site, or for all sites.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct QuotaRecord {
    pub(crate) site: Option<SiteId>,
    pub(crate) limits: StoredConfig,
}

impl QuotaRecord {
    pub(crate) fn name(site: Option<SiteId>) -> String {
        site.map_or_else(|| "all sites".to_owned(), |site| format!("site {site}"))
    }
}

impl ClusterRecord for QuotaRecord {
    const KIND: &'static str = "quota";
    /// The limit on sites bounds the number of these records.
    const COUNT_MAX: u32 = u32::MAX;
    const FEATURE: Feature = Feature::Quotas;

    fn key(&self) -> ClusterRecordKey {
        ClusterRecordKey {
            name: Self::name(self.site).into(),
            site: self.site,
            parent: None,
        }
    }

    fn validate(&self) -> Result<(), MetadataError> {
        self.limits.validate::<Quota>().map(drop)
    }
}
