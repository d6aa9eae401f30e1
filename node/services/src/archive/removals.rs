//! What has to go from the archive, as the metadata say.

use std::{collections::BTreeMap, sync::Arc};

use ringtail_history::{Removal, RemovalSource, RemovedRows};
use ringtail_metadata::{MetadataView, Erasure};
use ringtail_proto::{SiteId, UnixMillis};

use super::erased_rows::removal;

/// What was decided about the past of sites.
pub(super) struct DecidedRemovals {
    pub(super) directory: Arc<MetadataView>,
}

impl RemovalSource for DecidedRemovals {
    fn for_group(&self, is_in_group: &dyn Fn(SiteId) -> bool, now: UnixMillis) -> Vec<Removal> {
        let mut sites: BTreeMap<SiteId, Vec<Arc<Erasure>>> = BTreeMap::new();
        let retentions = self.directory.retentions().into_iter();
        for retention in retentions.filter(|retention| is_in_group(retention.site)) {
            sites.entry(retention.site).or_default();
        }
        for erasure in self.directory.erasures() {
            if erasure.is_open() && is_in_group(erasure.site) {
                sites.entry(erasure.site).or_default().push(erasure);
            }
        }
        let removals = sites.iter();
        let removals = removals.flat_map(|(site, erasures)| self.of_site(*site, erasures, now));
        removals.collect()
    }
}

impl DecidedRemovals {
    fn of_site(&self, site: SiteId, open: &[Arc<Erasure>], now: UnixMillis) -> Vec<Removal> {
        // What a generation is being derived from has to stay, or replicas would derive different ones.
        let past = self.directory.generation_set(site);
        let is_needed = past.is_some_and(|past| past.next.is_some() || past.successor.is_some())
            || open.iter().any(|erasure| erasure.is_visible());
        let days = self.directory.archive_days(site).filter(|_| !is_needed);
        let retention = days.map(|days| Removal {
            site,
            name: Removal::RETENTION,
            before: oldest_kept(now, days),
            rows: RemovedRows::EventsAndVisits,
            is_urgent: false,
        });
        let erased = open.iter().filter_map(|erasure| removal(erasure));
        retention.into_iter().chain(erased).collect()
    }
}

/// Whole UTC days, so that an object is looked through once a day at most.
const fn oldest_kept(now: UnixMillis, days: u32) -> UnixMillis {
    UnixMillis((now.utc_day() - days as i64) * UnixMillis::DAY)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whole_days_are_kept_and_today_is_not_one_of_them() {
        const DAY: i64 = UnixMillis::DAY;
        for (now, days, oldest) in [(0, 1, -1), (DAY - 1, 1, -1), (DAY, 1, 0), (DAY * 9, 7, 2)] {
            let kept = oldest_kept(UnixMillis(now), days);
            assert_eq!(kept, UnixMillis(oldest * DAY), "{now} {days}");
        }
    }
}
