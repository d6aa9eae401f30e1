//! The archive removals that follow from the retention settings and erasures in the metadata.

use std::{collections::BTreeMap, sync::Arc};

use ringtail_history::{Removal, RemovalSource, RemovedRows};
use ringtail_membership::is_clock_settled;
use ringtail_metadata::{Erasure, MetadataView};
use ringtail_partition::Partitions;
use ringtail_proto::{SiteId, UnixMillis};

use super::erased_rows::removal;
use crate::retention::ExpiredSites;

/// Derives archive removals from the metadata.
pub(super) struct MetadataRemovals {
    pub(super) metadata_view: Arc<MetadataView>,
    pub(super) expired_sites: ExpiredSites,
    pub(super) partitions: Arc<Partitions>,
}

impl RemovalSource for MetadataRemovals {
    fn for_group(&self, is_in_group: &dyn Fn(SiteId) -> bool, now: UnixMillis) -> Vec<Removal> {
        let mut sites: BTreeMap<SiteId, Vec<Arc<Erasure>>> = BTreeMap::new();
        let truncated = self.metadata_view.sites_with_truncation().into_iter();
        for site in truncated
            .filter(|site| is_in_group(*site))
            .chain(self.expired_sites.sites(is_in_group))
        {
            sites.entry(site).or_default();
        }
        for erasure in self.metadata_view.erasures() {
            if erasure.is_open() && is_in_group(erasure.site) {
                sites.entry(erasure.site).or_default().push(erasure);
            }
        }
        let removals = sites.iter();
        let removals =
            removals.flat_map(|(site, erasures)| self.site_removals(*site, erasures, now));
        removals.collect()
    }
}

impl MetadataRemovals {
    fn site_removals(&self, site: SiteId, open: &[Arc<Erasure>], now: UnixMillis) -> Vec<Removal> {
        // The group's time may come from a wrong clock.
        let clock = self.partitions.clock();
        let now = now.min(clock.now());
        let (view, cutoff) = (&self.metadata_view, |days| retention_cutoff(now, days));
        let deleted_before = self.expired_sites.deleted_before(site, view);
        let expiry = view.expiry_days(site).map(cutoff).zip(deleted_before);
        let expiry = expiry.map(|(one, other)| (Removal::EXPIRY, one.min(other)));
        let truncation = view
            .truncation_days(site)
            .filter(|_| is_clock_settled(clock) && !self.is_history_needed(site, open));
        let truncation = truncation.map(|days| (Removal::RETENTION, cutoff(days)));
        let retention = expiry
            .into_iter()
            .chain(truncation)
            .map(|(name, before)| Removal {
                site,
                name,
                before,
                rows: RemovedRows::EventsAndVisits,
                is_urgent: false,
            });
        let erased = open.iter().filter_map(|erasure| removal(erasure));
        retention.chain(erased).collect()
    }

    /// Returns true if a generation is or will be built from the site's events.
    fn is_history_needed(&self, site: SiteId, open: &[Arc<Erasure>]) -> bool {
        let generation_set = self.metadata_view.generation_set(site);
        generation_set.is_some_and(|set| set.next.is_some() || set.successor.is_some())
            || open.iter().any(|erasure| erasure.is_visible())
    }
}

/// Returns the retention cutoff, rounded to a UTC day so that each object is scanned at most once a day.
const fn retention_cutoff(now: UnixMillis, days: u32) -> UnixMillis {
    UnixMillis((now.utc_day() - days as i64) * UnixMillis::DAY)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retention_keeps_whole_days_in_addition_to_today() {
        const DAY: i64 = UnixMillis::DAY;
        for (now, days, oldest) in [(0, 1, -1), (DAY - 1, 1, -1), (DAY, 1, 0), (DAY * 9, 7, 2)] {
            let kept = retention_cutoff(UnixMillis(now), days);
            assert_eq!(kept, UnixMillis(oldest * DAY), "{now} {days}");
        }
    }
}
