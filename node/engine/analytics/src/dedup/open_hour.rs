//! The ids of an hour that can still receive new ones.

use std::ops::ControlFlow;

use ringtail_proto::{HourStart, LogIndex, RowReader, RowWrite, SiteRow};

use super::id_rows::{self, IdRows, for_each_id_row};
use crate::{id_hash::IdMap, state::error::StateError, values::ChunkedVec};

/// The number of rows that a [`SavedId`] can distinguish.
const ROW_NUMBERS: usize = 1 << u8::BITS;
/// The memory of an unsaved id: an entry in a half-full map, and one in a list.
const UNSAVED_ID_BYTES: usize = 48;

/// The ids of one hour. New ids are in memory in full. A saved id takes five bytes, and a match is confirmed in its row.
#[derive(Clone, Debug, Default)]
pub(super) struct OpenHour {
    /// The log index at which each unsaved id was accepted.
    indexes: IdMap<u64, u64>,
    /// The same ids in a form that views can share.
    unsaved: ChunkedVec<(u64, u64)>,
    /// Sorted by prefix.
    saved: Vec<SavedId>,
    /// The log indexes in the keys of the hour's rows.
    rows: Vec<LogIndex>,
}

#[derive(Clone, Copy, Debug)]
#[repr(C, packed)]
struct SavedId {
    /// The first half of the id's hash.
    prefix: u32,
    /// The position of the id's row in [`OpenHour::rows`], modulo [`ROW_NUMBERS`].
    row: u8,
}

impl OpenHour {
    pub(super) fn load(hour: HourStart, rows: &dyn RowReader) -> Result<Self, StateError> {
        let mut open = Self::default();
        for_each_id_row(hour, rows, |index, ids| {
            open.add_row(index, ids.iter().map(|(hash, _)| hash));
            ControlFlow::Continue(())
        })?;
        open.saved.sort_unstable_by_key(|id| id.prefix);
        open.saved.shrink_to_fit();
        Ok(open)
    }

    /// Returns the log index at which an id was accepted.
    pub(super) fn find(
        &self,
        hour: HourStart,
        hash: u64,
        rows: &dyn RowReader,
    ) -> Result<Option<u64>, StateError> {
        if let Some(index) = self.indexes.get(&hash) {
            return Ok(Some(*index));
        }
        let prefix = prefix_of(hash);
        let first = self.saved.partition_point(|id| id.prefix < prefix);
        let matches = self.saved.iter().skip(first);
        let candidates = matches
            .take_while(|id| id.prefix == prefix)
            .flat_map(|id| self.rows.iter().skip(id.row.into()).step_by(ROW_NUMBERS));
        for index in candidates {
            let row = SiteRow::Ids(hour, *index);
            let Some(bytes) = rows.get(row)? else {
                continue;
            };
            let ids = IdRows::read(&bytes).map_err(|source| StateError::Row { row, source })?;
            if let Some(index) = ids.find(hash) {
                return Ok(Some(index));
            }
        }
        Ok(None)
    }

    pub(super) fn insert(&mut self, hash: u64, index: LogIndex) {
        self.indexes.insert(hash, index.0);
        self.unsaved.push((hash, index.0));
    }

    /// Returns the ids that are in no row yet, with their log indexes.
    pub(super) const fn unsaved(&self) -> &ChunkedVec<(u64, u64)> {
        &self.unsaved
    }

    /// Returns the hashes of all ids, sorted.
    pub(super) fn hashes(
        &self,
        hour: HourStart,
        rows: &dyn RowReader,
    ) -> Result<Vec<u64>, StateError> {
        let mut hashes: Vec<u64> = self.indexes.keys().copied().collect();
        if !self.rows.is_empty() {
            for_each_id_row(hour, rows, |_, ids| {
                hashes.extend(ids.iter().map(|(hash, _)| hash));
                ControlFlow::Continue(())
            })?;
        }
        hashes.sort_unstable();
        // A ring that was restored from a mirror has the rows of several replicas.
        hashes.dedup();
        Ok(hashes)
    }

    /// Returns the row with the unsaved ids, if there are any. Later lookups need that row.
    pub(super) fn save(&mut self, hour: HourStart, index: LogIndex) -> Option<RowWrite> {
        let mut ids: Vec<_> = std::mem::take(&mut self.indexes).into_iter().collect();
        if ids.is_empty() {
            return None;
        }
        self.unsaved = ChunkedVec::default();
        ids.sort_unstable();
        self.saved.reserve_exact(ids.len());
        self.add_row(index, ids.iter().map(|(hash, _)| *hash));
        // The stable sort merges the two sorted parts in linear time.
        self.saved.sort_by_key(|id| id.prefix);
        Some(RowWrite {
            row: SiteRow::Ids(hour, index),
            value: Some(id_rows::encode(ids)),
        })
    }

    /// Returns the approximate memory usage in bytes.
    pub(super) fn bytes(&self) -> usize {
        size_of::<Self>()
            + self.indexes.len() * UNSAVED_ID_BYTES
            + self.saved.capacity() * size_of::<SavedId>()
            + self.rows.capacity() * size_of::<LogIndex>()
    }

    /// Appends the ids of a row. The caller must sort them afterwards.
    fn add_row(&mut self, index: LogIndex, hashes: impl Iterator<Item = u64>) {
        let row = (self.rows.len() % ROW_NUMBERS) as u8;
        self.rows.push(index);
        self.saved.extend(hashes.map(|hash| SavedId {
            prefix: prefix_of(hash),
            row,
        }));
    }
}

const fn prefix_of(hash: u64) -> u32 {
    (hash >> u32::BITS) as u32
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    const HOUR: HourStart = HourStart(0);

    #[test]
    fn saved_ids_are_found_exactly_in_more_rows_than_a_byte_can_number() {
        let (mut open, mut rows) = (OpenHour::default(), BTreeMap::new());
        // Every prefix is shared by three ids in different rows.
        let hash = |index: u64| ((index % 200) << 32) | index;
        for index in 1..=600 {
            open.insert(hash(index), LogIndex(index));
            let write = open.save(HOUR, LogIndex(index)).unwrap();
            rows.insert(write.row, write.value.unwrap());
        }
        for open in [OpenHour::load(HOUR, &rows).unwrap(), open] {
            for index in 1..=600 {
                assert_eq!(open.find(HOUR, hash(index), &rows).unwrap(), Some(index));
                assert_eq!(open.find(HOUR, hash(index + 600), &rows).unwrap(), None);
            }
            assert_eq!(open.hashes(HOUR, &rows).unwrap().len(), 600);
        }
    }
}
