//! The records of sites and of the whole ring in the view.

use std::sync::Arc;

use ringtail_proto::{SiteConfig, SiteId};

use super::MetadataView;
use crate::{
    records::{cluster_record::ClusterRow, record::SiteRecords, stored_config::StoredConfig},
    site::Site,
    view::cluster_records::ClusterRecords,
};

impl MetadataView {
    /// Returns a site's records.
    #[must_use]
    pub fn records(&self, site: SiteId) -> Arc<SiteRecords> {
        self.tables().records.get(&site).unwrap_or_default()
    }

    /// Returns the sites whose records match, ordered by id. Sites without records are not visited.
    #[must_use]
    pub fn sites_by_records(&self, matches: impl Fn(&SiteRecords) -> bool) -> Vec<Arc<Site>> {
        let mut ids = self.tables().records.keys_where(|records| matches(records));
        ids.sort_unstable();
        ids.into_iter().filter_map(|id| self.site(id)).collect()
    }

    pub(crate) fn put_records(&self, site: SiteId, records: SiteRecords) {
        self.refresh_config(site, &records);
        self.tables().records.insert(site, Arc::new(records));
        self.subscribers.site_changed(site);
    }

    /// Replaces the site if its settings record has changed, so that readers need no second lookup.
    fn refresh_config(&self, id: SiteId, records: &SiteRecords) {
        if StoredConfig::row(records) == StoredConfig::row(&self.records(id)) {
            return;
        }
        // The record was validated before it entered the log, and applying the log must not fail.
        let config = StoredConfig::of(records).and_then(|stored| stored.parse::<SiteConfig>());
        let config = config.unwrap_or_else(|error| {
            tracing::error!(site = %id, %error, "metadata: using the default settings for the site");
            SiteConfig::default()
        });
        if let Some(site) = self.site(id) {
            let config = Arc::new(config);
            self.put_site(Arc::new(Site {
                config,
                ..Site::clone(&site)
            }));
        }
    }

    /// The records that belong to the whole ring.
    #[must_use]
    pub fn cluster_records(&self) -> Arc<ClusterRecords> {
        Arc::clone(&self.tables().cluster_records)
    }

    pub(crate) fn put_cluster_record(&self, row: ClusterRow) {
        let former = self.tables().cluster_records.row(&row.kind, row.id).ok();
        let row = self.tables().cluster_records.put(row);
        self.refresh_tenants(former.as_ref().unwrap_or(&row));
        self.refresh_exchange_rates(&row);
        self.refresh_quotas(&row);
    }

    pub(crate) fn remove_cluster_record(&self, id: u64) {
        if let Some(row) = self.tables().cluster_records.remove(id) {
            self.refresh_tenants(&row);
            self.refresh_exchange_rates(&row);
            self.refresh_quotas(&row);
        }
    }
}
