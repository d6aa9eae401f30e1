//! Requests to remove rows from the archive.

use std::sync::Arc;

use ringtail_archive::{IndexKey, RowView, TableKind};
use ringtail_partition::RemovalProgressMap;
use ringtail_proto::{SiteId, UnixMillis};

/// The source of the removals for each site. It may be stale, in which case the missing removals are applied later.
///
/// A removal must stay listed as long as matching rows can still arrive, because entries that are archived later are
/// scanned too. Once a removal is no longer listed, its recorded progress is dropped.
pub trait RemovalSource: Send + Sync + 'static {
    /// Returns the removals for the sites of a group, in a stable order. `now` is the group's latest leader timestamp.
    fn for_group(&self, is_in_group: &dyn Fn(SiteId) -> bool, now: UnixMillis) -> Vec<Removal>;
}

/// A request to remove rows of a site.
#[derive(Clone)]
pub struct Removal {
    /// The site whose rows are removed.
    pub site: SiteId,
    /// The id of the removal, unique among all removals that the site ever has. Progress is recorded under this id, so
    /// it must always select the same rows, except that `before` may increase.
    pub name: u64,
    /// Rows at or after this time are kept.
    pub before: UnixMillis,
    /// Selects which of the earlier rows are removed.
    pub rows: RemovedRows,
    /// If true, the objects that contained the rows are deleted immediately, and their readers must restart. Otherwise
    /// they are kept for the usual grace period.
    pub is_urgent: bool,
}

/// The rows that a removal selects.
#[derive(Clone)]
pub enum RemovedRows {
    /// Events and visits. Settings and import markers are kept.
    EventsAndVisits,
    /// All rows of the site.
    All,
    /// The events and visits that match a predicate.
    Matching {
        /// The keys by which objects are skipped. Every matching row must have one of them. Without keys, every object
        /// of the site is scanned.
        keys: Arc<[IndexKey]>,
        /// If all of an hour's newest visit rows are removed, its older rows become current again, so the predicate
        /// must match those too.
        predicate: Arc<dyn Fn(&RowView<'_>) -> bool + Send + Sync>,
    },
}

impl Removal {
    /// The id of the removal that enforces a retention which keeps visits. If it has removed rows of a site, that is
    /// recorded, and no generation can be built until the days of those rows have expired.
    pub const RETENTION: u64 = 0;
    /// The id of the record that an object with rows of a site was given up. No generation can be built afterwards.
    pub const ACCEPTED_LOSS: u64 = u64::MAX - 1;
    /// The ids of the records which mean that the archive lacks events that the reports count.
    pub const GAPS: [u64; 2] = [Self::RETENTION, Self::ACCEPTED_LOSS];
    /// The id of the removal of expired rows. Their totals are in the log, so generations can be built without them.
    pub const EXPIRY: u64 = u64::MAX;

    /// Returns true if the archive lacks events that the reports of a site count.
    pub(crate) fn has_left_gap(progress: &RemovalProgressMap, site: SiteId) -> bool {
        let mut gaps = Self::GAPS
            .iter()
            .filter_map(|id| progress.get(&(site, *id)));
        gaps.any(|gap| gap.has_taken)
    }

    pub(crate) const fn key(&self) -> (SiteId, u64) {
        (self.site, self.name)
    }

    /// Returns true if the row must be removed.
    pub(crate) fn matches(&self, row: &RowView<'_>) -> bool {
        row.site == self.site
            && row.time < self.before
            && self.applies_to(Some(row.table))
            && match &self.rows {
                RemovedRows::EventsAndVisits | RemovedRows::All => true,
                RemovedRows::Matching { predicate, .. } => predicate(row),
            }
    }

    /// Returns false if the removal never matches rows of the table.
    pub(crate) fn applies_to(&self, table: Option<TableKind>) -> bool {
        matches!(self.rows, RemovedRows::All) || table != Some(TableKind::Changes)
    }
}
