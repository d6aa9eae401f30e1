//! The effective quota and retention of a site, and the tenants that share its limits.

use std::sync::Arc;

use arc_swap::ArcSwap;
use ringtail_proto::{Feature, Quota, QuotaLimit, SiteId, Tenant};
use serde_json::{Map, Value};

use super::{MetadataView, sharded::Sharded};
use crate::{
    access::audit::AuditRecord,
    records::{
        cluster_record::{ClusterRecord as _, ClusterRow},
        quota::{QuotaLevel, QuotaRecord},
        record::Stored,
        stored_config::StoredConfig,
    },
    site::site_retention::SiteRetention,
};

/// The effective quotas, which are parsed when their records change.
pub(super) struct ParsedQuotas {
    defaults: ArcSwap<Quota>,
    /// The quotas of the teams and sites that have a record of their own.
    own: Sharded<QuotaLevel, Arc<OwnQuota>>,
}

struct OwnQuota {
    effective: Quota,
    overrides: Map<String, Value>,
}

impl ParsedQuotas {
    pub(super) fn new() -> Self {
        Self {
            defaults: ArcSwap::default(),
            own: Sharded::new(),
        }
    }

    fn put(&self, level: QuotaLevel, quota: Option<OwnQuota>) {
        match quota {
            Some(quota) => self.own.insert(level, Arc::new(quota)),
            None => self.own.remove(&level),
        };
    }
}

impl MetadataView {
    /// Returns the quota of a site, or the ring's defaults if `site` is `None`.
    #[must_use]
    pub fn quota(&self, site: Option<SiteId>) -> Quota {
        self.quota_at(site.map_or(QuotaLevel::Ring, QuotaLevel::Site))
    }

    /// Returns the limits that are in effect at a level.
    #[must_use]
    pub fn quota_at(&self, level: QuotaLevel) -> Quota {
        let quotas = &self.tables().quotas;
        let own = quotas
            .own
            .get(&level)
            .or_else(|| quotas.own.get(&self.team_level(level)?));
        own.map_or_else(|| **quotas.defaults.load(), |own| own.effective)
    }

    /// Returns the tenant that shares a limit. A limit that is set for a site or team applies to it alone.
    #[must_use]
    pub fn tenant_of_limit(&self, member: Tenant, limit: QuotaLimit) -> Tenant {
        let sets_limit = |level| {
            self.tables()
                .quotas
                .own
                .get(&level)
                .is_some_and(|own| own.overrides.contains_key(limit.name()))
        };
        let wider = match member {
            Tenant::Site(site) if !sets_limit(QuotaLevel::Site(site)) => {
                self.team_of(site).map(Tenant::Team)
            }
            Tenant::Team(team) if !sets_limit(QuotaLevel::Team(team)) => {
                self.sponsor_of(team).map(Tenant::User)
            }
            _ => None,
        };
        wider.map_or(member, |wider| self.tenant_of_limit(wider, limit))
    }

    /// Returns the tenant that shares a limit, and a quota that has the value of that limit.
    #[must_use]
    pub fn share(&self, member: Tenant, limit: QuotaLimit) -> (Tenant, Quota) {
        let level = match member {
            Tenant::Site(site) => QuotaLevel::Site(site),
            Tenant::Team(team) => QuotaLevel::Team(team),
            Tenant::User(_) | Tenant::Key(_) => QuotaLevel::Ring,
        };
        (self.tenant_of_limit(member, limit), self.quota_at(level))
    }

    /// Returns the sites that count against a tenant's limit, including deleted ones that can be restored.
    #[must_use]
    pub fn sites_sharing_limit(&self, tenant: Tenant, limit: QuotaLimit) -> Vec<SiteId> {
        let mut sites = self.sites_of(tenant);
        sites.retain(|site| self.tenant_of_limit(Tenant::Site(*site), limit) == tenant);
        sites
    }

    /// Returns the share of the audit log against which an actor's changes count, and its size.
    pub(crate) fn audit_share(&self, actor: &str) -> (Option<SiteId>, u32) {
        let site = self.key_of_actor(actor).and_then(|key| key.site);
        let share = match site
            .map(|site| self.tenant_of_limit(Tenant::Site(site), QuotaLimit::AUDIT_RECORDS))
        {
            None => AuditRecord::share_of_user(actor),
            Some(Tenant::Team(id) | Tenant::User(id)) if self.has_feature(Feature::Tenants) => {
                Some(AuditRecord::share_of_record(id))
            }
            Some(_) => site,
        };
        (share, self.quota(site).audit_records)
    }

    /// Returns the limits that were set explicitly at a level.
    #[must_use]
    pub fn quota_overrides(&self, level: QuotaLevel) -> Map<String, Value> {
        let stored = self.quota_record(level);
        stored.map(|it| it.record.limits.0).unwrap_or_default()
    }

    pub(crate) fn quota_record(&self, level: QuotaLevel) -> Option<Stored<QuotaRecord>> {
        self.tables()
            .cluster_records
            .by_name(&level.record_name())
            .ok()?
    }

    fn team_level(&self, level: QuotaLevel) -> Option<QuotaLevel> {
        match level {
            QuotaLevel::Site(site) => self.team_of(site).map(QuotaLevel::Team),
            QuotaLevel::Ring | QuotaLevel::Team(_) => None,
        }
    }

    /// Parses the quotas that depend on a cluster record that was just stored or removed.
    pub(super) fn refresh_quotas(&self, row: &ClusterRow) {
        if *row.kind != *QuotaRecord::KIND {
            return;
        }
        let (quotas, level) = (
            &self.tables().quotas,
            QuotaLevel::of_record(row.key.site, row.key.parent),
        );
        let levels = match level {
            QuotaLevel::Ring => {
                quotas.defaults.store(Arc::new(self.parse_quota(level)));
                quotas.own.keys_where(|_| true)
            }
            QuotaLevel::Team(team) => self
                .sites_of(Tenant::Team(team))
                .into_iter()
                .map(QuotaLevel::Site)
                .chain([level])
                .collect(),
            QuotaLevel::Site(_) => vec![level],
        };
        levels
            .into_iter()
            .for_each(|level| self.refresh_quota(level));
        if level == QuotaLevel::Ring {
            self.subscribers.all_changed();
        }
    }

    pub(super) fn refresh_quota(&self, level: QuotaLevel) {
        let own = self.quota_record(level).map(|stored| OwnQuota {
            effective: self.parse_quota(level),
            overrides: stored.record.limits.0,
        });
        self.tables().quotas.put(level, own);
        let sites = match level {
            QuotaLevel::Site(site) => vec![site],
            QuotaLevel::Team(team) => self.sites_of(Tenant::Team(team)),
            QuotaLevel::Ring => Vec::new(),
        };
        sites
            .into_iter()
            .for_each(|site| self.subscribers.site_changed(site));
    }

    fn parse_quota(&self, level: QuotaLevel) -> Quota {
        let of_team = self
            .team_level(level)
            .map(|team| self.quota_overrides(team))
            .unwrap_or_default();
        // A site keeps `suspended: false` after its own suspension has ended, which must not exempt it from that of its team.
        let is_team_suspended = of_team.get("suspended") == Some(&Value::Bool(true));
        let layers = [
            self.quota_overrides(QuotaLevel::Ring),
            of_team,
            self.quota_overrides(level),
        ];
        // The records were validated before they entered the log.
        let mut quota: Quota = StoredConfig(layers.into_iter().flatten().collect())
            .parse()
            .unwrap_or_default();
        quota.suspended |= is_team_suspended;
        quota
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

    /// Returns the sites that have [`Self::truncation_days`], in arbitrary order.
    #[must_use]
    pub fn sites_with_truncation(&self) -> Vec<SiteId> {
        if self.has_feature(Feature::VisitRetention) {
            self.tables()
                .keeping_visits
                .lock()
                .iter()
                .copied()
                .collect()
        } else {
            self.tables().retentions.keys_where(|_| true)
        }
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
            record: QuotaRecord {
                site,
                team: None,
                limits,
            },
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
        assert_eq!(view.archive_days(site), Some(30));
        put(&view, 1, Some(site), json!({"keys": 4}));
        assert_eq!(limits(Some(site)), (4, 6));
        assert_eq!(view.archive_days(site), None);
        view.remove_cluster_record(1);
        assert_eq!(limits(Some(site)), (5, 6));
    }
}
