//! The rows that a purge covers.

use std::collections::BTreeSet;

use bytes::Bytes;
use ringtail_proto::SiteId;

use crate::group_key::{NAMED_RANGE, site_ranges};

/// The rows of a group whose removed and replaced values must leave the store's files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PurgeScope {
    /// All rows. Every file of the group is rewritten.
    All,
    /// The rows of all generations of some sites. Only the files that hold outdated values of them are rewritten.
    Sites {
        /// The sites.
        sites: BTreeSet<SiteId>,
        /// Whether the rows that belong to no site are covered too.
        with_named_rows: bool,
    },
}

impl PurgeScope {
    /// Returns the first and last encoded key of each range of covered rows in ascending order, or `None` for all rows.
    pub(crate) fn ranges(&self) -> Option<Vec<[Bytes; 2]>> {
        let Self::Sites {
            sites,
            with_named_rows,
        } = self
        else {
            return None;
        };
        let named = with_named_rows.then(|| NAMED_RANGE.map(|key| key.encode()));
        let mut ranges = Vec::from_iter(sites.iter().copied().flat_map(site_ranges).chain(named));
        ranges.sort();
        Some(ranges)
    }
}
