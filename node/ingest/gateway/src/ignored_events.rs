//! A summary of each site's recently dropped events, which tells its owner why a new snippet counts nothing.

use std::sync::Arc;

use parking_lot::Mutex;
use quick_cache::sync::Cache;
use ringtail_proto::{DropReason, SiteId, UnixMillis};

use crate::{Hit, SiteRules, enricher::Enricher, sites::host_of};

/// The maximum number of sites with a summary.
const SITES_MAX: usize = 10_000;
/// A reason is forgotten after an hour without events.
const AGE_MS_MAX: i64 = 3_600_000;
/// The length of the longest domain.
const DETAIL_CHARACTERS_MAX: usize = 253;

/// The events of a site that were dropped for one reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IgnoredEvents {
    /// The reason.
    pub reason: DropReason,
    /// The number of events.
    pub events: u64,
    /// The arrival of the latest event.
    pub last: UnixMillis,
    /// The unknown site or the foreign host that the latest event named.
    pub detail: Option<String>,
}

/// The summaries of the sites that have recently dropped events.
pub(crate) struct IgnoredEventLog(Cache<SiteId, Arc<Mutex<Vec<IgnoredEvents>>>>);

impl IgnoredEventLog {
    pub(crate) fn new() -> Self {
        Self(Cache::new(SITES_MAX))
    }

    pub(crate) fn of_site(&self, site: SiteId, now: UnixMillis) -> Vec<IgnoredEvents> {
        let mut all = self
            .0
            .get(&site)
            .map(|all| all.lock().clone())
            .unwrap_or_default();
        all.retain(|it| now.0 - it.last.0 < AGE_MS_MAX);
        all
    }

    pub(crate) fn add(
        &self,
        site: SiteId,
        reason: DropReason,
        events: u64,
        detail: Option<&str>,
        now: UnixMillis,
    ) {
        let Ok(all) = self
            .0
            .get_or_insert_with(&site, || Ok::<_, std::convert::Infallible>(Arc::default()));
        let mut all = all.lock();
        let former = all.iter().position(|it| it.reason == reason);
        let former = former.map(|position| all.swap_remove(position));
        let former = former.filter(|it| now.0 - it.last.0 < AGE_MS_MAX);
        all.push(IgnoredEvents {
            reason,
            events: former.map_or(0, |it| it.events) + events,
            last: now,
            detail: detail.map(|text| text.chars().take(DETAIL_CHARACTERS_MAX).collect()),
        });
    }
}

/// Records a dropped event.
pub(crate) fn record(
    enricher: &Enricher,
    site: Option<&SiteRules>,
    hit: &Hit<'_>,
    reason: DropReason,
    now: UnixMillis,
) {
    match site {
        Some(site) => {
            let host = (reason == DropReason::Origin).then(|| host_of(&hit.url));
            enricher.ignored_events.add(site.id(), reason, 1, host, now);
        }
        None => record_unknown_site(enricher, hit.domain, &hit.url, now),
    }
}

/// Records an event for an unknown site. It is listed for the site of its page, whose snippet probably has a typing
/// error or whose source is missing.
pub(crate) fn record_unknown_site(enricher: &Enricher, name: &str, url: &str, now: UnixMillis) {
    if let Some(site) = enricher.sites.rules(host_of(url)) {
        let log = &enricher.ignored_events;
        log.add(site.id(), DropReason::UnknownSite, 1, Some(name), now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_is_counted_until_it_pauses_for_an_hour() {
        let (log, site) = (IgnoredEventLog::new(), SiteId(1));
        let counts = |now| {
            Vec::from_iter(
                log.of_site(site, UnixMillis(now))
                    .iter()
                    .map(|it| it.events),
            )
        };
        log.add(site, DropReason::Bot, 1, None, UnixMillis(0));
        log.add(site, DropReason::Bot, 1, None, UnixMillis(1));
        assert_eq!(
            (counts(AGE_MS_MAX), counts(AGE_MS_MAX + 1)),
            (vec![2], vec![])
        );
        log.add(site, DropReason::Bot, 1, None, UnixMillis(AGE_MS_MAX + 1));
        assert_eq!(counts(AGE_MS_MAX + 1), [1]);
        assert!(log.of_site(SiteId(2), UnixMillis(0)).is_empty());
    }
}
