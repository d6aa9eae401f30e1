//! The effective quota and retention of a site.

use std::sync::atomic::Ordering;

use ringtail_proto::{Quota, SiteId};
use serde_json::{Map, Value};

use super::MetadataView;
use crate::{
    records::{quota::QuotaRecord, record::Stored, stored_config::StoredConfig},
    site::site_retention::SiteRetention,
};

impl MetadataView {
    /// Returns the quota of a site, or the ring's defaults if `site` is `None`.
    #[must_use]
    pub fn quota(&self, site: Option<SiteId>) -> Quota {
        let mut limits = self.quota_overrides(None);
        if site.is_some() {
            limits.extend(self.quota_overrides(site));
        }
        // The records were validated before they entered the log.
        StoredConfig(limits).parse().unwrap_or_default()
    }

    /// Returns the limits that were set explicitly for a site, or for all sites.
    #[must_use]
    pub fn quota_overrides(&self, site: Option<SiteId>) -> Map<String, Value> {
        let stored = self.quota_record(site);
        stored.map(|it| it.record.limits.0).unwrap_or_default()
    }

    pub(crate) fn quota_record(&self, site: Option<SiteId>) -> Option<Stored<QuotaRecord>> {
        let name = QuotaRecord::name(site);
        self.tables().cluster_records.by_name(&name).ok()?
    }

    /// Returns a number that changes whenever a quota may have changed. It is cheap to read, unlike a quota.
    #[must_use]
    pub fn quota_revision(&self) -> u64 {
        self.quota_revision.load(Ordering::Acquire)
    }

    pub(crate) fn advance_quota_revision(&self) {
        self.quota_revision.fetch_add(1, Ordering::Release);
    }

    /// Returns a site's retention in days, or `None` if it is unlimited. It is the shorter of the site's own setting
    /// and its quota.
    #[must_use]
    pub fn archive_days(&self, site: SiteId) -> Option<u32> {
        let own = self.tables().retentions.get(&site);
        let own = own.map(|retention| retention.archive_days);
        let quota = self.quota(Some(site)).retention_days;
        own.into_iter().chain((quota > 0).then_some(quota)).min()
    }

    /// Returns the sites with a limited retention, ordered by site.
    #[must_use]
    pub fn retentions(&self) -> Vec<SiteRetention> {
        let mut sites: Vec<SiteId> = match self.quota(None).retention_days {
            0 => {
                let own = self.tables().retentions.values();
                let quotas = self.cluster_records().list::<QuotaRecord>("", usize::MAX);
                let quotas = quotas.into_iter().flatten().filter_map(|it| it.record.site);
                own.iter().map(|it| it.site).chain(quotas).collect()
            }
            _ => self.sites().iter().map(|site| site.id).collect(),
        };
        sites.sort_unstable();
        sites.dedup();
        let retentions = sites.into_iter().filter_map(|site| {
            let archive_days = self.archive_days(site)?;
            Some(SiteRetention { site, archive_days })
        });
        retentions.collect()
    }
}
