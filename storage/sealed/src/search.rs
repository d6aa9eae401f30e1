//! The search for old rows that are not sealed yet.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    ops::{ControlFlow, RangeInclusive},
};

use ringtail_checkpoint::{GroupKey, StoreError};
use ringtail_proto::{SiteGeneration, SiteId, UnixMillis};

use crate::{
    SealedGroup,
    months::{key_ranges, month_start, site_and_time},
};

/// The sizes of the values that are sealed. A pointer would save little on a smaller one, and a file must fit into memory.
const VALUE_BYTES: RangeInclusive<u64> = 256..=256 << 20;
/// The size below which rows do not get a file of their own.
const FILE_BYTES_MIN: u64 = 64 << 10;

/// The rows for one file.
#[derive(Debug, Default)]
pub struct RowSet {
    keys: Vec<GroupKey>,
    bytes: u64,
}

impl RowSet {
    /// Returns true if the values are large enough for a file.
    #[must_use]
    pub const fn is_worth_a_file(&self) -> bool {
        self.bytes >= FILE_BYTES_MIN
    }

    /// Removes the rows of some sites, and returns the generations that had any.
    pub fn remove_sites(&mut self, sites: &BTreeSet<SiteId>) -> BTreeSet<SiteGeneration> {
        let selected = |key: &GroupKey| {
            site_and_time(key)
                .map(|(site, _)| site)
                .filter(|it| sites.contains(&it.site))
        };
        self.keys
            .extract_if(.., |key| selected(key).is_some())
            .filter_map(|key| selected(&key))
            .collect()
    }

    pub(crate) fn push(&mut self, key: GroupKey, bytes: u64) {
        self.keys.push(key);
        self.bytes += bytes;
    }

    /// Returns the keys with those of each site together, so that a report needs few requests to a bucket.
    pub(crate) fn into_keys_by_site(mut self) -> Vec<GroupKey> {
        self.keys
            .sort_by_key(|key| site_and_time(key).map(|(site, _)| site));
        self.keys
    }
}

/// A search in steps. It puts the rows of each month into separate sets, so that a change to one month rewrites no other.
pub struct RowSearch {
    before: UnixMillis,
    file_bytes_max: u64,
    unread: VecDeque<(GroupKey, GroupKey)>,
    months: BTreeMap<UnixMillis, RowSet>,
}

impl RowSearch {
    /// Begins a search for the rows of some ranges of sites that precede a time.
    #[must_use]
    pub fn new(
        sites: &[RangeInclusive<SiteGeneration>],
        before: UnixMillis,
        file_bytes_max: u64,
    ) -> Self {
        Self {
            before,
            file_bytes_max,
            unread: sites.iter().flat_map(key_ranges).collect(),
            months: BTreeMap::new(),
        }
    }

    /// Returns true if no step is left.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        self.unread.is_empty() && self.months.is_empty()
    }

    /// Reads at most as much as a file holds, and returns a set if one is complete.
    ///
    /// # Errors
    /// Fails if the store cannot be read. The search must then begin again.
    pub fn step(&mut self, group: &SealedGroup) -> Result<Option<RowSet>, StoreError> {
        let Some((first, last)) = self.unread.pop_front() else {
            return Ok(self
                .months
                .pop_first()
                .map(|(_, rows)| rows)
                .filter(RowSet::is_worth_a_file));
        };
        let (mut read_bytes, mut full) = (0, None);
        group
            .rows
            .snapshot()
            .range(&first, &last, &mut |key, value| {
                if full.is_some() || read_bytes >= self.file_bytes_max {
                    self.unread.push_front((key, last.clone()));
                    return ControlFlow::Break(());
                }
                read_bytes += (size_of_val(&key) + value.len()) as u64;
                full = self.add(key, value.len() as u64);
                ControlFlow::Continue(())
            })?;
        Ok(full)
    }

    /// Adds a row if it should be sealed, and returns its set if that is now full.
    fn add(&mut self, key: GroupKey, bytes: u64) -> Option<RowSet> {
        let (_, time) = site_and_time(&key)
            .filter(|(_, time)| *time < self.before && VALUE_BYTES.contains(&bytes))?;
        let rows = self.months.entry(month_start(time)).or_default();
        rows.push(key, bytes);
        (rows.bytes >= self.file_bytes_max).then(|| std::mem::take(rows))
    }
}
