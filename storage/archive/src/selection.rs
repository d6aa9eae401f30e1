//! Row filters for reading the archive.

use std::ops::RangeInclusive;

use ringtail_proto::{LogIndex, SiteId, UnixMillis, stored::ArchiveObject};

/// A row filter by site, log index range and time range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ArchiveSelection {
    /// The site to select, or `None` for all sites.
    pub site: Option<SiteId>,
    /// The log indexes to select.
    pub indexes: RangeInclusive<LogIndex>,
    /// The range of event times to select.
    pub times: RangeInclusive<UnixMillis>,
}

impl Default for ArchiveSelection {
    fn default() -> Self {
        Self {
            site: None,
            indexes: LogIndex(0)..=LogIndex(u64::MAX),
            times: UnixMillis(i64::MIN)..=UnixMillis(i64::MAX),
        }
    }
}

impl ArchiveSelection {
    /// Selects one site's entries in a range of log indexes.
    #[must_use]
    pub fn for_site(site: SiteId, indexes: RangeInclusive<LogIndex>) -> Self {
        Self {
            site: Some(site),
            indexes,
            ..Self::default()
        }
    }

    /// Returns false if the object's manifest entry shows that it has no selected rows.
    #[must_use]
    pub fn may_match(&self, object: &ArchiveObject) -> bool {
        self.may_match_sites(object.first_site, object.last_site)
            && self.may_match_indexes(object.first_index, object.last_index)
            && self.may_match_times(object.first_ms, object.last_ms)
    }

    pub(crate) fn may_match_sites(&self, first: u64, last: u64) -> bool {
        self.site
            .is_none_or(|site| first <= site.0 && site.0 <= last)
    }

    pub(crate) fn may_match_indexes(&self, first: u64, last: u64) -> bool {
        first <= self.indexes.end().0 && self.indexes.start().0 <= last
    }

    pub(crate) fn may_match_times(&self, first: i64, last: i64) -> bool {
        first <= self.times.end().0 && self.times.start().0 <= last
    }

    pub(crate) fn matches(&self, site: u64, time_ms: i64, index: u64) -> bool {
        self.may_match_sites(site, site)
            && self.may_match_indexes(index, index)
            && self.may_match_times(time_ms, time_ms)
    }
}
