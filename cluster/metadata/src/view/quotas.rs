//! The effective quota and retention of a site.

use std::{collections::BTreeSet, sync::Arc};

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use ringtail_proto::{Feature, Quota, SiteId};
use serde_json::{Map, Value};

use super::{MetadataView, sharded::Sharded};
use crate::{
    records::{
        cluster_record::{ClusterRecord as _, ClusterRow},
        quota::QuotaRecord,
        record::Stored,
        stored_config::StoredConfig,
    },
    site::site_retention::SiteRetention,
};

/// The effective quotas, which are parsed when their records change.
pub(super) struct ParsedQuotas {
    defaults: ArcSwap<Quota>,
    /// The quotas of the sites that have a record of their own.
    sites: Sharded<SiteId, (SiteId, Quota)>,
    /// The sites in `sites` whose quota limits the retention.
    with_retention: Mutex<BTreeSet<SiteId>>,
}

impl ParsedQuotas {
    pub(super) fn new() -> Self {
        Self {
            defaults: ArcSwap::default(),
            sites: Sharded::new(),
            with_retention: Mutex::default(),
        }
    }

    fn put_site(&self, site: SiteId, quota: Option<Quota>) {
        match quota {
            Some(quota) => self.sites.insert(site, (site, quota)),
            None => self.sites.remove(&site),
        };
        if quota.is_some_and(|quota| quota.retention_days > 0) {
            self.with_retention.lock().insert(site)
        } else {
            self.with_retention.lock().remove(&site)
        };
    }
}

impl MetadataView {
    /// Returns the quota of a site, or the ring's defaults if `site` is `None`.
    #[must_use]
    pub fn quota(&self, site: Option<SiteId>) -> Quota {
        let quotas = &self.tables().quotas;
        let own = site.and_then(|site| quotas.sites.get(&site));
        own.map_or_else(|| **quotas.defaults.load(), |(_, quota)| quota)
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

    /// Parses the quotas that depend on a cluster record that was just stored or removed.
    pub(super) fn refresh_quotas(&self, row: &ClusterRow) {
        if *row.kind != *QuotaRecord::KIND {
            return;
        }
        let (quotas, defaults) = (&self.tables().quotas, self.quota_overrides(None));
        let parse = |overrides: Map<String, Value>| -> Quota {
            let limits = defaults.clone().into_iter().chain(overrides).collect();
            // The records were validated before they entered the log.
            StoredConfig(limits).parse().unwrap_or_default()
        };
        let mut sites = Vec::from_iter(row.key.site);
        if sites.is_empty() {
            quotas.defaults.store(Arc::new(parse(Map::new())));
            quotas.sites.for_each(|(site, _)| sites.push(*site));
        }
        for site in sites {
            let stored = self.quota_record(Some(site));
            quotas.put_site(site, stored.map(|it| parse(it.record.limits.0)));
        }
    }

    /// Returns a site's retention in days, or `None` if it is unlimited. It is the shorter of the site's own setting
    /// and its quota.
    #[must_use]
    pub fn archive_days(&self, site: SiteId) -> Option<u32> {
        self.shortest_retention(site, self.own_retention(site))
    }

    /// Returns the number of days after which a site's visits are replaced with their totals, or `None` if they stay.
    #[must_use]
    pub fn expiry_days(&self, site: SiteId) -> Option<u32> {
        // The level is read first, because the retentions are marked before it changes.
        if !self.has_feature(Feature::VisitRetention) {
            return None;
        }
        let own = self.own_retention(site).filter(|own| !own.keeps_visits);
        self.shortest_retention(site, own)
    }

    /// Returns the number of days after which a site's events leave the archive although their visits stay.
    #[must_use]
    pub fn truncation_days(&self, site: SiteId) -> Option<u32> {
        let expires = self.has_feature(Feature::VisitRetention);
        let own = self
            .own_retention(site)
            .filter(|own| own.keeps_visits || !expires);
        own.map(|own| own.archive_days)
    }

    /// See [`SiteRetention::keeps_visits`].
    #[must_use]
    pub fn keeps_visits(&self, site: SiteId) -> bool {
        self.own_retention(site).is_some_and(|own| own.keeps_visits)
    }

    fn shortest_retention(&self, site: SiteId, own: Option<SiteRetention>) -> Option<u32> {
        let own = own.map(|retention| retention.archive_days);
        let quota = self.quota(Some(site)).retention_days;
        own.into_iter().chain((quota > 0).then_some(quota)).min()
    }

    pub(crate) fn own_retention(&self, site: SiteId) -> Option<SiteRetention> {
        self.tables().retentions.get(&site)
    }

    /// Returns the retentions that sites have set themselves, in arbitrary order.
    pub(crate) fn own_retentions(&self) -> Vec<SiteRetention> {
        self.tables().retentions.values()
    }

    /// Returns the sites with a limited retention, ordered by id. Other sites are only visited if the ring's defaults
    /// limit the retention.
    #[must_use]
    pub fn sites_with_retention(&self) -> Vec<SiteId> {
        let (tables, mut sites) = (self.tables(), Vec::new());
        if self.quota(None).retention_days > 0 {
            tables.sites.for_each(|site| sites.push(site.id));
        } else {
            tables.retentions.for_each(|it| sites.push(it.site));
            sites.extend(tables.quotas.with_retention.lock().iter());
        }
        sites.sort_unstable();
        sites.dedup();
        sites.retain(|site| self.archive_days(*site).is_some());
        sites
    }
}

#[cfg(test)]
mod tests {
    use ringtail_proto::UnixMillis;
    use serde_json::json;

    use super::*;

    fn put(view: &MetadataView, id: u64, site: Option<SiteId>, limits: Value) {
        let limits = serde_json::from_value(limits).unwrap();
        let stored = Stored {
            id,
            made_by: String::new(),
            made_at: UnixMillis(0),
            record: QuotaRecord { site, limits },
        };
        view.put_cluster_record(ClusterRow {
            id,
            kind: QuotaRecord::KIND.into(),
            version: 1,
            key: stored.record.key(),
            value: stored.encode().into(),
        });
    }

    #[test]
    fn quotas_and_retentions_follow_the_records() {
        let (view, site) = (MetadataView::new(), SiteId(7));
        let limits = |site| (view.quota(site).keys, view.quota(site).erasures);
        put(
            &view,
            1,
            Some(site),
            json!({"keys": 3, "retention_days": 30}),
        );
        put(&view, 2, None, json!({"keys": 5, "erasures": 6}));
        assert_eq!(
            [Some(site), Some(SiteId(8)), None].map(limits),
            [(3, 6), (5, 6), (5, 6)]
        );
        assert_eq!(view.sites_with_retention(), [site]);
        assert_eq!(view.archive_days(site), Some(30));
        put(&view, 1, Some(site), json!({"keys": 4}));
        assert_eq!(limits(Some(site)), (4, 6));
        assert!(view.tables().quotas.with_retention.lock().is_empty());
        view.remove_cluster_record(1);
        assert_eq!(limits(Some(site)), (5, 6));
    }
}
