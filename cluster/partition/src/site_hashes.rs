//! The canonical hashes of a partition's sites at one index.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
    sync::Arc,
};

use ringtail_checkpoint::{GroupKey, StoreError};
use ringtail_proto::{LogIndex, SiteGeneration, SiteRow};
use ringtail_runtime::spawn_blocking;

use crate::{
    error::PartitionError,
    partition::Partition,
    site::site_actor::{Hash, Passivate},
};

/// The canonical hashes of a partition's sites at one index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SiteHashes {
    /// The last entry that every hash includes.
    pub index: LogIndex,
    /// All sites that have rows or state.
    pub sites: BTreeMap<SiteGeneration, [u8; 32]>,
    /// Generations that are incomplete on this replica but may be complete on others.
    pub building: BTreeSet<SiteGeneration>,
}

impl SiteHashes {
    /// Returns the sites whose hashes should be equal on two replicas at the same index but differ.
    #[must_use]
    pub fn differing(&self, other: &Self) -> BTreeSet<SiteGeneration> {
        let named = self.sites.keys().chain(other.sites.keys());
        let is_building =
            |site: &SiteGeneration| self.building.contains(site) || other.building.contains(site);
        let differing = named
            .filter(|site| !is_building(site) && self.sites.get(*site) != other.sites.get(*site));
        differing.copied().collect()
    }
}

impl Partition {
    /// Hashes all sites while apply is paused. Sites without an actor get a temporary one.
    pub(crate) async fn site_hashes(self: &Arc<Self>) -> Result<SiteHashes, PartitionError> {
        let _access = self.acquire_shared().await?;
        let _applying = self.applying.lock().await;
        self.check_initialized()?;
        let applied = self
            .applied()
            .0
            .ok_or(PartitionError::NotInitialized(self.group))?;
        let index = applied.index;
        let mut hashes = SiteHashes {
            index,
            sites: BTreeMap::new(),
            building: {
                let progress = self.progress.lock();
                progress.pending_builds().map(|(site, _)| site).collect()
            },
        };
        for site in self.all_sites().await? {
            let was_active = self.sites.active_address(site).is_some();
            let hash = self.sites.request(site, || Hash).await?;
            let hash = hash.map_err(|error| self.site_error(site, error))?;
            if hash.index > index {
                // The site's rows came from a snapshot or survived a restart, and the log replay has not caught up with
                // them yet.
                return Err(PartitionError::Behind {
                    group: self.group,
                    applied: index,
                    site,
                    index: hash.index,
                });
            }
            hashes.sites.insert(site, hash.hash);
            if !was_active {
                self.passivate_site(site).await;
            }
        }
        Ok(hashes)
    }

    async fn all_sites(&self) -> Result<BTreeSet<SiteGeneration>, PartitionError> {
        let rows = self.rows();
        let stored = spawn_blocking(move || {
            let mut sites = BTreeSet::new();
            let first = GroupKey::Site(SiteGeneration::MIN, SiteRow::Site);
            let last = GroupKey::Site(SiteGeneration::MAX, SiteRow::Site);
            let visit = &mut |key, _| {
                if let GroupKey::Site(site, _) = key {
                    sites.insert(site);
                }
                ControlFlow::Continue(())
            };
            rows.snapshot().range(&first, &last, visit)?;
            Ok::<_, StoreError>(sites)
        });
        let stored = stored.await;
        let mut sites = stored.map_err(|_| PartitionError::Stopping(self.group))??;
        sites.extend(self.sites.statuses().into_iter().map(|(site, _)| site));
        // Generations that are being built or have ended differ between replicas.
        let active_generations = self.active_generations();
        sites.retain(|site| active_generations.contains(*site));
        Ok(sites)
    }

    async fn passivate_site(&self, site: SiteGeneration) {
        let Some(address) = self.sites.active_address(site) else {
            return;
        };
        let passivate = Passivate {
            used_at_ms_max: u64::MAX,
        };
        if matches!(address.send(passivate).await, Ok(true)) {
            self.sites.remove_stopped(site, &address);
        }
    }
}

#[cfg(test)]
mod tests {
    use ringtail_proto::{Generation, SiteId};

    use super::*;

    const fn site_generation(generation: u32) -> SiteGeneration {
        SiteGeneration {
            site: SiteId(7),
            generation: Generation(generation),
        }
    }

    fn hashes(sites: &[(u32, u8)], building: &[u32]) -> SiteHashes {
        SiteHashes {
            index: LogIndex(9),
            sites: sites
                .iter()
                .map(|(generation, hash)| (site_generation(*generation), [*hash; 32]))
                .collect(),
            building: building.iter().copied().map(site_generation).collect(),
        }
    }

    #[test]
    fn comparison_ignores_only_generations_being_built() {
        let check = |left: SiteHashes, right: SiteHashes, expect: &[u32]| {
            let expect: BTreeSet<_> = expect.iter().copied().map(site_generation).collect();
            assert_eq!(left.differing(&right), expect);
            assert_eq!(right.differing(&left), expect);
        };
        check(hashes(&[(0, 1), (1, 2)], &[]), hashes(&[(0, 1)], &[1]), &[]);
        check(hashes(&[(0, 1), (1, 2)], &[]), hashes(&[(0, 1)], &[]), &[1]);
        check(hashes(&[(0, 1)], &[]), hashes(&[(0, 3)], &[1]), &[0]);
    }
}
