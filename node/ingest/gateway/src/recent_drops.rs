//! A record of recent drops, for looking up the outcome of an event.

use quick_cache::sync::Cache;
use ringtail_proto::{DropReason, EventId, SiteId};

/// The maximum number of drops that a node records.
const DROPS_MAX: usize = 65_536;

/// The reasons of the latest drops, by site and event id.
pub(crate) struct RecentDrops(Cache<(SiteId, EventId), DropReason>);

impl RecentDrops {
    pub(crate) fn new() -> Self {
        Self(Cache::new(DROPS_MAX))
    }

    pub(crate) fn record(&self, site: SiteId, id: EventId, reason: DropReason) {
        self.0.insert((site, id), reason);
    }

    pub(crate) fn reason(&self, site: SiteId, id: EventId) -> Option<DropReason> {
        self.0.get(&(site, id))
    }
}
