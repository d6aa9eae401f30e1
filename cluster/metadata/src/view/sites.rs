//! The sites in the view, with their settings and generations.

use std::sync::{Arc, atomic::Ordering};

use ringtail_proto::{GroupId, SiteGeneration, SiteId, UnixMillis};

use super::MetadataView;
use crate::{
    domain::Domain,
    error::MetadataError,
    site::{
        Site,
        deleted_site::DeletedSite,
        generation_set::SiteGenerationSet,
        settings::{SettingsPush, settings_of},
        site_retention::SiteRetention,
    },
};

impl MetadataView {
    /// Returns the site for a domain or alias as typed by a user: in any case or script and with surrounding
    /// whitespace. Falls back to the name with `www.` added or removed.
    #[must_use]
    pub fn site_by_domain(&self, domain: &str) -> Option<Arc<Site>> {
        let domain = Domain::normalise(domain);
        self.site_by_exact_domain(&domain)
            .or_else(|| self.site_by_exact_domain(&Domain::toggle_www(&domain)))
    }

    /// Returns the site with exactly this domain or alias.
    #[must_use]
    pub fn site_by_exact_domain(&self, domain: &str) -> Option<Arc<Site>> {
        self.tables().domains.get(domain)
    }

    /// Returns the site for a domain if it can accept events, which requires its settings to be in its partition's log.
    #[must_use]
    pub fn site_for_events(&self, domain: &str) -> Option<Arc<Site>> {
        self.site_by_domain(domain)
            .filter(|site| site.has_delivered_settings())
    }

    /// Returns the site with this id.
    #[must_use]
    pub fn site(&self, site: SiteId) -> Option<Arc<Site>> {
        self.tables().sites.get(&site)
    }

    /// Returns all sites, ordered by id. This is too slow for the request path.
    #[must_use]
    pub fn sites(&self) -> Vec<Arc<Site>> {
        let mut sites = self.tables().sites.values();
        sites.sort_unstable_by_key(|site| site.id);
        sites
    }

    /// Visits all sites in arbitrary order. There may be a million.
    pub fn for_each_site(&self, visit: impl FnMut(&Arc<Site>)) {
        self.tables().sites.for_each(visit);
    }

    /// Returns the sites of a group in order, with the times at which they were created.
    #[must_use]
    pub fn sites_of_group(&self, group: GroupId) -> Vec<(SiteId, UnixMillis)> {
        let (slots, mut sites) = (self.slots(), Vec::new());
        // A parent must keep the rows of its child until the switch has ended.
        let handed_over = self
            .split()
            .filter(|it| it.parent == group && it.stage <= crate::SplitStage::Switching);
        let handed_over = handed_over.map(|it| it.slots).unwrap_or_default();
        self.for_each_site(|site| {
            sites.extend(
                (slots.group_of(site.id) == group || handed_over.has_site(site.id))
                    .then_some((site.id, site.created)),
            );
        });
        sites.sort_unstable();
        sites
    }

    /// Returns the number of sites.
    #[must_use]
    pub fn site_count(&self) -> usize {
        self.tables().site_count.load(Ordering::Relaxed)
    }

    /// Returns true if the site is deleted but can be restored. Such a site keeps its data and its id, and must be hidden
    /// from callers.
    #[must_use]
    pub fn is_deleted(&self, site: SiteId) -> bool {
        self.deleted_site(site).is_some()
    }

    /// Returns the deletion of a site that can be restored.
    #[must_use]
    pub fn deleted_site(&self, site: SiteId) -> Option<Arc<DeletedSite>> {
        self.tables().deleted_sites.get(&site)
    }

    /// Returns all deleted sites that can be restored, in arbitrary order.
    #[must_use]
    pub fn deleted_sites(&self) -> Vec<Arc<DeletedSite>> {
        self.tables().deleted_sites.values()
    }

    /// Returns true if the ring has never had a site. A deleted site is detected by its erasure.
    #[must_use]
    pub fn never_had_a_site(&self) -> bool {
        self.site_count() == 0 && self.tables().erasures.load().is_empty()
    }

    /// Returns up to `max` sites' settings that are missing from their partitions' logs, oldest sites first.
    ///
    /// The metadata log and the partition logs have no common order. The caller therefore first commits each push to
    /// the site's partition and then confirms it with [`crate::Metadata::confirm_settings_delivered`]. After a crash in
    /// between, the same revision is pushed again, and the partition ignores it.
    ///
    /// # Errors
    /// Fails if a site's time zone is not in this binary's database.
    pub fn settings_to_push(&self, max: usize) -> Result<Vec<SettingsPush>, MetadataError> {
        let sites: Vec<_> = self
            .tables()
            .awaiting_settings
            .lock()
            .iter()
            .take(max)
            .copied()
            .collect();
        sites
            .into_iter()
            .filter_map(|site| self.site(site))
            .map(|site| settings_of(&site))
            .collect()
    }

    /// Returns the number of sites whose settings are waiting to be pushed.
    #[must_use]
    pub fn awaiting_settings_count(&self) -> usize {
        self.tables().awaiting_settings.lock().len()
    }

    /// Returns a site's generations, or `None` if it was never reprocessed.
    #[must_use]
    pub fn generation_set(&self, site: SiteId) -> Option<Arc<SiteGenerationSet>> {
        self.tables().generation_sets.get(&site)
    }

    /// Returns the generations of all reprocessed sites, ordered by site.
    #[must_use]
    pub fn generation_sets(&self) -> Vec<Arc<SiteGenerationSet>> {
        let mut generation_sets = self.tables().generation_sets.values();
        generation_sets.sort_unstable_by_key(|generation_set| generation_set.site);
        generation_sets
    }

    /// Returns the generation of a site that queries read.
    #[must_use]
    pub fn serving(&self, site: SiteId) -> SiteGeneration {
        let generation_set = self.generation_set(site);
        generation_set.map_or_else(
            || SiteGeneration::first(site),
            |generation_set| generation_set.serving(),
        )
    }

    pub(crate) fn put_site(&self, site: Arc<Site>) {
        let former = self.tables().sites.insert(site.id, Arc::clone(&site));
        if former.is_none() {
            self.tables().site_count.fetch_add(1, Ordering::Relaxed);
        }
        for domain in site.domains() {
            self.tables()
                .domains
                .insert(domain.clone(), Arc::clone(&site));
        }
        for domain in former.iter().flat_map(|former| former.domains()) {
            if !site.domains().any(|kept| kept == domain) {
                self.tables().domains.remove(domain);
            }
        }
        let tables = self.tables();
        let mut awaiting = tables.awaiting_settings.lock();
        if site.awaits_settings() {
            awaiting.insert(site.id);
        } else {
            awaiting.remove(&site.id);
        }
        self.subscribers.site_changed(site.id);
    }

    pub(crate) fn remove_site(&self, site: SiteId) {
        let tables = self.tables();
        tables.generation_sets.remove(&site);
        tables.retentions.remove(&site);
        tables.keeping_visits.lock().remove(&site);
        tables.deleted_sites.remove(&site);
        tables.records.remove(&site);
        tables.awaiting_settings.lock().remove(&site);
        let Some(former) = tables.sites.remove(&site) else {
            return;
        };
        for domain in former.domains() {
            tables.domains.remove(domain);
        }
        tables.site_count.fetch_sub(1, Ordering::Relaxed);
        self.subscribers.site_changed(site);
    }

    pub(crate) fn put_generation_set(&self, generation_set: Arc<SiteGenerationSet>) {
        let site = generation_set.site;
        self.tables().generation_sets.insert(site, generation_set);
        self.subscribers.site_changed(site);
    }

    pub(crate) fn put_deleted_site(&self, site: SiteId, deleted: Option<Arc<DeletedSite>>) {
        let deleted_sites = &self.tables().deleted_sites;
        match deleted {
            Some(deleted) => deleted_sites.insert(site, deleted),
            None => deleted_sites.remove(&site),
        };
    }

    pub(crate) fn put_retention(&self, retention: SiteRetention) {
        let (tables, site) = (self.tables(), retention.site);
        match retention.archive_days {
            0 => tables.retentions.remove(&site),
            _ => tables.retentions.insert(site, retention),
        };
        if self.keeps_visits(site) {
            tables.keeping_visits.lock().insert(site);
        } else {
            tables.keeping_visits.lock().remove(&site);
        }
        self.subscribers.site_changed(site);
    }
}
