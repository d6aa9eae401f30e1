//! The archive removals that follow from the retention settings and erasures in the metadata.

use std::{collections::BTreeMap, sync::Arc};

use ringtail_history::{Removal, RemovalSource, RemovedRows};
use ringtail_metadata::{Erasure, MetadataView};
use ringtail_proto::{SiteId, UnixMillis};

use super::erased_rows::removal;

/// Derives archive removals from the metadata.
pub(super) struct MetadataRemovals {
    pub(super) metadata_view: Arc<MetadataView>,
}

impl RemovalSource for MetadataRemovals {
    fn for_group(&self, is_in_group: &dyn Fn(SiteId) -> bool, now: UnixMillis) -> Vec<Removal> {
        let mut sites: BTreeMap<SiteId, Vec<Arc<Erasure>>> = BTreeMap::new();
        let retentions = self.metadata_view.retentions().into_iter();
        for retention in retentions.filter(|retention| is_in_group(retention.site)) {
            sites.entry(retention.site).or_default();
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
        // Keep the events that a generation is being built from, or replicas would build different results.
        let generation_set = self.metadata_view.generation_set(site);
        let is_needed = generation_set.is_some_and(|generation_set| {
            generation_set.next.is_some() || generation_set.successor.is_some()
        }) || open.iter().any(|erasure| erasure.is_visible());
        let days = self.metadata_view.archive_days(site).filter(|_| !is_needed);
        let retention = days.map(|days| Removal {
            site,
            name: Removal::RETENTION,
            before: retention_cutoff(now, days),
            rows: RemovedRows::EventsAndVisits,
            is_urgent: false,
        });
        let erased = open.iter().filter_map(|erasure| removal(erasure));
        retention.into_iter().chain(erased).collect()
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
