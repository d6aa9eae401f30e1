//! The indexes of sites by team, of teams by sponsor, and of the usage of former sites.

use std::collections::BTreeSet;

use parking_lot::RwLock;
use ringtail_proto::{SiteId, Tenant};

use super::{MetadataView, sharded::Sharded};
use crate::records::{
    cluster_record::{ClusterRecord as _, ClusterRow},
    former_usage::FormerUsage,
    quota::QuotaLevel,
    record::Stored,
    team::{Team, TeamSite},
};

pub(super) struct TenantIndex {
    teams_of_sites: Parents,
    sponsors_of_teams: Parents,
    former_usage: RwLock<BTreeSet<(Tenant, u64)>>,
}

/// Maps ids to the ids of their parents, and back.
struct Parents {
    by_child: Sharded<u64, u64>,
    by_parent: RwLock<BTreeSet<(u64, u64)>>,
}

impl TenantIndex {
    pub(super) fn new() -> Self {
        let parents = || Parents {
            by_child: Sharded::new(),
            by_parent: RwLock::default(),
        };
        Self {
            teams_of_sites: parents(),
            sponsors_of_teams: parents(),
            former_usage: RwLock::default(),
        }
    }
}

impl Parents {
    fn set(&self, child: u64, parent: Option<u64>) {
        let former = match parent {
            Some(parent) => self.by_child.insert(child, parent),
            None => self.by_child.remove(&child),
        };
        let mut by_parent = self.by_parent.write();
        if let Some(former) = former {
            by_parent.remove(&(former, child));
        }
        by_parent.extend(parent.map(|parent| (parent, child)));
    }
}

fn ids_under<K: Copy + Ord>(index: &RwLock<BTreeSet<(K, u64)>>, key: K) -> Vec<u64> {
    index
        .read()
        .range((key, 0)..=(key, u64::MAX))
        .map(|(_, id)| *id)
        .collect()
}

impl MetadataView {
    /// Returns the team that owns a site.
    #[must_use]
    pub fn team_of(&self, site: SiteId) -> Option<u64> {
        self.tables().tenants.teams_of_sites.by_child.get(&site.0)
    }

    /// Returns the user whose allowance a team shares.
    #[must_use]
    pub fn sponsor_of(&self, team: u64) -> Option<u64> {
        self.tables().tenants.sponsors_of_teams.by_child.get(&team)
    }

    /// Returns the tenant of a site for the resources that have no setting in the quota.
    #[must_use]
    pub fn tenant_of(&self, site: SiteId) -> Tenant {
        self.team_of(site).map_or(Tenant::Site(site), |team| {
            self.sponsor_of(team)
                .map_or(Tenant::Team(team), Tenant::User)
        })
    }

    /// Returns the teams of a tenant.
    #[must_use]
    pub fn teams_of(&self, tenant: Tenant) -> Vec<u64> {
        match tenant {
            Tenant::Team(team) => vec![team],
            Tenant::User(user) => {
                ids_under(&self.tables().tenants.sponsors_of_teams.by_parent, user)
            }
            Tenant::Site(_) | Tenant::Key(_) => Vec::new(),
        }
    }

    /// Returns the sites of a tenant, including deleted ones that can be restored.
    #[must_use]
    pub fn sites_of(&self, tenant: Tenant) -> Vec<SiteId> {
        if let Tenant::Site(site) = tenant {
            return vec![site];
        }
        let index = &self.tables().tenants.teams_of_sites.by_parent;
        self.teams_of(tenant)
            .into_iter()
            .flat_map(|team| ids_under(index, team))
            .map(SiteId)
            .collect()
    }

    /// Returns the records of former usage that name this site, team or sponsor.
    #[must_use]
    pub fn former_usage(&self, tenant: Tenant) -> Vec<Stored<FormerUsage>> {
        let (ids, records) = (
            ids_under(&self.tables().tenants.former_usage, tenant),
            self.cluster_records(),
        );
        ids.into_iter()
            .filter_map(|id| records.get(id).ok())
            .collect()
    }

    /// Returns the length of [`Self::former_usage`] without parsing the records.
    #[must_use]
    pub fn former_usage_len(&self, tenant: Tenant) -> usize {
        ids_under(&self.tables().tenants.former_usage, tenant).len()
    }

    /// Returns the sites that have a record of former usage.
    #[must_use]
    pub fn sites_with_former_usage(&self) -> BTreeSet<SiteId> {
        let tables = self.tables();
        let index = tables.tenants.former_usage.read();
        index
            .iter()
            .filter_map(|(tenant, _)| match tenant {
                Tenant::Site(site) => Some(*site),
                _ => None,
            })
            .collect()
    }

    /// Updates the indexes for a row that was just stored, replaced or removed.
    pub(super) fn refresh_tenants(&self, row: &ClusterRow) {
        let (index, records) = (&self.tables().tenants, self.cluster_records());
        match (&*row.kind, row.key.site) {
            (Team::KIND, _) => {
                let sponsor = records
                    .get::<Team>(row.id)
                    .ok()
                    .and_then(|team| team.sponsor());
                index.sponsors_of_teams.set(row.id, sponsor);
            }
            (TeamSite::KIND, Some(site)) => {
                // If concurrent requests have created two ownerships, the older one counts.
                let oldest = records
                    .of_site::<TeamSite>(site, 0, 1)
                    .unwrap_or_default()
                    .pop();
                index
                    .teams_of_sites
                    .set(site.0, oldest.map(|it| it.record.team));
                self.refresh_quota(QuotaLevel::Site(site));
            }
            (FormerUsage::KIND, _) => {
                let entries = |stored: Option<Stored<FormerUsage>>| {
                    stored
                        .into_iter()
                        .flat_map(|it| it.record.tenants())
                        .map(|tenant| (tenant, row.id))
                };
                let mut index = index.former_usage.write();
                for entry in entries(row.parse().ok()) {
                    index.remove(&entry);
                }
                index.extend(entries(records.get(row.id).ok()));
            }
            _ => {}
        }
    }
}
